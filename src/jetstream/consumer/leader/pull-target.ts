/**
 * Hot: who asked a pull consumer for messages. Requests wait in a queue and are served in turn, one
 * message each; a request ends with its batch, its bytes, its time, or its receiver. Statuses and their
 * order are those of nats-server (processNextMsgRequest, nextWaiting, processWaiting).
 *
 * Priority groups decide whom the next message goes to: `overflow` passes over requests whose thresholds are
 * not reached, `pinned_client` gives everything to one client until it stays away, `prioritized` keeps the
 * queue sorted.
 *
 * A request that does not wait is told that there are no more messages only when this server's replica of the stream has all
 * that were acknowledged before it. If that cannot be found out, it times out.
 *
 * One timer, for the earliest expiry or heartbeat; it is set anew only when something earlier comes. All times here are of the
 * monotonic clock: when somebody sets the clock of the machine, no request ends early or stays.
 */

import type { InboundSink } from '../../../deliver/internal-client.ts';
import type { NumberedReply } from '../../../deliver/numbered-reply.ts';
import type { Shown } from '../../../deliver/stored-delivery.ts';
import type { Timer } from '../../../platform/clock.ts';
import type { StoredMsg } from '../../../store/stored-msg.ts';
import {
  type Subscription,
  type SubscriptionScope,
  scopes,
} from '../../../subject/subscription.ts';
import type { ConsumerConfig } from '../../config/consumer-config.ts';
import { requiresHigherApiLevel } from '../../context/required-api-level.ts';
import { backPressureMs } from '../commit-log.ts';
import type { ConsumerContext } from '../consumer-context.ts';
import { heartbeatHeader } from './heartbeat.ts';
import type { LeaderContext } from './leader-context.ts';
import { PinnedClient, type PinVerdict } from './pinned-client.ts';
import {
  decodePull,
  type PullBody,
  pendingStatus,
  type Status,
  statusHeader,
} from './pull-request.ts';
import { hasReplyInterest } from './reply-interest.ts';
import { shownSize, withLine, withPinId } from './shown-header.ts';
import { oldNames } from './subject-names.ts';
import { type WaitingRequest, WaitQueue } from './wait-queue.ts';

type ConsumerView = Pick<
  ConsumerContext,
  | 'host'
  | 'account'
  | 'stream'
  | 'name'
  | 'config'
  | 'settings'
  | 'state'
  | 'count'
  | 'events'
  | 'closed'
  | 'isHalted'
  | 'steadyMs'
>;
type LeaderView = Pick<
  LeaderContext,
  | 'log'
  | 'isServing'
  | 'turns'
  | 'isPacing'
  | 'unread'
  | 'features'
  | 'signal'
  | 'signalAfter'
  | 'sendStatus'
>;

const defaultMaxWaiting = 512;
/** A full queue is swept for dead requests at most this often. */
const sweepMs = 1000;
const rememberedBytesMax = 256;

export class PullTarget {
  private readonly consumer: ConsumerView;
  private readonly leader: LeaderView;
  readonly waiting: WaitQueue;
  readonly pin: PinnedClient;
  /** The last sign of somebody who uses the consumer. */
  lastActivityMs: number;
  /** When the last request came, also one that was refused; undefined: none has. */
  lastRequestMs: number | undefined;
  private sub: Subscription | undefined;
  private timer: Timer | null = null;
  private timerAtMs = 0;
  private sweptMs = Number.NEGATIVE_INFINITY;
  /** Workers send the same body again and again, so the last one is kept with what it means under this configuration. */
  private last: { text: string; config: ConsumerConfig; body: PullBody | Status } | undefined;
  /** The sizes of messages matter only since a request has limited its bytes. */
  private countsBytes = false;

  constructor(consumer: ConsumerView, leader: LeaderView) {
    this.consumer = consumer;
    this.leader = leader;
    this.waiting = new WaitQueue(Number(consumer.config.max_waiting ?? defaultMaxWaiting), leader);
    this.pin = new PinnedClient(consumer, leader, (id) => this.hasWaiting(id));
    this.lastActivityMs = consumer.steadyMs;
  }

  open(): void {
    this.lastActivityMs = this.consumer.steadyMs;
    this.subscribe(scopes.everybody);
  }

  /** Other servers send no more requests, but those that are on their way are still taken. */
  withdraw(): void {
    if (this.sub === undefined) return;
    this.consumer.account.client.unsubscribe(this.sub);
    this.subscribe(scopes.here);
  }

  private subscribe(scope: SubscriptionScope): void {
    const subject = `$JS.API.CONSUMER.MSG.NEXT.${oldNames(this.consumer)}`;
    const { account, host } = this.consumer;
    const take: InboundSink = (_from, msg) => {
      const reply = msg.reply();
      const text = msg.payloadText();
      const isTooNew = msg.headerSize > 0 && requiresHigherApiLevel(msg.header());
      host.deliverer.afterwards(() => {
        if (sub.closed || reply === '' || !this.leader.isServing) return;
        if (isTooNew) this.status(reply, 412, 'Required Api Level');
        else this.request(reply, text);
      });
      return true;
    };
    const sub = (this.sub = account.client.subscribeSink(subject, take, '', undefined, scope));
  }

  /** `deleted`: those who wait are told. */
  close(deleted: boolean): void {
    if (this.sub !== undefined) this.consumer.account.client.unsubscribe(this.sub);
    this.sub = undefined;
    this.timer?.clear();
    this.timer = null;
    this.pin.release();
    for (let request = this.waiting.head; deleted && request !== null; request = request.next) {
      this.status(request.reply, 409, 'Consumer Deleted');
    }
    this.waiting.clear();
  }

  /** Those who wait are told that they will get nothing more from this server. */
  sayShutdown(): void {
    for (let request = this.waiting.head; request !== null; request = request.next) {
      this.sendPendingStatus(request, 409, 'Server Shutdown');
    }
    this.waiting.clear();
  }

  private status(reply: string, code: number, text: string): void {
    this.leader.sendStatus(reply, statusHeader(code, text));
  }

  private sendPendingStatus(request: WaitingRequest, code: number, text: string): void {
    const left = { messages: request.left, bytes: request.bytesLeft };
    const unread = request.replica === 'unknown' ? 'leader' : this.leader.unread;
    const status = pendingStatus(code, text, left);
    // The HTTP API must not take this timeout for the end of the stream.
    const isUnread = code === 408 && unread !== undefined;
    this.leader.sendStatus(
      request.reply,
      isUnread ? withLine(status, `Tnatsd-Unread: ${unread}`) : status,
    );
  }

  // ---- requests ----

  /** `text` is the body as latin1. */
  request(reply: string, text: string): void {
    const nowMs = this.leader.turns.steadyMs;
    this.lastRequestMs = nowMs;
    const body = this.decode(text);
    if ('code' in body) {
      this.status(reply, body.code, body.text);
      return;
    }
    const refusal = this.pin.id === '' ? undefined : this.pin.refusal(body);
    if (refusal !== undefined) {
      this.status(reply, refusal.code, refusal.text);
      return;
    }
    const request = requestOf(reply, body, nowMs);
    const { replica } = this.consumer.stream;
    if (replica === undefined || !body.noWait || body.expiresNs !== 0 || this.available > 0)
      this.admit(request, nowMs);
    // It stays outside of the queue, so that polling an empty consumer adds nothing to its log.
    else replica.whenAcknowledgedAreHere((isCurrent) => this.admitChecked(request, isCurrent));
  }

  private decode(text: string): PullBody | Status {
    const { config } = this.consumer;
    if (this.last?.text === text && this.last.config === config) return this.last.body;
    const body = decodePull(Buffer.from(text, 'latin1'), config);
    if (text.length <= rememberedBytesMax) this.last = { text, config, body };
    return body;
  }

  private admitChecked(request: WaitingRequest, isCurrent: boolean): void {
    const { consumer, leader } = this;
    request.replica = isCurrent && leader.isServing ? 'current' : 'unknown';
    if (request.replica === 'current') this.admit(request, consumer.steadyMs);
    else this.sendPendingStatus(request, 408, 'Request Timeout');
  }

  private admit(request: WaitingRequest, nowMs: number): void {
    const { waiting } = this;
    if (waiting.size >= waiting.max && nowMs - this.sweptMs > sweepMs) this.sweep(false);
    if (request.noWait && !this.takesAtOnce(request, nowMs)) return;
    if (waiting.size >= waiting.max) {
      if (request.heartbeatMs === 0) this.status(request.reply, 409, 'Exceeded MaxWaiting');
      return;
    }
    this.leader.log.onRequest?.(request);
    this.add(request, nowMs);
  }

  private get available(): number {
    const { count, state } = this.consumer;
    return count.reported + state.queue.size + (this.leader.features.order?.releasedCount ?? 0);
  }

  /** A request that does not wait: is there something for it? Else it was answered. */
  private takesAtOnce({ reply, expiresMs }: WaitingRequest, nowMs: number): boolean {
    const there = this.available;
    if (there === 0) {
      if (expiresMs !== 0) return true;
      this.status(reply, 404, 'No Messages');
    } else {
      if (there >= this.sweep(false)) return true;
      this.status(reply, 408, 'Requests Pending');
    }
    this.lastActivityMs = nowMs;
    return false;
  }

  /** Takes a request that this leader or its predecessor has accepted. */
  add(request: WaitingRequest, nowMs: number): void {
    if (this.consumer.settings.priority === 'prioritized') this.waiting.addByPriority(request);
    else this.waiting.add(request);
    this.countsBytes ||= request.bytesLeft > 0;
    this.lastActivityMs = nowMs;
    this.armTimer(dueMs(request), nowMs);
    this.leader.signal();
  }

  // ---- delivery ----

  /** Gives the message to whose turn it is. False: to nobody. */
  deliver(msg: StoredMsg, reply: NumberedReply, shown: Shown | undefined, nowMs: number): boolean {
    const { consumer } = this;
    const { outlet } = this.leader.log;
    const pinned = consumer.settings.priority === 'pinned_client';
    const size = this.countsBytes ? shownSize(msg, shown) + reply.size : 0;
    for (;;) {
      const request = this.choose(size, nowMs);
      if (request === null) return false;
      const seen = pinned ? shownWithPin(msg, shown, this.pin.id) : shown;
      const listened = this.isListened(request);
      const receivers = listened ? outlet.deliver(request.reply, msg, reply, seen) : 0;
      if (receivers > 0) {
        if (outlet.hasBackPressure) request.backPressureUntilMs = nowMs + backPressureMs;
        this.served(request, size, nowMs);
        return true;
      }
      // Nobody listens any more, or may read the message.
      consumer.state.withheldEarly = 0;
      this.waiting.remove(null, request);
    }
  }

  /** A reply that leads to another account has an interest that a delivery does not tell of. */
  private isListened({ reply }: WaitingRequest): boolean {
    return !reply.startsWith('_R_.') || hasReplyInterest(this.consumer.account, reply);
  }

  /** The request at the head that may have a message of this size; it is the head then. */
  private choose(size: number, nowMs: number): WaitingRequest | null {
    const { waiting } = this;
    let passed = 0;
    for (let request = waiting.head; request !== null; request = waiting.head) {
      if (request.expiresMs > 0 && nowMs >= request.expiresMs) {
        this.expire(request);
        continue;
      }
      const pin = this.consumer.settings.priority === 'none' ? 'yes' : this.verdict(request);
      if (pin === 'wrong') {
        this.sendPendingStatus(request, 423, 'Nats-Wrong-Pin-Id');
        waiting.remove(null, request);
        continue;
      }
      if (pin === 'other' || request.backPressureUntilMs > nowMs) {
        if (request.backPressureUntilMs > nowMs) this.leader.signalAfter(backPressureMs, 'pacing');
        waiting.cycle();
        if (++passed >= waiting.size) return null;
        continue;
      }
      if (request.bytesLeft > 0 && size > request.bytesLeft) {
        this.sendPendingStatus(request, 409, 'Message Size Exceeds MaxBytes');
        if (pin === 'new') this.pin.release();
        waiting.remove(null, request);
        continue;
      }
      return request;
    }
    return null;
  }

  private expire(request: WaitingRequest): void {
    this.sendPendingStatus(request, 408, 'Request Timeout');
    this.lastActivityMs = Math.max(this.lastActivityMs, request.expiresMs);
    this.waiting.remove(null, request);
  }

  /** Whether the priority policy lets the request have the next message. */
  private verdict(request: WaitingRequest): PinVerdict {
    const { priority } = this.consumer.settings;
    if (priority === 'pinned_client') return this.pin.verdict(request);
    return priority !== 'overflow' || this.overflows(request) ? 'yes' : 'other';
  }

  /** Are the thresholds of the request reached? */
  private overflows(request: WaitingRequest): boolean {
    const { minPending, minAckPending } = request;
    if (minPending <= 0 && minAckPending <= 0) return true;
    const { count, state } = this.consumer;
    if (minPending > 0 && minPending <= count.value + state.pending.unsent) return true;
    return minAckPending > 0 && minAckPending <= state.sentCount;
  }

  /** The head got its message: it goes behind the others, or ends. */
  private served(request: WaitingRequest, size: number, nowMs: number): void {
    const { waiting, consumer } = this;
    if (request.bytesLeft > 0) {
      request.bytesLeft -= size;
      if (request.bytesLeft <= 0) {
        request.bytesLeft = 0;
        request.left = 1;
      }
    }
    request.left--;
    request.delivered++;
    this.lastActivityMs = nowMs;
    if (request.left <= 0) {
      waiting.remove(null, request);
      if (request.bytesLeft > 0) this.sendPendingStatus(request, 409, 'Batch Completed');
      return;
    }
    if (request.heartbeatMs > 0) request.nextHeartbeatMs = nowMs + request.heartbeatMs;
    if (waiting.size === 1) return;
    if (consumer.settings.priority !== 'prioritized') waiting.cycle();
    else {
      waiting.remove(null, request);
      waiting.addByPriority(request);
    }
  }

  // ---- expiry and heartbeats ----

  /** A turn is over; `atEnd`: not because too much awaits acknowledgement. */
  onIdle(atEnd: boolean, isHalted: boolean): void {
    const isDue = isHalted && this.waiting.size > 0 && this.consumer.steadyMs - this.sweptMs >= 1;
    if (isDue || (atEnd && this.waiting.impatient > 0)) this.sweep(atEnd);
  }

  /** The next message cannot be read now. Requests that do not wait time out, because "no messages" would not be true. */
  onUnreadable(): void {
    if (this.waiting.impatient > 0) this.sweep(false, true);
  }

  /**
   * Ends requests whose time is over, whose receiver is gone and, at the end of the stream (`atEnd`), that do
   * not wait; sends heartbeats. Returns how many messages those that stay still want.
   */
  sweep(atEnd: boolean, isUnreadable = false): number {
    const { waiting, consumer } = this;
    const nowMs = consumer.steadyMs;
    this.sweptMs = nowMs;
    let wanted = 0;
    let dueAtMs = Number.POSITIVE_INFINITY;
    let before: WaitingRequest | null = null;
    for (let request = waiting.head; request !== null;) {
      const { next } = request;
      if (this.ends(request, atEnd && !this.leader.isPacing, isUnreadable, nowMs))
        waiting.remove(before, request);
      else {
        wanted += request.left;
        if (request.nextHeartbeatMs > 0 && nowMs > request.nextHeartbeatMs)
          this.beat(request, nowMs);
        dueAtMs = Math.min(dueAtMs, dueMs(request));
        before = request;
      }
      request = next;
    }
    if (dueAtMs < Number.POSITIVE_INFINITY) this.armTimer(dueAtMs, nowMs);
    this.leader.log.onIdle?.();
    return wanted;
  }

  /** Whether a client that is still there waits for messages. With `pinId`, only the pinned client counts. */
  hasWaiting(pinId?: string): boolean {
    for (let request = this.waiting.head; request !== null; request = request.next) {
      if (pinId !== undefined && request.pinId !== pinId) continue;
      if (hasReplyInterest(this.consumer.account, request.reply)) return true;
    }
    return false;
  }

  private ends(
    request: WaitingRequest,
    atEnd: boolean,
    isUnreadable: boolean,
    nowMs: number,
  ): boolean {
    if (request.expiresMs > 0 && nowMs > request.expiresMs) {
      this.sendPendingStatus(request, 408, 'Request Timeout');
      this.lastActivityMs = Math.max(this.lastActivityMs, request.expiresMs);
      return true;
    }
    if (
      (atEnd || isUnreadable) &&
      request.noWait &&
      (request.expiresMs === 0 || request.delivered > 0)
    ) {
      if (!isUnreadable && this.awaitsReplica(request)) return false;
      // So nats-server ends a request whose messages wait for a quorum.
      const awaitsQuorum =
        request.delivered > 0 && this.leader.log.outlet !== this.consumer.account.delivery;
      if (awaitsQuorum || isUnreadable || request.replica === 'unknown')
        this.sendPendingStatus(request, 408, 'Request Timeout');
      else this.status(request.reply, 404, 'No Messages');
      this.lastActivityMs = Math.max(this.lastActivityMs, nowMs);
      return true;
    }
    return !hasReplyInterest(this.consumer.account, request.reply);
  }

  /** Begins the check if it is due. */
  private awaitsReplica(request: WaitingRequest): boolean {
    const { replica } = this.consumer.stream;
    if (replica !== undefined && request.replica === 'unchecked') {
      request.replica = 'checking';
      replica.whenAcknowledgedAreHere((isCurrent) => {
        request.replica = isCurrent ? 'current' : 'unknown';
        this.leader.signal();
      });
    }
    return request.replica === 'checking';
  }

  private beat(request: WaitingRequest, nowMs: number): void {
    const header = heartbeatHeader(this.consumer, '');
    this.leader.sendStatus(request.reply, header);
    request.nextHeartbeatMs = nowMs + request.heartbeatMs;
  }

  private armTimer(atMs: number, nowMs: number): void {
    if (atMs === Number.POSITIVE_INFINITY || this.consumer.closed) return;
    if (this.timer !== null) {
      if (this.timerAtMs <= atMs) return;
      this.timer.clear();
    }
    this.timerAtMs = atMs;
    const { timers } = this.consumer.host;
    this.timer = timers.after(Math.max(1, atMs - nowMs), this.onTimer);
  }

  private readonly onTimer = (): void => {
    this.timer = null;
    if (!this.consumer.closed) this.sweep(!this.consumer.isHalted);
  };
}

function requestOf(reply: string, body: PullBody, nowMs: number): WaitingRequest {
  const heartbeatMs = body.heartbeatNs / 1e6;
  return {
    reply,
    left: body.batch,
    delivered: 0,
    bytesLeft: body.maxBytes,
    receivedMs: nowMs,
    expiresMs: body.expiresNs === 0 ? 0 : nowMs + body.expiresNs / 1e6,
    noWait: body.noWait,
    heartbeatMs,
    nextHeartbeatMs: heartbeatMs > 0 ? nowMs + heartbeatMs : 0,
    group: body.group,
    minPending: body.minPending,
    minAckPending: body.minAckPending,
    pinId: body.id,
    priority: body.formal ? body.priority : Number.MAX_SAFE_INTEGER,
    backPressureUntilMs: 0,
    replica: 'unchecked',
    next: null,
  };
}

/** What the receiver gets to see instead of the header, when the consumer pins clients. */
function shownWithPin(msg: StoredMsg, shown: Shown | undefined, pinId: string): Shown {
  return { ...shown, header: withPinId(shown?.header ?? msg.header(), pinId) };
}

/** When the request has to be looked at. */
function dueMs(request: WaitingRequest): number {
  const { expiresMs, nextHeartbeatMs } = request;
  if (expiresMs === 0) return nextHeartbeatMs === 0 ? Number.POSITIVE_INFINITY : nextHeartbeatMs;
  return nextHeartbeatMs === 0 ? expiresMs : Math.min(expiresMs, nextHeartbeatMs);
}
