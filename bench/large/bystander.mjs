// A client that only sends PING and notes its longest wait for PONG. It has a thread of its own,
// because the load would delay it on the main thread.
import { once } from 'node:events';
import net from 'node:net';
import { isMainThread, parentPort, Worker } from 'node:worker_threads';

const pauseMs = 5;

export class Bystander {
  #worker = new Worker(new URL(import.meta.url));

  /** Connects to a server, and resolves after the first PONG. */
  watch(port) {
    return this.#request({ port });
  }

  /** Disconnects after one more PONG, and resolves with the longest wait in milliseconds. */
  finish() {
    return this.#request({});
  }

  close() {
    return this.#worker.terminate();
  }

  async #request(request) {
    this.#worker.postMessage(request);
    const [{ error, longestMs }] = await once(this.#worker, 'message');
    if (error) throw new Error(`the bystander lost its connection: ${error}`);
    return longestMs;
  }
}

/** Pings until it is told to finish. Returns the function that tells it so. */
function keepPinging(port) {
  const socket = net.connect({ host: '127.0.0.1', port, noDelay: true }).setEncoding('latin1');
  let [text, sentMs, longestMs, error] = ['', 0, 0, undefined];
  let isAwaited = true;
  let isFinishing = false;
  const respond = () => {
    if (isAwaited) parentPort.postMessage({ error, longestMs });
    isAwaited = false;
  };
  const ping = () => {
    sentMs = performance.now();
    socket.write('PING\r\n');
  };
  const onPong = () => {
    longestMs = Math.max(longestMs, performance.now() - sentMs);
    respond();
    if (isFinishing) socket.destroy();
    else setTimeout(ping, pauseMs);
  };
  socket.on('data', (more) => {
    const lines = (text + more).split('\r\n');
    text = lines.pop();
    for (const line of lines) {
      if (line === 'PONG') onPong();
      else if (line === 'PING') socket.write('PONG\r\n');
      else if (line.startsWith('-ERR')) error ??= line;
    }
  });
  socket.on('error', ({ message }) => (error ??= message));
  socket.on('close', () => {
    error ??= 'the server closed it';
    respond();
  });
  socket.on('connect', () => {
    socket.write('CONNECT {"verbose":false}\r\n');
    ping();
  });
  return () => {
    isAwaited = isFinishing = true;
    if (socket.destroyed && error) respond();
  };
}

if (!isMainThread) {
  let finish;
  parentPort.on('message', ({ port }) => {
    if (port === undefined) finish();
    else finish = keepPinging(port);
  });
}
