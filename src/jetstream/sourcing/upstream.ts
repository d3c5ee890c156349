/**
 * One stream that a mirror or source reads from. Creates a consumer there through the API, as a client would (perhaps
 * in another account or domain), receives its messages and watches the connection.
 *
 * States: waiting → asking (request sent) → open (subscribed to the deliver subject) → waiting, when something is
 * wrong: the consumer's sequence has a gap, nothing came for `stalledMs`, a message was refused, or the disk failed.
 * Every way back to asking goes through `again`, which follows retry-pace.ts.
 *
 * What must stay true:
 * - A request goes by the last message that is on disk. Whatever was staged before is decided by then.
 * - No new message is taken before the origin's history was checked (origin-history.ts).
 * - Messages are staged in order and without a gap: the inflow of a consumer (source-inflow.ts) ends with it.
 * - The origin gets an acknowledgement when the messages are on disk here.
 */

import type { Buffer } from 'node:buffer';
import { errorText } from '../../base/error-text.ts';
import { utf8FromLatin1 } from '../../base/go-json.ts';
import { parseRfc3339 } from '../../base/rfc3339.ts';
import { headerValue } from '../../deliver/message-header.ts';
import { backoffMs } from '../../platform/backoff.ts';
import type { Timer } from '../../platform/clock.ts';
import { afterDuration } from '../../platform/timer-kinds.ts';
import { turnsOfAccount } from '../../platform/work-turns.ts';
import { isClosedSubject } from '../../subject/find-internal.ts';
import type { Subscription } from '../../subject/subscription.ts';
import { wireSubject } from '../../subject/tokens.ts';
import { isValidPublishSubject, isValidSubject } from '../../subject/validate.ts';
import type { ConsumerConfig } from '../config/consumer-config.ts';
import type { StreamSource } from '../config/stream-config.ts';
import { Freshness, staleAfterMs } from '../context/freshness.ts';
import { leavingHeader } from '../context/upstreams.ts';
import { type ApiErrorBody, decodeApiError } from '../errors/api-error.ts';
import { apiError } from '../errors/error-table.ts';
import type { StreamContext } from '../stream/stream-context.ts';
import { type AckReply, parseAckReply } from './ack-reply.ts';
import { FlowControl } from './flow-control.ts';
import type { ConsumerStart } from './history-check.ts';
import { type Detour, type HistoryRules, OriginHistory } from './origin-history.ts';
import { RetryPace } from './retry-pace.ts';
import { type SourcedMsg, SourceInflow } from './source-inflow.ts';
import { upstreamRequest } from './upstream-request.ts';
import { decodeUpstreamResponse, type UpstreamResponse } from './upstream-response.ts';

type StreamView = Pick<
  StreamContext,
  'account' | 'host' | 'name' | 'config' | 'store' | 'publishInternal'
>;

/** A link has stalled after three missed heartbeats, but within these bounds. */
const stalledMs = { least: 10_000, most: 180_000 } as const;
const healthEveryMs = 1000;
/** A consumer that may be gone counts as gone if no heartbeat arrives for this long. */
const suspectMs = 2000;
/** The same after the origin has elected a leader. An idle consumer is replaced without need then, which costs little. */
const electedMs = 250;
/** How long an answer is still waited for when the link to the origin may have been another one. */
const hurriedMs = 2000;
const createWaitMs = 30_000;
/** In a cluster a request gets lost while leaders change. Doubled with each failure. */
const clusterWaitMs = 3000;
const resetWaitMs = 5000;
/** How often a mirror that has stopped looks whether its origin has the copied history again. */
const stoppedMs = 30_000;
/** Requests in a row that went to nobody before it counts as an error. */
const unheardMax = 10;

/** A message of the upstream's consumer. */
export interface UpstreamMsg {
  readonly subject: string;
  readonly header: Buffer | undefined;
  readonly payload: Buffer;
  readonly ack: AckReply;
}

/** The behaviour that differs between mirrors and sources. */
export interface UpstreamRules extends HistoryRules {
  readonly source: StreamSource;
  /** Name of the consumer when it is made here. */
  readonly consumerName: string;
  /** The last known identity of the upstream stream; '' if it is unknown. */
  readonly identity: string;
  /** Where the consumer starts, with its filters: asked for at each attempt. */
  start(): Partial<ConsumerConfig>;
  /** Called when the consumer exists and continues after `delivered`. Returns the last sequence that is no longer needed. */
  onOpen(delivered: number, identity: string): number;
  /** The message as this stream is to have it. Undefined: it has had it before. */
  convert(msg: UpstreamMsg, inflow: SourceInflow): SourcedMsg | undefined;
  /** The message was staged, or is not needed, and so were those before it; see InflowEvents. */
  onTaken(origin: number, sequence: number, originTime: string): void;
  /** The origin has named its identity, or with undefined has refused the known one. Returns whether that is a change. */
  onIdentity(identity: string | undefined): boolean;
  /** Called when `Upstream.isFresh` has changed. */
  onFreshness?(): void;
}

/** The consumer that an origin says it has made. */
interface OpenedConsumer extends ConsumerStart {
  readonly name: string;
  readonly deliverSubject: string;
  readonly heartbeatMs: number;
  readonly identity: string;
}

/** The identity becomes a word in the header of every message. */
function isUsable({ deliverSubject, delivered, identity }: OpenedConsumer): boolean {
  return (
    isValidPublishSubject(deliverSubject) &&
    Number.isSafeInteger(delivered + 1) &&
    /^[!-~]{0,255}$/.test(identity)
  );
}

export class Upstream {
  readonly stream: StreamView;
  readonly rules: UpstreamRules;
  readonly history: OriginHistory;
  /** Whether it has received all that the origin had `staleAfterMs` ago. */
  isFresh = false;
  private readonly freshness = new Freshness();
  lag = 0;
  error: ApiErrorBody | undefined;
  /** Why this stream does not take the next message, and how many it lacks with that one. */
  refusal: { reason: string; lag: number } | undefined;
  /** Messages of the origin behind the last delivery. */
  private pending = 0;
  /** The last sequence of the upstream stream that was received or known before. Nothing up to it is needed any more. */
  private streamSequence = 0;
  /** The last delivery of the consumer, in both numberings. It may be behind what is known here. */
  private consumerSequence = 0;
  private deliveredSequence = 0;
  private deliveredTime = '';
  private state: 'waiting' | 'asking' | 'open' | 'closed' = 'waiting';
  private readonly pace: RetryPace;
  private readonly flow = new FlowControl(this);
  private inflow: SourceInflow | undefined;
  private consumer = '';
  private eventSub: Subscription | undefined;
  private deliverSub: Subscription | undefined;
  private replySub: Subscription | undefined;
  /** Depending on the state, the delay before the next request or the timeout of the response. */
  private timer: Timer | undefined;
  private awaited: Promise<unknown> | undefined;
  private health: Timer | undefined;
  private electedTimer: Timer | undefined;
  private hurried = false;
  private isDurable = false;
  private silenceMsMax: number = stalledMs.least;
  /** When something was last heard; undefined: never. */
  private lastContactMs: number | undefined;
  /** When there was reason to believe that the consumer is gone. */
  private suspectedMs = Number.NEGATIVE_INFINITY;
  /** The API level that is required of the other server. It is lowered for older servers. */
  private askedLevel = 0;

  constructor(stream: StreamView, rules: UpstreamRules) {
    this.stream = stream;
    this.rules = rules;
    this.history = new OriginHistory(stream, rules);
    const { clock, random } = this.host;
    this.pace = new RetryPace(clock, random);
  }

  /** Nanoseconds since something was heard; -1: never. */
  get activeNs(): bigint {
    if (this.lastContactMs === undefined) return -1n;
    return BigInt(Math.round((this.host.clock.monotonicMs() - this.lastContactMs) * 1e6));
  }

  get isOpen(): boolean {
    return this.state === 'open';
  }

  /** The consumer at the origin, while the link is open. */
  get consumerName(): string {
    return this.consumer;
  }

  start(): void {
    const { js } = this.stream.account;
    js.upstreams.add(this);
    const { external, name } = this.rules.source;
    const kind = external === undefined ? 'LEADER_ELECTED' : '*';
    const events = wireSubject(`$JS.EVENT.ADVISORY.STREAM.${kind}.${name}`);
    // If the origin's server shares our account, it publishes advisories of its streams. The name of an external stream is not
    // validated.
    if ((external !== undefined || js.isClustered) && isValidSubject(events)) {
      this.eventSub = this.client.subscribe(events, (subject) =>
        subject.includes('.STREAM.LEADER_ELECTED.') ? this.onElected() : this.hurry(),
      );
    }
    if (js.isClustered && this.stream.store.tailSequence > 0) this.pace.beginEager();
    this.health = this.host.timers.every(healthEveryMs, () => this.checkHealth());
    this.again();
  }

  close(): void {
    this.cancel();
    this.state = 'closed';
    this.health?.clear();
    if (this.eventSub !== undefined) this.client.unsubscribe(this.eventSub);
    this.stream.account.js.upstreams.delete(this);
  }

  /** Called when the latest messages were lost. Starts again after the last durable one. */
  retry(): void {
    if (this.state === 'open') this.again();
  }

  /**
   * Called when the origin may have appeared or been replaced. Cuts short a retry delay or the wait for a response, and watches
   * the heartbeats of an open consumer.
   */
  hurry(): void {
    this.suspectedMs = this.host.clock.monotonicMs();
    if (this.state === 'waiting' && this.pace.fails > 0) {
      this.pace.fails = 0;
      this.again();
    } else if (this.state === 'asking' && !this.hurried) {
      this.hurried = true;
      this.timer?.clear();
      this.timer = this.host.timers.after(hurriedMs, () => this.again());
    }
  }

  /** The former leader may have crashed, with the consumer or the request. Any client can say so, so a busy link stays. */
  private onElected(): void {
    const { state, lastContactMs, pace } = this;
    if (state === 'open' && this.isDurable) {
      this.hurry();
      return;
    }
    if (state !== 'open') pace.beginEager();
    const waitMs = state === 'asking' ? pace.eagerResponseMs : electedMs;
    this.electedTimer ??= this.host.timers.after(waitMs, () => {
      this.electedTimer = undefined;
      if (this.lastContactMs === lastContactMs && this.awaited === undefined) this.followLeader();
    });
  }

  private followLeader(): void {
    this.pace.beginEager();
    this.again();
  }

  private get host() {
    return this.stream.host;
  }

  private get client() {
    return this.stream.account.client;
  }

  /** Ends the link in any state. The consumer at the origin expires by itself. */
  private cancel(): void {
    this.timer?.clear();
    this.timer = undefined;
    this.electedTimer?.clear();
    this.electedTimer = undefined;
    this.awaited = undefined;
    this.inflow?.close();
    this.inflow = undefined;
    if (this.deliverSub !== undefined) this.client.unsubscribe(this.deliverSub);
    if (this.replySub !== undefined) this.client.unsubscribe(this.replySub);
    this.deliverSub = undefined;
    this.replySub = undefined;
    this.consumer = '';
  }

  /** Sends a new request as soon as the retry pace allows. */
  private again(restMs = 0): void {
    this.cancel();
    this.state = 'waiting';
    const delayMs = Math.max(restMs, this.pace.delayMs());
    this.timer = afterDuration(this.host, delayMs, () => this.begin(this.levelOfKind));
  }

  private begin(level: number): void {
    const prepare = async () => {
      // Staged messages may still fail, and must then be requested again.
      await this.stream.store.settled().catch(() => {});
      // Many sources ask at about the same time, and the consumers are often made on this server.
      await turnsOfAccount(this.stream.account).next();
      return this.state === 'closed' ? undefined : this.rules.lastCopied();
    };
    this.waitFor(prepare(), (last) => {
      this.history.begin(last);
      this.ask(level);
    });
  }

  /** Ends the link, and goes on when the stream's own store was read, unless something else has begun meanwhile. */
  private waitFor<T>(work: Promise<T>, goOn: (result: T) => void): void {
    this.cancel();
    this.state = 'waiting';
    this.awaited = work;
    void work.then(
      (result) => this.awaited === work && goOn(result),
      (error: unknown) => this.awaited === work && this.fail(this.setupFailed(errorText(error))),
    );
  }

  private takeDetour(detour: Detour): void {
    if (detour === 'ask') this.ask(this.askedLevel);
    else if (detour === 'again') this.again();
    else {
      this.error = this.setupFailed('the origin has another history than the one that was copied');
      // This lets `hurry` cut the rest short.
      this.pace.fails = 1;
      this.again(stoppedMs);
    }
  }

  private fail(error: ApiErrorBody | undefined): void {
    if (error !== undefined) this.error = error;
    this.pace.endEager();
    this.pace.fails++;
    this.again();
  }

  private checkFreshness(): void {
    const isFresh = this.host.clock.monotonicMs() - this.freshness.currentAtMs <= staleAfterMs;
    if (isFresh === this.isFresh) return;
    this.isFresh = isFresh;
    this.rules.onFreshness?.();
  }

  /** Hot. The origin has just said that `pending` messages follow the last delivery. */
  private noteProgress(pending: number): void {
    const { consumerSequence, lastContactMs } = this;
    if (this.refusal !== undefined) return;
    // Messages that wait for offloading or compaction cannot be read yet.
    const taken = consumerSequence - this.inflow!.untaken;
    this.freshness.onProgress(taken, consumerSequence + pending, lastContactMs!);
    if (!this.isFresh) this.checkFreshness();
  }

  private checkHealth(): void {
    this.checkFreshness();
    const { state, lastContactMs, suspectedMs } = this;
    if (state !== 'open' || lastContactMs === undefined) return;
    const nowMs = this.host.clock.monotonicMs();
    const isGone = lastContactMs < suspectedMs && nowMs - suspectedMs > suspectMs;
    if (isGone || nowMs - lastContactMs > this.silenceMsMax) this.again();
  }

  // ---- the request ----

  private get levelOfKind(): number {
    return this.rules.kind === 'source' ? 5 : 4;
  }

  private get createWaitMs(): number {
    if (!this.stream.account.js.isClustered) return createWaitMs;
    return backoffMs({ first: clusterWaitMs, most: createWaitMs }, this.pace.fails);
  }

  private ask(level: number): void {
    this.cancel();
    this.state = 'asking';
    if (!this.flow.isError && !this.history.isStopped) this.error = undefined;
    this.hurried = false;
    this.askedLevel = level;
    const durable = this.rules.source.consumer !== undefined;
    const { subject, reply, header, payload } = upstreamRequest(
      this.stream,
      this.rules,
      level,
      this.history.check,
    );
    this.replySub = this.client.subscribe(reply, (_subject, _reply, header, payload) =>
      this.onResponse(header, payload),
    );
    const { isEager, eagerResponseMs } = this.pace;
    const usualMs = durable ? resetWaitMs : this.createWaitMs;
    this.timer = this.host.timers.after(isEager ? eagerResponseMs : usualMs, () => {
      if (isEager) this.again();
      else this.fail(undefined);
      if (durable) this.probe();
    });

    const rest = header === undefined ? { reply } : { reply, header };
    // The prefix of an external API is the user's choice.
    const receivers = isClosedSubject(subject) ? 0 : this.client.publish(subject, payload, rest);
    this.pace.asked(receivers);
    if (receivers > 0) return;
    // A new link or a reload may soon bring a responder, so this is reported only after several attempts.
    if (this.pace.unheard >= unheardMax && !isEager) {
      this.error = this.setupFailed(`no responders on ${utf8FromLatin1(subject)}`);
    }
    this.again();
  }

  // ---- the answer ----

  private onResponse(header: Buffer | undefined, payload: Buffer): void {
    if (this.state !== 'asking') return;
    this.pace.onResponse();
    let response: UpstreamResponse;
    try {
      response = decodeUpstreamResponse(payload);
    } catch (error) {
      this.host.logger.warn(`JetStream bad ${this.rules.kind} consumer create response`);
      this.fail(apiError('JSInvalidJSON', (error as Error).message).body());
      return;
    }
    const identity = (header && headerValue(header, 'Nats-Stream-Identity')) ?? '';
    const { config, delivered } = response;
    const subject = this.rules.source.consumer?.deliver_subject ?? config?.deliver_subject ?? '';
    const opened = {
      name: response.name ?? '',
      isDurable: config?.ack_policy === 'flow_control',
      pending: Number(response.num_pending ?? 0n),
      createdNs: parseRfc3339(response.created ?? ''),
      deliverSubject: wireSubject(subject),
      heartbeatMs: Number(config?.idle_heartbeat ?? 0n) / 1e6,
      delivered: Number(delivered?.stream_seq ?? 0n),
      identity,
    };
    if (response.error === undefined && config !== undefined && isUsable(opened))
      this.onConsumer(opened);
    else this.onRefusal(decodeApiError(response.error));
  }

  private onRefusal(error: ApiErrorBody | undefined): void {
    const code = error?.err_code;
    const { kind } = this.rules;
    if (code === identityMismatch && this.rules.onIdentity(undefined)) {
      this.begin(this.askedLevel);
      return;
    }
    if (this.askedLevel > 0 && (code === requiredApiLevel || code === invalidJson)) {
      this.ask(this.askedLevel > 4 ? 4 : 0);
      return;
    }
    // nats-server before 2.12 ignores the level, and does not replace a consumer. Without a level, each gets a name of its own.
    if (this.askedLevel > 0 && startIsFixed.test(error?.description ?? '')) {
      this.ask(0);
      return;
    }
    if (this.pace.isEager && passingErrors.includes(code ?? 0)) {
      this.again();
      return;
    }
    const reported = error ?? this.setupFailed('invalid consumer create response');
    this.host.logger.warn(
      `JetStream error response for stream ${this.stream.name} create ${kind} consumer ` +
        `${this.rules.source.name}: ${reported.description ?? ''} (${reported.err_code})`,
    );
    this.fail(reported);
  }

  private setupFailed(text: string): ApiErrorBody {
    const id =
      this.rules.kind === 'mirror' ? 'JSMirrorConsumerSetupFailed' : 'JSSourceConsumerSetupFailed';
    return apiError(id, text).body();
  }

  private onConsumer(opened: OpenedConsumer): void {
    const { kind, source } = this.rules;
    if (source.consumer !== undefined && !opened.isDurable) {
      const id =
        kind === 'mirror' ? 'JSMirrorConsumerRequiresAckFC' : 'JSSourceConsumerRequiresAckFC';
      this.fail(apiError(id).body());
    } else if (this.rules.onIdentity(opened.identity)) this.begin(this.askedLevel);
    else {
      const next = this.history.onConsumer(opened);
      if (next === 'read') this.open(opened);
      else this.takeDetour(next);
    }
  }

  private open(opened: OpenedConsumer): void {
    const { name, deliverSubject, heartbeatMs, delivered, identity } = opened;
    const { check } = this.history;
    this.cancel();
    this.state = 'open';
    this.isDurable = opened.isDurable;
    this.pace.endEager();
    this.pace.fails = 0;
    this.silenceMsMax = Math.min(stalledMs.most, Math.max(stalledMs.least, 3 * heartbeatMs));
    this.consumer = name;
    this.consumerSequence = 0;
    this.deliveredSequence = delivered;
    this.deliveredTime = '';
    this.flow.restart();
    this.freshness.forgetTarget();
    this.lastContactMs = this.host.clock.monotonicMs();
    this.inflow = new SourceInflow(this.stream, {
      onTaken: (origin, sequence, time) => {
        this.refusal = undefined;
        this.rules.onTaken(origin, sequence, time);
      },
      onRefused: (error) => this.onRefused(error),
    });
    this.streamSequence = Math.max(
      this.rules.onOpen(delivered, identity),
      check?.last.sequence ?? 0,
    );
    this.deliverSub = this.client.subscribe(deliverSubject, (subject, reply, header, payload) =>
      this.onDelivery(subject, reply, header, payload),
    );
  }

  /** A durable consumer that did not answer may still deliver: then ask again at once. */
  private probe(): void {
    const deliver = this.rules.source.consumer?.deliver_subject ?? '';
    if (deliver === '') return;
    this.deliverSub = this.client.subscribe(wireSubject(deliver), () => this.hurry());
  }

  // ---- deliveries ----

  private onDelivery(
    subject: string,
    reply: string,
    header: Buffer | undefined,
    payload: Buffer,
  ): void {
    if (this.state !== 'open') return;
    this.lastContactMs = this.host.clock.monotonicMs();
    if (payload.length === 0 && header?.latin1Slice(0, 13) === 'NATS/1.0 100 ') {
      if (reply !== '') this.onFlowControl(reply);
      else if (headerValue(header, leavingHeader) === undefined) this.onHeartbeat(header);
      else this.followLeader();
      return;
    }
    const ack = parseAckReply(reply);
    if (ack === undefined || !this.isOfOwnConsumer(ack) || ack.deliveries > 1) return;
    const isNext = ack.consumerSequence === this.consumerSequence + 1;
    if (!isNext || ack.streamSequence <= this.deliveredSequence) {
      // Something was lost on the way, or the consumer has gone back together with its stream.
      const isNewer = this.deliveredTime !== '' && BigInt(ack.time) > BigInt(this.deliveredTime);
      if (isNext || isNewer || ack.streamSequence > this.streamSequence) this.again();
      return;
    }
    if (this.history.check !== undefined && !this.passesCheck(ack, payload)) return;
    this.consumerSequence = ack.consumerSequence;
    this.deliveredSequence = ack.streamSequence;
    this.deliveredTime = ack.time;
    if (ack.streamSequence <= this.streamSequence) return;
    this.pending = ack.pending;
    this.lag = Math.max(0, ack.pending - 1);
    this.flow.onMessage();
    this.noteProgress(ack.pending);
    this.streamSequence = ack.streamSequence;
    const inflow = this.inflow!;
    const converted = this.rules.convert({ subject, header, payload, ack }, inflow);
    if (converted !== undefined) inflow.hand(converted);
  }

  /** Returns false if the link has ended. */
  private passesCheck({ streamSequence, time }: AckReply, payload: Buffer): boolean {
    const { history } = this;
    const next = history.onMessage(streamSequence, BigInt(time), payload);
    if (next instanceof Promise) this.waitFor(next, (detour) => this.takeDetour(detour));
    else if (next === 'rewind')
      this.streamSequence =
        Math.max(streamSequence, Number(this.rules.source.opt_start_seq ?? 0n)) - 1;
    else if (next !== 'read') this.takeDetour(next);
    else if (!history.isStopped && !this.flow.isError) this.error = undefined;
    return next === 'read' || next === 'rewind';
  }

  /** Only servers write such reply subjects. But anybody may give a consumer of another stream the same name. */
  private isOfOwnConsumer({ stream, consumer }: AckReply): boolean {
    return (
      consumer === wireSubject(this.consumer) && stream === wireSubject(this.rules.source.name)
    );
  }

  /** There may be capacity when the message comes again. Users who fill a work queue from a source expect that. */
  private onRefused({ message }: Error): void {
    const { account, config } = this.stream;
    const { kind, source } = this.rules;
    this.refusal = { reason: message, lag: this.pending + (this.inflow?.untaken ?? 1) };
    if (kind === 'mirror' || config.discard === 'old') {
      account.js.warnOfLimits(
        `JetStream stream '${account.name} > ${config.name}' could not store a message from ${kind} '${source.name}': ${message}`,
      );
    }
    this.again();
  }

  private onHeartbeat(header: Buffer): void {
    // The refused message has not come again, so the origin no longer has it.
    if (this.refusal !== undefined) [this.refusal, this.lag] = [undefined, 0];
    const last = Number(headerValue(header, 'Nats-Last-Consumer') ?? this.consumerSequence);
    if (last !== this.consumerSequence) {
      this.again();
      return;
    }
    const stalled = headerValue(header, 'Nats-Consumer-Stalled') ?? '';
    if (stalled === '') this.noteProgress(0);
    this.flow.onHeartbeat(stalled);
  }

  /**
   * A consumer that began before the sequence known here is told its own position. Otherwise it would wait for ever for
   * acknowledgements below that.
   */
  private onFlowControl(reply: string): void {
    const isOwn = this.consumerSequence > 0 || this.history.check !== undefined;
    const sequence = isOwn ? this.deliveredSequence : this.streamSequence;
    this.flow.respond(reply, this.inflow!, this.consumerSequence, sequence);
  }
}

const startIsFixed = /^(deliver policy|start sequence|start time) can not be updated/;
/** While leaders change: not available, not the leader, the consumer is still in use, the stream or the consumer is offline. */
const passingErrors = [10_008, 10_009, 10_013, 10_118, 10_119];
const invalidJson = 10_025;
const requiredApiLevel = 10_185;
const identityMismatch = 10_225;
