/**
 * Fast batches (ADR-50, 2.14): the reply subject says what a message is to its batch (fast-reply.ts). Messages are
 * stored as they come; every so many the publisher hears how far it got, and at the end it gets one acknowledgement for all.
 *
 * `stored` of a batch moves when a commit is durable: `pending` counts the messages that are staged.
 */

import { countOf, isText, type Json, textOf } from '../../../base/foreign-json.ts';
import { goJson } from '../../../base/go-json.ts';
import { goQuote } from '../../../base/go-quote.ts';
import { requiresHigherApiLevel } from '../../context/required-api-level.ts';
import type { ApiError } from '../../errors/api-error.ts';
import type { Candidate } from '../candidate.ts';
import { withoutRequiredLevel } from '../header-edit.ts';
import type { IngestContext } from '../ingest-context.ts';
import { checkLastMsgId, checkRecord, runChecks } from '../publish-checks.ts';
import { commitFailed, publishErrors } from '../publish-errors.ts';
import { BatchTail, batchChecks } from './batch-checks.ts';
import type { FastReply } from './fast-reply.ts';
import { batchLimits, IdleTimer, openBatches } from './open-batches.ts';

const idMax = 64;
/** The most messages per flow message, shared by all batches of a stream. */
const flowShared = 500;

interface Batch {
  readonly id: string;
  readonly gapOk: boolean;
  readonly flowMax: number;
  readonly idle: IdleTimer;
  /** The highest sequence of the batch that was taken, and where that is in the stream. */
  last: number;
  streamSequence: number;
  /** The highest sequence that a flow message has reported. */
  reported: number;
  /** A flow message is due after this many messages. */
  flow: number;
  /** Where the last message came from. */
  reply: string;
  /** The last point that is certainly durable, and a later point that will be. */
  durable: Point;
  next: Point;
}

/** A message of a batch and its place in the stream. */
interface Point {
  readonly last: number;
  readonly streamSequence: number;
}

const nowhere: Point = { last: 0, streamSequence: 0 };

export class FastBatches {
  private readonly ingest: IngestContext;
  private readonly batches = new Map<string, Batch>();

  constructor(ingest: IngestContext) {
    this.ingest = ingest;
  }

  /** Takes a message of a batch, transform applied. Throws ColdRead before it changes anything. */
  process(c: Candidate, reply: FastReply | null): void {
    const error = this.checkFirst(c, reply) ?? this.take(c, reply!);
    if (error !== undefined) this.ingest.responses.error(c.reply, error);
  }

  private checkFirst(c: Candidate, reply: FastReply | null): ApiError | undefined {
    const { rules } = this.ingest;
    if (rules.sealed) return publishErrors.sealed;
    const limits = this.ingest.accountError(c);
    if (limits !== undefined) return limits;
    const size = c.headerSize + c.payload.length;
    if (rules.maxMsgSize >= 0 && size > rules.maxMsgSize) return publishErrors.tooLarge;
    if (!rules.allowFast) return publishErrors.fastDisabled;
    if (reply === null) return publishErrors.fastBadPattern;
    return reply.id.length > idMax ? publishErrors.fastBadId : undefined;
  }

  private take(c: Candidate, reply: FastReply): ApiError | undefined {
    const known = this.batches.get(reply.id);
    const error = known === undefined ? this.checkBegin(reply) : undefined;
    if (error !== undefined) return error;
    if (requiresHigherApiLevel(c.header)) {
      if (known !== undefined) this.drop(known);
      return publishErrors.requiredLevel;
    }
    if (c.header !== undefined) {
      c.setHeader(withoutRequiredLevel(c.header));
    }
    // A message that is to be stored is validated first, because validation may need the disk.
    const verdict = reply.ping || reply.commitEob ? undefined : this.validate(c);
    const batch = known ?? this.begin(reply);
    batch.reply = c.reply;
    batch.idle.restart(batchLimits(this.ingest.stream.account.js).timeoutMs);
    if (reply.ping) this.onPing(batch, reply);
    else this.onMessage(batch, reply, c, verdict);
    return undefined;
  }

  /** Checks the rules that apply to a message as part of a batch. */
  private validate(c: Candidate): ApiError | undefined {
    const { ingest } = this;
    const { rules } = ingest;
    ingest.stager.prepare(c);
    if (c.header === undefined && !rules.allowCounter && !rules.discardNew) {
      return checkRecord(c, rules);
    }
    return runChecks(batchChecks, c, rules, new BatchTail(ingest, ingest.batchCapacity()));
  }

  /** Checks the rules that apply to any message. The error is sent as to any publisher, and the batch continues. */
  private validateLast(c: Candidate): ApiError | undefined {
    const { ingest } = this;
    return checkLastMsgId(c, ingest.rules, ingest) ?? ingest.checkLast(c);
  }

  // ---- beginning and end ----

  private checkBegin({ sequence, ping }: FastReply): ApiError | undefined {
    if (sequence !== 1 || ping) return publishErrors.fastUnknown;
    const { js } = this.ingest.stream.account;
    const limits = batchLimits(js);
    const full =
      this.batches.size >= limits.fastPerStream || openBatches(js).fast >= limits.fastTotal;
    return full ? publishErrors.fastInflight : undefined;
  }

  private begin({ id, gapOk, flow }: Pick<FastReply, 'id' | 'gapOk' | 'flow'>): Batch {
    const batch: Batch = {
      id,
      gapOk,
      flowMax: flow,
      idle: new IdleTimer(this.ingest.stream.account.js, () => this.drop(batch)),
      last: 0,
      streamSequence: 0,
      reported: 0,
      reply: '',
      // The only batch gets the flow that it asks for. With several batches, each starts slowly.
      flow: this.batches.size > 0 ? 1 : Math.min(flowShared, flow),
      durable: nowhere,
      next: nowhere,
    };
    this.batches.set(id, batch);
    openBatches(this.ingest.stream.account.js).fast++;
    return batch;
  }

  private drop(batch: Batch): void {
    if (!this.batches.delete(batch.id)) return;
    batch.idle.clear();
    openBatches(this.ingest.stream.account.js).fast--;
  }

  clear(): void {
    for (const batch of [...this.batches.values()]) this.drop(batch);
  }

  *notes(): Iterable<Json> {
    for (const batch of this.batches.values()) {
      const { id, gapOk, flowMax, flow, last, streamSequence, reported, reply } = batch;
      yield { fast: id, gapOk, flowMax, flow, last, streamSequence, reported, reply };
    }
  }

  resume(note: Json): void {
    if (!isText(note.fast) || this.batches.has(note.fast)) return;
    const flow = countOf(note.flowMax) || 1;
    const batch = this.begin({ id: note.fast, gapOk: note.gapOk === true, flow });
    batch.flow = countOf(note.flow) || 1;
    batch.last = countOf(note.last);
    batch.streamSequence = countOf(note.streamSequence);
    batch.reported = countOf(note.reported);
    batch.reply = textOf(note.reply);
    batch.durable = { last: batch.last, streamSequence: batch.streamSequence };
    batch.next = batch.durable;
    batch.idle.restart(batchLimits(this.ingest.stream.account.js).timeoutMs);
  }

  // ---- messages ----

  private onPing(batch: Batch, { sequence }: FastReply): void {
    if (sequence > batch.last) {
      this.sayGap(batch, batch.last + 1, sequence + 1);
      if (!batch.gapOk) {
        this.finish(batch);
        return;
      }
      batch.last = sequence;
      if (this.checkFlow(batch)) return;
    }
    this.sayFlow(batch);
  }

  private onMessage(
    batch: Batch,
    reply: FastReply,
    c: Candidate,
    verdict: ApiError | undefined,
  ): void {
    if (!this.countIn(batch, reply)) return;
    if (reply.commitEob) {
      batch.last--;
      this.finish(batch);
      return;
    }
    if (reply.sequence === 1 && !reply.commit) {
      this.say(batch, 0, { type: 'ack', seq: 0, msgs: batch.flow });
    }
    if (verdict === undefined) this.store(batch, reply, c);
    else this.refuse(batch, reply, c, verdict);
  }

  /** Returns false if the message cannot be taken at this position in the batch. */
  private countIn(batch: Batch, { sequence }: FastReply): boolean {
    const expected = batch.last + 1;
    if (expected !== sequence) {
      this.sayGap(batch, expected, sequence);
      if (!batch.gapOk || sequence < expected) {
        this.finish(batch);
        return false;
      }
    }
    batch.last = sequence;
    return true;
  }

  private store(batch: Batch, reply: FastReply, c: Candidate): void {
    const error = this.validateLast(c);
    if (error !== undefined) {
      this.ingest.responses.error(c.reply, error);
      if (reply.commit) this.drop(batch);
      return;
    }
    c.reply = '';
    batch.streamSequence = this.ingest.admitChecked(c);
    if (batch.next.streamSequence <= this.ingest.responses.durableSequence) {
      const { last, streamSequence } = batch;
      batch.durable = batch.next;
      batch.next = { last, streamSequence };
    }
    if (reply.commit) this.finish(batch);
    else this.checkFlow(batch);
  }

  /** Answers a message that is not stored; a duplicate counts as if it were. */
  private refuse(batch: Batch, reply: FastReply, c: Candidate, failure: ApiError): void {
    const duplicate = failure === publishErrors.atomicDuplicate;
    if (duplicate && !reply.commit) {
      this.checkFlow(batch);
      return;
    }
    if (!batch.gapOk && batch.last === 1) {
      if (duplicate && c.duplicateOf > 0) this.sayDuplicate(batch, reply, c);
      else this.ingest.responses.error(c.reply, failure);
      this.drop(batch);
      return;
    }
    if (!duplicate) {
      const error = failure.body();
      this.say(batch, this.ingest.responses.waitFor(), { type: 'err', seq: reply.sequence, error });
      if (batch.gapOk && !reply.commit) return;
      batch.last--;
    }
    this.finish(batch);
  }

  private sayDuplicate(batch: Batch, reply: FastReply, c: Candidate): void {
    const tail = `,"duplicate": true,"batch":${quoted(batch.id)},"count":${reply.sequence}}`;
    this.ingest.responses.ackWith(c.reply, c.duplicateOf, tail);
  }

  /** The batch ends with what arrived so far. */
  private finish(batch: Batch): void {
    this.drop(batch);
    const tail = `,"batch":${quoted(batch.id)},"count":${batch.last}}`;
    this.ingest.responses.ackWith(batch.reply, batch.streamSequence, tail);
  }

  /** Called when a commit has failed. The affected batches end at their last certainly durable point. */
  onFailed(failure: Error, durable: number): void {
    const error = commitFailed(failure).body();
    for (const batch of [...this.batches.values()]) {
      if (batch.streamSequence <= durable) continue;
      const { last, streamSequence } =
        batch.next.streamSequence <= durable ? batch.next : batch.durable;
      batch.last = last;
      batch.streamSequence = streamSequence;
      this.say(batch, 0, { type: 'err', seq: last + 1, error });
      this.finish(batch);
    }
  }

  // ---- flow ----

  /** Tells the publisher how far it got, when it is time for that, and how often it will be told. */
  private checkFlow(batch: Batch): boolean {
    if (batch.last < batch.reported + batch.flow) return false;
    batch.reported += Math.floor((batch.last - batch.reported) / batch.flow) * batch.flow;
    const share = Math.max(1, Math.floor(flowShared / this.batches.size));
    const max = Math.min(share, batch.flowMax);
    if (batch.flow < max) batch.flow = Math.min(batch.flow * 2, max);
    else if (batch.flow > max) batch.flow = Math.max(Math.floor(batch.flow / 2), max);
    this.sayFlow(batch);
    return true;
  }

  private sayFlow(batch: Batch): void {
    const document = { type: 'ack', seq: batch.reported, msgs: batch.flow };
    this.say(batch, this.ingest.responses.waitFor(), document);
  }

  private sayGap(batch: Batch, expected: number, found: number): void {
    this.say(batch, 0, { type: 'gap', last_seq: expected, seq: found });
  }

  private say(batch: Batch, waitFor: number, document: object): void {
    this.ingest.responses.later(batch.reply, waitFor, goJson(document));
  }
}

function quoted(id: string): string {
  return goQuote(Buffer.from(id, 'latin1'));
}
