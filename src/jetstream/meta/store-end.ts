/** Asks the members of a stream where their stores end, on `$JSC.SI`. */
import { countOf, objectOf, parseObject, textOf } from '../../base/foreign-json.ts';
import type { PeerId } from '../../raft/words.ts';

export const storeEndQuestion = Buffer.from('{"state":true}');

export interface StoreEnd {
  /** It is empty if the response cannot be read. */
  readonly peer: PeerId;
  readonly lastSequence: number;
  /** Why the store has stubs or may get some. It is empty otherwise. */
  readonly whyNotWhole: string;
  /** A backup is being read from it. */
  readonly hasBackup: boolean;
}

export function decodeStoreEnd(response: Buffer): StoreEnd {
  const { peer, state, tnatsd_not_whole, tnatsd_backups } =
    parseObject(response.toString('utf8')) ?? {};
  return {
    peer: textOf(peer),
    lastSequence: countOf(objectOf(state).last_seq),
    whyNotWhole: textOf(tnatsd_not_whole).slice(0, 200),
    hasBackup: countOf(tnatsd_backups) > 0,
  };
}
