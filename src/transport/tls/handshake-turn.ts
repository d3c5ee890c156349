/**
 * The answer to a peer's first TLS record costs a signature. Node would compute it as soon as the record is read, for any number of
 * sockets in one turn, and also for peers that have left. So the record is held back here until the handshake has its turn.
 */

import type * as net from 'node:net';
import { handshakeTurns } from '../../auth/login-turns.ts';
import { NodeClock } from '../../platform/node/node-clock.ts';
import { nodeScheduler, nodeTimers } from '../../platform/node/node-timers.ts';
import { readRoute } from '../addresses/socket-route.ts';
import { HandshakeError, handshakeError } from './handshake-error.ts';
import { resetError } from './tls-context.ts';

const clock = new NodeClock();

/**
 * Resolves with the time that is left for the handshake; the wait for a turn does not count. That wait may take half of `timeoutMs`,
 * because a client that has waited longer is likely to give up before it is in. Rejects with HandshakeError, the socket destroyed.
 */
export async function awaitHandshakeTurn(socket: net.Socket, timeoutMs: number): Promise<number> {
  const startMs = clock.monotonicMs();
  try {
    await firstBytes(socket, timeoutMs);
    const heardMs = clock.monotonicMs();
    const turns = handshakeTurns(nodeScheduler);
    const isGone = (): boolean => hasLeft(socket) || clock.monotonicMs() - heardMs > timeoutMs / 2;
    if (!turns.startsNow() && !(await turns.wait(socket.remoteAddress ?? '', isGone))) {
      throw new HandshakeError('too many handshakes at once', 'EBUSY', true);
    }
    return Math.max(1, timeoutMs - (heardMs - startMs));
  } catch (error) {
    socket.destroy();
    throw error;
  }
}

/** They stay in the socket's buffer. */
function firstBytes(socket: net.Socket, timeoutMs: number): Promise<void> {
  if (socket.readableLength > 0) return Promise.resolve();
  if (socket.destroyed) return Promise.reject(handshakeError(new Error('EOF')));
  return new Promise((resolve, reject) => {
    const route = readRoute(socket);
    const done = (error?: HandshakeError): void => {
      timer.clear();
      socket.off('readable', onReadable).off('error', onError).off('close', onEnd);
      if (error === undefined) resolve();
      else reject(error);
    };
    const onEnd = (): void => done(handshakeError(new Error('EOF')));
    const onReadable = (): void => (socket.readableLength > 0 ? done() : onEnd());
    const onError = (error: NodeJS.ErrnoException): void =>
      done(error.code === 'ECONNRESET' ? resetError(route, error) : handshakeError(error));
    const timer = nodeTimers.after(timeoutMs, () =>
      done(new HandshakeError(`${route}: i/o timeout`, 'ETIMEDOUT', true)),
    );
    socket.on('readable', onReadable).on('error', onError).on('close', onEnd);
  });
}

/** Node reports the end of a stream only after its last byte was read. Before that, only an ended stream gives less than is asked for. */
function hasLeft(socket: net.Socket): boolean {
  if (socket.destroyed || socket.readableLength === 0) return true;
  if (socket.readableLength >= socket.readableHighWaterMark) return false;
  return socket.read(socket.readableLength + 1) !== null;
}
