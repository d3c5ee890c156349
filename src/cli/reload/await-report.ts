/** The command's side of reload-report.ts. */
import { once } from 'node:events';
import { chmodSync, rmSync } from 'node:fs';
import { createServer, type Server, type Socket } from 'node:net';
import { addAbortSignal } from 'node:stream';
import { setTimeout as pause } from 'node:timers/promises';
import { afterIfAlive } from '../../platform/node/node-timers.ts';
import { reportAddress } from './reload-report.ts';

const listenAgainMs = 100;
const reportLengthMax = 4096;

/** Calls `sendSignal` when it listens, and resolves with the server's line. Rejects with a text for the user. */
export async function awaitReport(
  pid: number,
  sendSignal: () => void,
  timeoutMs: number,
): Promise<string> {
  const deadline = new AbortController();
  const { signal } = deadline;
  afterIfAlive(timeoutMs, () => deadline.abort());
  const listener = await listen(reportAddress(pid), signal);
  try {
    sendSignal();
    const [socket] = (await once(listener, 'connection', { signal })) as [Socket];
    listener.close();
    return await readLine(addAbortSignal(signal, socket));
  } catch (error) {
    if (!signal.aborted) throw error;
    throw new Error(
      `the signal was sent, but process ${pid} reported no result within ${timeoutMs / 1000} s. Read its log. There is no report from nats-server, from an older tnatsd, or from a server in another container`,
      { cause: error },
    );
  } finally {
    listener.close();
  }
}

/** Another command has the address until the server has begun its reload. */
async function listen(address: string, signal: AbortSignal): Promise<Server> {
  const isFile = address.startsWith('/');
  while (!signal.aborted) {
    if (isFile) rmSync(address, { force: true });
    const listener = createServer().listen(address);
    try {
      await once(listener, 'listening');
      // The server may run as another user.
      if (isFile) chmodSync(address, 0o666);
      return listener;
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'EADDRINUSE') throw error;
      await pause(listenAgainMs);
    }
  }
  throw new Error(
    'no signal was sent, because another command still waits for a reload of this server. End that command, or use --signal reload',
  );
}

async function readLine(socket: Socket): Promise<string> {
  let text = '';
  for await (const piece of socket.setEncoding('utf8')) {
    text += piece as string;
    if (text.endsWith('\n') || text.length > reportLengthMax)
      return text.slice(0, reportLengthMax).trimEnd();
  }
  throw new Error('the server stopped during the reload. Read its log');
}
