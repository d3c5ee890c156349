/**
 * The timers of a stream: messages expire by age or TTL, subjects get their markers, and schedules produce messages. The store says
 * when something is due. Work is done in pieces: what one call leaves is done after the commit of what it staged.
 */

import { setNanosFromBigInt } from '../../base/nanos.ts';
import { afterWallTime, certainMs, type Timer } from '../../platform/clock.ts';
import { turnsOfAccount } from '../../platform/work-turns.ts';
import { StoredMsg } from '../../store/stored-msg.ts';
import type { DueSchedule } from '../../store/stream-store.ts';
import { certainNs } from './expiry-time.ts';
import type { IngestContext } from './ingest-context.ts';
import { markerOf } from './marker-msg.ts';
import { produce, readSchedule } from './scheduled-msg.ts';
import { settledSoon } from './settled-soon.ts';
import type { StreamContext, StreamPart } from './stream-context.ts';

type StreamView = Pick<
  StreamContext,
  'account' | 'host' | 'name' | 'store' | 'replica' | 'leads' | 'closed' | 'publishInternal'
>;
type IngestView = Pick<IngestContext, 'rules' | 'dedupe'>;

/** The shortest time between expiries, so that messages that expire one by one are committed in batches. */
const expiryGapMs = 100;
/** How soon a replica checks again while it waits for its leader to decide what has expired. */
const expiryRetryMs = 250;
const scheduleGapMs = 20;
/** A schedule that is due already, or soon, waits so long, as in nats-server. */
const scheduleDelayMs = 250;
const msgIdsGapMs = 1000;
const msgIdsPerPiece = 4096;
const timerMaxMs = 3_600_000;
const schedulesPerPiece = 256;

/** A timer that is moved only when something is due earlier. */
class Alarm {
  private readonly stream: StreamView;
  private readonly gapMs: number;
  private readonly delayMs: number;
  private readonly run: () => void;
  private timer: Timer | undefined;
  private dueMs = Number.POSITIVE_INFINITY;
  private lastRunMs = 0;

  /** Runs are at least `gapMs` apart, and at least `delayMs` from now. */
  constructor(stream: StreamView, gapMs: number, delayMs: number, run: () => void) {
    this.stream = stream;
    this.gapMs = gapMs;
    this.delayMs = delayMs;
    this.run = run;
  }

  /** Something is due at this time of the wall clock; Infinity: nothing is. */
  set(dueMs: number): void {
    if (dueMs === Number.POSITIVE_INFINITY) this.clear();
    if (dueMs >= this.dueMs) return;
    this.timer?.clear();
    this.dueMs = dueMs;
    const { clock, timers } = this.stream.host;
    const nowMs = certainMs(clock);
    // The clock may have been put back since.
    const earliest = Math.max(dueMs, Math.min(this.lastRunMs, nowMs) + this.gapMs);
    const delay = Math.min(Math.max(earliest - nowMs, this.delayMs), timerMaxMs);
    const ring = (): void => {
      this.timer = undefined;
      this.dueMs = Number.POSITIVE_INFINITY;
      this.lastRunMs = certainMs(clock);
      this.run();
    };
    this.timer = afterWallTime(timers, Math.ceil(delay), ring, dueMs <= nowMs);
  }

  clear(): void {
    this.timer?.clear();
    this.timer = undefined;
    this.dueMs = Number.POSITIVE_INFINITY;
  }
}

export class StreamTimers implements StreamPart {
  private readonly ingest: IngestView;
  private readonly stream: StreamView;
  private readonly expiry: Alarm;
  private readonly schedules: Alarm;
  private readonly msgIds: Alarm;
  private markers: string[] = [];
  /** The last call of `expire` left something. */
  private expiring = false;
  private producing = false;
  /** The total number of failed commits. */
  private failures = 0;
  private isStarted = false;
  private readonly time = { hi: 0, lo: 0 };
  private readonly read = new StoredMsg();

  constructor(stream: StreamView, ingest: IngestView) {
    this.ingest = ingest;
    this.stream = stream;
    this.expiry = new Alarm(stream, expiryGapMs, 1, () => this.expire());
    this.schedules = new Alarm(
      stream,
      scheduleGapMs,
      scheduleDelayMs,
      () => void this.runSchedules(),
    );
    this.msgIds = new Alarm(stream, msgIdsGapMs, 1, () => void this.forgetMsgIds());
  }

  start(): void {
    this.isStarted = true;
    this.arm();
  }

  onMarkerDue(subject: string): void {
    this.markers.push(subject);
  }

  onCommitted(): void {
    if (this.markers.length > 0) this.publishMarkers();
    if (this.expiring) this.expire();
    else this.arm();
  }

  onFailed(): void {
    this.failures++;
    this.expiring = false;
    this.arm();
  }

  onConfig(): void {
    this.arm();
  }

  onClockSet(): void {
    this.expiring = false;
    this.stop();
    if (this.isStarted) this.arm();
  }

  stop(): void {
    this.expiry.clear();
    this.schedules.clear();
    this.msgIds.clear();
  }

  private arm(): void {
    const { ingest } = this;
    const { store, closed, host } = this.stream;
    // Nothing is due until the time is known, which `onClockSet` announces.
    if (closed || host.clock.doubtMs === Number.POSITIVE_INFINITY) return;
    this.expiry.set(store.nextExpiryMs());
    this.msgIds.set(ingest.dedupe.nextExpiryMs);
    if (ingest.rules.allowSchedules && !this.producing) this.schedules.set(store.nextScheduleMs());
  }

  /** The latest time that has certainly been reached. */
  private readTime(): bigint {
    const ns = certainNs(this.stream.host.clock);
    setNanosFromBigInt(this.time, ns);
    return ns;
  }

  private async forgetMsgIds(): Promise<void> {
    const { stream, ingest } = this;
    while (!stream.closed) {
      const nowMs = certainMs(stream.host.clock);
      const dueMs = ingest.dedupe.expire(nowMs, msgIdsPerPiece);
      if (dueMs > nowMs) return this.msgIds.set(dueMs);
      await turnsOfAccount(stream.account).next();
    }
  }

  /** `isAfterLoad`: if nothing expires now, the timer takes over, so that a block which cannot be read is not tried without pause. */
  private expire(isAfterLoad = false): void {
    const { store, closed, replica, leads, account } = this.stream;
    if (closed) return;
    // In a cluster a stream that has not joined its group yet may have an old configuration.
    const isCurrent = replica?.config.expiresByClock ?? (leads || !account.js.isClustered);
    // Behind a long change, expired messages would only pile up and hold up publishers.
    if (!isCurrent || store.isLagging) {
      this.expiring = false;
      this.expiry.set(certainMs(account.host.clock) + expiryRetryMs);
      return;
    }
    this.readTime();
    const before = store.stagedCount;
    const more = store.expire(this.time.hi, this.time.lo);
    // If nothing was staged, there is no commit after which to continue.
    const hasStaged = store.stagedCount > before;
    this.expiring = more && hasStaged;
    if (this.expiring) return;
    if (hasStaged || !isAfterLoad) void this.expireWhenLoaded();
    this.arm();
  }

  private async expireWhenLoaded(): Promise<void> {
    const hasLoaded = await this.stream.store.loadedForExpiry?.();
    const isTimeKnown = this.stream.host.clock.doubtMs !== Number.POSITIVE_INFINITY;
    if (hasLoaded === true && isTimeKnown && !this.expiring) this.expire(true);
  }

  /** Publishes a marker for each subject whose last message has expired. */
  private publishMarkers(): void {
    const { markers, stream, ingest } = this;
    this.markers = [];
    for (const subject of markers)
      stream.publishInternal(markerOf(subject, ingest.rules.markerTtlNs));
  }

  // ---- schedules ----

  private async runSchedules(): Promise<void> {
    if (this.producing || this.stream.closed) return;
    this.producing = true;
    try {
      let hasMore = true;
      while (hasMore) hasMore = await this.runSomeSchedules();
    } catch (error) {
      this.stream.account.js.warnOfLimits(
        `JetStream schedules of stream '${this.stream.account.name} > ${this.stream.name}': ${(error as Error).message}`,
        'error',
      );
    }
    this.producing = false;
    this.arm();
  }

  /** True: more may be due, and this is their turn. A failed commit makes its schedules due again, so they wait for the timer. */
  private async runSomeSchedules(): Promise<boolean> {
    const { stream, failures } = this;
    this.readTime();
    const due = stream.store.dueSchedules(this.time.hi, this.time.lo, schedulesPerPiece);
    const ordered = [...due].sort((a, b) => a.sequence - b.sequence);
    let error: Error | undefined;
    for (const schedule of ordered)
      await this.runSchedule(schedule).catch((failed: Error) => (error = failed));
    if (error !== undefined) {
      // Those that could not be read are due again, but the others must have ended before that.
      await stream.store.settled();
      stream.store.releaseSchedules();
      throw error;
    }
    if (due.length < schedulesPerPiece) return false;
    await settledSoon(stream);
    await turnsOfAccount(stream.account).next();
    const isTimeKnown = stream.host.clock.doubtMs !== Number.POSITIVE_INFINITY;
    const isLeader = stream.replica?.group.leads !== false;
    return isLeader && !stream.closed && isTimeKnown && this.failures === failures;
  }

  /** Produces the message of one schedule; what is on disk is waited for. */
  private async runSchedule({ sequence, subject }: DueSchedule): Promise<void> {
    const { stream, read } = this;
    const found = await this.load(() => stream.store.read(sequence, read), sequence);
    if (!found || stream.closed) return;
    const spec = readSchedule(read.header(), this.readTime(), stream.host.clock);
    if (spec === undefined) return;
    let content = copyOf(read);
    if (spec.source !== '') {
      const { source } = spec;
      const there = await this.load(() => stream.store.readLast(source, read), 0, source);
      if (stream.closed) return;
      if (there) content = copyOf(read);
    }
    const made = produce(spec, subject, content.header, content.payload);
    stream.publishInternal({ ...made, ...anywhere });
  }

  private async load(poll: () => string, sequence: number, subject = ''): Promise<boolean> {
    const { store } = this.stream;
    let result = poll();
    while (result === 'cold') {
      await (subject === '' ? store.warm(sequence) : store.warmLast(subject));
      if (this.stream.closed) return false;
      result = poll();
    }
    return result === 'ok';
  }
}

const anywhere = { sequence: 0, timeHi: 0, timeLo: 0 };

function copyOf(msg: StoredMsg): { header: Buffer | undefined; payload: Buffer } {
  const header = msg.header();
  return { header: header && Buffer.from(header), payload: Buffer.from(msg.payload()) };
}
