/**
 * Hot: where a push consumer delivers to. Delivers while somebody listens on the deliver subject; keeps
 * the receiver from being flooded (flow control, rate limit, a receiver with much unsent), and
 * tells that it lives when it is idle (heartbeats). Behaviour of
 * nats-server's loopAndGatherMsgs, sendFlowControl, processFlowControl.
 *
 * Flow control: above half of the window a request with a reply subject of its own goes out behind the
 * messages; the answer says that they were taken. Above the window nothing is sent until it comes. The window
 * doubles with each answer.
 */

import { base62Digits } from '../../../base/base62.ts';
import { countOf, type Json, textOf } from '../../../base/foreign-json.ts';
import { headerValue } from '../../../deliver/message-header.ts';
import type { NumberedReply } from '../../../deliver/numbered-reply.ts';
import type { Shown } from '../../../deliver/stored-delivery.ts';
import type { Timer } from '../../../platform/clock.ts';
import type { StoredMsg } from '../../../store/stored-msg.ts';
import { internalRowOf, isClosed } from '../../../subject/find-internal.ts';
import { marks } from '../../../subject/internal-subjects.ts';
import { isReservedForStream } from '../../../subject/reserved-destination.ts';
import type { Subscription } from '../../../subject/subscription.ts';
import type { ConsumerSettings } from '../../config/consumer-settings.ts';
import { backPressureMs } from '../commit-log.ts';
import type { ConsumerContext } from '../consumer-context.ts';
import { flowControlHeader, heartbeatHeader } from './heartbeat.ts';
import type { LeaderContext } from './leader-context.ts';
import { RateLimit } from './rate-limit.ts';
import { shownSize } from './shown-header.ts';
import { newNames, oldNames, subjectNames } from './subject-names.ts';

type ConsumerView = Pick<
  ConsumerContext,
  | 'host'
  | 'account'
  | 'stream'
  | 'name'
  | 'config'
  | 'keeper'
  | 'settings'
  | 'state'
  | 'marks'
  | 'closed'
  | 'nowMs'
  | 'steadyMs'
  | 'subscribe'
>;
type LeaderView = Pick<
  LeaderContext,
  'log' | 'features' | 'ackWait' | 'life' | 'unread' | 'signal' | 'signalAfter' | 'sendStatus'
>;

const noPayload = Buffer.alloc(0);
/** Bytes that may be on the way to the receiver. */
const windowMax = 32 * 1024 * 1024;
const windowStart = windowMax / 16;
/** Most readers end before they have sent so much, so only then do other servers hear of their subjects of flow control. */
const listenFromBytes = windowStart / 32;
/** How often it asks whether somebody listens behind a gateway, as in nats-server. */
const pollBeyondMs = 1000;
/** Receivers that may not read a message are tried again this often, because their rights or their queue group can change. */
const retryRefusedMs = 1000;
/** With acknowledgement by flow control, the receiver is asked this long after the last delivery, whatever the heartbeat is. */
const askAfterMs = 1000;
/** The burst of a rate limit where nothing limits the size of a message. */
const defaultBurst = 1024 * 1024;

export class PushTarget {
  private readonly consumer: ConsumerView;
  private readonly leader: LeaderView;
  /** Somebody listens. */
  active = false;
  /** In this cluster, or on its leaf nodes. */
  private hasLocalInterest = false;
  private beyondTimer: Timer | null = null;
  /** The receiver of the last message has much unsent. */
  hasBackPressure = false;
  private subject: string;
  private readonly group: string;
  private subs: Subscription[] = [];
  private rate: RateLimit;
  // Flow control.
  private window = 0;
  private unanswered = 0;
  private asked = '';
  private askedBytes = 0;
  private hearsAnswers = false;
  /** The message that waits for the rate limit, and until when. */
  private pacedSequence = 0;
  private pacedUntilMs = 0;
  private beatTimer: Timer | null = null;
  private askTimer: Timer | null = null;
  private retryTimer: Timer | null = null;
  private lastSentMs = 0;

  constructor(consumer: ConsumerView, leader: LeaderView) {
    this.consumer = consumer;
    this.leader = leader;
    this.subject = consumer.settings.deliverSubject;
    this.group = consumer.settings.deliverGroup;
    this.rate = new RateLimit();
  }

  open(): void {
    const { consumer } = this;
    const { account, settings } = consumer;
    this.subject = settings.deliverSubject;
    if (settings.flowControl) {
      this.window = windowStart;
      if (consumer.keeper === undefined) this.listenForAnswers();
    }
    this.listen(`$JS.API.CONSUMER.MSG.NEXT.${oldNames(consumer)}`);
    this.hasLocalInterest = account.interest.watch(this.subject, this.onInterest, this.group);
    this.active = this.hasInterest;
    const { deliverer, timers } = account.host;
    if (deliverer.beyond !== null) {
      this.beyondTimer = timers.every(pollBeyondMs, () => {
        if (this.hasInterest !== this.active) this.onInterest(this.hasLocalInterest);
      });
    }
    this.lastSentMs = consumer.steadyMs;
    this.armBeat(settings.heartbeatMs);
  }

  close(): void {
    const { account } = this.consumer;
    account.interest.unwatch(this.subject, this.onInterest, this.group);
    for (const sub of this.subs) account.client.unsubscribe(sub);
    this.subs = [];
    this.active = false;
    this.beatTimer?.clear();
    this.askTimer?.clear();
    this.beyondTimer?.clear();
    this.retryTimer?.clear();
    this.unanswered = 0;
    this.asked = '';
  }

  /** Flow control and the time of the next heartbeat, for the next leader. */
  note(): Json {
    const { window, unanswered, asked, askedBytes } = this;
    const quietMs = Math.floor(this.consumer.steadyMs - this.lastSentMs);
    return { window, unanswered, asked, askedBytes, quietMs };
  }

  resume(note: Json, notedMs: number): void {
    const { settings, steadyMs } = this.consumer;
    if (this.window > 0) {
      this.window = countOf(note.window) || windowStart;
      this.unanswered = countOf(note.unanswered);
      this.asked = textOf(note.asked);
      this.askedBytes = countOf(note.askedBytes);
    }
    if (settings.heartbeatMs <= 0) return;
    this.lastSentMs = notedMs - countOf(note.quietMs);
    this.beatTimer?.clear();
    this.armBeat(Math.max(1, this.lastSentMs + settings.heartbeatMs - steadyMs));
  }

  private listenForAnswers(): void {
    this.hearsAnswers = true;
    this.listen(`$JS.FC.${oldNames(this.consumer)}.*`);
    this.listen(`$JS.FC.${newNames(this.consumer)}.*`);
  }

  private listen(subject: string): void {
    this.subs.push(
      this.consumer.subscribe(subject, (to, reply, header) => {
        if (to.startsWith('$JS.FC.')) this.onFlowControl(to, header);
        else this.refusePull(reply);
      }),
    );
  }

  refusePull(reply: string): void {
    if (reply === '') return;
    const header = Buffer.from('NATS/1.0 409 Consumer is push based\r\n\r\n', 'latin1');
    this.consumer.account.publish(reply, noPayload, header);
  }

  private get hasInterest(): boolean {
    const { account, js } = this.consumer.account;
    // A nats-server, or an older version, may have accepted such a consumer.
    if (isReservedForStream(this.subject, this.consumer.stream.name)) return false;
    return (
      this.hasLocalInterest ||
      js.host.deliverer.beyond?.wants(account, this.subject, this.group) === true
    );
  }

  private readonly onInterest = (here: boolean): void => {
    this.hasLocalInterest = here;
    const interest = this.hasInterest;
    this.active = interest;
    this.leader.life.onInterest(interest);
    if (interest) this.leader.signal();
  };

  /** After a change of configuration; `old` is what was before. */
  applySettings(old: ConsumerSettings): void {
    const { settings, account } = this.consumer;
    if (old.bytesPerSecond !== settings.bytesPerSecond) this.onRateChanged(old.bytesPerSecond);
    if (old.deliverSubject === settings.deliverSubject) return;
    this.leader.ackWait.redeliverAll();
    account.interest.unwatch(this.subject, this.onInterest, this.group);
    this.subject = settings.deliverSubject;
    this.onInterest(account.interest.watch(this.subject, this.onInterest, this.group));
  }

  /** A message that is waiting spends the rest of its wait at the new rate. */
  private onRateChanged(oldBytesPerSecond: number): void {
    const { settings, steadyMs } = this.consumer;
    if (settings.bytesPerSecond === 0) {
      this.rate = new RateLimit();
      this.pacedSequence = 0;
    } else if (oldBytesPerSecond > 0) {
      // The time until now counts at the old rate.
      const restMs = this.rate.reserve(0, steadyMs, oldBytesPerSecond, this.burst);
      this.pacedUntilMs = steadyMs + (restMs * oldBytesPerSecond) / settings.bytesPerSecond;
    }
  }

  /** The largest message. It is looked up each time, because the limits change without a change of the consumer. */
  private get burst(): number {
    const { stream, account, host } = this.consumer;
    const ofStream = stream.config.max_msg_size ?? -1;
    if (ofStream > 0) return ofStream;
    const ofAccount = account.account.limits.maxPayload;
    if (ofAccount > 0) return ofAccount;
    return host.options.maxPayload > 0 ? host.options.maxPayload : defaultBurst;
  }

  // ---- delivery ----

  get mayDeliver(): boolean {
    return this.active && (this.window === 0 || this.unanswered <= this.window);
  }

  /** False: nobody is there, or it is not yet time. */
  deliver(msg: StoredMsg, reply: NumberedReply, shown: Shown | undefined, nowMs: number): boolean {
    const { outlet } = this.leader.log;
    const size = shownSize(msg, shown) + reply.size;
    const pauseMs = this.pauseBefore(msg, size, nowMs);
    if (pauseMs > 0) {
      this.leader.signalAfter(pauseMs);
      return false;
    }
    if (outlet.deliver(this.subject, msg, reply, shown) === 0) {
      this.active = false;
      if (this.hasInterest) this.retryLater();
      return false;
    }
    this.hasBackPressure = outlet.hasBackPressure;
    this.lastSentMs = nowMs;
    if (this.hasBackPressure) this.leader.signalAfter(backPressureMs, 'pacing');
    if (this.window > 0) {
      // nats-server counts the deliver subject, not the stored one.
      const subject = msg.subjectEnd - msg.subjectStart;
      this.count(size - subject + this.subject.length);
    }
    return true;
  }

  private retryLater(): void {
    this.retryTimer ??= this.consumer.host.timers.after(retryRefusedMs, () => {
      this.retryTimer = null;
      this.active = this.hasInterest;
      if (this.active) this.leader.signal();
    });
  }

  /** Milliseconds to wait before this message goes out. */
  private pauseBefore(msg: StoredMsg, size: number, nowMs: number): number {
    const { bytesPerSecond } = this.consumer.settings;
    if (bytesPerSecond === 0) return 0;
    if (this.pacedSequence !== msg.sequence) {
      this.pacedSequence = msg.sequence;
      this.pacedUntilMs = nowMs + this.rate.reserve(size, nowMs, bytesPerSecond, this.burst);
    }
    if (this.pacedUntilMs > nowMs) return this.pacedUntilMs - nowMs;
    this.pacedSequence = 0;
    return 0;
  }

  // ---- flow control ----

  private count(size: number): void {
    this.unanswered += size;
    if (this.asked !== '') {
      if (this.unanswered - this.askedBytes >= this.window) this.askedBytes += size;
    }
  }

  /** The delivery is entered into the state: ask for an answer when it is time. */
  afterDelivery(): void {
    if (this.window === 0) return;
    if (!this.hearsAnswers && this.unanswered > listenFromBytes) this.listenForAnswers();
    const { state, settings, host } = this.consumer;
    if (state.policy === 'flow_control' && settings.heartbeatMs > askAfterMs)
      this.askTimer ??= host.timers.after(askAfterMs, this.askIfQuiet);
    if (this.asked !== '') return;
    if (this.unanswered > this.window / 2 || this.isAckDue()) this.askForResponse();
  }

  /** Acknowledgement by flow control: too much is pending. */
  private isAckDue(): boolean {
    const { state, settings } = this.consumer;
    const { maxAckPending } = settings;
    if (state.policy !== 'flow_control' || maxAckPending === 0) return false;
    return state.pending.count >= maxAckPending;
  }

  private readonly askIfQuiet = (): void => {
    const { host, state, steadyMs } = this.consumer;
    const restMs = this.lastSentMs + askAfterMs - steadyMs;
    this.askTimer = restMs > 1 ? host.timers.after(restMs, this.askIfQuiet) : null;
    if (restMs > 1 || !this.active || state.pending.count === 0 || this.asked !== '') return;
    this.askForResponse();
    // The receiver has a whole interval to respond before a heartbeat calls it stalled.
    this.lastSentMs = steadyMs;
  };

  private askForResponse(): void {
    const { account } = this.consumer;
    const { random } = account.host;
    let letters = this.flowControlMark;
    for (let i = 0; i < 4; i++) letters += base62Digits[random.below(62)]!;
    this.asked = `$JS.FC.${subjectNames(this.consumer)}.${letters}`;
    this.askedBytes = this.unanswered;
    account.publish(this.subject, noPayload, flowControlHeader, this.asked);
  }

  /** The answer of a mirror or source acknowledges messages. Whoever may not send it deliveries may not answer for it. */
  private get flowControlMark(): string {
    const row = internalRowOf(this.subject);
    if (row?.senders === 'members') return marks.members;
    return isClosed(row) || this.consumer.config.sourcing === true ? marks.servers : '';
  }

  private onFlowControl(subject: string, header: Buffer | undefined): void {
    if (subject !== this.asked) return;
    this.window = Math.min(windowMax, this.window * 2);
    this.unanswered = Math.max(0, this.unanswered - this.askedBytes);
    this.asked = '';
    this.askedBytes = 0;
    const { consumer } = this;
    if (consumer.state.policy === 'flow_control' && header !== undefined) {
      const sequence = countOf(Number(headerValue(header, 'Nats-Last-Stream')));
      const delivery = countOf(Number(headerValue(header, 'Nats-Last-Consumer')));
      if (sequence > 0) {
        this.leader.log.ackAll(sequence, delivery, '');
        consumer.marks.lastAckedMs = consumer.nowMs;
      }
    }
    this.leader.signal();
  }

  // ---- heartbeats ----

  private armBeat(ms: number): void {
    if (ms <= 0 || this.consumer.closed) return;
    this.beatTimer = this.consumer.host.timers.after(ms, this.onBeat);
  }

  private readonly onBeat = (): void => {
    const { consumer } = this;
    if (consumer.closed) return;
    const { heartbeatMs } = consumer.settings;
    const nowMs = consumer.steadyMs;
    const quietMs = nowMs - this.lastSentMs;
    if (heartbeatMs - quietMs > 1) {
      this.armBeat(heartbeatMs - quietMs);
      return;
    }
    this.lastSentMs = nowMs;
    // Clients take a heartbeat for the end of a list.
    if (this.active && this.leader.unread !== 'failing') {
      const { order } = this.leader.features;
      const header = heartbeatHeader(consumer, this.asked, order?.lastDelivery);
      this.leader.sendStatus(this.subject, header);
      const { policy, pending } = consumer.state;
      if (policy === 'flow_control' && pending.count > 0 && this.asked === '')
        this.askForResponse();
    }
    this.armBeat(heartbeatMs);
  };
}
