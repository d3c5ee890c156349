/** The load and the meters of bench/offload.ts. Messages have 1 KiB of random bytes. */
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { connect } from 'node:net';
import { Worker } from 'node:worker_threads';

export const perWrite = 250;

/** Each request causes `perWrite` messages that contain `mark`. Resolves with their rate. */
export function exchange(
  port: number,
  requestOf: (n: number) => Buffer,
  mark: string,
  total: number,
): Promise<number> {
  const socket = connect(port, '127.0.0.1').setNoDelay();
  const beganMs = performance.now();
  let [asked, got] = [0, 0];
  let rest = Buffer.alloc(0);
  socket.write('CONNECT {"verbose":false,"headers":true}\r\nSUB i 1\r\n');
  return new Promise<number>((resolve, reject) => {
    socket.setTimeout(60_000, () => reject(new Error(`only ${got} of ${total} messages`)));
    socket.on('data', (chunk: Buffer) => {
      const bytes = Buffer.concat([rest, chunk]);
      for (let at = bytes.indexOf(mark); at >= 0; at = bytes.indexOf(mark, at + 1)) got++;
      rest = bytes.subarray(1 - mark.length);
      for (; asked < total && asked - got < 8 * perWrite; asked += perWrite)
        socket.write(requestOf(asked / perWrite));
      if (got >= total) resolve((1000 * total) / (performance.now() - beganMs));
    });
  }).finally(() => socket.destroy());
}

/** The first of these messages has the subject `<stream>.rare`, and the others `<stream>.usual`. */
export function publishes(stream: string): Buffer {
  const messages = Array.from(
    { length: perWrite },
    (_, i) =>
      `PUB ${stream}.${i === 0 ? 'rare' : 'usual'} i 1024\r\n${randomBytes(1024).toString('latin1')}\r\n`,
  );
  return Buffer.from(`${messages.join('')}PONG\r\n`, 'latin1');
}

/** Resolves with the result of `work`, and the milliseconds for which the main thread of a process has run meanwhile. */
export async function withMainThread<T>(pid: number, work: () => Promise<T>): Promise<[T, number]> {
  const readMs = (): number =>
    Number(readFileSync(`/proc/${pid}/task/${pid}/schedstat`, 'utf8').split(' ')[0]) / 1e6;
  const beforeMs = readMs();
  return [await work(), readMs() - beforeMs];
}

export function memoryOf(pid: number, kind: 'RSS' | 'HWM'): number {
  return (
    1024 *
    Number(
      new RegExp(`Vm${kind}:\\s*(\\d+)`).exec(readFileSync(`/proc/${pid}/status`, 'utf8'))?.[1],
    )
  );
}

/** It has a thread of its own, so that it does not measure how busy the bench is. */
const pinger = `
  const { parentPort, workerData: port } = require('node:worker_threads');
  const socket = require('node:net').connect(port, '127.0.0.1').setNoDelay();
  const [sent, waits] = [[], []];
  socket.write('CONNECT {"verbose":false}\\r\\n');
  socket.on('data', (chunk) => {
    for (const _ of String(chunk).matchAll(/PONG/g)) waits.push(performance.now() - sent.shift());
  });
  setInterval(() => sent.push(performance.now()) && socket.write('PONG\\r\\nPING\\r\\n'), 5);
  parentPort.on('message', () => parentPort.postMessage(waits));`;

/** Resolves with the result of `work`, and the 99th percentile of the round trips of another client meanwhile. */
export async function withBystander<T>(port: number, work: () => Promise<T>): Promise<[T, number]> {
  const thread = new Worker(pinger, { eval: true, workerData: port });
  await once(thread, 'online');
  try {
    const result = await work();
    thread.postMessage(0);
    const [waits] = (await once(thread, 'message')) as [number[]];
    return [result, waits.sort((a, b) => b - a)[Math.floor(waits.length / 100)] ?? 0];
  } finally {
    await thread.terminate();
  }
}
