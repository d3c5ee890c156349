/**
 * Hot: decides about every message, in the order of arrival: passes it to its batch, or checks it (publish-checks.ts) and has it
 * staged. Nothing is changed before all checks have passed.
 */

import { utf8FromLatin1 } from '../../base/go-json.ts';
import { decodeClientInfo } from '../../connection/client-info.ts';
import type { JetStreamEvent } from '../../deliver/message-trace.ts';
import type { StreamStore } from '../../store/stream-store.ts';
import { wireSubject } from '../../subject/tokens.ts';
import type { InboundMsg } from '../../wire/inbound-msg.ts';
import type { ApiError } from '../errors/api-error.ts';
import { AtomicBatches } from './batches/atomic-batches.ts';
import { FastBatches } from './batches/fast-batches.ts';
import { FastReplies } from './batches/fast-reply.ts';
import { Candidate } from './candidate.ts';
import type { DeferredMsg, LateHost } from './deferred-msgs.ts';
import { withoutHeader } from './header-edit.ts';
import { headerBits, headerNames, headers } from './header-scan.ts';
import type { Place } from './ingest-clock.ts';
import type { IngestContext } from './ingest-context.ts';
import { transformed } from './ingest-rules.ts';
import { ColdRead, replicatedChecks, runChecks, singleChecks } from './publish-checks.ts';
import { commitFailed, publishErrors } from './publish-errors.ts';
import { replyKinds } from './reply-queue.ts';
import { traceError } from './trace-error.ts';

const rareBits = headerBits.requestInfo | headerBits.batchId;

export class PublishValidator implements LateHost {
  readonly atomic: AtomicBatches;
  readonly fast: FastBatches;
  private readonly ingest: IngestContext;
  private readonly fastReplies = new FastReplies();
  /** The one object for all messages. */
  readonly candidate = new Candidate();

  constructor(ingest: IngestContext) {
    this.ingest = ingest;
    this.atomic = new AtomicBatches(ingest);
    this.fast = new FastBatches(ingest);
  }

  get store(): StreamStore {
    return this.ingest.store;
  }

  get closed(): boolean {
    return this.ingest.stream.closed;
  }

  /** Validates and stages a message, and notifies its inflow. Throws ColdRead. */
  process(msg: DeferredMsg): void {
    const { inflow, sequence } = msg;
    const { store } = this;
    if (msg.isMarker === true && store.stagedSubjectSequence(msg.subject) !== 0) return;
    if (inflow === undefined) {
      this.validateCopy(msg);
      return;
    }
    if (!inflow.open) return;
    // A purge may have gone beyond it.
    const before = store.tailSequence;
    const isPast = sequence > 0 && sequence <= before;
    const error = isPast ? undefined : this.validateCopy(msg);
    if (error !== undefined) inflow.onRefused(msg, error);
    else inflow.onTaken(msg, store.tailSequence > before ? store.tailSequence : 0);
  }

  private validateCopy(msg: DeferredMsg): ApiError | undefined {
    const c = this.candidate.use(msg.subject, msg.reply, msg.header, msg.payload);
    c.sourced = msg.internal;
    this.ingest.clock.read();
    return this.validate(c, msg, msg.traced);
  }

  /** Returns the error if the message was not accepted. The clock must have been read. Throws ColdRead. */
  validate(c: Candidate, place: Place, traced?: JetStreamEvent): ApiError | undefined {
    const { ingest } = this;
    const { rules, responses, stager } = ingest;
    const isUsual =
      (c.scan.found & rareBits) === 0 && c.replyIn !== undefined && !isFastReply(c.replyIn);
    if (!isUsual && this.takesInBatch(c)) return undefined;
    if (rules.transform !== undefined) this.transform(c);
    const checks = ingest.stream.replica === undefined ? singleChecks : replicatedChecks;
    let error = runChecks(checks, c, rules, ingest);
    if (traced !== undefined) this.note(traced, c, error);
    if (error === undefined && c.duplicateOf > 0) {
      responses.ack(c, replyKinds.duplicate, c.duplicateOf);
      return undefined;
    }
    if (error === undefined && rules.interest && !ingest.isWanted(c.subject)) {
      stager.skip(c, place);
      return undefined;
    }
    error ??= ingest.checkLast(c);
    if (error === undefined && rules.discardNew) {
      error = ingest.refusal(c.subject, c.headerSize, c.payload.length, c.rollup !== '');
      if (error !== undefined && ingest.mayMakeRoom) throw new ColdRead(0);
    }
    if (error === undefined) {
      if (rules.republish !== undefined) stager.prepare(c);
      stager.stage(c, place, !c.sourced);
      return undefined;
    }
    responses.error(c.reply, error);
    if (!c.sourced) ingest.refusals.note(error);
    return error;
  }

  /** Removes what an import has added to the header, and passes a message of a batch on. False: it belongs to none. */
  private takesInBatch(c: Candidate): boolean {
    const fast = c.sourced ? undefined : this.fastReplies.parse(sentReply(c));
    if (c.scan.has(headers.requestInfo)) {
      c.setHeader(withoutHeader(c.header!, headerNames[headers.requestInfo]!));
    }
    if (fast !== undefined) {
      this.transform(c);
      this.fast.process(c, fast);
    } else if (!c.sourced && c.scan.length(headers.batchId) > 0) this.atomic.process(c);
    else return false;
    return true;
  }

  /** Validates a message that is only traced, to report what would happen to it. */
  validateOnly(inbound: InboundMsg): boolean {
    const traced = this.ingest.deliverer.trace?.addJetStream(this.ingest.stream.name);
    if (this.ingest.stream.closed || traced === undefined) return true;
    const c = new Candidate().useInbound(inbound.subject(), inbound);
    this.transform(c);
    this.ingest.clock.read();
    try {
      const error = runChecks(singleChecks, c, this.ingest.rules, this.ingest);
      this.note(traced, c, error);
      if (error !== undefined) this.ingest.responses.error(c.reply, error);
    } catch (error) {
      if (!(error instanceof ColdRead)) throw error;
    }
    return true;
  }

  private note(traced: JetStreamEvent, c: Candidate, failure: ApiError | undefined): void {
    const error = traceError(c, failure);
    if (error !== undefined) {
      traced.error = error;
      return;
    }
    traced.subject = utf8FromLatin1(c.subject);
    if (!this.ingest.isWanted(c.subject)) traced.nointerest = true;
  }

  private transform(c: Candidate): void {
    const { transform } = this.ingest.rules;
    if (transform !== undefined) c.subject = transformed(transform, c.subject) ?? c.subject;
  }

  onOverdue({ reply }: DeferredMsg): void {
    const error =
      this.ingest.budget.errorFor(Number.POSITIVE_INFINITY) ?? publishErrors.tooManyRequests;
    this.ingest.refusals.note(error);
    this.ingest.responses.error(reply, error);
  }

  onLost(msg: DeferredMsg, error: Error): void {
    this.fail(msg.reply, error);
    if (msg.inflow?.open) msg.inflow.onRefused(msg, error);
  }

  onBroken(msg: DeferredMsg, error: Error): void {
    this.logBroken(error);
    this.onLost(msg, error);
  }

  fail(reply: string, error: Error): void {
    this.atomic.onLost();
    this.ingest.responses.error(reply, commitFailed(error));
  }

  logBroken({ stack }: Error): void {
    const { account, name } = this.ingest.stream;
    account.host.logger.error(
      `JetStream stream '${account.name} > ${name}' could not validate a message: ${stack}`,
    );
  }
}

/** `.$FI` at its end makes a reply subject that of a fast batch. */
function isFastReply({ view, replyStart, replyEnd }: InboundMsg): boolean {
  return replyEnd - replyStart > 4 && view.getUint32(replyEnd - 4) === 0x2e_24_46_49;
}

/** The reply subject as the publisher wrote it: a service import on the way replaces it. */
function sentReply(c: Candidate): string {
  if (!c.reply.startsWith('_R_.') || !c.scan.has(headers.requestInfo)) return c.reply;
  const reply = decodeClientInfo(c.scan.text(headers.requestInfo))?.reply;
  return reply === undefined ? c.reply : wireSubject(reply);
}
