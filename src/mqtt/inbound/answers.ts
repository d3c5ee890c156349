/**
 * Hot: what a publishing client is owed. An answer waits until everything of its message is stored; answers leave in
 * the order of the packets. When too much is open, the client's packets wait. Budget: one object per QoS 1 message.
 */

import { type Channel, sendAck } from '../channel.ts';
import { JsError } from '../stored/js-error.ts';
import { decodeReply, type Waiter } from '../stored/replies.ts';
import { packetTypes, reasons } from '../wire/codes.ts';
import type { Span } from '../wire/span.ts';

/** The Receive Maximum of this server. */
export const openMax = 1024;
const openBytesMax = 8 * 1024 * 1024;

/** Counts what is being stored for one message. */
export class Answer implements Waiter {
  /** Of the packet to send; 0: none. */
  readonly type: number;
  readonly packetId: number;
  readonly bytes: number;
  reason = 0;
  error: unknown;
  /** One for who made it, and one for each thing that it waits for. */
  due = 1;
  next: Answer | null = null;
  private readonly owner: { onDone(answer: Answer): void };

  constructor(owner: Answer['owner'], type = 0, packetId = 0, bytes = 0) {
    this.owner = owner;
    this.type = type;
    this.packetId = packetId;
    this.bytes = bytes;
  }

  /** Resolves when all is stored that `begin` has made an answer wait for. */
  static awaited(begin: (answer: Answer) => void): Promise<void> {
    return new Promise((resolve, reject) => {
      const answer = new Answer({
        onDone: ({ error }) => (error === undefined ? resolve() : reject(error)),
      });
      begin(answer);
      answer.settle();
    });
  }

  /** As the waiter of one more message to a stream. */
  waiter(): Waiter {
    this.due++;
    return this;
  }

  waitFor(work: Promise<unknown>): void {
    this.due++;
    work.then(
      () => this.settle(),
      (error: unknown) => this.onFailure(error),
    );
  }

  onReply(body: Span): void {
    const reply = body.startsWith('{"stream"') ? undefined : decodeReply(body);
    if (reply === undefined) this.settle();
    else this.onFailure(reply instanceof JsError ? reply : new JsError('invalid pub ack response'));
  }

  onFailure(error: unknown): void {
    this.error ??= error;
    this.settle();
  }

  settle(): void {
    if (--this.due === 0) this.owner.onDone(this);
  }
}

export class Answers {
  private readonly channel: Channel;
  private first: Answer | null = null;
  private last: Answer | null = null;
  private count = 0;
  private bytes = 0;
  /** After a failure nothing is acknowledged, so that the client repeats in order. */
  private failed = false;
  private onRoom: (() => void) | undefined;

  constructor(channel: Channel) {
    this.channel = channel;
  }

  /** The caller settles it once. */
  add(type: number, packetId: number, bytes: number): Answer {
    const answer = this.append(new Answer(this, type, packetId, bytes));
    if (this.isFull && this.onRoom === undefined) {
      this.channel.waitFor(new Promise<void>((resolve) => (this.onRoom = resolve)));
    }
    return answer;
  }

  /** For a connection that has ended: resolves when nothing is open. */
  async settled(): Promise<void> {
    while (this.count > 0) await new Promise<void>((resolve) => (this.onRoom = resolve));
  }

  onDone(): void {
    for (let answer = this.first; answer !== null && answer.due === 0; answer = this.first) {
      this.first = answer.next;
      answer.next = null;
      this.count--;
      this.bytes -= answer.bytes;
      if (answer.error !== undefined) this.judgeError(answer);
      if (answer.type !== 0 && !this.failed)
        sendAck(this.channel, answer.type, answer.packetId, answer.reason);
    }
    if (this.onRoom === undefined || this.isFull) return;
    this.onRoom();
    this.onRoom = undefined;
  }

  private append(answer: Answer): Answer {
    if (this.first === null) this.first = answer;
    else this.last!.next = answer;
    this.last = answer;
    this.count++;
    this.bytes += answer.bytes;
    return answer;
  }

  private get isFull(): boolean {
    return this.count > openMax || this.bytes > openBytesMax;
  }

  private judgeError(answer: Answer): void {
    const { error, type } = answer;
    if (
      this.channel.v5 &&
      type !== packetTypes.pubcomp &&
      error instanceof JsError &&
      error.isLimit
    ) {
      answer.reason = reasons.quotaExceeded;
    } else if (!this.failed) {
      this.failed = true;
      this.channel.fail(error);
    }
  }
}
