/** Finds out which messages a damaged store has lost, by the state of its leader, and fetches just those. */

import type { RestoredMsg } from '../../../store/file/restore-messages.ts';
import { messageSizeOf } from '../../../store/file/stub.ts';
import { StoreFormatError } from '../../../store/format/format-error.ts';
import type { StoreConfig, StreamStore } from '../../../store/stream-store.ts';
import type { Fetcher } from './fetcher.ts';
import type { MessageOp } from './stream-op.ts';
import { decodeStreamState, type StreamState } from './stream-state.ts';

export interface LostMessages {
  /** Ascending. */
  readonly messages: readonly RestoredMsg[];
  /** The leader's state. Messages that it does not have are removed here too (correction.ts). */
  readonly correction: Buffer;
}

type Range = readonly [first: number, last: number];

/** They are held in memory, and each range is a round trip. Beyond that the whole stream is fetched. */
const lostMax = { bytes: 128 << 20, ranges: 1024 } as const;
/** The approximate memory that a held message needs beyond its bytes. */
const messageBytes = 300;

/** `index`: what the store has applied. Undefined: too much is lost, or the leader does not answer as a tnatsd would. */
export async function fetchLost(
  fetcher: Fetcher,
  store: StreamStore,
  index: number,
): Promise<LostMessages | undefined> {
  const reported = await fetcher.askState(store.tailSequence, index);
  const ranges = reported && lostRanges(store, reported.state);
  if (reported === undefined || ranges === undefined || ranges.length > lostMax.ranges)
    return undefined;
  const messages: RestoredMsg[] = [];
  let bytes = 0;
  for (const [first, through] of ranges) {
    let next = first;
    const take = (taken: number, op: MessageOp | undefined): boolean => {
      next = taken + 1;
      if (op === undefined) return true;
      const { subject, header, payload, timeHi, timeLo, isStub } = op;
      messages.push({ sequence: taken, subject, header, payload, timeHi, timeLo, isStub });
      // A stub counts as its message, or a single block could get more of them than can ever come back.
      bytes += messageSizeOf(messages.at(-1)!) + messageBytes;
      return bytes <= lostMax.bytes;
    };
    const range = { first, last: through, index };
    await fetcher.fetch(range, { keepsMessages: true, next: () => next, take });
    if (bytes > lostMax.bytes) return undefined;
  }
  return ranges.length > 0 && messages.length === 0
    ? undefined
    : { messages, correction: reported.bytes };
}

/**
 * Whether a store that has applied nothing behind a snapshot lacks messages of it. Under a nats-server as leader, messages
 * expire without an entry in the log, so those are not judged here.
 */
export function lacksMessagesOf(
  store: StreamStore,
  config: StoreConfig,
  snapshot: Buffer,
): boolean {
  const { maxAgeNs, allowMsgTtl } = config;
  if (allowMsgTtl) return false;
  const state = decodeStreamState(snapshot);
  const first = Math.max(state.first, maxAgeNs > 0n ? store.state().firstSequence : 0);
  return lostRanges(store, { ...state, first }).some(([from]) => from <= state.last);
}

/** The ranges up to the end of the store that it is missing and `theirs` has. */
export function lostRanges(
  store: Pick<StreamStore, 'state' | 'deletedRanges'>,
  theirs: Pick<StreamState, 'first' | 'deleted'>,
): Range[] {
  const { msgs, firstSequence, lastSequence } = store.state();
  return presentIn(theirs, (addGap) => {
    addGap(1, msgs === 0 ? lastSequence : firstSequence - 1);
    if (msgs > 0) store.deletedRanges(addGap);
  });
}

/** Whether restoring a snapshot would add messages to the store or remove some. One that cannot be read counts as doing so. */
export function isChangedBy(store: StreamStore, snapshot: Buffer): boolean {
  let theirs: StreamState;
  try {
    theirs = decodeStreamState(snapshot);
  } catch (error) {
    if (error instanceof StoreFormatError) return true;
    throw error;
  }
  const { firstSequence: first, lastSequence } = store.state();
  if (lastSequence < theirs.last) return true;
  const deleted: number[] = [];
  store.deletedRanges((from, last) => deleted.push(from, last) > 0);
  const removed = presentIn({ first, deleted }, (addGap) => {
    addGap(1, Math.min(theirs.first - 1, theirs.last));
    for (let i = 0; i < theirs.deleted.length; i += 2)
      addGap(theirs.deleted[i]!, theirs.deleted[i + 1]!);
  });
  return removed.length > 0;
}

/** Whether the store has later sequences than a snapshot. One that is missing or cannot be read has none. */
export function isBeyond(store: StreamStore, snapshot: Buffer | undefined): boolean {
  try {
    return store.tailSequence > (snapshot === undefined ? 0 : decodeStreamState(snapshot).last);
  } catch (error) {
    if (error instanceof StoreFormatError) return true;
    throw error;
  }
}

/** The parts of some gaps in which `theirs` has messages. `eachGap` names the gaps in ascending order. */
function presentIn(
  theirs: Pick<StreamState, 'first' | 'deleted'>,
  eachGap: (addGap: (first: number, last: number) => boolean) => void,
): Range[] {
  const { deleted } = theirs;
  const lost: Range[] = [];
  let at = 0;
  const addGap = (gapFirst: number, last: number): boolean => {
    for (let first = Math.max(gapFirst, theirs.first, 1); first <= last;) {
      while (at < deleted.length && deleted[at + 1]! < first) at += 2;
      const gone = deleted[at] ?? Number.POSITIVE_INFINITY;
      if (gone > first) lost.push([first, Math.min(last, gone - 1)]);
      first = (deleted[at + 1] ?? Number.POSITIVE_INFINITY) + 1;
    }
    return true;
  };
  eachGap(addGap);
  return lost;
}
