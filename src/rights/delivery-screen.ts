/**
 * Hot: the last check, of each message for a subscription of a user with denials or rights. Budget: no allocation, except for responses that
 * a wide subscription overhears. It catches what a request could not tell: a push consumer that somebody else has made, or a stream,
 * consumer or right that has changed since the request.
 */
import { ackTokenLength, isAckInbox, isPrivateInbox } from '../auth/rights.ts';
import { objectOf, parseObject, textOf } from '../base/foreign-json.ts';
import type { NumberedReply } from '../deliver/numbered-reply.ts';
import type { StoredMsg } from '../store/stored-msg.ts';
import type { SubscriptionFilter } from '../subject/subscription.ts';
import { wireSubject } from '../subject/tokens.ts';
import type { InboundMsg } from '../wire/inbound-msg.ts';
import { type Policy, subjectsOfServers } from './policy.ts';
import { subjectInHeader, subjectInPayload } from './reviews.ts';
import { hasPrefix, type SubjectSet } from './subject-set.ts';

const dollar = 0x24;
const underscore = 0x5f;
const ackPrefix = Buffer.from('$JS.ACK.');
const inboxPrefix = Buffer.from('_INBOX');
const ackInboxLength = '_INBOX..'.length + 2 * ackTokenLength;
const responsePrefix = Buffer.from('{"type":"io.nats.jetstream.');

/** The consumer of the last delivery. */
interface Deliveries {
  /** Of its reply subjects. */
  readonly prefix: Buffer;
  /** Undefined: all of its messages. */
  readonly reads: SubjectSet | undefined;
}

/** Gets a withheld message and the reason. It is called in the middle of a delivery, and must not keep the message. */
export type OnWithheld = (msg: InboundMsg, reason: string) => void;

/** Such a subscription only overhears what consumers send to others. */
export const takesAllInboxes = (subject: string): boolean =>
  /^(?:[*>]|_INBOX\.[*>])(?:\.|$)/.test(subject);

export class DeliveryScreen implements SubscriptionFilter {
  private readonly policy: Policy;
  private readonly base: SubscriptionFilter | undefined;
  private readonly onWithheld: OnWithheld;
  /** Rights decide what consumers deliver to an inbox. Another subject is allowed by the user's list, which keeps its meaning. */
  private readonly checksRights: boolean;
  /** It may match the inboxes of other users. */
  private readonly isWide: boolean;
  private readonly takesAllInboxes: boolean;
  /** Only its short form allows the subscription. */
  private readonly takesOnlyAcks: boolean;
  private last: Deliveries | undefined = undefined;
  private lastReply: object | undefined = undefined;

  constructor(
    policy: Policy,
    subject: string,
    base: SubscriptionFilter | undefined,
    onWithheld: OnWithheld,
  ) {
    this.policy = policy;
    this.base = base;
    this.onWithheld = onWithheld;
    this.checksRights = policy.hasRights && subject.startsWith('_INBOX');
    this.isWide = !isPrivateInbox(subject) || isAckInbox(subject);
    this.takesOnlyAcks =
      policy.hasRights && isAckInbox(subject) && !policy.inboxes.covering(subject);
    this.takesAllInboxes = takesAllInboxes(subject);
  }

  denies(subject: string, msg?: object): boolean {
    const bytes = Buffer.from(subject, 'latin1');
    return this.deniesBytes(bytes, 0, bytes.length, msg);
  }

  deniesBytes(buffer: Uint8Array, start: number, end: number, given?: object): boolean {
    const msg = given as InboundMsg | undefined;
    if (msg !== undefined && msg.toEnd > msg.toStart)
      return this.takesOnlyAcks || this.deniesDelivery(msg);
    if (this.takesOnlyAcks && end - start !== ackInboxLength) return true;
    if (this.base?.deniesBytes(buffer, start, end)) return true;
    const first = buffer[start];
    if (!this.isWide || (first !== dollar && first !== underscore)) return false;
    if (this.policy.hidden.matchesBytes(buffer, start, end)) return true;
    if (this.policy.hasRights) {
      if (subjectsOfServers.matchesBytes(buffer, start, end)) return true;
      if (this.takesAllInboxes && hasPrefix(buffer, start, end, inboxPrefix)) return true;
    }
    return msg !== undefined && revealsHidden(this.policy, msg);
  }

  passesStored(stored: object, reply: object | string): boolean {
    const { buffer, subjectStart, subjectEnd } = stored as StoredMsg;
    const { hidden, hasRights } = this.policy;
    if (this.base !== undefined || this.takesOnlyAcks || (hasRights && this.takesAllInboxes))
      return false;
    if (hidden.matchesBytes(buffer, subjectStart, subjectEnd)) return false;
    if (!this.checksRights || reply === '') return true;
    if (typeof reply === 'string') return false;
    if (reply !== this.lastReply) {
      const { bytes, size } = reply as NumberedReply;
      this.readsOf(bytes, 0, size);
      this.lastReply = reply;
    }
    return this.last?.reads?.matchesBytes(buffer, subjectStart, subjectEnd) !== false;
  }

  /** A message that goes elsewhere than its subject says: the delivery of a consumer, or the response to a direct get. */
  private deniesDelivery(msg: InboundMsg): boolean {
    const { policy } = this;
    const { buffer, subjectStart, subjectEnd, replyStart, replyEnd, toStart, toEnd } = msg;
    if (policy.hasRights && this.takesAllInboxes && hasPrefix(buffer, toStart, toEnd, inboxPrefix))
      return true;
    if (!msg.hasReply) {
      const isKept = this.deniesBytes(buffer, subjectStart, subjectEnd);
      return isKept || (this.isWide && revealsHidden(this.policy, msg));
    }
    if (policy.hidden.matchesBytes(buffer, subjectStart, subjectEnd))
      return this.withhold(msg, `is denied by ${policy.hidden.touching(msg.subject())?.rule}`);
    if (this.base?.deniesBytes(buffer, subjectStart, subjectEnd)) return true;
    if (!this.checksRights || !hasPrefix(buffer, replyStart, replyEnd, ackPrefix)) return false;
    const reads = this.readsOf(buffer, replyStart, replyEnd);
    if (reads === undefined || reads.matchesBytes(buffer, subjectStart, subjectEnd)) return false;
    return this.withhold(msg, 'is covered by no right');
  }

  private withhold(msg: InboundMsg, why: string): true {
    if (!this.takesAllInboxes) this.onWithheld(msg, `a consumer has sent a message that ${why}`);
    return true;
  }

  private readsOf(buffer: Buffer, start: number, end: number): SubjectSet | undefined {
    if (this.last === undefined || !hasPrefix(buffer, start, end, this.last.prefix)) {
      const tokens = buffer.latin1Slice(start, end).split('.');
      const names = tokens.slice(0, tokens.length < 11 ? 4 : 6);
      const [stream = '', consumer = ''] = names.slice(-2);
      const scope = this.policy.scopeOf(stream);
      const isWhole = scope.works(consumer) !== undefined || scope.reads.covering('>');
      const prefix = Buffer.from(`${names.join('.')}.`, 'latin1');
      this.last = { prefix, reads: isWhole ? undefined : scope.reads };
      this.lastReply = undefined;
    }
    return this.last.reads;
  }
}

/** Whether it is a response of JetStream, to whomever, that has a hidden message or subject. */
export function revealsHidden({ hidden }: Policy, msg: InboundMsg): boolean {
  if (hidden.isEmpty) return false;
  if (msg.headerSize <= 0 && !hasPrefix(msg.buffer, msg.payloadStart, msg.end, responsePrefix))
    return false;
  return subjectsIn(msg).some((subject) => hidden.touching(subject));
}

function subjectsIn(msg: InboundMsg): string[] {
  const response = { header: msg.header(), payload: msg.payload() };
  const { payload } = response;
  const direct = subjectInHeader(response);
  if (direct !== undefined) return [direct];
  if (!hasPrefix(payload, 0, payload.length, responsePrefix)) return [];
  const outer = parseObject(payload.toString()) ?? {};
  // The audit advisory repeats a response.
  const { state } = parseObject(textOf(outer.response)) ?? outer;
  const listed = Object.keys(objectOf(objectOf(state).subjects)).map(wireSubject);
  return outer.message === undefined ? listed : [subjectInPayload(response) ?? ''];
}
