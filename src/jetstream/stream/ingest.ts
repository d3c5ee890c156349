/**
 * Hot: how messages get into a stream. Budget: 1.5 µs per plain message beyond the store, acknowledgement included; no
 * object per message but the view of its payload. Guarded by the bench rows of JetStream publishing.
 *
 * The stream gets each message while it is being delivered. A plain message (no header, or only `Nats-Msg-Id`, and a
 * stream without rare options) is checked and staged at once. Its acknowledgement is queued and leaves when the
 * message is on disk. Every other message is copied into a Candidate and goes through publish-validator.ts, batches
 * through atomic-batches.ts and fast-batches.ts, all in the order of arrival. stager.ts stages those that pass.
 *
 * What must stay true:
 * - Replies leave in the order in which their messages were checked, errors included. If a message was refused because
 *   of another one that is not on disk yet, the error waits for that one, and changes if that one fails. In a cluster, a
 *   refusal for lack of disk space does not wait for earlier replies.
 * - If a check needs a message from disk (ColdRead), all messages behind it wait: deferred-msgs.ts keeps copies, with the
 *   same limits as for staged messages. Nothing is changed before all checks have passed.
 * - If many messages wait for the disk, the sockets of publishing clients are not read until the next commit. Above the limits
 *   (max_buffered_msgs and max_buffered_size) messages are refused with 429.
 */

import type { Json } from '../../base/foreign-json.ts';
import { isCopiedReleaseId } from '../../base/release-id.ts';
import type { Connection } from '../../connection/connection.ts';
import { buildMsg } from '../../deliver/build-msg.ts';
import type { Deliverer } from '../../deliver/deliver.ts';
import { type BrakeOrder, holdKey, streamSinks } from '../../deliver/holds.ts';
import type { InboundSink } from '../../deliver/internal-client.ts';
import { traceDestHeader, traceDisabled } from '../../deliver/message-trace.ts';
import type { PurgeRequest, StreamStore } from '../../store/stream-store.ts';
import { type Subscription, type SubscriptionScope, scopes } from '../../subject/subscription.ts';
import type { InboundMsg } from '../../wire/inbound-msg.ts';
import type { StreamConfig } from '../config/stream-config.ts';
import type { LetterCopy } from '../context/letter-targets.ts';
import { isOwnReply, type OnResponse } from '../context/own-writes.ts';
import type { ApiError } from '../errors/api-error.ts';
import { BackPressure } from './back-pressure.ts';
import type { BatchCapacity } from './batches/batch-checks.ts';
import { type Candidate, emptyPayload } from './candidate.ts';
import { DedupeWindow } from './dedupe-window.ts';
import { DeferredMsgs } from './deferred-msgs.ts';
import { withHeaderSet } from './header-edit.ts';
import { HeaderScan, headers } from './header-scan.ts';
import { IngestBudget } from './ingest-budget.ts';
import { IngestClock, nextPlace } from './ingest-clock.ts';
import type { IngestContext } from './ingest-context.ts';
import { headerMax, IngestRules, recordMax, recordSize, transformed } from './ingest-rules.ts';
import type { InternalMsg } from './internal-msg.ts';
import { LastSubject } from './last-subject.ts';
import { markerOf } from './marker-msg.ts';
import { OffloadPace } from './offload-pace.ts';
import { PacedInflows } from './paced-inflows.ts';
import { ColdRead, checkTtl, type LastMessage } from './publish-checks.ts';
import { commitFailed, publishErrors, refusalTexts, storeFailed } from './publish-errors.ts';
import { PublishResponses } from './publish-responses.ts';
import { headerOf, PublishValidator } from './publish-validator.ts';
import { purgeWaiting, type WaitingPurge } from './purge-waiting.ts';
import { recoverMsgIds, saveMsgIds } from './recover-msg-ids.ts';
import { RefusalStreak } from './refusal-streak.ts';
import { replyKinds } from './reply-queue.ts';
import { Stager } from './stager.ts';
import type { StreamContext, StreamPart } from './stream-context.ts';
import { StreamTimers } from './stream-timers.ts';

const msgIdOnly = 1 << headers.msgId;
/** The number of old message ids that are forgotten per commit. */
const dedupeSweep = 256;

export class StreamIngest implements StreamPart, IngestContext {
  readonly stream: StreamContext;
  rules: IngestRules;
  readonly dedupe: DedupeWindow;
  readonly responses: PublishResponses;
  readonly refusals: RefusalStreak;
  readonly clock: IngestClock;
  readonly budget: IngestBudget;
  /** The id of the last message, staged ones included; '' if it had none. */
  lastMsgId = '';
  /** The open batches of the last leader, until this server begins to lead. */
  inherited: Json[] = [];
  private readonly sink: InboundSink = (from, msg) => this.takeOrRefuse(from, msg);
  private readonly timers: StreamTimers;
  readonly stager: Stager;
  private readonly validator: PublishValidator;
  private readonly deferred: DeferredMsgs;
  private readonly pressure: BackPressure;
  private readonly pace: OffloadPace;
  private readonly inflows: PacedInflows;
  readonly deliverer: Deliverer;
  private readonly scan = new HeaderScan();
  private readonly subjects = new LastSubject();
  private listens = false;
  private scope: SubscriptionScope = scopes.everybody;
  private readonly subs = new Map<string, Subscription>();

  constructor(stream: StreamContext) {
    this.stream = stream;
    const { host } = stream.account.js;
    this.rules = new IngestRules(stream.config, host.random);
    this.dedupe = new DedupeWindow(this.rules.windowMs);
    this.refusals = new RefusalStreak(stream);
    this.responses = new PublishResponses(stream);
    this.responses.on = this.rules.ack;
    this.clock = new IngestClock(host.clock, host.scheduler);
    this.timers = new StreamTimers(stream, this);
    this.stager = new Stager(this);
    this.validator = new PublishValidator(this);
    this.pace = new OffloadPace(stream);
    this.deferred = new DeferredMsgs(this.validator, this.pace, {
      isAcknowledged: () => this.rules.ack,
      isHalfFull: () => this.pressure.isFilledTo(1 / 2),
    });
    this.budget = new IngestBudget(stream, this.pace, this.deferred);
    this.inflows = new PacedInflows(stream, (msg) => this.deferred.add(msg));
    this.pressure = new BackPressure(host.options, {
      clock: host.clock,
      timers: host.timers,
      stream,
      deferred: this.deferred,
      budget: this.budget,
      orderOf: (isOn) => this.brakeOrderOf(isOn),
      sendToCluster: (order) => this.deliverer.holds?.brakeElsewhere(order),
    });
    this.deliverer = host.deliverer;
    const { js, name } = stream.account;
    if (js.isClustered) streamSinks.set(this.sink, holdKey(js.domain, name, stream.name));
  }

  // ---- life ----

  /**
   * Recovers the last message id and the ids within the duplicate window after a restart. Call it before `start`. The
   * server's own messages may arrive from now on.
   */
  async recover(): Promise<void> {
    await recoverMsgIds(this);
    this.findEnd();
  }

  private findEnd(): void {
    const { store } = this.stream;
    this.responses.start();
    this.clock.startAfter(store.stagedLastTimeHi, store.stagedLastTimeLo);
  }

  /** Starts receiving messages. */
  start(): void {
    this.listens = true;
    this.subscribe();
    this.timers.start();
  }

  onLeader(leads: boolean): void {
    this.pace.suspend(!leads);
    if (leads) {
      this.findEnd();
      for (const note of this.inherited.splice(0)) {
        this.validator.atomic.resume(note);
        this.validator.fast.resume(note);
      }
      this.start();
    } else {
      this.unsubscribe();
      this.inflows.clear();
    }
  }

  /** The open batches, as notes for the next leader. Call it when all messages are confirmed. */
  noteBatches(): Json[] {
    const { atomic, fast } = this.validator;
    return [...this.inherited, ...atomic.notes(), ...fast.notes()];
  }

  private unsubscribe(): void {
    this.listens = false;
    this.scope = scopes.everybody;
    this.subscribe();
  }

  /** Tells other servers to send no more messages. Those on their way are still accepted until the stream stops leading. */
  withdraw(): void {
    if (!this.listens || this.scope === scopes.here) return;
    this.unsubscribe();
    this.listens = true;
    this.scope = scopes.here;
    this.subscribe();
  }

  /** Messages wait until the function returned is called. */
  deferAll(): () => void {
    return this.deferred.deferAll();
  }

  /** Resolves when all messages that have arrived are staged or refused. */
  whenChecked(): Promise<void> {
    return this.deferred.emptied;
  }

  /** Another leader decides the fate of the proposed messages, so their publishers get no response. */
  abandon(): void {
    this.validator.atomic.clear();
    this.validator.fast.clear();
    this.deferred.clear();
    this.responses.queue.clear();
    this.responses.writer.ownWrites.clear();
    this.forgetAfter(this.store.tailSequence);
  }

  /** Listens on the configured subjects and on no other. */
  private subscribe(): void {
    const { client } = this.stream.account;
    const wanted = new Set(this.listens ? this.rules.subjects : []);
    for (const [subject, sub] of [...this.subs]) {
      if (wanted.has(subject)) continue;
      client.unsubscribe(sub);
      this.subs.delete(subject);
    }
    for (const subject of wanted) {
      if (this.subs.has(subject)) continue;
      const sub = client.subscribeSink(
        subject,
        this.sink,
        '',
        (_from, msg) => this.validator.validateOnly(msg),
        this.scope,
      );
      this.subs.set(subject, sub);
    }
  }

  onConfig(_old: StreamConfig): void {
    const rules = new IngestRules(this.stream.config, this.stream.host.random);
    this.rules = rules;
    this.responses.on = rules.ack;
    this.dedupe.windowMs = rules.windowMs;
    if (rules.windowMs <= 0) this.dedupe.clear();
    this.subscribe();
    this.timers.onConfig();
    if (!rules.allowAtomic) this.validator.atomic.clear();
    if (!rules.allowFast) this.validator.fast.clear();
  }

  /** Finishes the staged messages first, so that every earlier publisher gets a response. */
  async stop(deleted: boolean): Promise<void> {
    this.unsubscribe();
    this.timers.stop();
    this.pace.suspend(true);
    this.inflows.clear();
    this.validator.atomic.clear();
    this.validator.fast.clear();
    for (const { reply } of this.deferred.clear())
      this.responses.error(reply, publishErrors.closed);
    this.pressure.stop();
    await this.store.settled().catch(() => {});
    this.responses.stop();
    if (!deleted) await saveMsgIds(this);
  }

  // ---- the hot path ----

  /** An exception while validating a message fails only that message, not the server. */
  private takeOrRefuse(from: Connection | null, msg: InboundMsg): boolean {
    try {
      return this.take(from, msg);
    } catch (error) {
      this.validator.logBroken(error as Error);
      this.responses.error(msg.reply(), commitFailed(error as Error));
      return true;
    }
  }

  /** False: the message was not taken. */
  private take(from: Connection | null, msg: InboundMsg): boolean {
    const { stream, rules, scan } = this;
    if (stream.closed) return false;
    const { pressure } = this;
    if (from !== null && (pressure.isDiskBehind(Boolean(from.link)) || pressure.isOutpaced))
      pressure.slowDown(from, msg.size, msg.hasReply && rules.ack);
    const { headerSize } = msg;
    const prompt = rules.simple && this.deferred.isIdle && this.deliverer.trace === null;
    const fast = isFastReply(msg);
    let plain = prompt && !fast;
    let msgId = '';
    if (headerSize > 0) {
      scan.scan(msg.buffer, msg.payloadStart, msg.payloadStart + headerSize);
      if (scan.found === msgIdOnly) msgId = scan.text(headers.msgId);
      else if (scan.found !== 0) plain = false;
    }
    const subject = plain ? this.subjects.of(msg) : '';
    if (plain && this.isWanted(subject)) this.takePlain(msg, subject, msgId);
    else if (!prompt || !fast || headerSize > 0 || !this.takeFast(msg)) this.takeCopy(msg);
    return true;
  }

  private brakeOrderOf(isOn: boolean): BrakeOrder {
    const { account, name } = this.stream;
    const key = holdKey(account.js.domain, account.name, name);
    return { key, account: account.name, subjects: isOn ? this.rules.subjects : [] };
  }

  private takePlain(msg: InboundMsg, subject: string, msgId: string): void {
    const { responses, clock } = this;
    const { size } = msg;
    const headerSize = Math.max(msg.headerSize, 0);
    clock.read();
    const isChecked = msgId !== '' && (this.rules.hasWindow || isOwnReply(msg.reply()));
    let first = isChecked ? this.dedupe.find(msgId, clock.nowMs) : 0;
    if (first > 0 && isCopiedReleaseId(msgId, subject)) first = 0;
    const error =
      this.plainError(subject.length, headerSize, size) ??
      (first > 0 ? undefined : this.capacityError(subject, headerSize, size - headerSize));
    if (error !== undefined) {
      if (this.mayMakeRoom) this.takeCopy(msg);
      else {
        this.refusals.note(error);
        if (msg.hasReply) responses.error(msg.reply(), error);
      }
      return;
    }
    const sequence = first > 0 ? first : this.stagePlain(msg, subject, headerSize, msgId);
    if (!responses.on || msg.replyEnd <= msg.replyStart) return;
    const kind = first > 0 ? replyKinds.duplicate : replyKinds.ack;
    responses.queue.ack(kind, sequence, sequence, msg.view, msg.replyStart, msg.replyEnd);
    if (first > 0) responses.askFlush();
  }

  /** A message of a fast batch. False: it has to wait for something. */
  private takeFast(msg: InboundMsg): boolean {
    if (this.isFull()) return false;
    return this.validator.processFast(this.subjects.of(msg), msg);
  }

  private stagePlain(msg: InboundMsg, subject: string, headerSize: number, msgId: string): number {
    const staged = this.stager.msg;
    this.clock.stamp(nextPlace, staged);
    const payload = msg.size > headerSize ? msg.payload() : emptyPayload;
    staged.setPlain(subject, headerSize > 0 ? msg.header() : undefined, payload);
    const sequence = this.stream.store.stage(staged);
    this.noteMsgId(msgId, sequence);
    return sequence;
  }

  /** Refuses a message because of its sizes alone, or because too much is waiting. */
  private plainError(subject: number, header: number, size: number): ApiError | undefined {
    const { maxMsgSize, file } = this.rules;
    if (this.isFull()) return this.overload();
    if (file && recordSize(subject, header, size - header) > recordMax) {
      return storeFailed(refusalTexts.tooLarge);
    }
    if (maxMsgSize >= 0 && size > maxMsgSize) return publishErrors.tooLarge;
    return header > headerMax ? publishErrors.headerTooLarge : undefined;
  }

  /** Checks the account's limits and discard new. Returns undefined if there is capacity. */
  private capacityError(subject: string, header: number, payload: number): ApiError | undefined {
    const size = recordSize(subject.length, header, payload);
    return (
      this.mayStore(size, true) ??
      (this.rules.discardNew ? this.refusal(subject, header, payload, false) : undefined)
    );
  }

  private mayStore(bytes: number, isPaced: boolean): ApiError | undefined {
    const { stream } = this;
    const error = stream.account.mayStore(stream, bytes);
    if (error === undefined)
      return stream.offload && this.budget.take(stream.offload, bytes, isPaced);
    stream.replica?.onRefused(error);
    return error;
  }

  /** Removals that wait, or staged messages that push out others of their subject, may make more room than the store says. */
  get mayMakeRoom(): boolean {
    const { store, config } = this.stream;
    if (!this.rules.discardNew) return false;
    return store.isEnforcing || (config.max_msgs_per_subject > 0n && store.stagedCount > 0);
  }

  refusal(subject: string, header: number, payload: number, rollup: boolean): ApiError | undefined {
    const refusal = this.stream.store.refusal(subject, header, payload, rollup);
    return refusal === undefined ? undefined : storeFailed(refusalTexts[refusal]);
  }

  private isFull(): boolean {
    return this.pressure.isFilledTo(1);
  }

  /** A publisher without a reply subject hears nothing of it, so the log has to say it. */
  private overload(): ApiError {
    const { account, label } = this.stream;
    account.js.warnOfLimits(
      `JetStream stream ${label} refuses messages, because they come faster than it stores them (max_buffered_msgs, max_buffered_size)`,
    );
    return publishErrors.tooManyRequests;
  }

  /** The message with this id was staged. */
  noteMsgId(msgId: string, sequence: number): void {
    this.lastMsgId = msgId;
    if (msgId !== '') this.dedupe.add(msgId, sequence, this.clock.nowMs);
  }

  // ---- everything else ----

  /**
   * An MQTT device's header names the reply subject on which it must not be acknowledged (mqtt/inbound/device-rights.ts). An
   * import or a gateway may have replaced that subject. So if a client copies the header into another message, it has an
   * effect only in those two cases.
   */
  private replyOf(inbound: InboundMsg): string {
    const { scan } = this;
    const reply = inbound.reply();
    if (inbound.headerSize <= 0 || !scan.has(headers.noAck)) return reply;
    return scan.text(headers.noAck) === reply || /^_G?R_\./.test(reply) ? '' : reply;
  }

  private takeCopy(inbound: InboundMsg): void {
    const reply = this.replyOf(inbound);
    if (this.isFull()) {
      this.responses.error(reply, this.overload());
      return;
    }
    const { trace } = this.deliverer;
    let header = headerOf(inbound);
    // A stored message is not traced again when it is delivered.
    if (trace !== null) header = withHeaderSet(header, traceDestHeader, traceDisabled);
    const traced = trace?.addJetStream(this.stream.name);
    const payload = Buffer.from(inbound.payload());
    const subject = this.subjects.of(inbound);
    const { sequence, timeHi, timeLo } = nextPlace;
    this.deferred.add({
      subject,
      reply,
      header,
      payload,
      internal: false,
      traced,
      sequence,
      timeHi,
      timeLo,
    });
  }

  /** Applies a purge to the messages that wait for offloading. Call it in the same turn as that of the store. */
  purgeWaiting(request: PurgeRequest): WaitingPurge {
    const { transform } = this.rules;
    const storedAs = (subject: string): string =>
      (transform && transformed(transform, subject)) ?? subject;
    const { deferred, budget, store } = this;
    return purgeWaiting({ deferred, budget, store, storedAs }, request);
  }

  /** Takes a dead letter with all checks of a published message. Only `onResponse` hears what becomes of it. */
  writeOwn({ subject, header, payload }: LetterCopy, onResponse: OnResponse): void {
    const { ownWrites } = this.responses.writer;
    const reply = ownWrites.expect(onResponse);
    if (!this.takeOrRefuse(null, buildMsg(subject, reply, payload, header))) ownWrites.take(reply);
  }

  /** Accepts one of the server's own messages, perhaps later. Its inflow is notified of the result. */
  publishInternal(msg: InternalMsg): void {
    if (this.stream.closed || this.stream.replica?.group.leads === false) return;
    // The fields are listed, because a spread takes a tenth of the time spent on a message from another stream.
    const { subject, header, payload, sequence, timeHi, timeLo, inflow, origin, isMarker } = msg;
    (inflow === undefined ? this.deferred : this.inflows).add({
      subject,
      reply: '',
      header,
      payload,
      internal: true,
      sequence,
      timeHi,
      timeLo,
      inflow,
      origin,
      originTime: msg.originTime,
      isMarker,
    });
  }

  get store(): StreamStore {
    return this.stream.store;
  }

  /** Retention by interest stores nothing that nobody wants. */
  isWanted(subject: string): boolean {
    return !this.rules.interest || this.stream.hasInterest(subject);
  }

  // ---- for batches ----

  accountError(c: Candidate): ApiError | undefined {
    const size = recordSize(c.subject.length, c.headerSize, c.payload.length);
    return this.mayStore(size, !c.sourced);
  }

  /** The last checks before a message is staged. */
  checkLast(c: Candidate): ApiError | undefined {
    return this.accountError(c) ?? checkTtl(c, this.rules);
  }

  /** Stages a message that passed every check; returns its sequence. */
  admitChecked(c: Candidate): number {
    if (this.isWanted(c.subject)) this.stager.stage(c, nextPlace);
    else this.stager.skip(c, nextPlace);
    return this.stream.store.stagedLastSequence;
  }

  /** The remaining capacity of a stream that discards new messages. */
  batchCapacity(): BatchCapacity | undefined {
    if (!this.rules.discardNew) return undefined;
    const { store, config } = this.stream;
    const { msgs, bytes, lastSequence } = store.state();
    return {
      maxMsgs: Number(config.max_msgs),
      maxBytes: Number(config.max_bytes),
      maxMsgsPerSubject: Number(config.max_msgs_per_subject),
      perSubject: config.discard_new_per_subject === true,
      msgs: msgs + store.stagedLastSequence - lastSequence,
      bytes: bytes + store.stagedBytes,
      countOf: (subject) => store.countOf(subject),
    };
  }

  // ---- Tail ----

  get maxPayload(): number {
    return this.stream.host.options.maxPayload;
  }

  lastSequence(): number {
    return this.stream.store.stagedLastSequence;
  }

  subjectSequence(filter: string): number {
    const { store } = this.stream;
    const found = store.stagedMatch(filter);
    if (found === undefined) throw new ColdRead(0, filter);
    return found;
  }

  duplicateOf(msgId: string): number {
    return this.dedupe.find(msgId, this.clock.nowMs);
  }

  nowNs(): bigint {
    return this.clock.nowNs();
  }

  lastMessage(subject: string): LastMessage | undefined {
    return this.stager.lastMessage(subject);
  }

  // ---- what the store says ----

  onStored(sequence: number): void {
    this.responses.onStored(sequence);
  }

  onCommitted(): void {
    this.responses.onCommitted();
    this.pressure.release();
    this.stager.onCommitted(this.responses.durableSequence);
    this.dedupe.expire(this.clock.nowMs, dedupeSweep);
    this.timers.onCommitted();
  }

  stageMarker(subject: string): void {
    this.deferred.tryAhead(markerOf(subject, this.rules.markerTtlNs));
  }

  onMarkerDue(subject: string): void {
    this.timers.onMarkerDue(subject);
  }

  onClockSet(): void {
    this.timers.onClockSet();
  }

  private forgetAfter(lastSequence: number): void {
    this.dedupe.dropAfter(lastSequence);
    this.lastMsgId = this.dedupe.idOf(lastSequence);
    this.stager.onFailed();
    this.pressure.release();
  }

  onFailed(error: Error): void {
    const { lastSequence } = this.stream.store.state();
    this.forgetAfter(lastSequence);
    this.validator.fast.onFailed(error, lastSequence);
    this.responses.onFailed(error, lastSequence);
    this.timers.onFailed();
  }
}

/** `.$FI` at its end makes a reply subject that of a fast batch. */
function isFastReply({ buffer, replyStart, replyEnd }: InboundMsg): boolean {
  return (
    buffer[replyEnd - 1] === 0x49 &&
    replyEnd - replyStart > 4 &&
    buffer[replyEnd - 2] === 0x46 &&
    buffer[replyEnd - 3] === 0x24 &&
    buffer[replyEnd - 4] === 0x2e
  );
}
