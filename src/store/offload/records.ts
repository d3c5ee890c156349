/**
 * Copies the store's ledger of removals to the bucket, as a record (record-format.ts), and adds the records of other replicas to the
 * ledger. So a replica that was filled after a removal gets the evidence too. The leader keeps one record up to date. Another replica
 * writes one only if the bucket would otherwise miss what it knows.
 */
import { errorText } from '../../base/error-text.ts';
import { eachInPieces, inTurns } from '../../platform/work-turns.ts';
import { RangeSet, type SequenceRange } from '../range-set.ts';
import { BadObjectError, describeFault } from './bad-object.ts';
import { type ListedRecord, newRecordKey } from './bucket-keys.ts';
import { isStoredAs } from './download.ts';
import type { OffloadContext } from './offload-context.ts';
import { downloadRecord, encodeRecord, type HistoryRecord } from './record-format.ts';
import { ReplacedValues } from './replaced-values.ts';

/** The longest pause between two records, unless they are large. */
const pauseMsMax = 60_000;
/** Records of more than `smallBytes` are written at no more than this rate. */
const bytesPerMs = 20;
const smallBytes = 256 << 10;
/** A ledger with more ranges forgets those that no object has any more. */
const rangesMin = 10_000;

export interface PreparedRecord {
  readonly key: string;
  readonly record: HistoryRecord;
  readonly bytes: Buffer;
  /** `RemovalLedger.changes` at that time. */
  readonly changes: number;
}

export class Records {
  readonly replaced: ReplacedValues;
  private readonly context: OffloadContext;
  /** What each record in the bucket has as removed. It is empty for one that is outdated or cannot be read. */
  private known = new Map<string, RangeSet>();
  private written: (PreparedRecord & { readonly atMs: number }) | undefined;
  /** A removal that a follower has missed in the records, and since when. */
  private awaited = { sequence: 0, sinceMs: 0 };
  /** It has read a record since it wrote its own. */
  private hasMerged = false;
  private rangesMax = rangesMin;

  constructor(context: OffloadContext) {
    this.context = context;
    this.replaced = new ReplacedValues(context.store);
    context.store.ledger.watcher = this.replaced;
  }

  /** The record that this server has written last, while the bucket has it. */
  get own(): HistoryRecord | undefined {
    const { written } = this;
    return written && this.known.has(written.key) ? written.record : undefined;
  }

  /** Reads the new ones. Resolves with false if one says that a message was removed which this store has. */
  async merge(listed: readonly ListedRecord[]): Promise<boolean> {
    const { store } = this.context;
    const known = new Map<string, RangeSet>();
    for (const one of listed) {
      const removed = this.known.get(one.key) ?? (await this.read(one));
      if (removed === undefined) continue;
      known.set(one.key, removed);
      if (this.known.has(one.key)) continue;
      const ranges = [...removed];
      let isRefuted = removed.last > store.lastSequence;
      await inTurns(
        store.turns,
        eachInPieces(ranges, 5000, (range) => {
          isRefuted ||= store.hasAny(range);
        }),
      );
      if (isRefuted) return false;
      await inTurns(
        store.turns,
        eachInPieces(ranges, 5000, (range) => store.ledger.learn([range])),
      );
      this.hasMerged = true;
    }
    this.known = known;
    return true;
  }

  /** Resolves with undefined if it has just been replaced. */
  private async read(listed: ListedRecord): Promise<RangeSet | undefined> {
    const { host, signal } = this.context;
    try {
      return (await downloadRecord(host.bucket, listed, host.rules, signal)).removed;
    } catch (error) {
      if (describeFault(listed.key, error) === undefined) throw error;
      return error instanceof BadObjectError ? new RangeSet() : undefined;
    }
  }

  /** Whether a new record would say something else about the stream, or would replace several. */
  get isOutdated(): boolean {
    const { store, owner } = this.context;
    const { own } = this;
    return (
      own === undefined ||
      this.hasMerged ||
      (own.replaced.size > 0 && owner.direction === 'disk') ||
      this.written?.changes !== store.ledger.changes ||
      own.lineage !== owner.lineage ||
      own.description !== owner.describe().toString()
    );
  }

  /** The time until the next record may be written. One that comes before an upload waits only if records are large. */
  restMs(isBeforeUpload: boolean): number {
    const { clock, rules } = this.context.host;
    const { written } = this;
    if (written === undefined) return 0;
    const leastMs = isBeforeUpload ? 0 : Math.min(pauseMsMax, rules.sweepIntervalMs / 10);
    const pauseMs = Math.max(leastMs, (written.bytes.length - smallBytes) / bytesPerMs);
    return written.atMs + pauseMs - clock.monotonicMs();
  }

  /** The removals that are in no record which this server has seen. */
  unrecorded(): Iterable<SequenceRange> {
    let ranges: Iterable<SequenceRange> = this.context.store.ledger.removed;
    for (const removed of this.known.values())
      if (removed.size > 0) ranges = removed.missingOf(ranges);
    return ranges;
  }

  /** The first of them that an object may have, or 0. */
  get firstUnrecorded(): number {
    for (const range of this.unrecorded())
      if (this.context.objects.hasAny(range)) return range.first;
    return 0;
  }

  /** A follower calls this once in each sweep. True: the leader has had the time to record a removal, and has not. */
  isLeftOut(): boolean {
    const { clock, rules } = this.context.host;
    const [sequence, nowMs] = [this.firstUnrecorded, clock.monotonicMs()];
    if (sequence !== this.awaited.sequence) this.awaited = { sequence, sinceMs: nowMs };
    return sequence > 0 && nowMs - this.awaited.sinceMs > rules.sweepIntervalMs / 2;
  }

  /** Bounds the memory of the ledger. To forget evidence is always safe. */
  prune(): void {
    const {
      objects,
      store: { ledger },
    } = this.context;
    const { lastSequence } = objects;
    this.replaced.needed(lastSequence);
    if (ledger.removed.size < this.rangesMax) return;
    const kept = new RangeSet();
    for (const range of ledger.removed)
      if (range.last > lastSequence || objects.hasAny(range)) kept.add(range.first, range.last);
    ledger.removed = kept;
    this.rangesMax = Math.max(rangesMin, 2 * kept.size);
  }

  prepare(): PreparedRecord {
    const { host, owner, objects, store } = this.context;
    const { ledger } = store;
    const uploaded = Math.min(objects.lastSequence, store.lastSequence);
    const record = {
      lineage: owner.lineage,
      description: owner.describe().toString(),
      writtenMs: Math.floor(host.clock.nowMs()),
      first: store.firstSequence,
      last: store.lastSequence,
      uploaded,
      messages: store.msgs,
      removed: ledger.removed.copy(),
      replaced: owner.direction === 'disk' ? new RangeSet() : this.replaced.needed(uploaded),
    };
    const key = newRecordKey(record.lineage, record.last, host.random);
    return {
      key,
      record,
      bytes: encodeRecord(key, host.rules.key, record),
      changes: ledger.changes,
    };
  }

  /** Writes a record and reads it back. Then a leader deletes those that it has merged, and a follower its own earlier one. */
  async write(prepared: PreparedRecord): Promise<void> {
    const { host, owner, store, signal } = this.context;
    const outdated = [...this.known.keys()].filter(
      (key) => key !== prepared.key && (owner.role === 'leader' || key === this.written?.key),
    );
    const { key, bytes, record } = prepared;
    // A power cut must not bring the messages back.
    await store.makeDurable();
    await this.put(key, bytes);
    this.written = { ...prepared, atMs: host.clock.monotonicMs() };
    this.hasMerged = false;
    for (const one of outdated) this.known.set(one, new RangeSet());
    this.known.set(key, record.removed);
    await this.delete(outdated).catch(
      (error: unknown) =>
        // Uploads must go on with an access key that may not delete.
        signal.aborted || owner.warn(`an outdated record cannot be deleted: ${errorText(error)}`),
    );
  }

  private async put(key: string, bytes: Buffer): Promise<void> {
    const { host, signal } = this.context;
    // If only the response was lost, the record counts.
    const failure = await host.bucket.put(key, bytes, signal).catch((error: Error) => error);
    if (await isStoredAs(host.bucket, key, bytes, signal)) return;
    if (failure) throw failure;
    await host.bucket.delete(key, signal);
    throw new Error(
      `the record ${key} is missing or altered, although the bucket has confirmed it`,
    );
  }

  private async delete(keys: readonly string[]): Promise<void> {
    const { host, signal } = this.context;
    for (const key of keys) {
      await host.bucket.delete(key, signal);
      this.known.delete(key);
    }
  }
}
