/**
 * Hot: delivers stored messages to whoever listens on a deliver subject or an inbox. The receiver sees
 * the subject under which the message was stored and a reply subject that acknowledges it. Budget: one
 * copy per message from the block to the outbound buffer, no allocation. Guarded by the bench rows of
 * consumers.
 *
 * The usual receiver is one client's plain subscription: its line is written straight into its outbound
 * buffer. Everything else (imports, services, queue groups, internal subscriptions) goes through an InboundMsg.
 */

import type { Account } from '../account/account.ts';
import type { Connection } from '../connection/connection.ts';
import { earlyFlush } from '../connection/outbound.ts';
import type { StoredMsg } from '../store/stored-msg.ts';
import { type MatchResult, newScratch } from '../subject/match-result.ts';
import { roles, type Subscription } from '../subject/subscription.ts';
import type { InboundMsg } from '../wire/inbound-msg.ts';
import { borrowMsg, returnMsg } from './build-msg.ts';
import { CopySource, copyShort } from './copy.ts';
import type { Deliverer } from './deliver.ts';
import { type NumberedReply, writeDecimal } from './numbered-reply.ts';
import { blockWith, padded } from './sender-headers.ts';
import { StoredAsInbound } from './stored-as-inbound.ts';

/** Room for `HMSG `, blanks, sizes, line ends, and what short copies write past the end. */
const lineSlack = 64;
/** The prefix of reply subjects of requests from other accounts. */
const wayBack = '_R_.';
/** The most accounts that a request may have passed through. */
const depthMax = 10;
/** The most match results that are remembered. */
const knownMax = 1024;
const msgWord = 0x4d534720;
const empty = Buffer.alloc(0);

/** The parts of a delivery that differ from the stored message. */
export interface Shown {
  /** Replaces the header block; a complete one. */
  readonly header?: Buffer | undefined;
  /** The payload is left out (headers_only). */
  readonly withoutPayload?: boolean;
  /** It answers a request, so the receiver sees its own reply subject instead of the stored one. */
  readonly isAnswer?: boolean;
}

export class StoredDelivery {
  private readonly deliverer: Deliverer;
  readonly account: Account;
  /** The receiver of the last delivery has much unsent: give it time before the next ones. */
  hasBackPressure = false;
  /** Accounts that requests came from. */
  private readonly others = new Map<Account, StoredDelivery>();
  private depth = 0;
  /** Results of the sublist's cache, by their subjects. The sublist keeps each up to date until it is dead. */
  private readonly known = new Map<string, MatchResult>();
  /** The last result, which is valid while the sublist has this version. A batch needs no place in the cache for its inbox. */
  private readonly last = { to: '', version: 0, matched: null as MatchResult | null };
  /** These two are undefined before their first use, and while a delivery has them. */
  private scratch: MatchResult | undefined;
  private spare: StoredAsInbound | undefined;
  private readonly source = new CopySource();

  constructor(deliverer: Deliverer, account: Account) {
    this.deliverer = deliverer;
    this.account = account;
  }

  hasInterest(to: string): boolean {
    return this.account.sublist.hasInterest(to);
  }

  /**
   * Returns the number of receivers: 0 means nobody listens on `to` any more. A reply as text is '' for
   * none.
   */
  deliver(to: string, msg: StoredMsg, reply: string | NumberedReply, given?: Shown): number {
    const shown = this.deliverer.doubtsStoredSenders ? withoutSender(msg, given) : given;
    this.hasBackPressure = false;
    if (to.startsWith(wayBack) && !isOfOtherServer(this.deliverer, this.account, to)) {
      return this.deliverBack(to, msg, reply, shown);
    }
    const { waysBack } = this.account;
    if (waysBack !== null && !waysBack.isEmpty) {
      const way = waysBack.find(to, this.deliverer.nowMs);
      if (way !== '') return this.respond(to, way, msg, String(reply), shown);
    }
    const matched = this.match(to);
    const { plain, groups, remoteCount } = matched;
    const isSingle = plain.subs.length === 1 && groups.length + remoteCount === 0;
    if (isSingle && this.deliverer.beyond === null && isPlain(plain.subs[0]!, msg, reply, shown))
      return this.append(plain.subs[0]!, to, msg, reply, shown);
    return this.deliverer.reaches(matched)
      ? this.deliverGenerally(to, matched, msg, reply, shown)
      : 0;
  }

  private match(to: string): MatchResult {
    const { last, known } = this;
    const { sublist } = this.account;
    if (to === last.to && sublist.version === last.version) return last.matched!;
    let matched = known.get(to);
    if (matched === undefined || matched.dead) {
      matched = sublist.matchString(to, (this.scratch ??= newScratch()));
      if (known.size >= knownMax) known.clear();
      if (!matched.dead) known.set(to, matched);
    }
    last.to = to;
    last.version = sublist.version;
    last.matched = matched;
    return matched;
  }

  /** Delivers to a requester in another cluster. */
  private respond(
    to: string,
    way: string,
    msg: StoredMsg,
    reply: string,
    shown: Shown | undefined,
  ): number {
    const inbound = messageOf(to, msg, reply, shown);
    const isSent = this.deliverer.respond(null, this.account, inbound, way);
    returnMsg(inbound);
    return isSent ? 1 : 0;
  }

  /** Delivers to a requester in another account, back along the request's path and under the requester's own reply subject. */
  private deliverBack(
    to: string,
    msg: StoredMsg,
    reply: string | NumberedReply,
    shown: Shown | undefined,
  ): number {
    const response = this.account.responses.find(to);
    if (response === undefined || this.depth >= depthMax) return 0;
    let there = this.others.get(response.account);
    if (there === undefined) {
      there = new StoredDelivery(this.deliverer, response.account);
      there.depth = this.depth + 1;
      this.others.set(response.account, there);
    }
    const count = there.deliver(response.to, msg, reply, shown);
    this.hasBackPressure = there.hasBackPressure;
    const once = (response.export?.responseType ?? 'singleton') === 'singleton';
    if (count === 0 || once) response.owner.giveUp(response, 'noDelivery');
    else response.owner.renew(response);
    return count;
  }

  private append(
    sub: Subscription,
    inbox: string,
    msg: StoredMsg,
    reply: string | NumberedReply,
    shown: Shown | undefined,
  ): number {
    const to = sub.owner as Connection;
    const out = to.outbound;
    const header = shown?.header;
    const headerSize = header === undefined ? msg.headerEnd - msg.headerStart : header.length;
    const payloadSize = shown?.withoutPayload === true ? 0 : msg.payloadEnd - msg.payloadStart;
    const size = headerSize + payloadSize;
    const isAnswer = shown?.isAnswer === true;
    const subjectSize = isAnswer ? inbox.length : msg.subjectEnd - msg.subjectStart;
    const replySize = typeof reply === 'string' ? reply.length : reply.size;
    const need = size + subjectSize + sub.sid.length + replySize + lineSlack;
    if (out.limit - out.pos < need) out.makeRoom(need);
    this.source.use(msg.buffer);
    const { buffer, view } = out;
    let pos = out.pos;
    if (headerSize > 0) buffer[pos++] = 0x48;
    view.setInt32(pos, msgWord);
    pos += 4;
    if (isAnswer) pos += buffer.latin1Write(inbox, pos);
    else pos = this.source.copy(buffer, view, pos, msg.subjectStart, msg.subjectEnd);
    buffer[pos++] = 0x20;
    const { sid } = sub;
    for (let i = 0; i < sid.length; i++) buffer[pos++] = sid.charCodeAt(i);
    buffer[pos++] = 0x20;
    if (typeof reply !== 'string') {
      copyShort(view, pos, reply.view, 0, reply.size);
      pos += reply.size;
      buffer[pos++] = 0x20;
    } else if (reply !== '') {
      pos += buffer.latin1Write(reply, pos);
      buffer[pos++] = 0x20;
    }
    if (headerSize > 0) {
      pos = writeDecimal(buffer, pos, headerSize);
      buffer[pos++] = 0x20;
    }
    pos = writeDecimal(buffer, pos, size);
    buffer[pos++] = 0x0d;
    buffer[pos++] = 0x0a;
    if (header !== undefined) pos += header.copy(buffer, pos);
    else if (headerSize > 0)
      pos = this.source.copy(buffer, view, pos, msg.headerStart, msg.headerEnd);
    if (payloadSize > 0)
      pos = this.source.copy(buffer, view, pos, msg.payloadStart, msg.payloadEnd);
    buffer[pos++] = 0x0d;
    buffer[pos++] = 0x0a;
    out.pos = pos;
    if (!out.dirty) out.markDirty();
    if (out.pos >= earlyFlush) out.flush();
    this.hasBackPressure = out.crowded;
    sub.delivered++;
    to.outMsgs++;
    to.outBytes += size;
    to.lastActivityMs = this.deliverer.nowMs;
    this.deliverer.countDeliveries(this.account, 1, size);
    return 1;
  }

  private deliverGenerally(
    to: string,
    matched: MatchResult,
    msg: StoredMsg,
    reply: string | NumberedReply,
    shown: Shown | undefined,
  ): number {
    const { scratch, spare = new StoredAsInbound() } = this;
    this.scratch = this.spare = undefined;
    const plain = shown === undefined ? spare.of(to, msg, reply, this.source) : undefined;
    const inbound = plain ?? messageOf(to, msg, String(reply), shown);
    const count = this.deliverer.deliver(null, this.account, matched, inbound);
    if (plain === undefined) returnMsg(inbound);
    this.scratch = scratch;
    this.spare = spare;
    for (const { owner } of matched.remotes) {
      if ((owner as Connection).outbound.crowded) this.hasBackPressure = true;
    }
    for (const sub of matched.plain.subs) {
      if (sub.role === roles.client && (sub.owner as Connection).outbound.crowded) {
        this.hasBackPressure = true;
      }
    }
    return count;
  }
}

/** A client's subscription that needs nothing special. */
function isPlain(
  sub: Subscription,
  msg: StoredMsg,
  reply: string | NumberedReply,
  shown: Shown | undefined,
): boolean {
  if (sub.role !== roles.client || sub.max > 0) return false;
  if (sub.filter !== null && !sub.filter.passesStored?.(msg, reply)) return false;
  const to = sub.owner as Connection;
  if (to.outbound.closed || to.responses !== undefined || to.trace || to.dialect !== null)
    return false;
  const withHeader = shown?.header !== undefined || msg.headerEnd > msg.headerStart;
  return !withHeader || to.headers;
}

function withoutSender(msg: StoredMsg, shown: Shown | undefined): Shown | undefined {
  const text = (shown?.header ?? msg.header())?.latin1Slice() ?? '';
  const block = blockWith(text, '');
  if (block === text) return shown;
  const { isAnswer = false, withoutPayload = false } = shown ?? {};
  const header = Buffer.from(isAnswer ? block : padded(block, text.length), 'latin1');
  return { header, isAnswer, withoutPayload };
}

/** The request has crossed the border of its account elsewhere, and the reply goes there like any message. */
function isOfOtherServer({ beyond }: Deliverer, account: Account, reply: string): boolean {
  if (account.responses.find(reply) !== undefined) return false;
  return account.sublist.matchString(reply).remoteCount > 0 || beyond !== null;
}

function messageOf(
  to: string,
  msg: StoredMsg,
  reply: string,
  shown: Shown | undefined,
): InboundMsg {
  const payload = shown?.withoutPayload === true ? empty : msg.payload();
  const subject = shown?.isAnswer === true ? to : msg.subject();
  return borrowMsg(subject, reply, payload, shown?.header ?? msg.header(), to);
}
