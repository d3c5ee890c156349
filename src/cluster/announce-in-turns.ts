/**
 * Tells a server that has just connected of all interest, in pieces. Changes go out at once all the while. So a piece
 * must say what holds at that moment: then the last line about a subject is always the true one. The other side may hear
 * twice of a subject that is new, and of the end of one that it never knew; servers ignore both.
 */
import type { Connection } from '../connection/connection.ts';
import { inTurns, type Pieces, workTurns } from '../platform/work-turns.ts';

export const linesPerPiece = 1024;
const owner = Symbol('interest');

/** The first piece runs at once. The others are left out if the connection closes. */
export function announceInTurns(
  connection: Connection,
  pieces: Pieces<void>,
): void | Promise<void> {
  const turns = workTurns(connection.host.flushQueue.scheduler).of(owner);
  const announcing = inTurns(turns, whileOpen(connection, pieces));
  return announcing && connection.watch(announcing);
}

/**
 * For a connection that carries interest both ways. That of the other side is read afterwards, so no request goes there
 * whose reply could not come back.
 */
export function announceBeforeReading(connection: Connection, pieces: Pieces<void>): void {
  const announcing = announceInTurns(connection, pieces);
  if (announcing === undefined) return;
  connection.pause();
  void connection.watch(announcing.then(() => connection.resume()));
}

function* whileOpen(connection: Connection, pieces: Pieces<void>): Pieces<undefined> {
  while (!connection.closed && !pieces.next().done) yield;
}
