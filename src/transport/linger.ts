import type { Socket } from 'node:net';
import { afterIfAlive } from '../platform/node/node-timers.ts';

/** How long a peer may take to close a connection that is ended, as in Go's HTTP server. */
const lingerMs = 500;

/** Sends what is written and closes our side; `lingerOnceEnded` says what becomes of the other one. */
export function endSocket(socket: Socket, text?: string): void {
  lingerOnceEnded(socket);
  if (text === undefined) socket.end();
  else socket.end(text);
}

/**
 * What the peer still sends once our side is closed is read for a moment and dropped: closing at once would answer it
 * with a reset, and a peer that meets a reset loses the last thing it was told, such as the reason for the end.
 */
export function lingerOnceEnded(socket: Socket): void {
  socket.once('finish', () => {
    if (socket.destroyed) return;
    socket.resume();
    const timer = afterIfAlive(lingerMs, () => socket.destroy());
    socket.once('close', () => timer.clear());
  });
}
