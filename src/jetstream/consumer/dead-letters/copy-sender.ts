/**
 * Writes the copies of dead letters to their target (target-link.ts) until it has stored them. A copy is queued, in flight, or
 * waiting to be retried after a delay that doubles each time. A copy that waits for a retry holds up no other. No copy is ever
 * given up here.
 */

import { errorText } from '../../../base/error-text.ts';
import { nextBackoffMs } from '../../../platform/backoff.ts';
import type { Timer } from '../../../platform/clock.ts';
import { afterDuration } from '../../../platform/timer-kinds.ts';
import { StoredMsg } from '../../../store/stored-msg.ts';
import { deadLetterPrefix } from '../../config/feature-keys.ts';
import { Condition } from '../../context/condition.ts';
import type { LetterCopy } from '../../context/letter-targets.ts';
import { isAheadOfReplica } from '../consumer-cluster.ts';
import type { ConsumerContext } from '../consumer-context.ts';
import { copyOf, type LetterFacts, loopOf, roundsMax } from './letter-copy.ts';
import { TargetLink } from './target-link.ts';
import { decodeTargetResponse, duplicatedSequence } from './target-response.ts';

type ConsumerView = Pick<ConsumerContext, 'host' | 'account' | 'stream' | 'name' | 'retention'>;

export interface CopyListener {
  /** `gone`: the message is not in its stream. `letter`: it is a dead letter itself, and gets no copy. */
  onEnded(sequence: number, how: 'stored' | 'gone' | 'letter'): void;
  /** The copy will be tried again. */
  onFailed(sequence: number, error: string): void;
}

interface Copy {
  readonly sequence: number;
  readonly facts: LetterFacts;
  /** The whole message is too large for the target, or for those who read it there. */
  isOmitted: boolean;
  /** Nobody has written it yet. So a letter with its id is about an earlier failure, of a deleted consumer with the same name. */
  isNew: boolean;
  /** False once the id is known to be that of such a letter. */
  hasId: boolean;
  /** 0 unless it is in flight. */
  bytes: number;
  restMs: number;
  /** The timeout while it is in flight, or the delay before a retry. */
  timer: Timer | undefined;
}

/** One copy is sent whatever its size. */
export const copiesInFlightMax = { count: 64, bytes: 8 << 20 } as const;
const tooManyRounds = `the message has already been a dead letter ${roundsMax} times, which indicates a loop; delete the message`;
const responseMs = 5000;
const restMs = { first: 1000, most: 30_000 } as const;

export class CopySender {
  private readonly consumer: ConsumerView;
  private readonly listener: CopyListener;
  /** By sequence: at most one for each pending message. */
  private readonly copies = new Map<number, Copy>();
  private readonly waiting = new Set<Copy>();
  private readonly inFlight = { count: 0, bytes: 0 };
  private readonly link: TargetLink;
  private readonly msg = new StoredMsg();
  private readonly progress: Condition;
  /** Set until the end of the turn, or until a message has been loaded from disk. */
  private isBusy = false;

  constructor(consumer: ConsumerView, listener: CopyListener) {
    this.consumer = consumer;
    this.listener = listener;
    this.link = new TargetLink(consumer, (sequence, body) => this.processResponse(sequence, body));
    this.progress = new Condition(consumer.host);
  }

  /** Resolves when no copy is queued or in flight, or after `ms`. Those that wait for a retry do not count. */
  async whenSent(ms: number): Promise<void> {
    await this.progress.until(() => this.waiting.size + this.inFlight.count === 0, ms);
  }

  add(sequence: number, facts: LetterFacts, { isNew } = { isNew: false }): void {
    const copy: Copy = {
      sequence,
      facts,
      isOmitted: false,
      isNew,
      hasId: true,
      bytes: 0,
      restMs: 0,
      timer: undefined,
    };
    this.copies.set(sequence, copy);
    this.enqueue(copy);
  }

  cancel(sequence: number): void {
    const copy = this.copies.get(sequence);
    if (copy === undefined) return;
    this.copies.delete(sequence);
    this.withdraw(copy);
  }

  close(): void {
    for (const sequence of this.copies.keys()) this.cancel(sequence);
    this.link.close();
  }

  private enqueue(copy: Copy): void {
    this.waiting.add(copy);
    this.sendSoon();
  }

  /** Takes a copy out of the queue, out of flight, or out of its retry delay. */
  private withdraw(copy: Copy): void {
    this.waiting.delete(copy);
    copy.timer?.clear();
    this.progress.notify();
    if (copy.bytes === 0) return;
    this.inFlight.count--;
    this.inFlight.bytes -= copy.bytes;
    copy.bytes = 0;
    this.sendSoon();
  }

  // ---- sending ----

  /** Acknowledgements arrive in the middle of a delivery, where nothing may be published. */
  private sendSoon(): void {
    if (this.isBusy || this.waiting.size === 0) return;
    this.isBusy = true;
    this.consumer.host.scheduler.yieldThen(this.sendSome);
  }

  private readonly sendSome = (): void => {
    let left: number = copiesInFlightMax.count;
    this.isBusy = false;
    for (const copy of this.waiting) {
      if (this.consumer.stream.closed || this.inFlight.count >= copiesInFlightMax.count) return;
      if (left-- === 0) break;
      if (!this.readAndSend(copy)) return;
    }
    this.sendSoon();
  };

  /** False: it waits for the disk, or for copies in flight. */
  private readAndSend(copy: Copy): boolean {
    const read = this.consumer.stream.store.read(copy.sequence, this.msg);
    if (read === 'cold') this.warm(copy);
    else if (read !== 'ok') this.onUnread(copy);
    else return this.sendUnlessLoop(copy);
    return read !== 'cold';
  }

  private sendUnlessLoop(copy: Copy): boolean {
    const loop = loopOf(this.msg, this.consumer.stream.name);
    if (loop === undefined) return this.send(copy);
    // Whoever sent it back may have deleted its letters, so a stream that removes what is acknowledged must keep it.
    if (loop === 'rounds' && this.consumer.retention.active) this.rest(copy, tooManyRounds);
    else this.end(copy, 'letter');
    return true;
  }

  private warm(copy: Copy): void {
    this.isBusy = true;
    void this.consumer.stream.store
      .warm(copy.sequence)
      .catch((error: unknown) => this.rest(copy, `the message cannot be read: ${errorText(error)}`))
      .then(this.sendSome);
  }

  private onUnread(copy: Copy): void {
    if (!isAheadOfReplica(this.consumer.stream, copy.sequence)) this.end(copy, 'gone');
    else this.rest(copy, 'the stream replica on this server does not have the message yet');
  }

  /** False: too many bytes are in flight. */
  private send(copy: Copy): boolean {
    const { inFlight, maxPayload } = this;
    const { stream, name } = this.consumer;
    const names = { stream: stream.name, consumer: name };
    const letter = copyOf(this.msg, names, copy.facts, copy);
    const bytes = letter.header.length + letter.payload.length;
    if (bytes > maxPayload) {
      this.onTooLarge(
        copy,
        `with its headers the dead letter has ${bytes} bytes, and max_payload is ${maxPayload}`,
      );
      return true;
    }
    if (inFlight.count > 0 && inFlight.bytes + bytes > copiesInFlightMax.bytes) return false;
    this.waiting.delete(copy);
    copy.bytes = bytes;
    inFlight.count++;
    inFlight.bytes += bytes;
    this.write(copy, letter);
    return true;
  }

  /** A leaf node closes its connection when it is sent a larger message, as it would be by a consumer of the target. */
  private get maxPayload(): number {
    const { host, account } = this.consumer;
    const ofAccount = account.account.limits.maxPayload;
    return Math.min(host.options.maxPayload, ofAccount > 0 ? ofAccount : Number.POSITIVE_INFINITY);
  }

  private write(copy: Copy, letter: LetterCopy): void {
    const { host, stream, name } = this.consumer;
    const target = this.link.findTarget();
    if (target === undefined) {
      this.rest(copy, `no stream responds on ${deadLetterPrefix(stream.name, name)}>`);
      return;
    }
    const silence = `stream ${target} does not respond: it has no leader, or its leader is a nats-server or an older tnatsd`;
    copy.timer = host.timers.after(responseMs, () => {
      copy.isNew = false;
      this.rest(copy, silence);
    });
    if (!this.link.send(target, copy.sequence, letter)) this.rest(copy, silence);
  }

  // ---- what becomes of it ----

  private processResponse(sequence: number, body: Buffer): void {
    const copy = this.copies.get(sequence);
    if (copy === undefined) return;
    const response = decodeTargetResponse(body);
    if (response?.kind === 'stored') this.onStored(copy, duplicatedSequence(body) > 0);
    else if (response === undefined || copy.bytes === 0) return;
    else if (response.kind === 'tooLarge') this.onTooLarge(copy, response.error);
    else {
      // A leader that steps down refuses what its successor may yet store.
      copy.isNew = false;
      this.rest(copy, response.error);
    }
  }

  private onStored(copy: Copy, isDuplicate: boolean): void {
    if (!(isDuplicate && copy.isNew)) {
      this.end(copy, 'stored');
      return;
    }
    this.withdraw(copy);
    copy.isNew = false;
    copy.hasId = false;
    this.enqueue(copy);
  }

  private onTooLarge(copy: Copy, error: string): void {
    // A stream that removes what is acknowledged must keep the only copy of the payload.
    if (copy.isOmitted || this.consumer.retention.active) {
      this.rest(copy, error);
      return;
    }
    this.withdraw(copy);
    copy.isOmitted = true;
    this.enqueue(copy);
  }

  private end({ sequence }: Copy, how: 'stored' | 'gone' | 'letter'): void {
    this.cancel(sequence);
    this.listener.onEnded(sequence, how);
  }

  private rest(copy: Copy, error: string): void {
    if (this.copies.get(copy.sequence) !== copy) return;
    this.withdraw(copy);
    copy.isOmitted = false;
    copy.restMs = nextBackoffMs(restMs, copy.restMs);
    copy.timer = afterDuration(this.consumer.host, copy.restMs, () => this.enqueue(copy));
    this.listener.onFailed(copy.sequence, error);
  }
}
