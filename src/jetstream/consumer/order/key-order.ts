/**
 * Hot: order per key (`tnatsd.order`). No message is sent while an earlier one with its key is unfinished. Budget: 1.5 µs per
 * message, its key and two changes for the journal. Guarded by the bench group `js-features`.
 *
 * Every pending message stands in the line of its key (key-lines.ts), and only the first of a line is sent. A new message whose
 * key is taken is _held_: it becomes an unsent entry of the state, so that the consumer can read on. It is _released_ when it has
 * become the first of its line, which is when the end of its predecessor is committed (finished-messages.ts).
 *
 * Nothing of this is stored but the entries. So there is one of these for each time that a leader begins, the consumer is reset,
 * or the key or the filters change; and nothing is delivered until it has read the keys of what is pending (read-pending.ts).
 */

import { utf8FromLatin1 } from '../../../base/go-json.ts';
import { sleep } from '../../../platform/waits.ts';
import { DueHeap } from '../../../store/memory/due-heap.ts';
import { StoredMsg } from '../../../store/stored-msg.ts';
import { headsOf } from '../../../store/stream-store.ts';
import { matchesSubject } from '../../../subject/match.ts';
import type { KeySource } from '../../config/feature-keys.ts';
import type { ConsumerContext } from '../consumer-context.ts';
import type { LeaderContext, OrderGate } from '../leader/leader-context.ts';
import { unsentStampMs } from '../state/pending-ring.ts';
import { FinishedMessages } from './finished-messages.ts';
import { KeyLines, type LineLength } from './key-lines.ts';
import { hashKey, keyOf } from './message-key.ts';
import { type PendingReader, readAgainMs, readPending } from './read-pending.ts';
import { heldMax, StallWarning } from './stall-warning.ts';

type ConsumerView = Pick<
  ConsumerContext,
  'host' | 'stream' | 'label' | 'config' | 'settings' | 'state' | 'replica' | 'halt' | 'changed'
>;
type LeaderView = Pick<LeaderContext, 'log' | 'signal'>;

export interface BlockingKey extends LineLength {
  /** Undefined: its first message is not in memory now. */
  readonly key: string | undefined;
}

export class KeyOrder implements OrderGate, PendingReader {
  /** Undefined if ordering was switched off. The held messages are then released. */
  readonly source: KeySource | undefined;
  readonly filters: readonly string[];
  /** The consumer sequence of the message sent last, which need not be the highest; 0 if none was sent. */
  lastDelivery = 0;
  /** The sequence of the message that is being delivered. A receiver inside the server may acknowledge it meanwhile. */
  sending = 0;
  isClosed = false;
  private readonly consumer: ConsumerView;
  private readonly leader: LeaderView;
  private readonly seed: number;
  private readonly lines = new KeyLines();
  private readonly released = new DueHeap();
  /** Pending, and not held: the timer of acknowledgements looks at these only. */
  private readonly sent = new Set<number>();
  /** Sent while there was no order, due again, and not the first of their lines. */
  private readonly deferred = new Set<number>();
  private readonly finished: FinishedMessages;
  private readonly warning: StallWarning;
  private isLoaded = false;
  /** The oldest pending message, and since when it has been that. */
  private readonly oldest = { sequence: 0, sinceMs: 0 };
  /** The key of the new message that was checked last. */
  private key = 0;
  /** That message could neither be sent nor held. */
  private wasRefused = false;

  constructor(consumer: ConsumerView, leader: LeaderView) {
    const { host, settings } = consumer;
    this.consumer = consumer;
    this.leader = leader;
    this.source = settings.order?.source;
    this.filters = settings.filters;
    this.seed = host.random.below(2 ** 32);
    this.finished = new FinishedMessages(host, leader, (sequences) => this.freeKeys(sequences));
    this.warning = new StallWarning(consumer, () => {
      // Nobody notifies it when a member turns out to have the feature.
      leader.signal();
      return this.blockingLine();
    });
  }

  // ---- beginning and end ----

  open(): void {
    if (this.consumer.state.deliveredConsumer > 0) void this.load().finally(this.consumer.halt());
    else this.isLoaded = true;
  }

  private async load(): Promise<void> {
    const { timers } = this.consumer.host;
    await readPending(this.consumer, this);
    // A message that was finished before its key was read is in no line.
    while (!this.isClosed && !this.isLoaded) {
      await this.leader.log.settled().then(
        () => {
          this.isLoaded = true;
          this.noteOldest();
        },
        () => sleep(timers, readAgainMs),
      );
    }
  }

  onPending(msg: StoredMsg): void {
    const { sequence } = msg;
    if (this.consumer.state.isUnsent(sequence) && !this.isWanted(msg.subject())) {
      // This is no acknowledgement: a work queue keeps the message for another consumer.
      this.consumer.state.remove(sequence);
      this.consumer.changed();
    } else if (this.source === undefined) this.enter(sequence, true);
    else
      this.enter(sequence, this.lines.add(hashKey(keyOf(msg, this.source), this.seed), sequence));
  }

  private isWanted(subject: string): boolean {
    return this.filters.some((filter) => matchesSubject(filter, subject));
  }

  private enter(sequence: number, isFirst: boolean): void {
    if (this.consumer.state.isSent(sequence)) this.sent.add(sequence);
    else if (isFirst) this.released.add(0, sequence);
  }

  close(): void {
    this.isClosed = true;
    this.finished.close();
    this.warning.close();
  }

  // ---- what is sent next ----

  /** The released message with the lowest sequence; 0: there is none. */
  firstReleased(): number {
    const { released } = this;
    const { pending } = this.consumer.state;
    for (; released.size > 0; released.removeFirst()) {
      const slot = pending.find(released.firstSequence);
      if (slot >= 0 && pending.isUnsent(slot)) break;
    }
    return released.firstSequence;
  }

  /** An upper bound. */
  get releasedCount(): number {
    return this.firstReleased() === 0 ? 0 : this.released.size;
  }

  /** They do not count against max_ack_pending: a held message before them could not be sent otherwise. */
  get deferredCount(): number {
    return this.deferred.size;
  }

  /** A message is due again. True: not now; it is queued again when its turn has come. */
  defers(sequence: number): boolean {
    if (this.source === undefined || this.lines.isFirst(sequence)) return false;
    this.deferred.add(sequence);
    return true;
  }

  /** Decides about a new message. `held`: it is pending from now on. `stalled`: the consumer reads no further. */
  admit(msg: StoredMsg): 'free' | 'held' | 'stalled' {
    if (this.source === undefined) return 'free';
    const { sequence } = msg;
    this.key = hashKey(keyOf(msg, this.source), this.seed);
    this.wasRefused = false;
    if (!this.lines.isTaken(this.key)) return 'free';
    if (!this.mayHold) {
      this.wasRefused = true;
      this.warning.onStalled();
      return 'stalled';
    }
    this.lines.add(this.key, sequence);
    this.consumer.state.reserve(sequence);
    this.leader.log.onNumbered(sequence, 1, unsentStampMs);
    return 'held';
  }

  /** A server without the feature takes a held message for one that was sent: with one delivery it would never send it. */
  private get mayHold(): boolean {
    const { state, settings, replica } = this.consumer;
    if (state.pending.unsent >= heldMax(this.consumer)) return false;
    return replica?.hasMemberWithout('order', settings.maxDeliver === 1) !== true;
  }

  /** The new message that was `free`, or one that was due again, went out. */
  onDelivered(sequence: number, deliveries: number): void {
    this.lastDelivery = this.consumer.state.deliveredConsumer;
    this.sent.add(sequence);
    this.noteOldest();
    if (this.source !== undefined && deliveries === 1) this.lines.add(this.key, sequence);
  }

  /** A released message went out. A receiver inside the server may have finished it already. */
  onReleased(sequence: number, delivery: number): void {
    this.lastDelivery = delivery;
    if (this.consumer.state.isSent(sequence)) this.sent.add(sequence);
    this.noteOldest();
  }

  /** See `ExpiryRules`. */
  sentSequences(): Float64Array | undefined {
    return this.isLoaded ? Float64Array.from(this.sent).sort() : undefined;
  }

  // ---- what is finished ----

  onFinished(sequence: number): void {
    this.sent.delete(sequence);
    if (this.deferred.size > 0) this.deferred.delete(sequence);
    if (this.source !== undefined) this.finished.add(sequence);
  }

  private freeKeys(sequences: readonly number[]): void {
    for (const sequence of sequences) {
      const next = this.lines.remove(sequence);
      if (next === 0) continue;
      if (this.deferred.delete(next)) this.consumer.state.nak(next);
      else if (!this.sent.has(next)) this.released.add(0, next);
    }
    this.noteOldest();
    this.leader.signal();
  }

  // ---- what operators see ----

  private noteOldest(): void {
    const { state, host } = this.consumer;
    const { pending } = state;
    const sequence = pending.count > 0 && !pending.isUnsent(0) ? pending.sequence(0) : 0;
    if (sequence === this.oldest.sequence) return;
    this.oldest.sequence = sequence;
    this.oldest.sinceMs = host.clock.nowMs();
  }

  /** The oldest message that was sent and has others held behind it, and since when at least it has been waited for. */
  oldestBlocking(): (LineLength & { readonly sinceMs: number }) | undefined {
    const { oldest } = this;
    const { state } = this.consumer;
    const line = this.lines.earliest((first) => state.isSent(first));
    if (line === undefined) return undefined;
    if (line.first === oldest.sequence) return { ...line, sinceMs: oldest.sinceMs };
    // A nak with a delay dates the stamp back, so the oldest message bounds it.
    const sentMs = state.pending.stamp(state.pending.find(line.first));
    return { ...line, sinceMs: Math.max(sentMs, oldest.sinceMs) };
  }

  /** The next message waits for its key, and cannot be held. */
  get isStalled(): boolean {
    return this.wasRefused && this.lines.isTaken(this.key) && !this.mayHold;
  }

  private blockingLine(): LineLength | undefined {
    if (!this.isStalled) return undefined;
    return this.lines.longest(1)[0] ?? { first: this.lines.firstOf(this.key), behind: 0 };
  }

  /** The keys behind which most messages are held, the worst first. */
  blockingKeys(count: number): BlockingKey[] {
    const { source } = this;
    const { store } = this.consumer.stream;
    const msg = new StoredMsg();
    return this.lines.longest(count).map(({ first, behind }) => {
      const isRead = source !== undefined && headsOf(store).read(first, msg) === 'ok';
      return { first, behind, key: isRead ? utf8FromLatin1(keyOf(msg, source)) : undefined };
    });
  }
}
