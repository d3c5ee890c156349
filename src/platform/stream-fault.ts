import type { Stream } from './network.ts';

/** Something threw while the stream was served. Its owner hears of it; a stream without one throws it on. */
export function passFault(stream: Pick<Stream, 'onFault'>, error: unknown): void {
  if (stream.onFault === undefined) throw error;
  stream.onFault(error);
}

/** Runs a callback of the stream that has come from the event loop. */
export function guardStream(stream: Pick<Stream, 'onFault'>, work: () => void): void {
  try {
    work();
  } catch (error) {
    passFault(stream, error);
  }
}

/** `upper` is laid over `below`: it takes over the owner, and the faults of both go there. */
export function shareFaults(below: Stream, upper: Stream): void {
  upper.onFault = below.onFault;
  below.onFault = (error) => passFault(upper, error);
}

/** `opening` makes a connection of the stream, and nobody waits for it. */
export function guardOpening(stream: Pick<Stream, 'onFault'>, opening: Promise<void>): void {
  opening.catch((error: unknown) => passFault(stream, error));
}
