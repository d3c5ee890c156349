/** Asks the members of a stream where their stores end, on `$JSC.SI`. */
import { countOf, objectOf, parseObject, textOf } from '../../base/foreign-json.ts';
import type { PeerId } from '../../raft/words.ts';

export const storeEndQuestion = Buffer.from('{"state":true}');

/** The peer is empty in what cannot be read. */
export function decodeStoreEnd(response: Buffer): { peer: PeerId; lastSequence: number } {
  const { peer, state } = parseObject(response.toString('utf8')) ?? {};
  return { peer: textOf(peer), lastSequence: countOf(objectOf(state).last_seq) };
}
