/**
 * Hot: messages that wait for the op of their delivery to reach a majority, and the statuses that must not overtake them.
 * Responses to acknowledgements wait for their commit in a line of their own, so that no message waits behind them. A
 * message is copied: it may leave the stream meanwhile, and its receiver has been promised it. Budget: that copy, into
 * memory that many share, and one object.
 *
 * Ops are known by their number within the leader's term; they are applied in that order.
 */

import { giveBackMemory, takeMemory } from '../../../base/reused-memory.ts';
import { CopySource, copyShort } from '../../../deliver/copy.ts';
import type { NumberedReply } from '../../../deliver/numbered-reply.ts';
import type { Shown } from '../../../deliver/stored-delivery.ts';
import { viewOf } from '../../../store/file/record.ts';
import { StoredMsg } from '../../../store/stored-msg.ts';
import { copySlack } from '../../../subject/match-result.ts';
import type { Outlet } from '../../consumer/commit-log.ts';
import type { ConsumerContext } from '../../consumer/consumer-context.ts';
import { hasReplyInterest } from '../../consumer/leader/reply-interest.ts';
import type { AccountContext } from '../../context/account-context.ts';

/** With so much no more messages are taken; with so many statuses further ones are dropped. */
export const uncommittedMax = { messages: 8192, bytes: 4 << 20, statuses: 65_536 } as const;
const noPayload = Buffer.alloc(0);

/** Chunks double up to this while messages wait. */
const chunkBytesMax = 64 << 10;

/** Copies of messages, one behind the other. */
interface Chunk {
  readonly buffer: Buffer;
  readonly view: DataView;
  used: number;
}

interface Deferred {
  /** Leaves when so many ops are received or applied. */
  readonly after: number;
  readonly to: string;
  /** Undefined: a status, whose header is shown. */
  readonly chunk: Chunk | undefined;
  /** Where the reply subject is put together again. */
  readonly reply: NumberedReply | undefined;
  /** In the chunk: the reply subject, then the message from its subject to the end of its payload. */
  readonly start: number;
  readonly subjectStart: number;
  readonly subjectEnd: number;
  readonly headerStart: number;
  readonly payloadStart: number;
  readonly end: number;
  readonly shown: Shown | undefined;
  next: Deferred | undefined;
}

class Line {
  first: Deferred | undefined;
  private last: Deferred | undefined;

  add(deferred: Deferred): void {
    if (this.last === undefined) this.first = deferred;
    else this.last.next = deferred;
    this.last = deferred;
  }

  /** Removes the first one if it waits for no more ops than these. */
  take(ops: number): Deferred | undefined {
    const deferred = this.first;
    if (deferred === undefined || deferred.after > ops) return undefined;
    this.first = deferred.next;
    // One that has grown old in the heap would keep all its successors from the young collector.
    deferred.next = undefined;
    if (this.first === undefined) this.last = undefined;
    return deferred;
  }
}

export class UncommittedDeliveries implements Outlet {
  hasBackPressure = false;
  private readonly account: AccountContext;
  private readonly ops: { readonly proposed: number };
  private readonly queue: string;
  private readonly deliveries = new Line();
  private readonly responses = new Line();
  /** The one that is being filled. */
  private chunk: Chunk | undefined;
  private readonly source = new CopySource();
  private messages = 0;
  private bytes = 0;
  private statuses = 0;
  /** Had much unsent when a message left. */
  private backPressureTo = '';
  /** Somebody listened there when so many subscriptions had ended. */
  private heard = { to: '', removes: 0 };
  private readonly msg = new StoredMsg();

  constructor(
    { account, settings }: Pick<ConsumerContext, 'account' | 'settings'>,
    ops: { readonly proposed: number },
  ) {
    this.account = account;
    this.ops = ops;
    this.queue = settings.deliverGroup;
  }

  get hasMessages(): boolean {
    return this.messages > 0;
  }

  get isFull(): boolean {
    return this.messages >= uncommittedMax.messages || this.bytes >= uncommittedMax.bytes;
  }

  /** The next op that is proposed is that of this delivery. */
  deliver(to: string, msg: StoredMsg, reply: NumberedReply, shown: Shown | undefined): number {
    if (!this.hasInterest(to)) return 0;
    const msgEnd = shown?.withoutPayload === true ? msg.payloadStart : msg.payloadEnd;
    const size = reply.size + msgEnd - msg.subjectStart;
    const chunk = this.chunkWithCapacity(size + copySlack);
    const { buffer, view, used: start } = chunk;
    const shift = start + reply.size - msg.subjectStart;
    copyShort(view, start, reply.view, 0, reply.size);
    this.source.use(msg.buffer);
    chunk.used = this.source.copy(buffer, view, start + reply.size, msg.subjectStart, msgEnd);
    this.deliveries.add({
      after: this.ops.proposed + 1,
      to,
      chunk,
      reply,
      start,
      subjectStart: msg.subjectStart + shift,
      subjectEnd: msg.subjectEnd + shift,
      headerStart: msg.payloadStart - msg.headerSize + shift,
      payloadStart: msg.payloadStart + shift,
      end: chunk.used,
      shown,
      next: undefined,
    });
    this.messages++;
    this.bytes += size;
    this.hasBackPressure = to === this.backPressureTo;
    if (this.hasBackPressure) this.backPressureTo = '';
    return 1;
  }

  private chunkWithCapacity(size: number): Chunk {
    const { chunk } = this;
    if (chunk !== undefined && chunk.used + size <= chunk.buffer.length) return chunk;
    const buffer = takeMemory(Math.max(size, Math.min(2 * this.bytes, chunkBytesMax)));
    this.chunk = { buffer, view: viewOf(buffer), used: 0 };
    return this.chunk;
  }

  private hasInterest(to: string): boolean {
    const { heard, account } = this;
    const { removes } = account.account.sublist;
    if (to === heard.to && removes === heard.removes) return true;
    if (!hasReplyInterest(account, to, this.queue)) return false;
    heard.to = to;
    heard.removes = removes;
    return true;
  }

  /** Sends a status behind the messages that wait. */
  sendStatus(to: string, header: Buffer): void {
    if (this.messages === 0) this.account.publish(to, noPayload, header);
    else this.addStatus(0, to, { header });
  }

  /** Sends an empty message when all ops so far are applied. */
  respond(to: string): void {
    this.addStatus(this.ops.proposed, to, undefined);
  }

  private addStatus(after: number, to: string, shown: Shown | undefined): void {
    if (this.statuses >= uncommittedMax.statuses) return;
    this.statuses++;
    (shown === undefined ? this.responses : this.deliveries).add({
      after,
      to,
      chunk: undefined,
      reply: undefined,
      start: 0,
      subjectStart: 0,
      subjectEnd: 0,
      headerStart: 0,
      payloadStart: 0,
      end: 0,
      shown,
      next: undefined,
    });
  }

  /** Where both lines may go on, the one with the earlier op comes first. */
  private takeNext(applied: number, received: number): Deferred | undefined {
    const { deliveries, responses } = this;
    const responseAfter = responses.first?.after ?? Number.POSITIVE_INFINITY;
    if (responseAfter > applied) return deliveries.take(Math.max(applied, received));
    return deliveries.take(responseAfter) ?? responses.take(applied);
  }

  /** Sends what waited for so many ops to be applied, and the messages that waited for so many to be received. */
  release(applied: number, received = 0): void {
    for (;;) {
      const deferred = this.takeNext(applied, received);
      if (deferred === undefined) break;
      if (deferred.chunk !== undefined) this.send(deferred, deferred.chunk, deferred.reply!);
      else {
        this.statuses--;
        this.account.publish(deferred.to, noPayload, deferred.shown?.header);
      }
    }
    this.msg.buffer = noPayload;
    this.source.use(noPayload);
    // Subscriptions in other clusters and accounts are not counted.
    this.heard.to = '';
  }

  private send(deferred: Deferred, chunk: Chunk, reply: NumberedReply): void {
    const { msg } = this;
    const { delivery } = this.account;
    this.messages--;
    this.bytes -= deferred.end - deferred.start;
    reply.size = deferred.subjectStart - deferred.start;
    copyShort(reply.view, 0, chunk.view, deferred.start, reply.size);
    msg.buffer = chunk.buffer;
    msg.subjectStart = deferred.subjectStart;
    msg.subjectEnd = deferred.subjectEnd;
    msg.headerStart = deferred.headerStart;
    msg.headerEnd = deferred.payloadStart;
    msg.payloadStart = deferred.payloadStart;
    msg.payloadEnd = deferred.end;
    delivery.deliver(deferred.to, msg, reply, deferred.shown);
    if (delivery.hasBackPressure) this.backPressureTo = deferred.to;
    if (deferred.end < chunk.used) return;
    if (this.chunk === chunk) this.chunk = undefined;
    giveBackMemory(chunk.buffer);
  }

  /** Those for whom a message or a status waits. */
  receivers(): Set<string> {
    const all = new Set<string>();
    for (let deferred = this.deliveries.first; deferred !== undefined; deferred = deferred.next)
      all.add(deferred.to);
    return all;
  }
}
