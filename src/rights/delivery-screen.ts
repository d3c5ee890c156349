/**
 * Hot: the last check, of each message for a subscription of a user with denials or rights. Budget: no allocation, except for responses that
 * tell of stored subjects. Whatever leaves a stream passes it, whoever has asked, whichever stream answers, and whatever has changed since.
 */
import { ackTokenLength, isAckInbox, isPrivateInbox } from '../auth/rights.ts';
import type { NumberedReply } from '../deliver/numbered-reply.ts';
import type { StoredMsg } from '../store/stored-msg.ts';
import type { SubscriptionFilter } from '../subject/subscription.ts';
import type { InboundMsg } from '../wire/inbound-msg.ts';
import { type Policy, subjectsOfServers } from './policy.ts';
import { mayReveal, revealedBy } from './revealed.ts';
import { hasPrefix, type SubjectSet } from './subject-set.ts';

const dollar = 0x24;
const underscore = 0x5f;
const ackPrefix = Buffer.from('$JS.ACK.');
const inboxPrefix = Buffer.from('_INBOX');
const ackInboxLength = '_INBOX..'.length + 2 * ackTokenLength;

/** Gets a withheld message and the reason, such as "is denied by …". It is called in the middle of a delivery, and must not keep the message. */
export type OnWithheld = (msg: InboundMsg, reason: string) => void;

/** Such a subscription only overhears what consumers send to others. */
export const takesAllInboxes = (subject: string): boolean =>
  /^(?:[*>]|_INBOX\.[*>])(?:\.|$)/.test(subject);

export class DeliveryScreen implements SubscriptionFilter {
  private readonly policy: Policy;
  private readonly base: SubscriptionFilter | undefined;
  private readonly onWithheld: OnWithheld;
  /** The deliveries of an MQTT session are checked by their topics. */
  private readonly checksRights: boolean;
  /** It may match the inboxes of other users. */
  private readonly isWide: boolean;
  private readonly takesAllInboxes: boolean;
  /** Only its short form allows the subscription. */
  private readonly takesOnlyAcks: boolean;
  /** The prefix of the last delivery's reply subject, and what the user may get from that consumer. Undefined: everything. */
  private last: { prefix: Buffer; reads: SubjectSet | undefined } | undefined = undefined;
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
    this.checksRights = policy.hasRights && !subject.startsWith('$MQTT.');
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
    const isStored = msg !== undefined && msg.toEnd > msg.toStart;
    if (isStored ? this.deniesStored(msg) : this.deniesSubject(buffer, start, end)) return true;
    const why = msg && revealError(this.policy, msg);
    return why !== undefined && this.withhold(msg!, why);
  }

  private deniesSubject(buffer: Uint8Array, start: number, end: number): boolean {
    if (this.takesOnlyAcks && end - start !== ackInboxLength) return true;
    if (this.base?.deniesBytes(buffer, start, end)) return true;
    const first = buffer[start];
    if (!this.isWide || (first !== dollar && first !== underscore)) return false;
    if (this.policy.hidden.matchesBytes(buffer, start, end)) return true;
    if (!this.policy.hasRights) return false;
    if (subjectsOfServers.matchesBytes(buffer, start, end)) return true;
    return this.takesAllInboxes && hasPrefix(buffer, start, end, inboxPrefix);
  }

  passesStored(stored: object, reply: object | string): boolean {
    const { buffer, subjectStart, subjectEnd, payloadStart, payloadEnd } = stored as StoredMsg;
    const start = payloadStart - (stored as StoredMsg).headerSize;
    const { hidden, hasRights } = this.policy;
    if (this.base !== undefined || this.takesOnlyAcks || (hasRights && this.takesAllInboxes))
      return false;
    if (hidden.matchesBytes(buffer, subjectStart, subjectEnd)) return false;
    if (!hidden.isEmpty && mayReveal(buffer, start, payloadStart, payloadEnd)) return false;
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
  private deniesStored(msg: InboundMsg): boolean {
    if (this.takesOnlyAcks) return true;
    const { policy } = this;
    const { buffer, subjectStart, subjectEnd, replyStart, replyEnd, toStart, toEnd } = msg;
    if (policy.hasRights && this.takesAllInboxes && hasPrefix(buffer, toStart, toEnd, inboxPrefix))
      return true;
    if (!msg.hasReply) return this.deniesSubject(buffer, subjectStart, subjectEnd);
    if (policy.hidden.matchesBytes(buffer, subjectStart, subjectEnd))
      return this.withhold(msg, `is denied by ${policy.hidden.touching(msg.subject())?.rule}`);
    if (this.base?.deniesBytes(buffer, subjectStart, subjectEnd)) return true;
    if (!this.checksRights || !hasPrefix(buffer, replyStart, replyEnd, ackPrefix)) return false;
    const reads = this.readsOf(buffer, replyStart, replyEnd);
    if (reads === undefined || reads.matchesBytes(buffer, subjectStart, subjectEnd)) return false;
    return this.withhold(msg, 'is covered by no right');
  }

  private withhold(msg: InboundMsg, why: string): true {
    if (!this.takesAllInboxes || !msg.hasReply) this.onWithheld(msg, why);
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

/** Why the user must not get what the message tells of. */
export function revealError(policy: Policy, msg: InboundMsg): string | undefined {
  const { buffer, payloadStart, headerSize, end } = msg;
  if (policy.hidden.isEmpty) return undefined;
  if (!mayReveal(buffer, payloadStart, payloadStart + Math.max(0, headerSize), end))
    return undefined;
  const denial = revealedBy(policy, { header: msg.header(), payload: msg.payload() });
  return denial && `is denied by ${denial.rule}`;
}
