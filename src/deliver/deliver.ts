/**
 * Hot: the publish path behind the parser: match, fan out, pick queue members, answer "no
 * responders". Budget: no allocation per message on the plain path. Guarded by every bench row.
 *
 * Everything rare (tracing, delivery-time denies, reply tracking, auto-unsubscribe, receivers without
 * headers) costs the plain path one test of a field each.
 *
 * Fan-out loops run backwards: a delivery may remove its own subscription (auto-unsubscribe), which
 * moves the last one, already served, into its place. Closing a receiver is deferred to the end
 * of the turn; internal subscriptions run after the fan-out, on copies, but for sinks, which take what
 * they need on the spot and publish nothing.
 */

import type { Account } from '../account/account.ts';
import type { StreamImport } from '../account/imports.ts';
import { WaysBack } from '../account/ways-back.ts';
import { type Connection, connectionKinds } from '../connection/connection.ts';
import type { ServerCounters } from '../connection/connection-host.ts';
import { fitsPeerLine } from '../connection/link.ts';
import { returnBuffer, takeBuffer } from '../connection/out-buffer.ts';
import type { Random } from '../platform/clock.ts';
import { type MatchResult, type Members, newScratch } from '../subject/match-result.ts';
import { isRenamedToClosed } from '../subject/reserved-destination.ts';
import {
  type ImportedSubject,
  roles,
  type Subscription,
  type SubscriptionFilter,
  scopes,
} from '../subject/subscription.ts';
import { breaksLine } from '../subject/validate.ts';
import type { InboundMsg } from '../wire/inbound-msg.ts';
import { Aftermath } from './aftermath.ts';
import { borrowMsg, buildMsgIn, bytesOf, returnMsg } from './build-msg.ts';
import { appendCanonical, appendGeneral, appendOnce } from './encode.ts';
import { appendForwarded } from './encode-forwarded.ts';
import { type Courier, Forwarder, isDenied, originOf, type Passage } from './forward.ts';
import { type Holds, isHeldFor, leafMarkPrefix, mayBeMarked, noMarks } from './holds.ts';
import type { InternalClient } from './internal-client.ts';
import { type ForeignReach, foreignQueue, InternalGate } from './internal-gate.ts';
import { forLeafNode } from './leaf-request-info.ts';
import { type MessageTrace, notDelivered, type TracePublisher } from './message-trace.ts';
import { isMeasured, noteRequest } from './remote-latency.ts';
import { type SenderHeaders, withSender } from './sender-headers.ts';
import { shownSubject } from './shown-subject.ts';
import { traceDelivery, traceForwarded } from './trace.ts';
import { UncheckedServers } from './unchecked-servers.ts';

/** The callback that delivery needs from the client layer, to drop a subscription that has reached its maximum. */
export interface DeliverEvents {
  onAutoUnsubscribe(connection: Connection, sub: Subscription): void;
}

/** Hands messages over the border between accounts; see service-imports.ts. */
export interface ServiceBorder {
  /** `sub` has role service or response; `account` is the one the message is in. */
  process(from: Connection | null, account: Account, sub: Subscription, msg: InboundMsg): boolean;
}

const { client, leaf } = connectionKinds;

/** Clusters of other names; see cluster/gateway. */
export interface Beyond {
  /**
   * Sends a message that was published here, or came from a leaf node. `served` are the queue groups that
   * have it already. False: nobody there wants it.
   */
  send(passage: Passage, served: readonly string[]): boolean;
  /** Would a message on this subject go to another cluster? With `queue`: to a member of that group. */
  wants(account: Account, subject: string, queue?: string): boolean;
  /** Takes what another server sends to a subject that names the way back to this cluster. */
  receive(from: Connection, account: Account, msg: InboundMsg): boolean;
}

const noPicks: Subscription[] = [];
/** Stays empty, because nothing is added where there are no queue groups. */
const noNames: string[] = [];

/** A receiver that reached its maximum inside a nested fan-out must not get more. */
const nothingMore: SubscriptionFilter = { denies: () => true, deniesBytes: () => true };

export class Deliverer implements Courier {
  private readonly random: Random;
  private readonly counters: ServerCounters;
  private readonly events: DeliverEvents;
  /** Wired by the composition root. */
  services: ServiceBorder | null = null;
  /** Wired when there are gateways. */
  beyond: Beyond | null = null;
  /** Wired when there are routes or gateways, and on a hub. */
  holds: Holds | null = null;
  /** The message that is being delivered with marks of holds. */
  private marked: { readonly msg: InboundMsg; readonly marks: readonly string[] } | null = null;
  /** Set with the option `sender_header`. */
  sender: SenderHeaders | null = null;
  readonly uncheckedServers = new UncheckedServers();
  readonly gate = new InternalGate();
  private readonly forwarder: Forwarder;
  private readonly aftermath = new Aftermath();
  /** Scratch results for `deliverUncached`, which may be called in the middle of itself. */
  private readonly scratches: MatchResult[] = [];
  /** Fan-outs in progress: imported services deliver inside a delivery. */
  private depth = 0;
  /** Receivers of the current fan-out that count as interest but not as traffic. */
  private uncounted = 0;
  /** The message came through a service import: it is not exported again as a stream. */
  throughService = false;
  /** It is a reply on its way back. */
  returning = false;
  /** The trace of the message being delivered, when it is traced. */
  trace: MessageTrace | null = null;
  /** Publishes traces; wired with the system account, without one nothing is traced. */
  traces: TracePublisher | null = null;
  /** The connection whose input is being parsed. `count` brings its counters up to date for immediate readers. */
  source: { count(nowMs: number): void } | null = null;
  /** Wall clock of this chunk of input: platform calls once per turn, not per message. */
  nowMs = 0;
  /** `no_fast_producer_stall`: messages for a stalled receiver are dropped instead. */
  dropWhenStalled = false;

  constructor(random: Random, counters: ServerCounters, events: DeliverEvents) {
    this.random = random;
    this.counters = counters;
    this.events = events;
    this.forwarder = new Forwarder(random, this);
  }

  /**
   * Delivers to everybody the match result names. `from` is null for messages of the server itself.
   * Returns the number of receivers, imported services and internal subscriptions included.
   */
  deliver(
    from: Connection | null,
    account: Account,
    matched: MatchResult,
    msg: InboundMsg,
  ): number {
    // A released message has to be counted even if its stream is gone.
    if (matched.plain.subs.length === 0 && !this.reaches(matched) && !mayBeMarked(msg)) return 0;
    // In its own account a client's message was checked when it came in, with its reply subject.
    const isChecked = from !== null && from.link === null && from.account === account;
    const admission = isChecked ? 'admitted' : this.gate.check(from, account, msg);
    if (admission === 'refused') return 0;
    const foreign = admission === 'foreign' ? this.gate.reachOfForeign(account) : undefined;
    const { holds } = this;
    if (holds === null || !(holds.isActive || mayBeMarked(msg)))
      return this.fanOut(from, account, matched, msg, foreign);
    return this.passHolds(holds, this.passageOf(from, account, matched, msg, foreign));
  }

  private passageOf(
    from: Connection | null,
    account: Account,
    matched: MatchResult,
    msg: InboundMsg,
    foreign: ForeignReach | undefined,
  ): Passage {
    const { throughService: imported, returning: returns } = this;
    const origin = originOf(from, imported);
    const marks = this.marked?.msg === msg ? this.marked.marks : noMarks;
    return { from, account, matched, msg, origin, imported, returns, foreign, marks };
  }

  /** A hold counts as a receiver. */
  private passHolds(holds: Holds, passage: Passage): number {
    const { from, account, matched, msg, foreign } = passage;
    const marks = holds.intercept(passage);
    if (marks === 'taken') return 1;
    const outer = this.marked;
    if (marks.length > 0) this.marked = { msg, marks };
    const count = this.fanOut(from, account, matched, msg, foreign);
    this.marked = outer;
    return count + marks.length;
  }

  /** Delivers to these internal subscriptions, and to nobody else. */
  deliverOnly({ from, account, msg, foreign }: Passage, subs: readonly Subscription[]): void {
    if (foreign?.isForHere === false) return;
    this.depth++;
    for (const sub of subs) this.deliverInside(from, account, sub, msg);
    this.depth--;
    if (this.depth === 0 && this.aftermath.due) this.settle();
  }

  /** Sends to the servers with plain interest and to those of `picks`, and to nobody here. Returns whether any got it. */
  forwardOnly(passage: Passage, picks: readonly Subscription[]): boolean {
    return this.forwarder.forward(passage, picks) > 0;
  }

  private fanOut(
    from: Connection | null,
    account: Account,
    matched: MatchResult,
    msg: InboundMsg,
    foreign: ForeignReach | undefined,
  ): number {
    const { plain, groups } = matched;
    const { uncounted } = this;
    this.uncounted = 0;
    this.depth++;
    const canonical = msg.tailStart >= 0 && !matched.dead;
    if (canonical && plain.stale) plain.rebuild(matched.bytes);
    let count = 0;
    for (let i = foreign?.isForHere === false ? -1 : plain.subs.length - 1; i >= 0; i--) {
      const sub = plain.subs[i]!;
      if (sub.role !== roles.client && sub.role !== roles.imported) {
        if (this.deliverInside(from, account, sub, msg)) this.uncounted++;
      } else if (this.trace !== null) {
        if (this.deliverTraced(from, plain, i, msg, canonical) === 'sent') count++;
      } else if (this.deliverTo(from, plain, i, msg, canonical)) count++;
    }
    const near = matched.remoteCount === 0 && this.beyond === null && (from === null || !from.link);
    for (let i = near ? groups.length - 1 : -1; i >= 0; i--) {
      if (this.deliverToGroup(from, account, groups[i]!.members, msg)) count++;
    }
    if (count > 0) this.countDeliveries(account, count, msg.size * count);
    const isWide = groups.length > 0 || matched.remoteCount > 0 || this.beyond !== null;
    if (!near && isWide) this.uncounted += this.deliverWidely(from, account, matched, msg, foreign);
    count += this.uncounted;
    this.uncounted = uncounted;
    this.depth--;
    if (this.depth === 0 && this.aftermath.due) this.settle();
    return count;
  }

  /**
   * An exception has cut a delivery short, and none is running now. Without this, what waits for the end of that delivery
   * would never run, and later messages would count as traced or imported.
   */
  abandon(): void {
    this.throughService = false;
    this.returning = false;
    this.trace = null;
    this.source = null;
    this.marked = null;
    this.depth = 0;
    this.uncounted = 0;
    this.settle();
  }

  /** Runs `deliver` with a trace, if there is one, and publishes it. */
  deliverTracing(trace: MessageTrace | null, deliver: () => void): void {
    this.trace = trace;
    deliver();
    this.trace = null;
    if (trace !== null && this.traces !== null) trace.send(this.traces);
  }

  /** A sender in a stored message may be forged, and must not be passed on. */
  get doubtsStoredSenders(): boolean {
    return this.sender !== null && this.uncheckedServers.hasMembers;
  }

  /** Somebody wants it, or may want it in another cluster. */
  reaches(matched: MatchResult): boolean {
    return !matched.isEmpty || this.beyond !== null;
  }

  /** A test looks at the traffic, so events are built even if nobody has subscribed. */
  get isTapped(): boolean {
    return false;
  }

  /**
   * Whether anybody else would receive a message from this server on `subject`. For messages that are expensive to build.
   */
  isHeard(account: Account, subject: string): boolean {
    if (this.beyond !== null) return true;
    const { plain, groups, remoteCount } = account.sublist.matchString(subject);
    if (groups.length > 0 || remoteCount > 0) return true;
    return plain.subs.some(({ scope }) => scope !== scopes.others);
  }

  /** Queue groups and other servers, where there are any. Returns how many got the message. */
  private deliverWidely(
    from: Connection | null,
    account: Account,
    matched: MatchResult,
    msg: InboundMsg,
    foreign: ForeignReach | undefined,
  ): number {
    const passage = this.passageOf(from, account, matched, msg, foreign);
    const returns = from?.link?.messageReturns === true;
    const hasGroups = matched.groups.length > 0;
    const served: string[] = hasGroups ? [] : noNames;
    const picks: Subscription[] = hasGroups ? [] : noPicks;
    // Another server has chosen the groups that are served here.
    const isChosen = hasGroups && from?.link && !this.throughService && !returns;
    const chosen = isChosen ? msg.chosenQueues() : undefined;
    let count = 0;
    for (let i = matched.groups.length - 1; i >= 0; i--) {
      const group = matched.groups[i]!;
      if (chosen?.has(group.name) === false) continue;
      const taken = this.forwarder.serve(passage, group);
      if (taken === null) continue;
      served.push(group.name);
      if (taken === true) count++;
      else picks.push(taken);
    }
    if (matched.remoteCount > 0) count += this.forwarder.forward(passage, picks);
    const isOurs = from === null || from.kind === client || from.kind === leaf;
    const crosses = isOurs || returns || this.throughService;
    if (this.beyond !== null && crosses && this.beyond.send(passage, served)) count++;
    return count;
  }

  deliverToMember(passage: Passage, members: Members, at: number): boolean {
    const { from, account, msg, foreign } = passage;
    if (foreign?.isForHere === false) return false;
    const sub = members.subs[at]!;
    if (sub.role !== roles.client && sub.role !== roles.imported) {
      return this.deliverInside(from, account, sub, msg);
    }
    if (this.trace !== null) {
      return this.deliverTraced(from, members, at, msg, false) !== 'refused';
    }
    if (!this.deliverTo(from, members, at, msg, false)) return false;
    this.countDeliveries(account, 1, msg.size);
    return true;
  }

  sendTo(passage: Passage, sub: Subscription, queues: readonly string[], way = ''): boolean {
    const { trace } = this;
    if (trace === null) return this.send(passage, sub, queues, way) === '';
    const passed = trace.passOn(sub.owner as Connection, sub, passage.msg);
    if (passed === null) return false;
    const error = this.send({ ...passage, msg: passed.msg }, sub, queues, way);
    passed.end(error);
    return error === '';
  }

  /** Returns the reason why the message was not sent, or an empty string if it was. */
  private send(
    passage: Passage,
    sub: Subscription,
    queues: readonly string[],
    way: string,
  ): string {
    const { from, account, origin, foreign, marks = noMarks } = passage;
    const to = sub.owner as Connection;
    const out = to.outbound;
    if (out.closed) return notDelivered.clientClosed;
    if (
      isDenied(sub, passage.msg) ||
      foreign?.goesTo(sub) === false ||
      (sub.imported !== null && isSmuggled(sub.imported, passage.msg))
    )
      return notDelivered.publishDenied;
    if (to.kind === leaf && to.guard?.withholds(passage.msg)) return notDelivered.publishDenied;
    if (!fitsPeerLine(passage.msg.subjectBytes, to.host.options)) return notDelivered.tooLong;
    if (out.crowded && from !== null && !this.waitFor(from, to)) return notDelivered.notStalled;
    const msg = to.kind === leaf ? this.forLeaf(to, passage.msg) : passage.msg;
    if (msg.hasReply) to.link!.requests?.noteRequest(msg);
    sub.delivered++;
    let named = foreign === undefined ? queues : [...queues, foreignQueue];
    if (marks.length > 0 && to.kind !== leaf) named = [...named, ...marksFor(to, marks)];
    const line = { account, queues: named, origin, way };
    appendForwarded(out, sub, msg, line);
    if (to.trace) traceForwarded(sub, msg, line);
    to.outMsgs++;
    to.outBytes += msg.size;
    to.lastActivityMs = this.nowMs;
    if (to.responses !== undefined && msg.hasReply) to.responses.onDelivered(msg.reply());
    const { counters } = this;
    counters.outMsgs++;
    counters.outBytes += msg.size;
    account.traffic.outMsgs++;
    account.traffic.outBytes += msg.size;
    const over = account.trafficOver(to.kind);
    over.outMsgs++;
    over.outBytes += msg.size;
    return '';
  }

  /** A leaf node closes the connection for a message above its `max_payload`, which the sender headers must not cause. */
  private forLeaf(to: Connection, msg: InboundMsg): InboundMsg {
    const link = to.link!;
    const fits = this.sender === null || msg.size <= Math.min(link.payloadMax, to.maxPayload);
    return forLeafNode(fits ? msg : withSender(msg, ''), link);
  }

  /** Traffic to clients, for monitoring. */
  countDeliveries(account: Account, count: number, bytes: number): void {
    const { counters } = this;
    counters.outMsgs += count;
    counters.outBytes += bytes;
    counters.outClientMsgs += count;
    counters.outClientBytes += bytes;
    account.traffic.outMsgs += count;
    account.traffic.outBytes += bytes;
  }

  /**
   * One random member; when it cannot take the message, the next ones are tried. A group has no prepared runs, because each change
   * of its members would encode them all again.
   */
  private deliverToGroup(
    from: Connection | null,
    account: Account,
    members: Members,
    msg: InboundMsg,
  ): boolean {
    const size = members.subs.length;
    const first = size === 1 ? 0 : this.random.below(size);
    for (let i = 0; i < size; i++) {
      const at = (first + i) % size;
      const sub = members.subs[at]!;
      if (sub.role === roles.client || sub.role === roles.imported) {
        if (this.trace !== null) {
          const fate = this.deliverTraced(from, members, at, msg, false);
          if (fate !== 'refused') return fate === 'sent';
        } else if (this.deliverTo(from, members, at, msg, false)) return true;
      } else if (this.deliverInside(from, account, sub, msg)) {
        this.uncounted++;
        return false;
      }
    }
    return false;
  }

  /** To the server itself or over the border of an account. `imported` is null once the message has its subject of this side. */
  private deliverInside(
    from: Connection | null,
    account: Account,
    sub: Subscription,
    msg: InboundMsg,
    imported = sub.imported,
  ): boolean {
    if (sub.closed) return false;
    // Requests cross the border of accounts where they are published; replies find their way everywhere.
    if (sub.role === roles.service && from !== null && isFromCluster(from)) return false;
    if (sub.scope === scopes.others && from === null) return false;
    if (this.marked?.msg === msg && isHeldFor(sub.sink, this.marked.marks)) return false;
    if (imported !== null) return this.deliverImported(from, sub, imported, msg);
    sub.delivered++;
    if (sub.role !== roles.internal)
      return this.services?.process(from, account, sub, msg) ?? false;
    if (msg.replyWay > 0) this.noteWayBack(account, msg);
    if (this.trace?.only === true) return sub.traceSink === null || sub.traceSink(from, msg);
    if (sub.sink !== null) return sub.sink(from, msg);
    this.aftermath.deliver(from, sub, msg);
    return true;
  }

  /**
   * Delivers a message that another account exports to an internal subscriber of the importing account, under the subject
   * that it has there.
   */
  private deliverImported(
    from: Connection | null,
    sub: Subscription,
    imported: ImportedSubject,
    msg: InboundMsg,
  ): boolean {
    if (this.throughService || isSmuggled(imported, msg)) return false;
    const { trace } = this;
    const { account } = sub.owner as InternalClient;
    const subject = msg.subject();
    const shown = shownSubject(sub, msg);
    trace?.addStreamExport(account, shown);
    const isUntraced = trace !== null && !(imported as StreamImport).allowTrace;
    if (isUntraced && trace.only) return true;
    const renamed =
      shown === subject ? msg : borrowMsg(shown, msg.reply(), msg.payload(), msg.header());
    if (isUntraced) this.trace = null;
    const taken = this.deliverInside(from, account, sub, renamed, null);
    if (renamed !== msg) returnMsg(renamed);
    this.trace = trace;
    return taken;
  }

  private deliverTo(
    from: Connection | null,
    members: Members,
    at: number,
    msg: InboundMsg,
    canonical: boolean,
  ): boolean {
    const sub = members.subs[at]!;
    const to = sub.owner as Connection;
    if (to === from && !to.echo) return false;
    const out = to.outbound;
    if (out.closed) return false;
    const { filter } = sub;
    if (sub.role === roles.imported) {
      if (this.throughService) return false;
      if (filter?.denies(shownSubject(sub, msg), msg)) return false;
    } else if (filter?.deniesBytes(msg.buffer, msg.subjectStart, msg.subjectEnd, msg)) return false;
    if (out.crowded && from !== null && !this.waitFor(from, to)) return false;
    if (to.dialect !== null) return this.deliverInDialect(from, to, sub, msg);
    sub.delivered++;
    if (msg.headerSize < 0 || to.headers) {
      if (canonical) appendCanonical(out, members, at, msg);
      else if (msg.tailStart >= 0 && sub.imported === null) appendOnce(out, sub.sid, msg);
      else appendGeneral(out, sub, msg, true);
      to.outBytes += msg.size;
    } else {
      appendGeneral(out, sub, msg, false);
      to.outBytes += msg.size - msg.headerSize;
    }
    to.outMsgs++;
    to.lastActivityMs = this.nowMs;
    if (to.responses !== undefined && msg.hasReply) to.responses.onDelivered(msg.reply());
    if (msg.replyWay > 0) this.noteWayBack(to, msg);
    if (from !== null && from.link !== null && msg.hasReply && isMeasured(msg)) {
      noteRequest(to, msg, this.nowMs);
    }
    if (to.trace) traceDelivery(to, sub, msg);
    if (sub.max > 0 && sub.delivered >= sub.max) this.onMaximum(to, sub);
    return true;
  }

  private deliverInDialect(
    from: Connection | null,
    to: Connection,
    sub: Subscription,
    msg: InboundMsg,
  ): boolean {
    if (!to.dialect!.deliver(from, sub, msg)) return false;
    sub.delivered++;
    if (msg.replyWay > 0) this.noteWayBack(to, msg);
    return true;
  }

  /** `deliverTo` with trace events. A message that is only traced counts as interest but not as traffic: `traced`. */
  private deliverTraced(
    from: Connection | null,
    members: Members,
    at: number,
    msg: InboundMsg,
    canonical: boolean,
  ): 'sent' | 'traced' | 'refused' {
    const trace = this.trace!;
    const sub = members.subs[at]!;
    const to = sub.owner as Connection;
    if (sub.role === roles.imported) {
      if (this.throughService) return 'refused';
      trace.addStreamExport(to.account, shownSubject(sub, msg));
      if (!(sub.imported as StreamImport).allowTrace) {
        // The trace ends at the border.
        if (trace.only) this.uncounted++;
        else return this.deliverUntraced(from, members, at, msg, canonical);
        return 'traced';
      }
    }
    const error = refusal(from, to, sub, msg);
    if (error === '' && trace.only) {
      trace.addEgress(to, sub);
      this.uncounted++;
      return 'traced';
    }
    if (error === '' && this.deliverTo(from, members, at, msg, canonical)) {
      trace.addEgress(to, sub);
      return 'sent';
    }
    trace.addEgress(to, sub, error === '' ? notDelivered.notStalled : error);
    return 'refused';
  }

  private deliverUntraced(
    from: Connection | null,
    members: Members,
    at: number,
    msg: InboundMsg,
    canonical: boolean,
  ): 'sent' | 'refused' {
    const { trace } = this;
    this.trace = null;
    const sent = this.deliverTo(from, members, at, msg, canonical);
    this.trace = trace;
    return sent ? 'sent' : 'refused';
  }

  private noteWayBack(to: Connection | Account, msg: InboundMsg): void {
    to.waysBack ??= new WaysBack();
    to.waysBack.note(msg.reply(), msg.wholeReply(), this.nowMs);
  }

  /** An enclosing fan-out needs its receivers to stay in place, so the subscription is dropped later. */
  private onMaximum(to: Connection, sub: Subscription): void {
    if (this.depth === 1) this.events.onAutoUnsubscribe(to, sub);
    else {
      sub.filter = nothingMore;
      this.aftermath.addDrop(() => {
        if (!sub.closed) this.events.onAutoUnsubscribe(to, sub);
      });
    }
  }

  /** Other servers are never stalled. Their publishers wait on their own server. */
  private waitFor(from: Connection, to: Connection): boolean {
    if (from.kind !== client) return true;
    if (!to.outbound.stalled) from.stall.yieldTo(to);
    else if (this.dropWhenStalled) return false;
    else from.stall.waitFor(to);
    return true;
  }

  // ---- the server's own messages ----

  /**
   * Publishes for the server itself. `header` is a complete block ending in CRLFCRLF. It is no part
   * of the trace of the message it may follow from. Only what `isOfRaft` reaches Raft's subjects.
   */
  publish(
    account: Account,
    subject: string,
    reply: string,
    payload: Buffer,
    header?: Buffer,
    isOfRaft = false,
  ): number {
    // Subjects are made of names that clients have chosen. This one would be several words or lines of the protocol.
    if (breaksLine(subject) || (reply !== '' && breaksLine(reply))) return 0;
    const memory = takeBuffer(bytesOf(subject, reply, payload, header), false);
    const msg = buildMsgIn(memory, subject, reply, payload, header);
    const { trace } = this;
    this.trace = null;
    if (isOfRaft) this.gate.ofRaft = msg;
    const count = this.deliverUncached(null, account, msg);
    if (isOfRaft) this.gate.ofRaft = null;
    this.trace = trace;
    returnBuffer(memory);
    return count;
  }

  /** Routes a message that was made here, perhaps in the middle of another delivery. */
  deliverUncached(from: Connection | null, account: Account, msg: InboundMsg): number {
    const { sublist, waysBack } = account;
    if (from === null && waysBack !== null && !waysBack.isEmpty) {
      const way = waysBack.find(msg.destination(), this.nowMs);
      if (way !== '') return this.respond(null, account, msg, way) ? 1 : 0;
    }
    const scratch = this.scratches.pop() ?? newScratch();
    const matched =
      msg.toEnd > msg.toStart
        ? sublist.match(msg.buffer, msg.toStart, msg.toEnd, scratch)
        : sublist.match(msg.buffer, msg.subjectStart, msg.subjectEnd, scratch);
    const count = this.deliver(from, account, matched, msg);
    this.scratches.push(scratch);
    return count;
  }

  /**
   * An answer to a request of another cluster: to the subject `way`, which names the way there, instead of where
   * it was published. Goes to nobody else.
   */
  respond(from: Connection | null, account: Account, responded: InboundMsg, way: string): boolean {
    if (this.gate.check(from, account, responded) !== 'admitted') return false;
    const apart = responded.toEnd > responded.toStart;
    const subject = apart ? responded.subject() : way;
    const [reply, payload, header] = [responded.reply(), responded.payload(), responded.header()];
    const msg = borrowMsg(subject, reply, payload, header, apart ? way : '');
    const bytes = Buffer.from(way, 'latin1');
    const matched = account.sublist.matchUncached(bytes, 0, bytes.length);
    const passage = {
      from,
      account,
      matched,
      msg,
      origin: originOf(from, this.throughService),
    };
    let sent = this.forwarder.forwardBack(passage);
    if (this.beyond?.send(passage, [])) sent = true;
    returnMsg(msg);
    account.sublist.release(matched);
    return sent;
  }

  /** Runs `action` when nobody is in the middle of a delivery; at once when nobody is. */
  afterwards(action: () => void): void {
    if (this.depth === 0 && !this.aftermath.running) action();
    else this.aftermath.add(action);
  }

  /** Called when all receivers have the message. */
  private settle(): void {
    if (this.aftermath.running) return;
    this.source?.count(this.nowMs);
    this.aftermath.run();
  }
}

/** The import would give the message an internal subject that it does not have in the exporting account. */
function isSmuggled(imported: ImportedSubject, msg: InboundMsg): boolean {
  const destination = msg.destination();
  return isRenamedToClosed(destination, imported.localSubject(destination));
}

function marksFor({ kind }: Connection, marks: readonly string[]): readonly string[] {
  if (kind === connectionKinds.route) return marks;
  return marks.filter((mark) => !mark.startsWith(leafMarkPrefix));
}

function isFromCluster({ kind }: Connection): boolean {
  return kind === connectionKinds.route || kind === connectionKinds.gateway;
}

/** Why `deliverTo` would not deliver, apart from a receiver that is too slow; empty: it would. */
function refusal(
  from: Connection | null,
  to: Connection,
  sub: Subscription,
  msg: InboundMsg,
): string {
  if (to === from && !to.echo) return notDelivered.noEcho;
  const subject = shownSubject(sub, msg);
  if (sub.filter?.denies(subject)) return notDelivered.subscriptionDenied;
  return to.outbound.closed ? notDelivered.clientClosed : '';
}
