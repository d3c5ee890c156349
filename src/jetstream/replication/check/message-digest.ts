/** Reads a range of a stream's messages for a check. A stub gives the same result as its message. */
import { contentCrc, wholePayloadSize } from '../../../store/file/stub.ts';
import { StoredMsg } from '../../../store/stored-msg.ts';
import { everything, headsOf, type StreamStore } from '../../../store/stream-store.ts';

type Readable = Pick<StreamStore, 'readNext' | 'warmNext' | 'state' | 'heads'>;

export interface Reading {
  /** The range was read up to here. */
  readonly last: number;
  readonly messages: number;
  readonly bytes: number;
}

/** The log waits while a range is read: a millisecond or two. */
const rangeMax = { messages: 2048, bytes: 1 << 20 } as const;

/** From `first`, through `last` or until a range is full. Undefined: it cannot be read. */
export async function readRange(
  store: Readable,
  first: number,
  last: number,
  visit?: (msg: StoredMsg) => void,
): Promise<Reading | undefined> {
  const heads = headsOf(store);
  const msg = new StoredMsg();
  let messages = 0;
  let bytes = 0;
  for (let next = first; next <= last;) {
    if (messages >= rangeMax.messages || bytes >= rangeMax.bytes)
      return { last: next - 1, messages, bytes };
    const read = heads.readNext(next, everything, msg);
    if (read === 'damaged') return undefined;
    if (read === 'cold') {
      if (
        !(await heads.warmNext(next, everything).then(
          () => true,
          () => false,
        ))
      )
        return undefined;
      continue;
    }
    if (read === 'none' || msg.sequence > last) break;
    visit?.(msg);
    messages++;
    bytes += msg.payloadStart - msg.subjectStart + wholePayloadSize(msg);
    next = msg.sequence + 1;
  }
  return { last, messages, bytes };
}

/** One step of a 32-bit hash whose result depends on the order. */
export const mix = (hash: number, value: number): number => {
  const mixed = Math.imul(hash ^ value, 0x9e37_79b1);
  return mixed ^ (mixed >>> 15);
};

/** At the same last sequence. */
export function hasMoreMessages(digest: string, than: string): boolean {
  const [msgs, , last] = digest.split(' ');
  const [otherMsgs, , otherLast] = than.split(' ');
  return last === otherLast && Number(msgs) > Number(otherMsgs);
}

/** Where a member has more messages than the leader had when it chose the range, it ends earlier, and so differs. */
export async function digestMessages(
  store: Readable,
  first: number,
  last: number,
): Promise<(Reading & { readonly digest: string }) | undefined> {
  let hash = 0;
  const reading = await readRange(store, first, last, (msg) => {
    hash = mix(mix(mix(hash, msg.sequence), msg.timeHi), msg.timeLo);
    hash = mix(mix(hash, msg.subjectEnd - msg.subjectStart), msg.headerSize);
    // All replicas have one kind of storage, so the same lies between subject and payload.
    hash = mix(hash, contentCrc(msg));
  });
  if (reading === undefined) return undefined;
  // The totals show a missing or extra message wherever it is.
  const { msgs, bytes, lastSequence } = store.state();
  const digest = [msgs, bytes, lastSequence, reading.messages, hash >>> 0].join(' ');
  return { ...reading, digest };
}
