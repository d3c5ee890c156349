/**
 * Where a new consumer begins, by its deliver policy. nats-server's selectStartingSeqNo: a start in the
 * future is drawn back to the next message, one before the first message is moved up to it.
 */
import { setNanosFromBigInt } from '../../../base/nanos.ts';
import { parseRfc3339 } from '../../../base/rfc3339.ts';
import { StoredMsg } from '../../../store/stored-msg.ts';
import type { StoreSnapshot, StreamStore } from '../../../store/stream-store.ts';
import { headsOf } from '../../../store/stream-store.ts';
import type { ConsumerConfig } from '../../config/consumer-config.ts';
import type { ConsumerSettings } from '../../config/consumer-settings.ts';

export interface StartPosition {
  /** The first sequence to look at. */
  readonly sequence: number;
  /** Delivered before anything else, ascending: the last message of each subject. Never empty. */
  readonly skipList: Float64Array | null;
  /** The list stands for everything up to this sequence. */
  readonly resume: number;
}

export interface StartOf {
  readonly store: StreamStore;
  readonly config: ConsumerConfig;
  readonly settings: ConsumerSettings;
  /** The stream's limit. With 1, every message is the last of its subject. */
  readonly maxMsgsPerSubject: number;
  /** Of this moment. With it, the search finds last messages that are overwritten meanwhile. */
  readonly snapshot?: StoreSnapshot | undefined;
}

export async function startPosition(of: StartOf): Promise<StartPosition> {
  const { store, config } = of;
  const bySequence = config.opt_start_seq !== undefined && config.opt_start_seq > 0n;
  const asked = Math.min(Number(config.opt_start_seq ?? 0n), Number.MAX_SAFE_INTEGER);
  const before = store.state();
  const chosen = bySequence ? asked : await chosenStart(of, before);
  if (typeof chosen !== 'number') {
    return { sequence: chosen[0]!, skipList: chosen, resume: before.lastSequence };
  }
  const { firstSequence, lastSequence } = store.state();
  let sequence = chosen;
  if (firstSequence === 0 && !bySequence) sequence = 1;
  else if (sequence > lastSequence && !bySequence) sequence = lastSequence + 1;
  else if (sequence < firstSequence) sequence = firstSequence;
  return { sequence: Math.max(1, sequence), skipList: null, resume: 0 };
}

/**
 * For a consumer that has lost its state: a position that is not later than the one at which it began. Applying its policy to
 * the stream of today would skip the messages that have arrived since.
 */
export async function earliestStartPosition(
  of: StartOf,
  createdNs: bigint,
): Promise<StartPosition> {
  const { store, config, settings } = of;
  const policy = config.deliver_policy;
  if (policy === 'all' || policy === 'by_start_sequence') return startPosition(of);
  let sequence = await sequenceFromNanos(store, createdNs);
  if (policy === 'by_start_time') sequence = Math.min(sequence, await byTime(of));
  else if (policy === 'last' && !settings.filtered) sequence--;
  // The last message of a subject may have been anywhere.
  else if (policy !== 'new') sequence = 0;
  return {
    sequence: Math.max(1, store.state().firstSequence, sequence),
    skipList: null,
    resume: 0,
  };
}

/** A sequence, or the last sequences of all subjects. */
async function chosenStart(
  of: StartOf,
  { firstSequence, lastSequence }: ReturnType<StreamStore['state']>,
): Promise<number | Float64Array> {
  const { store, config, settings } = of;
  switch (config.deliver_policy) {
    case 'last':
      return settings.filtered ? lastMatch(store, settings.filters) : lastSequence;
    case 'last_per_subject': {
      if (of.maxMsgsPerSubject === 1) return firstSequence;
      const upTo = Math.max(1, lastSequence);
      const last = await (of.snapshot?.lasts(upTo, 0) ??
        store.multiLast(settings.filters, upTo, 0));
      return last.length === 0 ? store.state().lastSequence : last;
    }
    case 'by_start_time':
      return byTime(of);
    case 'new':
      return lastSequence + 1;
    case 'all':
    case 'by_start_sequence':
      return firstSequence;
  }
}

/** The last message that matches; 0: there is none. */
async function lastMatch(store: StreamStore, filters: readonly string[]): Promise<number> {
  const msg = new StoredMsg();
  let last = 0;
  for (const filter of filters) {
    for (;;) {
      const read = headsOf(store).readLast(filter, msg);
      if (read === 'ok') last = Math.max(last, msg.sequence);
      if (read !== 'cold') break;
      await headsOf(store).warmLast(filter);
    }
  }
  return last;
}

/** The first message not before the time; with filters the first of them that matches, when one does. */
async function byTime({ store, config, settings }: StartOf): Promise<number> {
  const sequence = await sequenceFromTime(store, config.opt_start_time);
  if (!settings.filtered) return sequence;
  const first = await firstMatch(store, sequence, settings.filters);
  const { lastSequence } = store.state();
  return first > sequence && first < lastSequence ? first : sequence;
}

/** The first sequence not before a time in RFC 3339. */
export function sequenceFromTime(store: StreamStore, text: string | undefined): Promise<number> {
  return sequenceFromNanos(store, parseRfc3339(text ?? '') ?? 0n);
}

function sequenceFromNanos(store: StreamStore, ns: bigint): Promise<number> {
  const time = { hi: 0, lo: 0 };
  setNanosFromBigInt(time, ns < 0n ? 0n : ns);
  return store.sequenceFromTime(time.hi, time.lo);
}

/** The first message from `from` on that matches; 0: there is none. */
export async function firstMatch(
  store: StreamStore,
  from: number,
  filters: readonly string[],
): Promise<number> {
  const msg = new StoredMsg();
  for (;;) {
    const read = headsOf(store).readNext(from, filters, msg);
    if (read === 'ok') return msg.sequence;
    if (read !== 'cold') return 0;
    await headsOf(store).warmNext(from, filters);
  }
}
