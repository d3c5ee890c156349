/**
 * Dead letters (`tnatsd.dead_letter`): a message whose last attempt has failed, or that was terminated, is copied to another
 * stream before this consumer lets go of it.
 *
 * 1. It stays pending, and is not sent again.
 * 2. Its copy is sent until the target has stored it (copy-sender.ts).
 * 3. It is acknowledged, and the usual advisory is sent.
 *
 * The next leader finds a pending message that has no attempt left or is marked as terminated, and begins at 1. The id of the
 * copy lets the target drop the second one.
 */
import type { DeadLetterReason } from '../../config/feature-keys.ts';
import type { ConsumerContext } from '../consumer-context.ts';
import type { DeadLetterGate, LeaderContext } from '../leader/leader-context.ts';
import { type CopyListener, CopySender } from './copy-sender.ts';
import { detailOf, type LetterFacts } from './letter-copy.ts';

type ConsumerView = Pick<
  ConsumerContext,
  | 'host'
  | 'account'
  | 'stream'
  | 'name'
  | 'label'
  | 'settings'
  | 'state'
  | 'marks'
  | 'events'
  | 'retention'
  | 'nowMs'
  | 'steadyMs'
  | 'changed'
>;
type LeaderView = Pick<LeaderContext, 'log' | 'isServing' | 'signalIfCapacity'>;

interface Letter extends LetterFacts {
  readonly sequence: number;
  readonly delivery: number;
  /** Of the `+TERM`s that wait for their answer. */
  readonly replies: string[];
}

/** For one message; then the oldest goes unanswered. */
export const repliesMax = 4;
const warnEveryMs = 60_000;

export class DeadLetters implements DeadLetterGate, CopyListener {
  /** Copies that the target has confirmed to this leader. */
  readonly stored: Record<DeadLetterReason, number> = { max_deliver: 0, term: 0 };
  private readonly consumer: ConsumerView;
  private readonly leader: LeaderView;
  /** By sequence, in the order in which they came. All are pending. */
  private readonly letters = new Map<number, Letter>();
  private readonly sender: CopySender;
  /** An earlier leader may have written the letters of deliveries up to this consumer sequence. */
  private readonly inheritedThrough: number;
  private lastError = '';
  private warnedMs = Number.NEGATIVE_INFINITY;

  constructor(consumer: ConsumerView, leader: LeaderView) {
    this.consumer = consumer;
    this.leader = leader;
    this.sender = new CopySender(consumer, this);
    this.inheritedThrough = consumer.state.deliveredConsumer;
  }

  /** Messages whose copy is not stored yet. */
  get waitingCount(): number {
    return this.letters.size;
  }

  get waitingSequences(): Iterable<number> {
    return this.letters.keys();
  }

  whenSent(ms: number): Promise<void> {
    return this.sender.whenSent(ms);
  }

  /** The sequence of the one that has waited longest; 0: none waits. */
  get firstWaiting(): number {
    return this.letters.keys().next().value ?? 0;
  }

  /** Why the last copy failed, while any waits; else empty. */
  get error(): string {
    return this.letters.size > 0 ? this.lastError : '';
  }

  /** An attempt to deliver a pending message has failed. True: it is a dead letter, and there is no other attempt. */
  takesFailed(sequence: number): boolean {
    if (this.letters.has(sequence)) return true;
    const { state, settings } = this.consumer;
    if (state.isTerminated(sequence) && this.begin(sequence, 'term', '') !== undefined) return true;
    const { maxDeliver } = settings;
    const attempts = this.deliveriesOf(sequence) - state.withheldCount(sequence);
    const isLast = maxDeliver > 0 && attempts >= maxDeliver;
    return isLast && this.begin(sequence, 'max_deliver', '') !== undefined;
  }

  /** `+TERM`. True: it is no plain acknowledgement. `reply`, unless empty, is answered when the copy is stored. */
  takesTerminated(sequence: number, text: string, reply: string): boolean {
    const { state, settings } = this.consumer;
    const letter = this.letters.get(sequence) ?? this.begin(sequence, 'term', detailOf(text));
    // It is still being delivered, or was given up at max_deliver. It must not end without a copy.
    if (letter === undefined)
      return settings.deadLetters?.includes('term') === true && state.needs(sequence);
    if (reply !== '' && letter.replies.push(reply) > repliesMax) letter.replies.shift();
    return true;
  }

  private deliveriesOf(sequence: number): number {
    return (this.consumer.state.redeliveries.get(sequence) ?? 0) + 1;
  }

  private begin(sequence: number, reason: DeadLetterReason, text: string): Letter | undefined {
    const { state, settings } = this.consumer;
    if (!state.isSent(sequence) || settings.deadLetters?.includes(reason) !== true)
      return undefined;
    const delivery = state.pending.delivery(state.pending.find(sequence));
    const deliveries = this.deliveriesOf(sequence);
    state.queue.delete(sequence);
    if (reason === 'term' && !state.isTerminated(sequence)) {
      state.markTerminated(sequence, text);
      this.consumer.changed();
    }
    const { resets } = state;
    const detail = state.termTexts.get(sequence) ?? '';
    const letter = { sequence, delivery, deliveries, reason, detail, resets, replies: [] };
    this.letters.set(sequence, letter);
    this.sender.add(sequence, letter, { isNew: delivery > this.inheritedThrough });
    return letter;
  }

  onEnded(sequence: number, how: 'stored' | 'gone' | 'letter'): void {
    const letter = this.letters.get(sequence)!;
    if (how === 'stored') {
      this.stored[letter.reason]++;
      this.lastError = '';
    }
    this.letGo(letter, how !== 'letter');
  }

  /** `isDone`: nobody needs the message any more. One that was terminated counts as acknowledged in any case. */
  private letGo(letter: Letter, isDone: boolean): void {
    const { consumer, leader } = this;
    const { sequence, deliveries, reason, detail } = letter;
    if (isDone || reason === 'term') {
      leader.log.ack(sequence, '');
      consumer.marks.lastAckedMs = consumer.nowMs;
    } else {
      consumer.state.giveUp(sequence, deliveries);
      consumer.changed();
    }
    if (reason === 'term') consumer.events.terminated(letter, detail);
    else consumer.events.exceeded(sequence, deliveries);
    leader.signalIfCapacity();
  }

  /** By `letGo`, by a late acknowledgement, or because its stream has removed it. */
  onFinished(sequence: number): void {
    const letter = this.letters.get(sequence);
    if (letter === undefined) return;
    this.letters.delete(sequence);
    this.sender.cancel(sequence);
    if (letter.replies.length === 0) return;
    const { leader, consumer } = this;
    consumer.host.scheduler.endOfTurn(() => {
      if (!leader.isServing || consumer.state.needs(sequence)) return;
      for (const reply of letter.replies) leader.log.ack(sequence, reply);
    });
  }

  onFailed(sequence: number, error: string): void {
    const { host, label, steadyMs } = this.consumer;
    this.lastError = error;
    if (steadyMs - this.warnedMs < warnEveryMs) return;
    this.warnedMs = steadyMs;
    host.logger.warn(
      `JetStream consumer ${label} cannot store the dead letter of sequence ${sequence}: ${error}. ` +
        `The consumer keeps the message and will retry. Dead letters waiting: ${this.letters.size}. Check the limits and the leader of the dead-letter stream`,
    );
  }

  /** The consumer has other settings: what would be no dead letter now ends without a copy. */
  onSettings(): void {
    const { deadLetters } = this.consumer.settings;
    for (const letter of this.letters.values()) {
      if (deadLetters?.includes(letter.reason) !== true) this.letGo(letter, false);
    }
  }

  /** Those that wait stay pending. */
  close(): void {
    this.sender.close();
    this.letters.clear();
  }
}
