/**
 * Lets the client of a watch or an ordered consumer find out at once whether it has lost messages. That can happen when a server
 * crashes, and whenever the client's connection breaks, which shows here as a new subscription to its inbox.
 *
 * Only the client knows what has arrived. The consumer sequence of its next message tells it of a gap. If no message is pending, the
 * next heartbeat is sent now. It is true, so a client that has everything does nothing, and it harms no other kind of client.
 *
 * Any ordinary heartbeat ends JavaScript's lists, complete or not. So a consumer that may be one gets it under a subject of its filter, with
 * a delivery's reply subject. That library then sees a gap and replaces its consumer, and others still see a heartbeat. Nothing is sent twice.
 */
import type { Connection } from '../../connection/connection.ts';
import type { Timer } from '../../platform/clock.ts';
import { StoredMsg } from '../../store/stored-msg.ts';
import { roles } from '../../subject/subscription.ts';
import type { ConsumerConfig } from '../config/consumer-config.ts';
import { isReaderLike } from '../config/consumer-rules.ts';
import type { ConsumerContext } from './consumer-context.ts';
import type { ConsumerLeader } from './leader/consumer-leader.ts';
import { heartbeatHeader } from './leader/heartbeat.ts';
import { type PullLeft, pendingStatus } from './leader/pull-request.ts';
import { subjectNames } from './leader/subject-names.ts';
import type { WaitingRequest } from './leader/wait-queue.ts';

type ConsumerView = ConsumerContext & { readonly leader: ConsumerLeader | undefined };

/** By then a list has ended at a heartbeat, or has missed two and left. So whoever still listens is a watch. */
const listMs = 90_000;
/** How long a client may take to pull again by itself. */
export const pullAgainMs = 1000;
/** Most lists are over by then and need no PING, and a gateway has told of a new subscription. */
const soonMs = 250;
/** What JavaScript's `consume()` asks for by default. */
const usualBatch = 100;

/** Whether it is configured as the official clients configure a watch or an ordered consumer. Other programs may do so too. */
export function mayBeOrdered(config: ConsumerConfig): boolean {
  if (!isReaderLike(config)) return false;
  if (config.deliver_subject)
    return config.flow_control === true && config.max_deliver === 1 && !config.deliver_group;
  return config.mem_storage === true && config.num_replicas === 1;
}

/** Until when it can be `keys()`, `history()` or an object store's `list()` of nats.js. That generates its name, and repeats the number in the inbox. */
function listingUntilMs({ name, config, settings, createdNs, nowMs }: ConsumerView): number {
  const [, serial] = /^oc_[0-9A-Za-z]{22}_(\d+)$/.exec(name) ?? [];
  const { deliver_subject = '', deliver_policy: policy, headers_only } = config;
  const [, keys, objects] = /^(\$KV\.)|^(\$O\.[^.]+\.M\.)/.exec(settings.filters[0] ?? '') ?? [];
  if (!deliver_subject.endsWith(`.${serial}`) || !(keys || objects)) return 0;
  if (policy === 'new' || config.opt_start_time) return 0;
  if (policy === 'all' || headers_only || objects) return nowMs + listMs;
  // The replacement of a history looks like that of any watch, so its time does not begin again when it moves.
  return serial === '1' ? 0 : Number(createdNs / 1_000_000n) + listMs;
}

/** JavaScript and Python keep their start time when they replace a consumer. Sequence 1 means that they have got no message yet. */
export function chooseOneStart(config: ConsumerConfig): void {
  const { deliver_policy, opt_start_seq, opt_start_time } = config;
  if (deliver_policy !== 'by_start_sequence' || !opt_start_seq || !opt_start_time) return;
  if (!mayBeOrdered(config)) return;
  if (opt_start_seq > 1n) config.opt_start_time = undefined;
  else Object.assign(config, { deliver_policy: 'by_start_time', opt_start_seq: undefined });
}

export class OrderedClient {
  /** When messages may have been lost last. */
  doubtedAtMs: number | undefined;
  private readonly consumer: ConsumerView;
  /** The deliver subject, or the reply subject of the last pull request. */
  private inbox = '';
  /** The most that it has asked for at once. */
  private asked: PullLeft = { messages: 0, bytes: 0 };
  private isHeartbeatDue = false;
  private listingUntilMs: number;
  private timer: Timer | undefined;

  constructor(consumer: ConsumerView) {
    this.consumer = consumer;
    if (consumer.settings.push) this.listenAt(consumer.settings.deliverSubject);
    this.listingUntilMs = listingUntilMs(consumer);
    if (this.mayBeListing) this.timer = consumer.host.timers.every(soonMs, () => this.confirm());
  }

  private get mayBeListing(): boolean {
    return this.consumer.nowMs < this.listingUntilMs;
  }

  /** Call it for the client of an earlier server. */
  expectPulls(reply: string, asked: PullLeft): void {
    this.listenAt(reply);
    this.asked = asked;
  }

  private listenAt(inbox: string): void {
    this.stop();
    this.inbox = inbox;
    this.asked = { messages: 0, bytes: 0 };
    this.consumer.account.interest.watch(inbox, this.onInterest);
  }

  onRequest(request: WaitingRequest): void {
    const { name, config, leader } = this.consumer;
    // Before 3.5, JavaScript's `consume()` keeps its count when it replaces its consumer, and asks the new one for no message.
    if (request.left === 0 && request.heartbeatMs > 0 && config.opt_start_seq && /_\d+$/.test(name))
      request.left = Math.min(usualBatch, Number(config.max_batch) || usualBatch);
    const { reply, left, bytesLeft } = request;
    if (reply !== this.inbox) this.listenAt(reply);
    const { messages, bytes } = this.asked;
    if (left > messages || bytesLeft > bytes)
      this.asked = { messages: Math.max(left, messages), bytes: Math.max(bytesLeft, bytes) };
    if (!this.isHeartbeatDue) return;
    this.isHeartbeatDue = false;
    // A client that asks for all again has forgotten its earlier requests, and would not take their messages.
    const waiting = left >= messages && bytesLeft >= bytes && leader?.pull?.waiting;
    while (waiting && waiting.head?.reply === reply) waiting.remove(null, waiting.head);
    if (request.heartbeatMs > 0) this.revealSoon();
  }

  private readonly onInterest = (hasInterest: boolean): void => {
    // The time does not run while the client is away.
    if (this.mayBeListing)
      this.listingUntilMs = hasInterest ? this.consumer.nowMs + listMs : Infinity;
    if (hasInterest) this.onSubscribed();
  };

  /** Call it when the client may have subscribed to its inbox again. It may run in the middle of a SUB. */
  onSubscribed(): void {
    const { state, leader, replica, host } = this.consumer;
    const isServedAlone = leader?.isServing === true && replica === undefined;
    if (!isServedAlone || (leader.pull === null && state.deliveredConsumer === 0)) return;
    this.onDoubt();
    this.timer?.clear();
    this.timer = host.timers.after(leader.pull === null ? soonMs : pullAgainMs, () =>
      this.remind(),
    );
  }

  /** Call it when deliveries may not have reached the client. */
  onDoubt(): void {
    const { leader, steadyMs, settings, host } = this.consumer;
    this.doubtedAtMs = steadyMs;
    // A request for flow control may be among the lost messages.
    const push = leader?.isServing ? leader.push : null;
    push?.resume({ ...push.note(), unanswered: 0, asked: '', askedBytes: 0 }, steadyMs);
    // A subscription behind a gateway may not be known here yet, so that client gets a second one.
    this.isHeartbeatDue = !settings.push || host.deliverer.beyond !== null;
    if (settings.push) this.revealSoon();
  }

  /** A client does not pull again if only a link between servers was down. It must hear of a request that has ended meanwhile. */
  private remind(): void {
    const { leader, settings } = this.consumer;
    if (!this.isHeartbeatDue) return;
    let request = leader?.pull?.waiting.head;
    while (request && request.reply !== this.inbox) request = request.next;
    if (settings.push || request?.heartbeatMs) this.revealSoon();
    else if (!request)
      leader?.sendStatus(this.inbox, pendingStatus(408, 'Request Timeout', this.asked));
  }

  private revealSoon(): void {
    const { consumer } = this;
    const { state, count, host } = consumer;
    const delivered = state.deliveredConsumer;
    const isQuiet = (): boolean =>
      !consumer.closed && count.reported === 0 && state.deliveredConsumer === delivered;
    if (delivered === 0 || !isQuiet()) return;
    host.scheduler.endOfTurn(() => {
      if (!isQuiet()) return;
      if (this.mayBeListing) this.showGap();
      else consumer.leader?.sendStatus(this.inbox, heartbeatHeader(consumer, ''));
    });
  }

  /** Its subject is one that the client may read, and no delivery has the consumer sequence 0. */
  private showGap(): void {
    const { consumer } = this;
    const msg = new StoredMsg();
    msg.buffer = Buffer.from(consumer.settings.filters[0]!.replace(/[*>]/g, '_'), 'latin1');
    msg.subjectEnd = msg.buffer.length;
    const reply = `$JS.ACK.${subjectNames(consumer)}.1.0.0.0.0`;
    const header = heartbeatHeader(consumer, '');
    consumer.account.delivery.deliver(this.inbox, msg, reply, { header });
  }

  /** A PONG behind the end of the list proves that all of it has arrived. Only a client of this server can be asked. */
  private confirm(): void {
    const { account, count, isHalted, nowMs } = this.consumer;
    if (count.reported > 0) this.listingUntilMs = Math.max(this.listingUntilMs, nowMs + listMs);
    if (count.reported > 0 || isHalted) return;
    this.timer?.clear();
    const { subs } = account.account.sublist.matchString(this.inbox).plain;
    const sub = subs.find(({ role, subject }) => role === roles.client && subject === this.inbox);
    const client = sub?.owner as Connection | undefined;
    if (!client?.firstPongSent || this.doubtedAtMs !== undefined) return;
    void client.pings.roundTrip().then(() => client.closed || (this.listingUntilMs = 0));
  }

  stop(): void {
    this.timer?.clear();
    this.consumer.account.interest.unwatch(this.inbox, this.onInterest);
  }
}
