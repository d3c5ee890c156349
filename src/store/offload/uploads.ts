/**
 * Uploads the messages that no object covers: when they fill an object, when they have waited for `upload_after`, or when their
 * block is due to leave the disk. What to upload follows from the blocks and the listing alone, so a crash or a purge confuses nothing.
 * That is the job of the leader. stand-in.ts says when a follower does it.
 */

import { asBuffer } from '../../base/free-memory.ts';
import { secondsOf } from '../../base/nanos.ts';
import { nextBackoffMs } from '../../platform/backoff.ts';
import type { BlockView } from '../file/offload-store.ts';
import type { SequenceRange } from '../range-set.ts';
import { storeSizes } from '../sizes.ts';
import { StoredMsg } from '../stored-msg.ts';
import { dueBlocks, stepBytesOf } from './block-moves.ts';
import { newObjectKey } from './bucket-keys.ts';
import { type HistoryGuard, unconfirmedMs } from './history-guard.ts';
import { firstUncovered, isAccepted, type StreamObject } from './object-list.ts';
import type { OffloadContext } from './offload-context.ts';
import { StandIn } from './stand-in.ts';
import { checkUpload, objectsOfWhole } from './upload-checks.ts';
import { UploadFeed } from './upload-feed.ts';

interface Batch extends SequenceRange {
  last: number;
  /** An estimate, and the most that it can be. */
  bytes: number;
  bytesMax: number;
}

/** A replica that is being repaired may have wrong messages. It looks again after this time. */
const behindMs = 1000;

/** A server runs this many uploads, and this many conversions, at a time. One stream may use them all. */
export const parallel = 2;

const bytesFrom = (block: BlockView, first: number): number =>
  Math.round((block.bytes * block.countFrom(first)) / block.msgs);

export class Uploads {
  private readonly context: OffloadContext;
  private readonly standIn: StandIn;
  private isFollowing = false;
  private checking: Promise<void> | undefined;
  /** With the time at which each has begun. */
  private readonly underWay = new Map<SequenceRange, number>();
  private lastUploadMs = 0;
  /** Since when messages wait. Undefined before the first look, and Infinity while none do. */
  private waitingSinceMs: number | undefined;
  /** A failed upload may have arrived all the same, and a new leader does not know what the last one has uploaded. */
  private mustList = false;
  private pause = { ms: 0, untilMs: 0 };

  private readonly guard: HistoryGuard;
  /** A backup waits for the messages up to this sequence. */
  private urgentThrough = 0;
  /** The keys of the objects that are being written and read back. */
  private readonly writing = new Set<string>();
  /** Why the last object has failed its check, until another one passes. */
  private fault: string | undefined;

  constructor(context: OffloadContext, guard: HistoryGuard) {
    this.guard = guard;
    this.context = context;
    this.standIn = new StandIn(context);
  }

  /** The size of the messages that are only on disk. A follower knows that only of those that have to leave it. */
  get waitingBytes(): number {
    const { context } = this;
    let bytes = 0;
    for (const block of context.owner.role === 'leader'
      ? context.store.local.wholeBlocks()
      : dueBlocks(context)) {
      const first = this.firstWaiting(block, [], context.owner.role === 'leader');
      if (first > 0) bytes += bytesFrom(block, first);
    }
    return bytes;
  }

  get error(): string | undefined {
    if (this.context.owner.role !== 'leader') return this.standIn.error;
    return this.fault !== undefined &&
      this.context.owner.direction === 'bucket' &&
      this.waitingBytes > 0
      ? this.fault
      : undefined;
  }

  /** How long the last upload has taken, or one under way if that is longer. */
  get uploadMs(): number {
    const nowMs = this.context.host.clock.monotonicMs();
    return Math.max(this.lastUploadMs, nowMs - Math.min(nowMs, ...this.underWay.values()));
  }

  private get objectBytes(): number {
    return Math.min(storeSizes.objectBytes, stepBytesOf(this.context.owner));
  }

  /** It pauses, because an object has failed its check. */
  get isResting(): boolean {
    return this.pause.ms > 0;
  }

  /** A bucket that spoils what it gets must not be filled with more and more copies. */
  onCompared(isEqual: boolean): void {
    const { clock, rules } = this.context.host;
    const nowMs = clock.monotonicMs();
    if (!isEqual && nowMs < this.pause.untilMs) return;
    const ms = isEqual
      ? 0
      : nextBackoffMs({ first: 500, most: rules.sweepIntervalMs }, this.pause.ms);
    this.pause = { ms, untilMs: nowMs + ms };
  }

  /** Uploads one object if one is due, and resolves with the time until the next. Several calls may run at once. */
  async run(): Promise<number> {
    const { owner, objects, store } = this.context;
    if (owner.direction !== 'bucket') return Number.POSITIVE_INFINITY;
    await store.local.classify();
    if (owner.role !== 'leader') return this.follow();
    if (!objects.isKnown || this.mustList) await objects.refresh();
    this.mustList = false;
    await (this.checking ??= this.checkListed().finally(() => (this.checking = undefined)));
    this.guard.records.replaced.onCopied(objects.lastSequence);
    this.waitingSinceMs ??= await this.findWaitingSince();
    const batch = this.nextBatch();
    const waitMs = this.waitMsOf(batch);
    if (batch === undefined || waitMs > 0) return waitMs;
    return (await this.send(batch)) ? 0 : unconfirmedMs;
  }

  isUploaded(through: number): boolean {
    const { store, owner } = this.context;
    const mustBeChecked = owner.role === 'leader';
    return store.local
      .wholeBlocks()
      .every((block) => (this.firstWaiting(block, [], mustBeChecked) || through + 1) > through);
  }

  /** Uploads what waits up to a sequence. Resolves with whether nothing is left of that. */
  async hurry(through: number): Promise<boolean> {
    this.urgentThrough = Math.max(this.urgentThrough, through);
    await this.run();
    const isDone = this.isUploaded(through);
    if (!isDone && this.fault !== undefined) throw new Error(this.fault);
    return isDone;
  }

  /**
   * Checks the objects that a listing has lacked, and the newest of those that another process has uploaded. That process has read the
   * older ones back before it went on.
   */
  private async checkListed(): Promise<void> {
    const { context } = this;
    let passed = 0;
    for (const object of objectsOfWhole(context)) {
      if (this.writing.has(object.key)) continue;
      object.isChecked ||= object.isListed && passed >= parallel;
      if (object.isChecked) continue;
      const fault = await context.shared.uploads.run(
        () => checkUpload(context, object),
        context.signal,
      );
      if (fault === undefined) passed++;
      else this.onCompared(false);
    }
  }

  private async follow(): Promise<number> {
    this.mustList = true;
    this.waitingSinceMs = undefined;
    if (this.isFollowing) return Number.POSITIVE_INFINITY;
    this.isFollowing = true;
    try {
      return await this.standInIfDue();
    } finally {
      this.isFollowing = false;
    }
  }

  private async standInIfDue(): Promise<number> {
    const { owner, host } = this.context;
    const waitMs = await this.standIn.waitMs(() => this.firstDue());
    const batch = this.nextBatch();
    if (batch === undefined || waitMs > 0) return waitMs;
    const restMs =
      owner.role === 'behind' ? behindMs : this.pause.untilMs - host.clock.monotonicMs();
    if (restMs > 0) return restMs;
    if (!(await this.send(batch))) return unconfirmedMs;
    this.standIn.onUploaded(batch.first);
    return 0;
  }

  /** The first message that has to leave the disk and is not uploaded, or 0. */
  private firstDue(): number {
    const first = this.nextBatch()?.first ?? 0;
    return first <= (dueBlocks(this.context).at(-1)?.lastSequence ?? 0) ? first : 0;
  }

  /** Uploads messages of an offloaded block that no object of this history has. */
  async sendRange({ first, last }: SequenceRange, bytes: number): Promise<void> {
    await this.send({ first, last, bytes, bytesMax: bytes });
  }

  /** Resolves with false if this server may not write to the bucket now. */
  private async send(batch: Batch): Promise<boolean> {
    const { shared, host } = this.context;
    const sinceMs = this.waitingSinceMs;
    let isSent = false;
    const beganMs = host.clock.monotonicMs();
    this.underWay.set(batch, beganMs);
    if (this.nextBatch() === undefined) this.waitingSinceMs = Number.POSITIVE_INFINITY;
    try {
      isSent = await shared.uploads.run(() => this.upload(batch), this.context.signal);
      this.lastUploadMs = host.clock.monotonicMs() - beganMs;
      return isSent;
    } catch (error) {
      this.mustList = true;
      throw error;
    } finally {
      if (!isSent) this.waitingSinceMs = sinceMs;
      this.underWay.delete(batch);
    }
  }

  /** Only a start goes by the time of the message. In a mirror that lags, all messages would be overdue as they arrive. */
  private async findWaitingSince(): Promise<number> {
    const { store, host } = this.context;
    const first = this.nextBatch()?.first ?? 0;
    const msg = new StoredMsg();
    await store.heads.warm(first);
    if (store.heads.read(first, msg) !== 'ok') return Number.POSITIVE_INFINITY;
    return (
      host.clock.monotonicMs() -
      (host.clock.nowMs() - 1000 * (secondsOf(msg.timeHi, msg.timeLo) + 1))
    );
  }

  private waitMsOf(batch: Batch | undefined): number {
    const { clock, rules } = this.context.host;
    const nowMs = clock.monotonicMs();
    if (batch === undefined) return (this.waitingSinceMs = Number.POSITIVE_INFINITY);
    this.waitingSinceMs = Math.min(this.waitingSinceMs ?? nowMs, nowMs);
    const isDue =
      batch.bytes >= this.objectBytes || batch.first <= this.urgentThrough || this.firstDue() > 0;
    return Math.max(
      this.pause.untilMs - nowMs,
      isDue ? 0 : this.waitingSinceMs + rules.uploadAfterMs - nowMs,
    );
  }

  private firstWaiting(
    block: BlockView,
    claimed: readonly SequenceRange[],
    mustBeChecked = false,
  ): number {
    if (block.isOffloaded !== false) return 0;
    const { objects, owner, store } = this.context;
    // A leader has every message that its own group can have uploaded.
    const reach = owner.role === 'leader' ? store.lastSequence : Number.POSITIVE_INFINITY;
    const counts = (one: StreamObject): boolean =>
      isAccepted(one) && one.last <= reach && (one.isChecked || !mustBeChecked);
    return firstUncovered(
      block,
      (sequence) =>
        objects.covering(sequence).find(counts) ??
        claimed.find(({ first, last }) => first <= sequence && sequence <= last),
    );
  }

  /** The oldest messages that wait, as far as they follow each other. */
  private nextBatch(): Batch | undefined {
    const claimed = [...this.underWay.keys()];
    let batch: Batch | undefined;
    for (const block of this.context.store.local.wholeBlocks()) {
      if (block.msgs === 0) continue;
      const first = this.firstWaiting(block, claimed);
      if (batch !== undefined && (first !== block.firstSequence || batch.bytes >= this.objectBytes))
        break;
      if (first === 0) continue;
      batch ??= { first, last: 0, bytes: 0, bytesMax: 0 };
      batch.last = block.lastSequence;
      batch.bytes += bytesFrom(block, first);
      batch.bytesMax += block.bytes;
    }
    return batch;
  }

  private async upload(batch: Batch): Promise<boolean> {
    const { host, owner, store } = this.context;
    if (!(await this.guard.beforeUpload())) return false;
    const key = newObjectKey(owner.lineage, batch, host.random);
    // After a power cut, the sequences of messages that were not synced are used again.
    await store.makeDurable();
    this.writing.add(key);
    await this.put(key, batch).finally(() => this.writing.delete(key));
    return true;
  }

  private async put(key: string, batch: Batch): Promise<void> {
    const { context } = this;
    const { host, owner, objects, signal } = context;
    const job = {
      key,
      secret: host.rules.key,
      description: owner.describe(),
      bytesMax: batch.bytesMax,
    };
    const feed = new UploadFeed(context, batch, (last) =>
      this.guard.records.replaced.onCopied(last),
    );
    const uploaded = await host.jobs.upload(job, signal, feed.next);
    if (uploaded === undefined) return;
    const object = objects.add({ key, size: uploaded.size });
    object.isChecked = uploaded.isStored;
    object.secret = job.secret;
    const atMs = host.clock.monotonicMs();
    for (const { stubsNumber, chunks } of uploaded.isStored ? uploaded.stubs : []) {
      const { block, version } = feed.stubbed[stubsNumber]!;
      context.shared.stubs.add(block, { version, chunks: chunks.map(asBuffer), object, atMs });
    }
    this.fault = uploaded.isStored ? undefined : await checkUpload(context, object);
    this.onCompared(this.fault === undefined);
  }
}
