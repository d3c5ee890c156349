/** The way of every stream into a running server or cluster. Only the source of its messages differs. */
import { setTimeout as pause } from 'node:timers/promises';
import { errorText } from '../../base/error-text.ts';
import { labelOf, type NamedStream } from '../client/named-stream.ts';
import { type OnProgress, withProgress } from '../terminal.ts';
import { removeIfUnused } from './unused-stream.ts';

export interface Destination extends NamedStream {
  /** Undefined: as many as the stream had. */
  readonly replicas: number | undefined;
}

/** Has the servers create the stream, with all its messages or not at all. */
export type Source = (to: Destination, onProgress: OnProgress) => Promise<void>;

export const stopCreatorAdvice =
  'If an application keeps creating the stream, stop it until the restore has ended.';

/** The servers free the name of an interrupted restore within this time. */
const nameFreeMs = 45_000;

/** Resolves with false if a stream with messages has the name, as it does when an interrupted restore had sent everything. */
export function bringStream(
  to: Destination,
  source: Source,
  makeRoom = (): Promise<boolean> => removeIfUnused(to.login, to.stream),
): Promise<boolean> {
  return withProgress(`Restoring ${labelOf(to)}`, async (onProgress) => {
    const endMs = performance.now() + nameFreeMs;
    while (await makeRoom()) {
      try {
        await source(to, onProgress);
        return true;
      } catch (error) {
        const isTaken = errorText(error).includes('name already in use');
        if (!isTaken) throw error;
        if (performance.now() > endMs) throw new Error(`${errorText(error)}\n${stopCreatorAdvice}`);
        onProgress('waiting until the name is free');
        await pause(1000);
      }
    }
    return false;
  });
}
