/** A copy of a message that has passed all checks of its sender, and the ways in which it can leave a hold. */
import { connectionKinds } from '../../connection/connection.ts';
import { buildMsg } from '../../deliver/build-msg.ts';
import type { Deliverer } from '../../deliver/deliver.ts';
import type { Passage } from '../../deliver/forward.ts';
import { withHeader } from '../../deliver/message-header.ts';
import { traceDestHeader, traceDisabled } from '../../deliver/message-trace.ts';
import { hideReplyWay } from '../../deliver/reply-way.ts';
import type { InboundMsg } from '../../wire/inbound-msg.ts';

/** The lists of a HoldOrder. */
export type HeldKind = 'stored' | 'requests' | 'api' | 'system';

const noPayload = Buffer.alloc(0);
/** Roughly what the objects around a copy take. */
const overheadBytes = 512;

/** The `lang` of the official client that waits only two seconds for JetStream. */
const impatientLanguage = 'java';

export const heldBytesOf = (msg: InboundMsg): number => msg.size + msg.subjectBytes + overheadBytes;

export class HeldMessage {
  readonly kind: HeldKind;
  readonly passage: Omit<Passage, 'matched'>;
  /** In a hold for leaf nodes: the queue groups that have it already. */
  servedGroups: readonly string[] = [];
  /** When it entered its hold, by the monotonic clock. */
  sinceMs = 0;
  /** Its hold was in overtime then. */
  isLate = false;
  private readonly deliverer: Deliverer;
  private readonly messageReturns: boolean;

  constructor(deliverer: Deliverer, kind: HeldKind, { matched: _, ...passage }: Passage) {
    const { msg, from } = passage;
    // Its trace has ended with the first delivery.
    const header =
      deliverer.trace === null
        ? msg.header()
        : withHeader(msg.header(), traceDestHeader, traceDisabled);
    const to = msg.toEnd > msg.toStart ? msg.destination() : '';
    const copy = buildMsg(msg.subject(), msg.wholeReply(), msg.payload(), header, to);
    if (msg.replyWay > 0) hideReplyWay(copy);
    // An empty list would mean all groups.
    if (from?.link) copy.queueNames = msg.queueNames ?? ['', ...msg.queues()];
    this.deliverer = deliverer;
    this.messageReturns = from?.link?.messageReturns === true;
    this.kind = kind;
    this.passage = { ...passage, msg: copy };
  }

  /** It changes something, and its client may soon report a failure. Another server does not say which client has sent it. */
  get isImpatient(): boolean {
    const { from, msg } = this.passage;
    if (from === null || !msg.hasReply || (this.kind !== 'stored' && this.kind !== 'api'))
      return false;
    return from.link !== null || from.options.lang === impatientLanguage;
  }

  /** Calls `use` with the receivers of this moment, as if the message had just arrived. */
  resume<Result>(use: (passage: Passage) => Result): Result {
    const { deliverer, passage } = this;
    const { sublist } = passage.account;
    const to = Buffer.from(passage.msg.destination(), 'latin1');
    const matched = sublist.matchUncached(to, 0, to.length);
    const { throughService, returning } = deliverer;
    deliverer.throughService = passage.imported === true;
    deliverer.returning = passage.returns === true;
    const link = this.messageReturns ? passage.from?.link : undefined;
    if (link) link.messageReturns = true;
    try {
      return use({ ...passage, matched });
    } finally {
      if (link) link.messageReturns = false;
      deliverer.throughService = throughService;
      deliverer.returning = returning;
      sublist.release(matched);
    }
  }

  /** Returns whether anybody has received it. */
  deliver(): boolean {
    return this.resume(
      ({ from, account, matched, msg }) => this.deliverer.deliver(from, account, matched, msg) > 0,
    );
  }

  /** The server's own requests are repeated after a time, and expect no status. */
  sayNoResponders(): void {
    const { from, account, msg } = this.passage;
    if (from === null || (from.kind === connectionKinds.client && !from.options.no_responders))
      return;
    const status = Buffer.from(`NATS/1.0 503\r\nNats-Subject: ${msg.subject()}\r\n\r\n`, 'latin1');
    this.deliverer.publish(account, msg.reply(), '', noPayload, status);
  }
}
