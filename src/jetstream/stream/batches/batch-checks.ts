import type { ApiError } from '../../errors/api-error.ts';
import type { Candidate } from '../candidate.ts';
import { headerBits as bits, headers } from '../header-scan.ts';
import { headerMax, type IngestRules, storedSize } from '../ingest-rules.ts';
import {
  always,
  bySchedule,
  byScheduler,
  bySubjectSequence,
  type Checks,
  checkCounter,
  checkExpectedStream,
  checkExpectedSubjectSequence,
  checkIncrement,
  checkRecord,
  checkRollup,
  checkSchedule,
  checkScheduler,
  checkSource,
  checkTtlGiven,
  counts,
  type LastMessage,
  type Tail,
} from '../publish-checks.ts';
import {
  publishErrors,
  refusalTexts,
  rollupFailed,
  storeFailed,
  wrongLastSequence,
} from '../publish-errors.ts';

/** What discard new needs to know of the store. */
export interface BatchCapacity {
  readonly maxMsgs: number;
  readonly maxBytes: number;
  readonly maxMsgsPerSubject: number;
  readonly perSubject: boolean;
  /** Stored and staged. */
  readonly msgs: number;
  readonly bytes: number;
  countOf(subject: string): number;
}

interface InBatch extends LastMessage {
  count: number;
}

/** The end of the stream as the next message of the batch finds it. */
export class BatchTail implements Tail {
  private readonly tail: Tail;
  private readonly capacity: BatchCapacity | undefined;
  readonly msgIds = new Set<string>();
  /** Messages of this batch by subject: the last one, and how many. */
  private readonly bySubject = new Map<string, InBatch>();
  private readonly expected = new Map<string, number>();
  private count = 0;
  private bytes = 0;

  /** `room`: of a stream that discards new messages. */
  constructor(tail: Tail, capacity?: BatchCapacity) {
    this.tail = tail;
    this.capacity = capacity;
  }

  get lastMsgId(): string {
    return this.tail.lastMsgId;
  }

  get maxPayload(): number {
    return this.tail.maxPayload;
  }

  get isEmpty(): boolean {
    return this.count === 0;
  }

  has(subject: string): boolean {
    return this.bySubject.has(subject);
  }

  lastSequence(): number {
    return this.tail.lastSequence() + this.count;
  }

  /** The answer of the first question counts for the whole batch. */
  subjectSequence(filter: string): number {
    const known = this.expected.get(filter);
    if (known !== undefined) return known;
    const found = this.tail.subjectSequence(filter);
    this.expected.set(filter, found);
    return found;
  }

  lastMessage(subject: string): LastMessage | undefined {
    return this.bySubject.get(subject) ?? this.tail.lastMessage(subject);
  }

  duplicateOf(msgId: string): number {
    return this.tail.duplicateOf(msgId);
  }

  nowNs(): bigint {
    return this.tail.nowNs();
  }

  /** The message belongs to the batch from now on, if there is room. */
  add(c: Candidate, rules: IngestRules): ApiError | undefined {
    const { header, payload } = c;
    const before = this.bySubject.get(c.subject);
    const count = (before?.count ?? 0) + 1;
    this.bySubject.set(c.subject, { header, payload, count });
    this.count++;
    this.bytes += storedSize(rules.file, c.subject.length, c.headerSize, payload.length);
    return this.capacity === undefined ? undefined : this.checkCapacity(c, count, this.capacity);
  }

  private checkCapacity(
    c: Candidate,
    count: number,
    capacity: BatchCapacity,
  ): ApiError | undefined {
    if (capacity.maxMsgs > 0 && capacity.msgs + this.count > capacity.maxMsgs) {
      return storeFailed(refusalTexts.maxMsgs);
    }
    if (capacity.maxBytes > 0 && capacity.bytes + this.bytes > capacity.maxBytes) {
      return storeFailed(refusalTexts.maxBytes);
    }
    if (
      !capacity.perSubject ||
      capacity.maxMsgsPerSubject <= 0 ||
      c.scan.length(headers.rollup) > 0
    ) {
      return undefined;
    }
    const full = capacity.countOf(c.subject) + count > capacity.maxMsgsPerSubject;
    return full ? storeFailed(refusalTexts.maxMsgsPerSubject) : undefined;
  }
}

/** They judge the next message and add it to the tail. A duplicate is an error; `c.duplicateOf` says of what. */
export const batchChecks: Checks<BatchTail> = [
  [always, checkRecord],
  [always, (c) => (c.headerSize > headerMax ? publishErrors.headerTooLarge : undefined)],
  [bits.incr, checkIncrement],
  [bits.expectedStream, checkExpectedStream],
  [bits.ttl, checkTtlGiven],
  [bits.msgId, checkMsgId],
  [bits.streamSource, checkSource],
  [counts, checkCounter],
  [bits.expectedLastSeq, checkLastSequence],
  [bySubjectSequence, checkSubjectSequence],
  [bySchedule, checkSchedule],
  [byScheduler, checkScheduler],
  [bits.rollup, checkRollup],
  [bits.rollup, checkRollupPlace],
  [always, (c, rules, tail) => tail.add(c, rules)],
];

function checkMsgId(c: Candidate, rules: IngestRules, tail: BatchTail): ApiError | undefined {
  c.msgId = c.scan.text(headers.msgId);
  if (c.msgId === '') return undefined;
  if (tail.msgIds.has(c.msgId)) return publishErrors.atomicDuplicate;
  if (rules.hasWindow) c.duplicateOf = tail.duplicateOf(c.msgId);
  if (c.duplicateOf > 0) return publishErrors.atomicDuplicate;
  tail.msgIds.add(c.msgId);
  return undefined;
}

/** Only the first message of a batch may expect a last sequence. */
function checkLastSequence(c: Candidate, _: IngestRules, tail: BatchTail): ApiError | undefined {
  const expected = c.scan.number(headers.expectedLastSeq);
  if (expected === undefined) return undefined;
  const last = tail.lastSequence();
  if (expected !== last) return wrongLastSequence(last);
  return tail.isEmpty ? undefined : publishErrors.wrongLastSequence;
}

/** What a batch writes to itself it cannot expect. */
function checkSubjectSequence(
  c: Candidate,
  rules: IngestRules,
  tail: BatchTail,
): ApiError | undefined {
  const isOwn =
    c.scan.number(headers.expectedLastSubjectSeq) !== undefined &&
    tail.has(c.scan.text(headers.expectedLastSubjectSeqSubject) || c.subject);
  return isOwn ? publishErrors.wrongLastSequence : checkExpectedSubjectSequence(c, rules, tail);
}

function checkRollupPlace(c: Candidate, _: IngestRules, tail: BatchTail): ApiError | undefined {
  if (c.rollup === 'sub' && tail.has(c.subject)) return rollupFailed('batch rollup sub invalid');
  return c.rollup === 'all' && !tail.isEmpty ? rollupFailed('batch rollup all invalid') : undefined;
}
