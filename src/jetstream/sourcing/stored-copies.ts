/** What the stored messages of a mirror or source say about the history of its origin. All reject with the error of the disk. */

import { nanosToBigInt } from '../../base/nanos.ts';
import { headerValue } from '../../deliver/message-header.ts';
import { turnsOfAccount } from '../../platform/work-turns.ts';
import { StoredMsg } from '../../store/stored-msg.ts';
import { everything, headsOf, type MessageReads } from '../../store/stream-store.ts';
import type { StreamContext } from '../stream/stream-context.ts';
import type { LastCopied } from './history-check.ts';
import { parseSourceHeader, sourceHeaderName } from './source-header.ts';

type StreamView = Pick<StreamContext, 'account' | 'store'>;

/** A search reads this many messages before other work gets a turn. */
const stretch = 1024;

const timeOf = ({ timeHi, timeLo }: StoredMsg): bigint => nanosToBigInt(timeHi, timeLo);

/** `take` gets the message while its bytes are valid. */
async function read<T>(
  store: MessageReads,
  sequence: number,
  take: (msg: StoredMsg) => T,
): Promise<T | undefined> {
  const msg = new StoredMsg();
  for (;;) {
    const result = store.read(sequence, msg);
    if (result !== 'cold') return result === 'ok' ? take(msg) : undefined;
    await store.warm(sequence);
  }
}

export function timeAt({ store }: StreamView, sequence: number): Promise<bigint | undefined> {
  return read(headsOf(store), sequence, timeOf);
}

/** A mirror keeps the sequences and times of its origin. */
export async function lastOfMirror(stream: StreamView): Promise<LastCopied | undefined> {
  const sequence = await findLast(stream, () => true);
  const timeNs = sequence === 0 ? undefined : await timeAt(stream, sequence);
  if (timeNs === undefined) return undefined;
  return { sequence, timeNs, newestNs: timeNs, isSame: (ns) => ns === timeNs };
}

/** For a source without a record of times, as after a restore. The time of the copy stands in for that of the original. */
export async function lastOfSource(
  stream: StreamView,
  source: string,
  sequence: number,
): Promise<LastCopied | undefined> {
  const stored = await findLast(stream, (msg) => {
    const header = msg.header();
    const position = parseSourceHeader((header && headerValue(header, sourceHeaderName)) ?? '');
    return position?.source === source && position.sequence === sequence;
  });
  if (stored === 0) return undefined;
  return read(stream.store, stored, (msg): LastCopied => {
    const [timeNs, own] = [timeOf(msg), Buffer.from(msg.payload())];
    return { sequence, timeNs, newestNs: timeNs, isSame: (_ns, payload) => payload.equals(own) };
  });
}

/** A store is read forwards, so this reads ever longer ranges before its end. Resolves with 0 if no message fits. */
async function findLast(stream: StreamView, fits: (msg: StoredMsg) => boolean): Promise<number> {
  const { msgs, firstSequence, lastSequence } = stream.store.state();
  for (let end = lastSequence, size = 1; msgs > 0 && end >= firstSequence; size *= 2) {
    const found = await findLastIn(stream, Math.max(firstSequence, end - size + 1), end, fits);
    if (found > 0) return found;
    end -= size;
  }
  return 0;
}

async function findLastIn(
  { store, account }: StreamView,
  first: number,
  last: number,
  fits: (msg: StoredMsg) => boolean,
): Promise<number> {
  const heads = headsOf(store);
  const msg = new StoredMsg();
  let found = 0;
  for (let next = first, steps = 1; next <= last; steps++) {
    if (steps % stretch === 0) await turnsOfAccount(account).next();
    const result = heads.readNext(next, everything, msg);
    if (result === 'cold') await heads.warmNext(next, everything);
    else if (result !== 'ok' || msg.sequence > last) break;
    else {
      if (fits(msg)) found = msg.sequence;
      next = msg.sequence + 1;
    }
  }
  return found;
}
