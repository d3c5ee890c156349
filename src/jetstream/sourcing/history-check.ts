/**
 * Finds out whether an origin still has the history that was copied from it. A sequence alone cannot show that, because an origin
 * that is restored or created again gives the same sequences to other messages. But those have later times.
 *
 * So a copy that reconnects asks for the messages from the *time* of its last one. Usually that message comes first, and the same
 * consumer goes on. If a newer message comes with a sequence that was copied already, the histories have forked there. This needs
 * nothing but consumers, so it works with every version of both servers, and through the imports that a copy has anyway.
 *
 * This class only decides. upstream.ts sends the requests, and has a new check for each attempt to connect.
 */

import { rfc3339 } from '../../base/rfc3339.ts';
import type { ConsumerConfig } from '../config/consumer-config.ts';

/** What is known of the last message that was copied. */
export interface LastCopied {
  /** Its sequence in the origin. */
  readonly sequence: number;
  /** The message may have an earlier sequence, and is recognized by its time. */
  readonly mayBeEarlier?: boolean;
  /** Its time in the origin, or a time soon after that. */
  readonly timeNs: bigint;
  /** No copied message is known to be newer. It differs from `timeNs` if the origin's clock has gone back. */
  readonly newestNs: bigint;
  isSame(timeNs: bigint, payload: Buffer): boolean;
}

export interface ConsumerStart {
  /** The consumer begins after this sequence. */
  readonly delivered: number;
  readonly pending: number;
  /** It keeps its position, whatever start is asked for. That position is restored together with its stream. */
  readonly isDurable: boolean;
  /** By the origin's clock. */
  readonly createdNs: bigint | undefined;
}

export type MessageVerdict =
  /** It was copied before, and the check goes on. */
  | 'copied'
  /** It is the last copied message. */
  | 'same'
  /** The origin has removed the last copied message, and has nothing new before it. */
  | 'passed'
  /** It is the first message of another history. */
  | 'forked'
  /** The origin has another history, and the times do not say where that begins. */
  | 'unrelated';

export class HistoryCheck {
  readonly last: LastCopied;
  /** The last sequence of the origin, if that is before the last copied one. */
  shortEnd: number | undefined;
  private step: 'byTime' | 'atEnd' | 'bySequence' = 'byTime';
  private from = 0;
  private trustsOrder = true;

  constructor(last: LastCopied) {
    this.last = last;
  }

  /** Where the next consumer is to begin. */
  get start(): Pick<ConsumerConfig, 'deliver_policy' | 'opt_start_seq' | 'opt_start_time'> {
    if (this.step === 'byTime')
      return { deliver_policy: 'by_start_time', opt_start_time: rfc3339(this.last.timeNs) };
    if (this.step === 'atEnd') return { deliver_policy: 'new' };
    return { deliver_policy: 'by_start_sequence', opt_start_seq: BigInt(this.from) };
  }

  /** With `ask`, another consumer is needed. Nothing was read from this one, which expires by itself. */
  onConsumer(consumer: ConsumerStart): 'read' | 'ask' | 'unrelated' {
    const { delivered, pending, isDurable, createdNs } = consumer;
    const { sequence, timeNs } = this.last;
    if (isDurable || this.step === 'bySequence') return 'read';
    if (this.step === 'atEnd') {
      const isShort = delivered < sequence;
      // Its next messages would look older than those that were copied.
      if (isShort && createdNs !== undefined && createdNs < timeNs) return 'unrelated';
      if (isShort) this.shortEnd = delivered;
      return this.askFrom(this.from);
    }
    // Times need not ascend, so only a start by sequence is sure to leave nothing out.
    if (delivered >= sequence) return this.askFrom(sequence);
    if (pending > 0) return 'read';
    this.step = 'atEnd';
    this.from = delivered + 1;
    return 'ask';
  }

  onMessage(sequence: number, timeNs: bigint, payload: Buffer): MessageVerdict {
    const { last } = this;
    if (sequence > last.sequence) return 'passed';
    if (last.mayBeEarlier && timeNs === last.timeNs) return 'same';
    const isLast = sequence === last.sequence;
    if (timeNs > last.newestNs && (isLast || this.trustsOrder)) return 'forked';
    if (!isLast) return 'copied';
    return last.isSame(timeNs, payload) ? 'same' : 'unrelated';
  }

  /** Call it if a message that looked new was copied after all. Only the last message decides then. */
  distrustOrder(): void {
    this.trustsOrder = false;
    this.askFrom(this.last.sequence);
  }

  private askFrom(sequence: number): 'ask' {
    this.step = 'bySequence';
    this.from = sequence;
    return 'ask';
  }
}
