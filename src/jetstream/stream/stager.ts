/**
 * Stages validated messages, with everything that belongs in the same commit: rollups, schedules, the message ids,
 * and the copy that is republished. It also tracks the staged end of the stream.
 */

import { nanosToBigInt, nanosWithin, secondsOf, setNanosFromBigInt } from '../../base/nanos.ts';
import { rfc3339Of } from '../../base/rfc3339.ts';
import { blockWith } from '../../deliver/sender-headers.ts';
import { StoredMsg } from '../../store/stored-msg.ts';
import type { BatchPlace, NewMsg } from '../../store/stream-store.ts';
import { isClosedDestination } from '../../subject/reserved-destination.ts';
import { isValidPublishSubject } from '../../subject/validate.ts';
import { type Candidate, emptyPayload } from './candidate.ts';
import { DiscardStreak } from './discard-streak.ts';
import type { HeaderScan } from './header-scan.ts';
import { headerBits, headers } from './header-scan.ts';
import type { Place } from './ingest-clock.ts';
import type { IngestContext } from './ingest-context.ts';
import { transformed } from './ingest-rules.ts';
import { ColdRead, type LastMessage, scheduleOf } from './publish-checks.ts';
import { replyKinds } from './reply-queue.ts';
import { reportRounding } from './schedule-rounding.ts';

type IngestView = Pick<
  IngestContext,
  'stream' | 'rules' | 'responses' | 'clock' | 'dedupe' | 'lastMsgId'
>;

/** The message to stage. One object is reused for all messages. */
export class StagedMsg implements NewMsg {
  subject = '';
  header: Buffer | undefined = undefined;
  payload: Buffer = emptyPayload;
  timeHi = 0;
  timeLo = 0;
  expiresSeconds = 0;
  scheduleHi = 0;
  scheduleLo = 0;
  sequence = 0;
  apart = false;
  isStub = false;
  sentAs = '';
  sourced = false;
  expectsMsgId = false;
  batch: BatchPlace | undefined = undefined;

  /** Resets the object for a message without special properties. Its time is kept. */
  setPlain(subject: string, header: Buffer | undefined, payload: Buffer): void {
    this.subject = subject;
    this.header = header;
    this.payload = payload;
    this.expiresSeconds = 0;
    this.scheduleHi = 0;
    this.scheduleLo = 0;
    this.sequence = 0;
    this.apart = false;
    this.isStub = false;
    this.sentAs = '';
    this.sourced = false;
    this.expectsMsgId = false;
    this.batch = undefined;
  }

  /** When it expires, and when it is due as a schedule. */
  setTimes(ttl: number, scan: HeaderScan, { rules, clock, stream }: IngestView): void {
    this.expiresSeconds = expiryOf(ttl, this.timeHi, this.timeLo);
    if (!rules.allowSchedules || !scan.has(headers.schedule)) return;
    const storedNs = nanosToBigInt(this.timeHi, this.timeLo);
    const next = scheduleOf(scan, storedNs, clock.nowNs());
    if (next === undefined) return;
    reportRounding(stream.host.clock, scan.text(headers.schedule), storedNs, next);
    setNanosFromBigInt(scheduleHalves, next);
    this.scheduleHi = scheduleHalves.hi;
    this.scheduleLo = scheduleHalves.lo;
  }
}

interface RememberedMsg extends LastMessage {
  readonly sequence: number;
}

/** Stands for a message that cannot be read, so that no counter restarts from zero because of it. */
const damagedMsg: LastMessage = { header: undefined, payload: emptyPayload };
/** Seconds since 1970 as far as they go in 32 bits: the year 2106. */
const expiryMax = 0xffff_ffff;
/** A message with one of these headers may remove others. */
const removingBits = headerBits.rollup | headerBits.scheduleNext;
const scheduleHalves = { hi: 0, lo: 0 };

export class Stager {
  readonly discards = new DiscardStreak();
  readonly msg = new StagedMsg();
  private readonly ingest: IngestView;
  private readonly read = new StoredMsg();
  /** Last messages by subject that are staged, where counters or schedules need their content. */
  private readonly staged = new Map<string, RememberedMsg>();
  /** The subjects with a rollup in the newest commit batch that has any. */
  private rolledUp:
    | { readonly applied: Promise<unknown>; readonly subjects: Set<string> }
    | undefined;

  constructor(ingest: IngestView) {
    this.ingest = ingest;
  }

  /** For a message without interest: its sequence is used up, and nothing is stored. */
  skip(c: Candidate, place: Place): void {
    const { ingest, msg } = this;
    const { store, replica, host } = ingest.stream;
    if (replica !== undefined) {
      // The other members need its id, its rollup and its place in a batch all the same.
      this.stage(c, place);
      store.stageRemove(store.stagedLastSequence, 'ack');
      this.discards.note(store.stagedLastSequence, host.clock.nowMs());
      return;
    }
    ingest.clock.stamp(place, msg);
    const sequence = place.sequence > 0 ? place.sequence : store.stagedLastSequence + 1;
    store.stageSkip(sequence, msg.timeHi, msg.timeLo);
    this.discards.note(sequence, host.clock.nowMs());
    this.finish(c, sequence, 0);
  }

  /** Call it before `stage`. The copy that is republished names the message before it, so this may throw ColdRead. */
  prepare({ subject }: Candidate): void {
    if (this.ingest.rules.republish === undefined) return;
    if (this.ingest.stream.store.stagedSubjectSequence(subject) === undefined)
      throw new ColdRead(0, subject);
  }

  /** `isAlone`: the caller stages nothing else that must be in the same commit batch. */
  stage(c: Candidate, place: Place, isAlone = false): void {
    const { msg, ingest } = this;
    const { rules } = ingest;
    const { store } = ingest.stream;
    const { found } = c.scan;
    const republishAs = rules.republish && this.republishSubject(c.subject);
    const before = republishAs === undefined ? 0 : (store.stagedSubjectSequence(c.subject) ?? 0);
    if (place.sequence > 0) this.skipThrough(place.sequence - 1);
    ingest.clock.stamp(place, msg);
    msg.setPlain(c.subject, c.header, c.payload);
    if (c.ttl !== 0 || found & headerBits.schedule) msg.setTimes(c.ttl, c.scan, ingest);
    msg.sequence = place.sequence;
    msg.apart = isAlone && (found & removingBits) === 0;
    msg.sentAs = c.sentAs;
    msg.sourced = rules.mirror;
    msg.expectsMsgId = (found & headerBits.expectedLastMsgId) !== 0;
    msg.batch = c.batch;
    const emptied = c.rollup === 'all' && this.rollsUp ? this.purgeAll() : undefined;
    const sequence = store.stage(msg);
    if (emptied !== undefined) ingest.responses.deferFrom(sequence, emptied);
    if (rules.allowCounter || rules.allowSchedules) {
      // Only a counter's payload is needed, and the checks have made that.
      const payload = rules.allowCounter ? c.payload : emptyPayload;
      this.staged.set(c.subject, { sequence, header: c.header && Buffer.from(c.header), payload });
    }
    if (republishAs !== undefined) this.republish(c, sequence, republishAs, before);
    this.finish(c, sequence, 1);
  }

  /** Skips the sequences that a mirror's origin does not have. */
  private skipThrough(sequence: number): void {
    const { store } = this.ingest.stream;
    store.stageSkip(sequence, store.stagedLastTimeHi, store.stagedLastTimeLo);
  }

  private finish(c: Candidate, sequence: number, keep: number): void {
    const { ingest } = this;
    ingest.lastMsgId = c.msgId;
    if (c.msgId !== '') ingest.dedupe.add(c.msgId, sequence, ingest.clock.nowMs);
    if (c.scan.found & removingBits && this.rollsUp) this.rollUp(c, sequence, keep);
    ingest.responses.ack(c, replyKinds.ack, sequence);
  }

  // ---- rollups ----

  /** In a replicated stream every member does that when it applies the message. */
  private get rollsUp(): boolean {
    return this.ingest.rules.allowRollup && this.ingest.stream.replica === undefined;
  }

  /** Removes the messages that the rollup replaces. `keep` is the rollup itself, if it was stored. */
  private rollUp(c: Candidate, sequence: number, keep: number): void {
    if (c.rollup === 'sub') this.rollUpSubject(c.subject, sequence, keep);
    else if (c.rollup === 'all' && keep === 0) this.purge('', sequence, 0);
    const ended = endedSchedule(c.scan);
    if (ended !== '') this.purge(ended, sequence, 0);
  }

  private rollUpSubject(subject: string, sequence: number, keep: number): void {
    const { stream, responses } = this.ingest;
    const applied = keep === 1 ? stream.store.stageRollup?.(subject) : undefined;
    if (applied === undefined) {
      this.purge(subject, sequence, keep);
      return;
    }
    if (applied !== this.rolledUp?.applied) this.rolledUp = { applied, subjects: new Set() };
    // Consumers hear of a subject once for each commit batch.
    if (this.rolledUp.subjects.has(subject)) return;
    this.rolledUp.subjects.add(subject);
    const notified = applied.then(() => stream.afterPurge({ filter: subject, below: 0, keep }));
    responses.deferFrom(sequence, notified);
  }

  /** Before the message is staged: a store that is to be empty need not look at its messages. */
  private purgeAll(): Promise<number> {
    return this.ingest.stream.purge({ filter: '', below: 0, keep: 0, isRollup: true });
  }

  private purge(filter: string, sequence: number, keep: number): void {
    const { stream, responses } = this.ingest;
    responses.deferFrom(sequence, stream.purge({ filter, below: 0, keep, isRollup: true }));
  }

  // ---- republish ----

  private republishSubject(subject: string): string | undefined {
    const to = transformed(this.ingest.rules.republish!, subject);
    return to !== undefined && to !== '' && isValidPublishSubject(to) && !isClosedDestination(to)
      ? to
      : undefined;
  }

  private republish(c: Candidate, sequence: number, to: string, before: number): void {
    const { msg } = this;
    const { rules } = this.ingest;
    const { timeHi: hi, timeLo: lo } = msg;
    const time = rfc3339Of(secondsOf(hi, lo), nanosWithin(hi, lo));
    let lines =
      `Nats-Stream: ${rules.name}\r\nNats-Subject: ${c.subject}\r\nNats-Sequence: ${sequence}\r\n` +
      `Nats-Time-Stamp: ${time}\r\nNats-Last-Sequence: ${before}\r\n`;
    if (rules.republishHeadersOnly) lines += `Nats-Msg-Size: ${c.payload.length}\r\n`;
    const first =
      c.header === undefined ? 'NATS/1.0\r\n' : c.header.latin1Slice(0, c.header.length - 2);
    const block = `${first}${lines}\r\n`;
    // A schedule or a dead letter repeats headers that another leader has stored.
    const { doubtsStoredSenders } = this.ingest.stream.host.deliverer;
    const header = Buffer.from(doubtsStoredSenders ? blockWith(block, '') : block, 'latin1');
    const body = rules.republishHeadersOnly ? header : Buffer.concat([header, c.payload]);
    const { queue } = this.ingest.responses;
    queue.message(replyKinds.message, sequence, sequence, to, body, header.length);
  }

  // ---- the end of the stream ----

  /** The last message of a literal subject, staged ones included. Throws ColdRead. */
  lastMessage(subject: string): LastMessage | undefined {
    const { store } = this.ingest.stream;
    const sequence = store.stagedMatch(subject);
    if (sequence === undefined) throw new ColdRead(0, subject);
    if (sequence === 0) return undefined;
    const staged = this.staged.get(subject);
    if (staged?.sequence === sequence) return staged;
    const { read } = this;
    switch (store.read(sequence, read)) {
      case 'ok':
        return { header: read.header(), payload: read.payload() };
      case 'cold':
        throw new ColdRead(sequence);
      case 'none':
        return undefined;
      default:
        return damagedMsg;
    }
  }

  onCommitted(durable: number): void {
    for (const [subject, { sequence }] of this.staged) {
      if (sequence <= durable) this.staged.delete(subject);
    }
  }

  onFailed(): void {
    this.staged.clear();
  }
}

/** The subject of the schedule that ends with this message; empty: none. */
export function endedSchedule(scan: HeaderScan): string {
  const ends = scan.has(headers.scheduleNext) && scan.text(headers.scheduleNext) === 'purge';
  return ends ? scan.text(headers.scheduler) : '';
}

/** As NewMsg.expiresSeconds, of a TTL that begins at this time. */
function expiryOf(ttl: number, hi: number, lo: number): number {
  if (ttl <= 0) return ttl;
  return Math.min(secondsOf(hi, lo) + ttl, expiryMax);
}
