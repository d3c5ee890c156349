/**
 * The census of a replica: how many messages its store had when its last changes were committed. The blocks alone cannot
 * show that one of them is lost or cut, because limits and deletes remove and shorten blocks too, and index.db is minutes
 * old after a crash. A replica that missed such a loss would pass it on to the others as a deletion.
 *
 * The census is a note in the journal, so it exists only while the server runs and after a crash. After a clean shutdown
 * index.db is exact.
 */
import { dispensableSuffix } from '../committer.ts';
import { storeNames } from '../format/meta-files.ts';
import type { DamageReport, StoreConfig } from '../stream-store.ts';
import type { FileStreamStore } from './file-store.ts';

type Counted = Pick<FileStreamStore, 'state' | 'deletedRanges' | 'config'>;

/** `path`: of the stream's folder, relative to the store directory. */
export const censusKey = (path: string): string => `${path}/census${dispensableSuffix}`;

/** Other limits remove other messages when the store is opened. */
const limitsOf = ({ maxMsgs, maxBytes, maxMsgsPerSubject, maxAgeNs }: StoreConfig): string =>
  [maxMsgs, maxBytes, maxMsgsPerSubject, maxAgeNs].join(',');

export function takeCensus(store: Counted): string {
  const { msgs, firstSequence, lastSequence } = store.state();
  return [msgs, firstSequence, lastSequence, limitsOf(store.config)].join(' ');
}

/**
 * Of a store that was just opened. Messages that have come back do not count, and neither does a store that ends
 * earlier: the Raft log and its snapshot put both right.
 */
export function checkCensus(
  store: Counted,
  census: string,
  path: string,
): DamageReport | undefined {
  const words = census.split(' ');
  const [msgs = 0, first = 0, last = 0] = words.map(Number);
  if (words[3] !== limitsOf(store.config) || store.state().lastSequence !== last) return undefined;
  const lost = msgs - countFrom(store, first);
  if (!(lost > 0)) return undefined;
  const what = `${lost} of ${msgs} messages are missing`;
  return { file: `${path}/${storeNames.messages}`, what, lost: [], quarantine: undefined };
}

function countFrom(store: Counted, sequence: number): number {
  const { msgs, firstSequence, lastSequence } = store.state();
  if (msgs === 0 || firstSequence >= sequence) return msgs;
  let count = lastSequence - sequence + 1;
  store.deletedRanges((first, last) => {
    count -= Math.max(0, last - Math.max(first, sequence) + 1);
    return true;
  });
  return count;
}
