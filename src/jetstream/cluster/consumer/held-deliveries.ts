/**
 * Hot: messages whose delivery is proposed and not committed yet, and the statuses that must not overtake them. A
 * message is copied: it may leave the stream meanwhile, and its receiver has been promised it. Budget: that copy, its
 * reply subject and one object.
 *
 * Ops are known by their number within the leader's term; they are applied in that order.
 */

import type { NumberedReply } from '../../../deliver/numbered-reply.ts';
import type { Shown } from '../../../deliver/stored-delivery.ts';
import { StoredMsg } from '../../../store/stored-msg.ts';
import type { Consumer } from '../../consumer/consumer.ts';
import type { Outlet } from '../../consumer/consumer-cluster.ts';
import { hasReplyInterest } from '../../consumer/reply-interest.ts';
import type { JsAccount } from '../../js-account.ts';

/** With so much no more messages are taken; with so many statuses further ones are dropped. */
export const heldMax = { messages: 8192, bytes: 4 << 20, statuses: 65_536 } as const;
const noPayload = Buffer.alloc(0);

interface Held {
  /** Leaves when so many ops are applied. */
  readonly after: number;
  readonly to: string;
  readonly reply: string;
  /** From the subject to the end of the payload. Undefined: a status, whose header is shown. */
  readonly bytes: Buffer | undefined;
  readonly subjectEnd: number;
  readonly headerStart: number;
  readonly payloadStart: number;
  readonly shown: Shown | undefined;
  next: Held | undefined;
}

export class HeldDeliveries implements Outlet {
  crowded = false;
  private readonly account: JsAccount;
  private readonly ops: { readonly proposed: number };
  private readonly queue: string;
  private first: Held | undefined;
  private last: Held | undefined;
  private messages = 0;
  private bytes = 0;
  private statuses = 0;
  /** Had much unsent when a message left. */
  private crowdedTo = '';
  /** Somebody listened there when so many subscriptions had ended. */
  private heard = { to: '', removes: 0 };
  private readonly msg = new StoredMsg();

  constructor({ account, settings }: Consumer, ops: { readonly proposed: number }) {
    this.account = account;
    this.ops = ops;
    this.queue = settings.deliverGroup;
  }

  get isFull(): boolean {
    return this.messages >= heldMax.messages || this.bytes >= heldMax.bytes;
  }

  /** The next op that is proposed is that of this delivery. */
  deliver(to: string, msg: StoredMsg, reply: NumberedReply, shown: Shown | undefined): number {
    if (!this.isHeard(to)) return 0;
    const start = msg.subjectStart;
    const end = shown?.withoutPayload === true ? msg.payloadStart : msg.payloadEnd;
    const bytes = Buffer.allocUnsafe(end - start);
    msg.buffer.copy(bytes, 0, start, end);
    this.add({
      after: this.ops.proposed + 1,
      to,
      reply: reply.toString(),
      bytes,
      subjectEnd: msg.subjectEnd - start,
      headerStart: msg.payloadStart - msg.headerSize - start,
      payloadStart: msg.payloadStart - start,
      shown,
      next: undefined,
    });
    this.messages++;
    this.bytes += bytes.length;
    this.crowded = to === this.crowdedTo;
    if (this.crowded) this.crowdedTo = '';
    return 1;
  }

  private isHeard(to: string): boolean {
    const { heard, account } = this;
    const { removes } = account.account.sublist;
    if (to === heard.to && removes === heard.removes) return true;
    if (!hasReplyInterest(account, to, this.queue)) return false;
    heard.to = to;
    heard.removes = removes;
    return true;
  }

  /** Sends a status behind the messages that wait. */
  tell(to: string, header: Buffer): void {
    if (this.messages === 0) this.account.publish(to, noPayload, header);
    else this.addStatus(0, to, { header });
  }

  /** Sends an empty message when all ops so far are applied. */
  answer(to: string): void {
    this.addStatus(this.ops.proposed, to, undefined);
  }

  private addStatus(after: number, to: string, shown: Shown | undefined): void {
    if (this.statuses >= heldMax.statuses) return;
    this.statuses++;
    this.add({
      after,
      to,
      reply: '',
      bytes: undefined,
      subjectEnd: 0,
      headerStart: 0,
      payloadStart: 0,
      shown,
      next: undefined,
    });
  }

  private add(held: Held): void {
    if (this.last === undefined) this.first = held;
    else this.last.next = held;
    this.last = held;
  }

  release(applied: number): void {
    for (let held = this.first; held !== undefined && held.after <= applied; held = this.first) {
      this.first = held.next;
      if (this.first === undefined) this.last = undefined;
      if (held.bytes !== undefined) this.send(held, held.bytes);
      else {
        this.statuses--;
        this.account.publish(held.to, noPayload, held.shown?.header);
      }
    }
    this.msg.buffer = noPayload;
    // Subscriptions in other clusters and accounts are not counted.
    this.heard.to = '';
  }

  private send(held: Held, bytes: Buffer): void {
    const { msg } = this;
    const { delivery } = this.account;
    this.messages--;
    this.bytes -= bytes.length;
    msg.buffer = bytes;
    msg.subjectEnd = held.subjectEnd;
    msg.headerStart = held.headerStart;
    msg.headerEnd = held.payloadStart;
    msg.payloadStart = held.payloadStart;
    msg.payloadEnd = bytes.length;
    delivery.deliver(held.to, msg, held.reply, held.shown);
    if (delivery.crowded) this.crowdedTo = held.to;
  }

  /** Those that a message or a status is held back from. */
  receivers(): Set<string> {
    const all = new Set<string>();
    for (let held = this.first; held !== undefined; held = held.next) {
      if ((held.bytes ?? held.shown) !== undefined) all.add(held.to);
    }
    return all;
  }
}
