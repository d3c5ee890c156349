/**
 * Publishes the copies of dead letters as a client would, until their target has stored them. A copy waits for its turn, is in
 * flight, or rests after a failure, each time twice as long; one that rests holds up no other. Nothing is given up here.
 */

import { errorText } from '../../../base/error-text.ts';
import type { Connection } from '../../../connection/connection.ts';
import type { Timer } from '../../../platform/clock.ts';
import { StoredMsg } from '../../../store/stored-msg.ts';
import type { Subscription } from '../../../subject/subscription.ts';
import { takesDeadLetters } from '../../config/check-feature-keys.ts';
import { deadLetterPrefix, deadLetterRoot } from '../../config/feature-keys.ts';
import { isAheadOfReplica } from '../consumer-cluster.ts';
import type { ConsumerContext } from '../consumer-context.ts';
import { copyOf, type LetterFacts } from './letter-copy.ts';
import { decodeTargetResponse } from './target-response.ts';

type ConsumerView = Pick<ConsumerContext, 'host' | 'account' | 'stream' | 'name' | 'retention'>;

export interface CopyListener {
  /** `gone`: the message is not in its stream. `letter`: it is a dead letter itself, and gets no copy. */
  onEnded(sequence: number, how: 'stored' | 'gone' | 'letter'): void;
  /** It is tried again. */
  onFailed(sequence: number, error: string): void;
}

interface Copy {
  readonly sequence: number;
  readonly facts: LetterFacts;
  /** The target has found the whole message too large. */
  isOmitted: boolean;
  /** 0 unless it is in flight. */
  bytes: number;
  restMs: number;
  /** Ends its flight, or its rest. */
  timer: Timer | undefined;
}

/** One copy is sent whatever its size. */
export const copiesInFlightMax = { count: 64, bytes: 8 << 20 } as const;
const responseMs = 5000;
const restMs = { first: 1000, most: 30_000 } as const;

export class CopySender {
  private readonly consumer: ConsumerView;
  private readonly listener: CopyListener;
  /** By sequence: at most one for each pending message. */
  private readonly copies = new Map<number, Copy>();
  private readonly waiting = new Set<Copy>();
  private readonly inFlight = { count: 0, bytes: 0 };
  private readonly inbox: string;
  private readonly sub: Subscription;
  private readonly msg = new StoredMsg();
  /** Until the end of the turn, or until the disk has brought a message. */
  private isBusy = false;

  constructor(consumer: ConsumerView, listener: CopyListener) {
    const { ids, client } = consumer.account;
    this.consumer = consumer;
    this.listener = listener;
    this.inbox = `$JSC.DL.${ids.next()}.`;
    this.sub = client.subscribe(`${this.inbox}*`, (subject, _reply, _header, payload, from) =>
      this.processResponse(Number(subject.slice(this.inbox.length)), payload, from),
    );
  }

  add(sequence: number, facts: LetterFacts): void {
    const copy = { sequence, facts, isOmitted: false, bytes: 0, restMs: 0, timer: undefined };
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
    this.consumer.account.client.unsubscribe(this.sub);
  }

  private enqueue(copy: Copy): void {
    this.waiting.add(copy);
    this.sendSoon();
  }

  /** It neither waits, nor is in flight, nor rests. */
  private withdraw(copy: Copy): void {
    this.waiting.delete(copy);
    copy.timer?.clear();
    if (copy.bytes === 0) return;
    this.inFlight.count--;
    this.inFlight.bytes -= copy.bytes;
    copy.bytes = 0;
    this.sendSoon();
  }

  // ---- sending ----

  /** Acknowledgements come in the middle of a delivery: nothing is published there. */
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
    else if (this.msg.subject().startsWith(deadLetterRoot)) this.end(copy, 'letter');
    else return this.send(copy);
    return read !== 'cold';
  }

  private warm(copy: Copy): void {
    this.isBusy = true;
    void this.consumer.stream.store
      .warm(copy.sequence)
      .catch((error: unknown) => this.rest(copy, `it cannot be read: ${errorText(error)}`))
      .then(this.sendSome);
  }

  private onUnread(copy: Copy): void {
    if (!isAheadOfReplica(this.consumer.stream, copy.sequence)) this.end(copy, 'gone');
    else this.rest(copy, 'the replica of its stream on this server does not have it yet');
  }

  /** False: too many bytes are in flight. */
  private send(copy: Copy): boolean {
    const { inFlight } = this;
    const { host, account, stream, name } = this.consumer;
    const names = { stream: stream.name, consumer: name };
    const { subject, header, payload } = copyOf(this.msg, names, copy.facts, copy.isOmitted);
    const bytes = header.length + payload.length;
    if (inFlight.count > 0 && inFlight.bytes + bytes > copiesInFlightMax.bytes) return false;
    this.waiting.delete(copy);
    copy.bytes = bytes;
    inFlight.count++;
    inFlight.bytes += bytes;
    const silence = `no stream answers on ${deadLetterPrefix(stream.name, name)}>`;
    copy.timer = host.timers.after(responseMs, () => this.rest(copy, silence));
    // Not by `account.publish`: a stored subject may have a token like a wildcard.
    const reply = `${this.inbox}${copy.sequence}`;
    if (account.client.publish(subject, payload, { header, reply }) === 0) this.rest(copy, silence);
    return true;
  }

  // ---- what becomes of it ----

  private processResponse(sequence: number, payload: Buffer, from: Connection | undefined): void {
    const copy = this.copies.get(sequence);
    const isOfClient = from !== undefined && from.link === null;
    if (copy === undefined || isOfClient) return;
    const response = decodeTargetResponse(payload, (name) => this.isTarget(name));
    if (response?.kind === 'stored') this.end(copy, 'stored');
    else if (response === undefined || copy.bytes === 0) return;
    // A stream that removes what is acknowledged must keep the only copy of the payload.
    else if (response.kind === 'refused' || copy.isOmitted || this.consumer.retention.active)
      this.rest(copy, response.error);
    else {
      this.withdraw(copy);
      copy.isOmitted = true;
      this.enqueue(copy);
    }
  }

  private isTarget(name: string): boolean {
    const { consumer } = this;
    const target = consumer.account.configOf(name);
    return target !== undefined && takesDeadLetters(target, consumer.stream.name, consumer.name);
  }

  private end({ sequence }: Copy, how: 'stored' | 'gone' | 'letter'): void {
    this.cancel(sequence);
    this.listener.onEnded(sequence, how);
  }

  private rest(copy: Copy, error: string): void {
    if (this.copies.get(copy.sequence) !== copy) return;
    this.withdraw(copy);
    copy.isOmitted = false;
    copy.restMs = Math.min(Math.max(restMs.first, 2 * copy.restMs), restMs.most);
    copy.timer = this.consumer.host.timers.after(copy.restMs, () => this.enqueue(copy));
    this.listener.onFailed(copy.sequence, error);
  }
}
