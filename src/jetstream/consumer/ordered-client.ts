/**
 * Tells the client of a watch or an ordered consumer that messages may have been lost on their way to it. That happens when a server
 * crashes, and whenever the client's connection breaks, which shows here as a new subscription to its inbox.
 *
 * Such a client notices a gap from the consumer sequence of its next message, and starts again. But there may be no next message for a
 * long time, and only some clients look at the sequence in a heartbeat. So if nothing is pending, the last message is sent again with a
 * sequence that no client expects.
 */
import type { Timer } from '../../platform/clock.ts';
import type { ConsumerConfig } from '../config/consumer-config.ts';
import { isReaderLike } from '../config/consumer-rules.ts';
import type { ConsumerContext } from './consumer-context.ts';
import { type PullLeft, pendingStatus } from './leader/pull-request.ts';
import type { WaitingRequest, WaitQueue } from './leader/wait-queue.ts';
import { type PacedConsumer, restartPace } from './restart-pace.ts';
import { lastMatch } from './state/start-position.ts';

type ConsumerView = PacedConsumer &
  Pick<
    ConsumerContext,
    | 'host'
    | 'account'
    | 'config'
    | 'settings'
    | 'state'
    | 'count'
    | 'replica'
    | 'changed'
    | 'complain'
  >;

/** More than a client can be ahead by messages that were removed since. */
const sequenceGap = 1_000_000;
/** How long a client that has subscribed again may take to pull again by itself. */
const pullAgainMs = 1000;
/** What JavaScript's `consume()` asks for by default. */
const usualBatch = 100;

/**
 * Whether it is configured as the official clients configure a watch or an ordered consumer. Those discard a message whose consumer
 * sequence is not the next one, and start again after the last message that they have taken.
 */
export function isOrdered(name: string, config: ConsumerConfig): boolean {
  if (!isReaderLike(config)) return false;
  if (config.deliver_subject)
    return config.flow_control === true && config.max_deliver === 1 && !config.deliver_group;
  return config.mem_storage === true && config.num_replicas === 1 && /_\d+$/.test(name);
}

export class OrderedClient {
  /** When messages may have been lost last. */
  lossAtMs: number | undefined;
  private readonly consumer: ConsumerView;
  /** The deliver subject, or the reply subject of the last pull request. */
  private inbox = '';
  /** The number of deliveries when the client began to listen there. */
  private deliveredBefore = 0;
  /** The most that it has asked for at once. */
  private asked: PullLeft = { messages: 0, bytes: 0 };
  /** It has not pulled since a loss. */
  private isInterrupted = false;
  private pullTimer: Timer | undefined;

  constructor(consumer: ConsumerView) {
    this.consumer = consumer;
    if (consumer.settings.push) this.listenAt(consumer.settings.deliverSubject);
  }

  /** Call it for the client of an earlier server. */
  expectPulls(reply: string, asked: PullLeft): void {
    this.listenAt(reply);
    this.deliveredBefore = 0;
    this.asked = asked;
  }

  private listenAt(inbox: string): void {
    const { account, state } = this.consumer;
    this.stop();
    this.inbox = inbox;
    this.deliveredBefore = state.deliveredConsumer;
    this.asked = { messages: 0, bytes: 0 };
    this.isInterrupted = false;
    account.interest.watch(inbox, this.onInterest);
  }

  onRequest(request: WaitingRequest): void {
    // JavaScript's `consume()` asks its new consumer for no message if it has pulled from the old one while it started again.
    // It pulls again only when a quarter of what it believes to have requested has arrived.
    if (request.left === 0 && request.heartbeatMs > 0)
      request.left = Math.min(usualBatch, Number(this.consumer.config.max_batch) || usualBatch);
    const { reply, left, bytesLeft } = request;
    if (reply !== this.inbox) this.listenAt(reply);
    const { messages, bytes } = this.asked;
    if (left > messages || bytesLeft > bytes)
      this.asked = { messages: Math.max(left, messages), bytes: Math.max(bytesLeft, bytes) };
    if (!this.isInterrupted) return;
    this.isInterrupted = false;
    // JavaScript's `consume()` keeps its count of requested messages when it starts again, and would ask its new consumer for none.
    // This is the only status that clears the count without causing another request. A request for one message needs none.
    if (this.asked.messages > 1) this.sendStatus(409, 'Batch Completed');
  }

  private sendStatus(code: number, text: string): void {
    this.consumer.leader?.sendStatus(this.inbox, pendingStatus(code, text, this.asked));
  }

  private readonly onInterest = (hasInterest: boolean): void => {
    if (hasInterest) this.onSubscribed();
  };

  /** Call it when the client may have subscribed to its inbox again. It may run in the middle of a SUB. */
  onSubscribed(): void {
    const { consumer } = this;
    const { state, leader, replica, host } = consumer;
    const isServedAlone = leader?.isServing === true && replica === undefined;
    if (!isServedAlone || state.deliveredConsumer <= this.deliveredBefore) return;
    if (leader.pull !== null) this.awaitNewPull(leader.pull.waiting);
    const release = consumer.halt();
    host.scheduler.endOfTurn(() => void this.reveal().finally(release));
  }

  /** A client that has reconnected forgets its requests. If only a link between servers was down, it has to be told. */
  private awaitNewPull(waiting: WaitQueue): void {
    while (waiting.head?.reply === this.inbox) waiting.remove(null, waiting.head);
    this.isInterrupted = true;
    this.pullTimer?.clear();
    this.pullTimer = this.consumer.host.timers.after(pullAgainMs, () => {
      if (this.isInterrupted) this.sendStatus(408, 'Request Timeout');
    });
  }

  /** Call it when deliveries may not have reached the client. Never rejects. */
  onLoss(): Promise<void> {
    this.isInterrupted = true;
    return this.reveal();
  }

  private async reveal(): Promise<void> {
    const { consumer } = this;
    if (consumer.closed) return;
    this.lossAtMs = consumer.steadyMs;
    this.resetFlowControl();
    const release = consumer.halt();
    const isRewound = await this.rewind().catch((error) => consumer.complain(error));
    if (consumer.count.reported > 0 && !consumer.closed)
      restartPace(consumer.host).add(consumer, isRewound === true);
    release();
  }

  /** A request for flow control may be among the lost messages, and nothing would be sent before the next heartbeat. */
  private resetFlowControl(): void {
    const { leader, steadyMs } = this.consumer;
    const push = leader?.isServing ? leader.push : null;
    push?.resume({ ...push.note(), unanswered: 0, asked: '', askedBytes: 0 }, steadyMs);
  }

  /** Resolves with whether the last message is going to be sent again. */
  private async rewind(): Promise<boolean> {
    const { consumer } = this;
    const { state, count, stream, settings } = consumer;
    if (state.deliveredConsumer === 0 || count.reported > 0) return false;
    const last = await lastMatch(stream.store, settings.filters);
    if (last === 0 || last >= state.nextSequence || count.reported > 0) return false;
    state.nextSequence = last;
    state.deliveredConsumer += sequenceGap;
    count.value++;
    consumer.changed();
    return true;
  }

  stop(): void {
    this.pullTimer?.clear();
    this.consumer.account.interest.unwatch(this.inbox, this.onInterest);
  }
}
