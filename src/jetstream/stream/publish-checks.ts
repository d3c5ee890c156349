/**
 * The checks before a message gets into a stream, each as in nats-server. A check returns the error for the publisher,
 * or undefined. Their order matters, because the publisher gets the first error: `singleChecks` has the order for
 * a single server, and batch-checks.ts that for batches.
 *
 * Checks see everything that is stored and staged. If that needs a message from disk, they throw ColdRead: the caller
 * waits for it and begins again. Nothing but the candidate has changed by then.
 */
import { utf8FromLatin1 } from '../../base/go-json.ts';
import { goQuote } from '../../base/go-quote.ts';
import { isCopiedReleaseId } from '../../base/release-id.ts';
import { parseMessageTtl } from '../../store/message-ttl.ts';
import { nextSchedule } from '../../store/schedule-time.ts';
import { findZone, type Zone } from '../../store/time-zone.ts';
import { subjectsCollide } from '../../subject/match.ts';
import { isValidPublishSubject } from '../../subject/validate.ts';
import { isCarrierOf } from '../config/carriers.ts';
import { isOwnReply } from '../context/own-writes.ts';
import type { ApiError } from '../errors/api-error.ts';
import type { Candidate } from './candidate.ts';
import { applyCounter } from './counter.ts';
import { withHeaderAdded, withoutHeader } from './header-edit.ts';
import { headerBits as bits, type HeaderScan, headerNames, headers } from './header-scan.ts';
import { headerMax, type IngestRules, recordMax, recordSize } from './ingest-rules.ts';
import {
  publishErrors,
  refusalTexts,
  rollupFailed,
  storeFailed,
  wrongLastMsgId,
  wrongLastSequence,
} from './publish-errors.ts';

/** A message that a check must see. The buffers live until the next look. */
export interface LastMessage {
  readonly header: Buffer | undefined;
  readonly payload: Buffer;
}

/** The end of the stream, staged messages included. */
export interface Tail {
  readonly lastMsgId: string;
  /** The server's limit of a payload. */
  readonly maxPayload: number;
  lastSequence(): number;
  /** 0: no message matches. */
  subjectSequence(filter: string): number;
  /** Throws ColdRead. */
  lastMessage(subject: string): LastMessage | undefined;
  /** 0: the id is new. */
  duplicateOf(msgId: string): number;
  nowNs(): bigint;
}

/** A message lies on disk: await `warm(sequence)` and check again. 0: what is staged has to be applied first. */
export class ColdRead extends Error {
  readonly sequence: number;
  /** The last message of this filter is needed. */
  readonly filter: string;

  constructor(sequence: number, filter = '') {
    super('not in memory');
    this.sequence = sequence;
    this.filter = filter;
  }
}

export type Check<Of extends Tail = Tail> = (
  c: Candidate,
  rules: IngestRules,
  tail: Of,
) => ApiError | undefined;

/** Checks in their order. Each runs only for a message that has one of these headers, or `always`. */
export type Checks<Of extends Tail = Tail> = readonly (readonly [number, Check<Of>])[];

export const always = 1 << 29;
/** As if it were a header of each message for a stream of counters. */
export const counts = 1 << 28;
export const bySubjectSequence = bits.expectedLastSubjectSeq | bits.expectedLastSubjectSeqSubject;
export const bySchedule = bits.schedule | bits.scheduleTimeZone;
export const byScheduler = bits.scheduler | bits.scheduleNext;

/** Everything up to what the account and the store have to say. */
export const singleChecks: Checks = [
  [always, checkFit],
  [bits.incr, checkIncrement],
  [bits.expectedStream, checkExpectedStream],
  [bits.ttl, checkTtlAllowed],
  [bySubjectSequence, checkExpectedSubjectSequence],
  [bits.expectedLastSeq, checkExpectedSequence],
  [bySchedule, checkSchedule],
  [byScheduler, checkScheduler],
  [bits.streamSource, checkSource],
  [bits.msgId, findDuplicate],
  [bits.expectedLastMsgId, checkLastMsgId],
  [bits.rollup, checkRollup],
  [counts | bits.schedule, checkCounter],
];

/** The same in the order of a replicated stream: a message that is sent again is a duplicate, whatever it expects. */
export const replicatedChecks: Checks = [
  [always, checkFit],
  [bits.incr, checkIncrement],
  [bits.expectedStream, checkExpectedStream],
  [bits.ttl, (c, rules) => (c.sourced ? undefined : checkTtlGiven(c, rules))],
  [bits.msgId, findDuplicate],
  [bits.streamSource, checkSource],
  [counts, checkCounter],
  [bits.expectedLastSeq, checkExpectedSequence],
  [bySubjectSequence, checkExpectedSubjectSequence],
  [bySchedule, checkSchedule],
  [byScheduler, checkScheduler],
  [bits.rollup, checkRollup],
  [bits.expectedLastMsgId, checkLastMsgId],
];

/** Returns the first error. A duplicate is checked no further. */
export function runChecks<Of extends Tail>(
  checks: Checks<Of>,
  c: Candidate,
  rules: IngestRules,
  tail: Of,
): ApiError | undefined {
  const ofStream = rules.allowCounter ? always | counts : always;
  for (let i = 0; i < checks.length; i++) {
    const step = checks[i]!;
    if (((c.scan.found | ofStream) & step[0]) === 0) continue;
    const error = step[1](c, rules, tail);
    if (error !== undefined || c.duplicateOf > 0) return error;
  }
  return undefined;
}

function checkFit(c: Candidate, rules: IngestRules): ApiError | undefined {
  if (c.payload.length + c.headerSize + c.subject.length <= rules.safeSize) return undefined;
  return (
    checkRecord(c, rules) ??
    (rules.sealed ? publishErrors.sealed : undefined) ??
    checkMaxSize(c, rules)
  );
}

export function checkRecord(c: Candidate, rules: IngestRules): ApiError | undefined {
  const size = recordSize(c.subject.length, c.headerSize, c.payload.length);
  return rules.file && size > recordMax ? storeFailed(refusalTexts.tooLarge) : undefined;
}

/** The stream's limit of header and payload together, and what the format can hold. */
export function checkMaxSize(c: Candidate, { maxMsgSize }: IngestRules): ApiError | undefined {
  if (maxMsgSize >= 0 && c.headerSize + c.payload.length > maxMsgSize)
    return publishErrors.tooLarge;
  return c.headerSize > headerMax ? publishErrors.headerTooLarge : undefined;
}

/** Headers that a counter's increment excludes. */
const notWithIncrement = [
  headers.rollup,
  headers.expectedStream,
  headers.expectedLastMsgId,
  headers.expectedLastSubjectSeqSubject,
  headers.expectedLastSeq,
  headers.expectedLastSubjectSeq,
] as const;

export function checkIncrement(c: Candidate, rules: IngestRules): ApiError | undefined {
  const { scan } = c;
  if (scan.length(headers.incr) === 0) return undefined;
  const text = scan.text(headers.incr);
  if (!/^[+-]?[0-9]+$/.test(text)) return publishErrors.incrInvalid;
  c.increment = BigInt(text);
  if (c.sourced) return undefined;
  if (!rules.allowCounter) return publishErrors.incrDisabled;
  if (c.payload.length > 0) return publishErrors.incrPayload;
  return notWithIncrement.some((slot) => scan.length(slot) > 0)
    ? publishErrors.incrInvalid
    : undefined;
}

export function checkExpectedStream(c: Candidate, { name }: IngestRules): ApiError | undefined {
  const expected = c.scan.text(headers.expectedStream);
  return expected !== '' && expected !== name ? publishErrors.otherStream : undefined;
}

function checkTtlAllowed(c: Candidate, { allowTtl }: IngestRules): ApiError | undefined {
  if (c.sourced || allowTtl || c.scan.length(headers.ttl) === 0) return undefined;
  const ttl = parseMessageTtl(c.scan.text(headers.ttl));
  return ttl !== undefined && ttl !== 0 ? publishErrors.ttlDisabled : undefined;
}

/** Batches and replicated streams refuse a TTL that is none in the same place. */
export function checkTtlGiven(c: Candidate, { allowTtl }: IngestRules): ApiError | undefined {
  const ttl = parseMessageTtl(c.scan.text(headers.ttl));
  if (ttl === 0) return undefined;
  if (!allowTtl) return publishErrors.ttlDisabled;
  return ttl === undefined ? publishErrors.ttlInvalid : undefined;
}

export function checkExpectedSubjectSequence(
  c: Candidate,
  _: IngestRules,
  tail: Tail,
): ApiError | undefined {
  const { scan } = c;
  const other = scan.text(headers.expectedLastSubjectSeqSubject);
  const expected = scan.number(headers.expectedLastSubjectSeq);
  if (expected === undefined)
    return other === '' ? undefined : publishErrors.subjectWithoutSequence;
  const found = tail.subjectSequence(other === '' ? c.subject : other);
  return found === expected ? undefined : wrongLastSequence(found);
}

function checkExpectedSequence(c: Candidate, _: IngestRules, tail: Tail): ApiError | undefined {
  const expected = c.scan.number(headers.expectedLastSeq);
  const last = tail.lastSequence();
  return expected === undefined || expected === last ? undefined : wrongLastSequence(last);
}

// ---- schedules ----

/** A zone that does not exist is an error; without the header there is none. */
function zoneOf(c: Candidate): Zone | undefined | ApiError {
  if (!c.scan.has(headers.scheduleTimeZone)) return undefined;
  return findZone(c.scan.text(headers.scheduleTimeZone)) ?? publishErrors.scheduleZone;
}

/** A schedule must be possible; it gets `Nats-Rollup: sub`, since a subject has one schedule. */
export function checkSchedule(c: Candidate, rules: IngestRules, tail: Tail): ApiError | undefined {
  const { scan } = c;
  if (c.sourced) return undefined;
  const error = checkPattern(c, tail);
  if (error !== undefined) return rules.allowSchedules ? error : publishErrors.schedulesDisabled;
  if (!c.isSchedule) return undefined;
  if (!rules.allowSchedules) return publishErrors.schedulesDisabled;
  const ttl = scan.text(headers.scheduleTtl);
  if (parseMessageTtl(ttl) === undefined) return publishErrors.scheduleTtl;
  const made = scan.text(headers.scheduleRollup);
  if (made !== '' && made !== 'sub') return publishErrors.scheduleRollup;
  if (ttl !== '' && !rules.allowTtl) return publishErrors.ttlDisabled;
  return checkTarget(c, rules) ?? addRollup(c);
}

function checkPattern(c: Candidate, tail: Tail): ApiError | undefined {
  const zone = zoneOf(c);
  if (zone instanceof Error) return zone;
  const now = tail.nowNs();
  const next = nextSchedule(c.scan.text(headers.schedule), zone, now, now);
  c.isSchedule = next !== undefined && next !== null;
  return next === undefined ? publishErrors.schedulePattern : undefined;
}

function checkTarget(c: Candidate, { subjects }: IngestRules): ApiError | undefined {
  const target = c.scan.text(headers.scheduleTarget);
  const source = c.scan.text(headers.scheduleSource);
  const inStream = (subject: string): boolean => subjects.some((s) => subjectsCollide(s, subject));
  if (target === '' || !isValidPublishSubject(target) || target === c.subject) {
    return publishErrors.scheduleTarget;
  }
  if (source !== '') {
    const same = source === target || source === c.subject;
    if (same || !isValidPublishSubject(source)) return publishErrors.scheduleSource;
  }
  if (!inStream(target)) return publishErrors.scheduleTarget;
  return source !== '' && !inStream(source) ? publishErrors.scheduleSource : undefined;
}

function addRollup(c: Candidate): ApiError | undefined {
  const rollup = c.scan.text(headers.rollup).toLowerCase();
  if (rollup === 'sub') return undefined;
  if (rollup !== '') return publishErrors.scheduleRollup;
  c.setHeader(withHeaderAdded(c.header, headerNames[headers.rollup]!, 'sub'));
  return undefined;
}

/** Clients may use `Nats-Schedule-Next` and `Nats-Scheduler` only to end a schedule. */
export function checkScheduler(c: Candidate, rules: IngestRules, tail: Tail): ApiError | undefined {
  const { scan } = c;
  if (c.sourced) return undefined;
  const scheduler = scan.text(headers.scheduler);
  if (scan.length(headers.scheduleNext) === 0) {
    return scheduler === '' ? undefined : publishErrors.scheduler;
  }
  if (scan.text(headers.scheduleNext) !== 'purge') return publishErrors.scheduler;
  if (scheduler === '' || scheduler === c.subject || !isValidPublishSubject(scheduler)) {
    return publishErrors.scheduler;
  }
  if (!rules.allowSchedules) return publishErrors.schedulesDisabled;
  const last = tail.lastMessage(scheduler);
  return last !== undefined && !isSchedule(last.header) ? publishErrors.scheduler : undefined;
}

/** When a stored schedule is due, in nanoseconds since 1970; undefined: it is none. */
export function scheduleOf(scan: HeaderScan, storedNs: bigint, nowNs: bigint): bigint | undefined {
  let zone: Zone | undefined;
  if (scan.has(headers.scheduleTimeZone)) {
    zone = findZone(scan.text(headers.scheduleTimeZone));
    if (zone === undefined) return undefined;
  }
  return nextSchedule(scan.text(headers.schedule), zone, storedNs, nowNs)?.atNs;
}

export function isSchedule(header: Buffer | undefined): boolean {
  if (header === undefined) return false;
  const name = `\r\n${headerNames[headers.schedule]}:`;
  const at = header.indexOf(name, 0, 'latin1');
  if (at < 0) return false;
  let start = at + name.length;
  while (header[start] === 0x20) start++;
  return header[start] !== 0x0d;
}

// ---- the rest ----

export function checkSource(c: Candidate): ApiError | undefined {
  const foreign = !c.sourced && c.scan.length(headers.streamSource) > 0;
  return foreign ? publishErrors.sourceHeader : undefined;
}

/** No error: the publisher gets the sequence of the first copy. */
function findDuplicate(c: Candidate, rules: IngestRules, tail: Tail): undefined {
  c.msgId = c.scan.text(headers.msgId);
  if (c.msgId !== '' && !rules.mirror && (rules.hasWindow || isOwnReply(c.reply)))
    c.duplicateOf = tail.duplicateOf(c.msgId);
  if (c.duplicateOf > 0 && (isAppended(c, rules) || isCopiedReleaseId(c.msgId, c.sentAs)))
    c.duplicateOf = 0;
}

/** A restore brings within seconds what was published over days, so equal ids do not mean that a message was sent twice. */
function isAppended({ sourced, scan }: Candidate, { name }: IngestRules): boolean {
  if (!sourced) return false;
  const [origin = ''] = scan.text(headers.streamSource).split(' ', 1);
  return isCarrierOf(name, utf8FromLatin1(origin));
}

export function checkLastMsgId(
  c: Candidate,
  _: IngestRules,
  { lastMsgId }: Tail,
): ApiError | undefined {
  const expected = c.scan.text(headers.expectedLastMsgId);
  return expected !== '' && expected !== lastMsgId ? wrongLastMsgId(lastMsgId) : undefined;
}

export function checkRollup(c: Candidate, { allowRollup }: IngestRules): ApiError | undefined {
  if (c.scan.length(headers.rollup) === 0) return undefined;
  if (!allowRollup && !c.sourced) return rollupFailed('rollup not permitted');
  const value = c.scan.text(headers.rollup).toLowerCase();
  if (value !== 'sub' && value !== 'all') {
    return rollupFailed(`rollup value invalid: ${goQuote(Buffer.from(value, 'latin1'))}`);
  }
  c.rollup = value;
  return undefined;
}

export function checkCounter(c: Candidate, rules: IngestRules, tail: Tail): ApiError | undefined {
  if (rules.allowCounter) {
    if (c.increment === undefined) return publishErrors.incrMissing;
    const error = applyCounter(c, tail.lastMessage(c.subject));
    if (error !== undefined) return error;
    if (c.headerSize + c.payload.length > tail.maxPayload) return publishErrors.tooLarge;
    return checkMaxSize(c, rules);
  }
  // A schedule's rollup may have made the header longer.
  return c.isSchedule ? checkMaxSize(c, rules) : undefined;
}

/** The TTL of the message; it may be raised to that of the markers. The last check before the store. */
export function checkTtl(c: Candidate, { minTtl }: IngestRules): ApiError | undefined {
  if (c.scan.length(headers.ttl) === 0) return undefined;
  const ttl = parseMessageTtl(c.scan.text(headers.ttl));
  if (ttl === undefined) return publishErrors.ttlInvalid;
  c.ttl = ttl;
  if (ttl > 0 && ttl < minTtl) {
    c.ttl = minTtl;
    const name = headerNames[headers.ttl]!;
    c.setHeader(withHeaderAdded(withoutHeader(c.header!, name), name, String(minTtl)));
  }
  return undefined;
}
