/**
 * Atomic batches (`Nats-Batch-Id`, ADR-50): the messages of a batch wait in memory, bounded, until the one that
 * commits it. Then all are judged, and staged in one go, so that they become durable in one group: all or none.
 * nats-server keeps them in files meanwhile; but a batch that was not committed is gone with the server there as well.
 *
 * A check may need a message from disk (ColdRead) after the batch has taken its last message: `committing`
 * remembers that, and the same message is looked at again later.
 */

import { bytesOf, isText, type Json, textOf } from '../../../base/foreign-json.ts';
import { goQuote } from '../../../base/go-quote.ts';
import { rfc3339 } from '../../../base/rfc3339.ts';
import { wireSubject } from '../../../subject/tokens.ts';
import { requiresHigherApiLevel } from '../../context/required-api-level.ts';
import type { ApiError } from '../../errors/api-error.ts';
import { Candidate } from '../candidate.ts';
import { withHeaderAdded, withoutRequiredLevel } from '../header-edit.ts';
import { HeaderScan, headerNames, headers } from '../header-scan.ts';
import type { IngestContext } from '../ingest-context.ts';
import { transformed } from '../ingest-rules.ts';
import { ColdRead, runChecks } from '../publish-checks.ts';
import { atomicTooLarge, atomicUnsupported, publishErrors } from '../publish-errors.ts';
import { BatchTail, batchChecks } from './batch-checks.ts';
import { atomicBytesMax, batchLimits, IdleTimer, openBatches } from './open-batches.ts';

type AbandonReason = 'timeout' | 'large' | 'incomplete' | 'unsupported';

interface BatchMsg {
  readonly subject: string;
  readonly header: Buffer;
  readonly payload: Buffer;
}

interface Batch {
  readonly id: string;
  readonly msgs: BatchMsg[];
  last: number;
  bytes: number;
  readonly idle: IdleTimer;
  committing: boolean;
}

const idMax = 64;
/** Batches beyond this do not go to the next leader, because clients wait while they are copied. */
const notedBytesMax = 16 << 20;
const advisorySubject = '$JS.EVENT.ADVISORY.STREAM.BATCH_ABANDONED';
const advisoryType = 'io.nats.jetstream.advisory.v1.stream_batch_abandoned';

export class AtomicBatches {
  private readonly ingest: IngestContext;
  private readonly batches = new Map<string, Batch>();
  /** Shared by all candidates, because each is scanned again before it is staged. */
  private readonly scan = new HeaderScan();

  constructor(ingest: IngestContext) {
    this.ingest = ingest;
  }

  /** Takes a message of a batch, transform not yet applied. Throws ColdRead. */
  process(c: Candidate): void {
    const id = c.scan.text(headers.batchId);
    const error = this.checkFirst(c, id) ?? this.take(c, id);
    if (error === undefined) return;
    this.ingest.refusals.note(error);
    this.ingest.responses.error(c.reply, error);
  }

  private checkFirst(c: Candidate, id: string): ApiError | undefined {
    const { ingest } = this;
    const { rules } = ingest;
    if (rules.sealed) return publishErrors.sealed;
    const size = c.headerSize + c.payload.length;
    const limits = ingest.accountError(c);
    if (limits !== undefined) return limits;
    if (rules.maxMsgSize >= 0 && size > rules.maxMsgSize) return publishErrors.tooLarge;
    if (!rules.allowAtomic) return publishErrors.atomicDisabled;
    if (id.length > idMax) return publishErrors.atomicBadId;
    const sequence = c.scan.number(headers.batchSequence);
    const isOne = sequence !== undefined && sequence >= 0 && !isBeyond64(c);
    return isOne ? undefined : publishErrors.atomicNoSequence;
  }

  private take(c: Candidate, id: string): ApiError | undefined {
    const known = this.batches.get(id);
    if (known?.committing === true) return this.commit(known, c);
    const sequence = c.scan.number(headers.batchSequence)!;
    const commit = c.scan.has(headers.batchCommit) ? c.scan.text(headers.batchCommit) : undefined;
    const error = known === undefined ? this.checkBegin(sequence, commit) : undefined;
    if (error !== undefined) return error;
    const batch = known ?? this.begin(id);
    if (commit !== undefined && commit !== '1' && commit !== 'eob') {
      return this.end(batch, publishErrors.atomicBadCommit);
    }
    if (requiresHigherApiLevel(c.header)) {
      return this.end(batch, publishErrors.requiredLevel, 'unsupported');
    }
    return this.append(batch, c, sequence, commit);
  }

  private checkBegin(sequence: number, commit: string | undefined): ApiError | undefined {
    const { js } = this.ingest.stream.account;
    const limits = batchLimits(js);
    if (sequence !== 1) {
      return sizeOf(sequence, commit) > limits.size
        ? atomicTooLarge(limits.size)
        : publishErrors.atomicIncomplete;
    }
    const full =
      this.batches.size >= limits.atomicPerStream || openBatches(js).atomic >= limits.atomicTotal;
    return full ? publishErrors.atomicInflight : undefined;
  }

  private begin(id: string): Batch {
    const { js } = this.ingest.stream.account;
    const batch: Batch = {
      id,
      msgs: [],
      last: 0,
      bytes: 0,
      committing: false,
      idle: new IdleTimer(js, () => {
        this.drop(batch);
        this.sayAbandoned(id, 'timeout');
      }),
    };
    this.batches.set(id, batch);
    openBatches(js).atomic++;
    return batch;
  }

  private append(
    batch: Batch,
    c: Candidate,
    sequence: number,
    commit: string | undefined,
  ): ApiError | undefined {
    const { js } = this.ingest.stream.account;
    const limits = batchLimits(js);
    batch.idle.restart(limits.timeoutMs);
    batch.last++;
    if (batch.last !== sequence || (sequence === 1 && commit === 'eob')) {
      return this.end(batch, publishErrors.atomicIncomplete, 'incomplete');
    }
    if (sizeOf(sequence, commit) > limits.size) {
      return this.end(batch, atomicTooLarge(limits.size), 'large');
    }
    if (commit !== 'eob' && !this.keep(batch, c)) {
      return this.end(batch, publishErrors.atomicIncomplete, 'incomplete');
    }
    if (commit === undefined) {
      this.ingest.responses.empty(c.reply);
      return undefined;
    }
    if (commit === 'eob') markCommit(batch);
    batch.idle.clear();
    batch.committing = true;
    return this.commit(batch, c);
  }

  /** False: the messages of open batches fill the memory that is meant for them. */
  private keep(
    batch: Batch,
    { subject, header, payload }: Pick<Candidate, keyof BatchMsg>,
  ): boolean {
    const open = openBatches(this.ingest.stream.account.js);
    const kept = withoutRequiredLevel(header!)!;
    const size = subject.length + kept.length + payload.length;
    if (open.atomicBytes + size > atomicBytesMax) return false;
    open.atomicBytes += size;
    batch.bytes += size;
    batch.msgs.push({ subject, header: Buffer.from(kept), payload: Buffer.from(payload) });
    return true;
  }

  /**
   * Validates all messages, and then stages all of them. `c` is the message that commits; its reply subject gets the
   * response.
   */
  private commit(batch: Batch, c: Candidate): ApiError | undefined {
    if (this.ingest.mayMakeRoom) throw new ColdRead(0);
    const { reply } = c;
    const candidates = this.ingest.budget.errorFor(batch.bytes) ?? this.validate(batch);
    if (!Array.isArray(candidates)) return this.end(batch, candidates);
    for (const candidate of candidates) this.ingest.stager.prepare(candidate);
    const last = candidates.at(-1)!;
    last.reply = reply;
    const count = candidates.length;
    last.ackTail = `,"batch":${goQuote(Buffer.from(batch.id, 'latin1'))},"count":${count}}`;
    this.drop(batch);
    let place = 0;
    for (const candidate of candidates) {
      candidate.batch = { id: batch.id, place: ++place, isLast: candidate === last };
      candidate.rescan();
      this.ingest.admitChecked(candidate);
    }
    return undefined;
  }

  private validate(batch: Batch): Candidate[] | ApiError {
    const { ingest } = this;
    const { rules } = ingest;
    const tail = new BatchTail(ingest, ingest.batchCapacity());
    const candidates: Candidate[] = [];
    for (const { subject, header, payload } of batch.msgs) {
      const c = new Candidate(this.scan).use(subject, '', header, payload);
      if (rules.transform !== undefined) {
        c.subject = transformed(rules.transform, subject) ?? subject;
      }
      if (c.scan.length(headers.expectedLastMsgId) > 0) {
        return atomicUnsupported(headerNames[headers.expectedLastMsgId]!);
      }
      const error = runChecks(batchChecks, c, rules, tail) ?? ingest.checkLast(c);
      if (error !== undefined) return error;
      candidates.push(c);
    }
    return candidates;
  }

  private end(batch: Batch, error: ApiError, reason?: AbandonReason): ApiError {
    this.drop(batch);
    if (reason !== undefined) this.sayAbandoned(batch.id, reason);
    return error;
  }

  private drop(batch: Batch): void {
    if (!this.batches.delete(batch.id)) return;
    batch.idle.clear();
    const open = openBatches(this.ingest.stream.account.js);
    open.atomic--;
    open.atomicBytes -= batch.bytes;
  }

  /** One note for each message. */
  *notes(): Iterable<Json> {
    let leftBytes = notedBytesMax;
    for (const { id, msgs, bytes, committing } of this.batches.values()) {
      if (committing || bytes > leftBytes) continue;
      leftBytes -= bytes;
      for (const { subject, header, payload } of msgs)
        yield {
          atomic: id,
          subject,
          header: header.toString('base64'),
          payload: payload.toString('base64'),
        };
    }
  }

  /** A batch that lacks a message fails at its next one, because the sequence is not the expected one. */
  resume({ atomic: id, subject, header, payload }: Json): void {
    if (!isText(id)) return;
    const batch = this.batches.get(id) ?? this.begin(id);
    batch.idle.restart(batchLimits(this.ingest.stream.account.js).timeoutMs);
    const msg = { subject: textOf(subject), header: bytesOf(header), payload: bytesOf(payload) };
    if (this.keep(batch, msg)) batch.last++;
  }

  /** Called when the committing message cannot be validated. Its batch is dropped. */
  onLost(): void {
    for (const batch of [...this.batches.values()]) if (batch.committing) this.drop(batch);
  }

  /** Drops all batches without notifications, because the stream ends or no longer allows batches. */
  clear(): void {
    for (const batch of [...this.batches.values()]) this.drop(batch);
  }

  private sayAbandoned(id: string, reason: AbandonReason): void {
    const { account, name } = this.ingest.stream;
    const { host, domain } = account.js;
    const build = (inAccount: object): object => ({
      type: advisoryType,
      id: account.ids.next(),
      timestamp: rfc3339(host.clock.nowNs()),
      ...inAccount,
      stream: name,
      domain: domain === '' ? undefined : domain,
      batch: id,
      reason,
    });
    const subject = `${advisorySubject}.${wireSubject(name)}`;
    // A message may be in the middle of its delivery, where nothing may be published.
    host.deliverer.afterwards(() => {
      if (account.client.hasInterest(subject) || host.deliverer.isTapped)
        account.publishJson(subject, build({}));
      host.publishSystem(subject, () => build({ account: account.name }));
    });
  }
}

/** Whether the batch sequence exceeds 64 bits, where other numbers in headers wrap around. */
function isBeyond64({ scan }: Candidate): boolean {
  return (
    scan.length(headers.batchSequence) > 19 && BigInt(scan.text(headers.batchSequence)) >> 64n > 0n
  );
}

/** A message that only ends a batch does not count. nats-server's count wraps from zero to the maximum. */
function sizeOf(sequence: number, commit: string | undefined): number {
  if (commit !== 'eob') return sequence;
  return sequence === 0 ? Number.MAX_SAFE_INTEGER : sequence - 1;
}

/** The last message that is stored says that it committed. */
function markCommit(batch: Batch): void {
  const last = batch.msgs.pop();
  if (last === undefined) return;
  const header = withHeaderAdded(last.header, headerNames[headers.batchCommit]!, '1');
  batch.msgs.push({ ...last, header });
}
