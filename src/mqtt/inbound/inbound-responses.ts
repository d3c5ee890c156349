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
export class PendingAck implements Waiter {
  /** Of the packet to send; 0: none. */
  readonly type: number;
  readonly packetId: number;
  readonly bytes: number;
  reason = 0;
  error: unknown;
  /** One for who made it, and one for each thing that it waits for. */
  due = 1;
  next: PendingAck | null = null;
  private readonly owner: { onDone(response: PendingAck): void };

  constructor(owner: PendingAck['owner'], type = 0, packetId = 0, bytes = 0) {
    this.owner = owner;
    this.type = type;
    this.packetId = packetId;
    this.bytes = bytes;
  }

  /** Resolves when all is stored that `begin` has made an answer wait for. */
  static awaited(begin: (response: PendingAck) => void): Promise<void> {
    return new Promise((resolve, reject) => {
      const response = new PendingAck({
        onDone: ({ error }) => (error === undefined ? resolve() : reject(error)),
      });
      begin(response);
      response.settle();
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

export class InboundResponses {
  private readonly channel: Channel;
  private first: PendingAck | null = null;
  private last: PendingAck | null = null;
  private count = 0;
  private bytes = 0;
  /** After a failure nothing is acknowledged, so that the client repeats in order. */
  private failed = false;
  private onCapacity: (() => void) | undefined;

  constructor(channel: Channel) {
    this.channel = channel;
  }

  /** The caller settles it once. */
  add(type: number, packetId: number, bytes: number): PendingAck {
    const response = this.append(new PendingAck(this, type, packetId, bytes));
    if (this.isFull && this.onCapacity === undefined) {
      this.channel.waitFor(new Promise<void>((resolve) => (this.onCapacity = resolve)));
    }
    return response;
  }

  /** For a connection that has ended: resolves when nothing is open. */
  async settled(): Promise<void> {
    while (this.count > 0) await new Promise<void>((resolve) => (this.onCapacity = resolve));
  }

  /** Called from the store's replies, which serve many connections. */
  onDone(): void {
    try {
      this.sendDue();
    } catch (error) {
      this.channel.fail(error);
    }
  }

  private sendDue(): void {
    for (
      let response = this.first;
      response !== null && response.due === 0;
      response = this.first
    ) {
      this.first = response.next;
      response.next = null;
      this.count--;
      this.bytes -= response.bytes;
      if (response.error !== undefined) this.checkError(response);
      if (response.type !== 0 && !this.failed)
        sendAck(this.channel, response.type, response.packetId, response.reason);
    }
    if (this.onCapacity === undefined || this.isFull) return;
    this.onCapacity();
    this.onCapacity = undefined;
  }

  private append(response: PendingAck): PendingAck {
    if (this.first === null) this.first = response;
    else this.last!.next = response;
    this.last = response;
    this.count++;
    this.bytes += response.bytes;
    return response;
  }

  private get isFull(): boolean {
    return this.count > openMax || this.bytes > openBytesMax;
  }

  private checkError(response: PendingAck): void {
    const { error, type } = response;
    if (
      this.channel.v5 &&
      type !== packetTypes.pubcomp &&
      error instanceof JsError &&
      error.isLimit
    ) {
      response.reason = reasons.quotaExceeded;
    } else if (!this.failed) {
      this.failed = true;
      this.channel.fail(error);
    }
  }
}
