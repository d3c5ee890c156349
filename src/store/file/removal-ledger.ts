/**
 * Records the messages that an offloaded stream had and then removed. Only this evidence lets a sweep delete an object. A sequence
 * that the store has skipped, lost or never had does not get here, which is the difference from `tnatsd-gone.db`.
 *
 * The batch that removes messages has a note with their sequences. When the notes have grown, and at a clean shutdown, a file takes
 * their place. If notes or file are lost, objects stay in the bucket.
 */
import { HighwayKey, hashedContent, withHash } from '../../codec/highway-hash.ts';
import { readIfThere } from '../../platform/files/read-if-there.ts';
import type { StagedChange } from '../changes/staged-queue.ts';
import type { StagedStream } from '../changes/staged-stream.ts';
import { type CommitBatch, dispensableSuffix } from '../committer.ts';
import { ByteReader } from '../format/byte-reader.ts';
import { ByteWriter } from '../format/byte-writer.ts';
import { RangeSet, type SequenceRange } from '../range-set.ts';
import { storeSizes } from '../sizes.ts';
import type { RemovalReason } from '../stream-store.ts';
import type { StoreCore } from './store-core.ts';

const fileName = 'msgs/removed.tnatsd';
const noteOverheadBytes = 64;
const writer = new ByteWriter(256);

export interface RemovalWatcher {
  onRemoving(sequence: number, subject: string, reason: RemovalReason): void;
  /** All messages up to some sequence are being removed at once. */
  onCutting(): void;
}

export class RemovalLedger {
  removed = new RangeSet();
  /** It grows whenever sequences are added. */
  changes = 0;
  watcher: RemovalWatcher | undefined;
  private readonly core: StoreCore;
  private readonly stream: StagedStream;
  private readonly key: string;
  /** What the batch under way removes, one by one and from the front. */
  private going: { readonly single: RangeSet; readonly front: RangeSet } | undefined;
  private notesBytes = 0;
  /** Whether the next batch writes the file, and whether the batch under way does. */
  private isDue = false;
  private isSaving = false;

  constructor(core: StoreCore, stream: StagedStream) {
    this.core = core;
    this.stream = stream;
    this.key = `${core.parts.path}/removed${dispensableSuffix}`;
  }

  private get hashKey(): HighwayKey {
    return HighwayKey.from(`${this.core.parts.name}/${fileName}`);
  }

  /** Call it when the store is recovered, before anything is staged. Rejects with the error of the disk. */
  async open(): Promise<void> {
    const { parts, lastSequence } = this.core;
    const file = await readIfThere(parts.disk, `${parts.directory}/${fileName}`);
    const notes = parts.committer.takeNotes(this.key);
    const found = new RangeSet();
    for (const bytes of [file && hashedContent(this.hashKey, file), ...notes])
      if (bytes !== undefined) found.addAll(RangeSet.decode(new ByteReader(bytes, fileName)));
    // A repair brings messages back, and the sequences after a lost end are used again.
    const present = this.liveThrough(lastSequence);
    present.add(lastSequence + 1, Number.MAX_SAFE_INTEGER - 1);
    this.removed = RangeSet.of(present.missingOf(found));
    this.isDue = notes.length > 0 || !this.removed.hasAll(found);
  }

  /** Adds removals that another replica has recorded, except for ranges in which this store has a message or has not arrived yet. */
  learn(ranges: Iterable<SequenceRange>): void {
    const { core } = this;
    for (const { first, last } of this.removed.missingOf(ranges)) {
      if ((core.nextLive(first) || core.lastSequence + 1) <= last) continue;
      this.removed.add(first, last);
      this.isDue = true;
      this.changes++;
    }
  }

  /** Writes the file if it is behind. It never rejects. */
  async catchUp(): Promise<void> {
    this.isDue ||= this.notesBytes > 0;
    if (this.isDue && this.core.parts.committer.refusal === undefined)
      await this.stream.act().catch(() => {});
  }

  /** Hot. Call it after the queue has marked which changes the batch takes. */
  collect(batch: CommitBatch): void {
    const { config, parts } = this.core;
    this.isDue ||= this.notesBytes > Math.max(storeSizes.goneNotesBytes, 4 * this.removed.size);
    this.isSaving = this.isDue && parts.committer.refusal === undefined;
    if (this.isSaving) this.addFile(batch);
    this.going = undefined;
    if (config.mayHaveStubs !== true) return;
    const changes = this.stream.queue.upTo(this.stream.queue.collected);
    const single = this.findSingle(changes);
    const front = this.findFront(changes, single);
    if (single.size + front.size === 0) return;
    this.going = { single, front };
    this.addNote(batch, single);
    this.addNote(batch, front);
  }

  private addFile(batch: CommitBatch): void {
    const to = new ByteWriter();
    this.removed.encode(to);
    batch.replace(
      `${this.core.parts.path}/${fileName}`,
      Buffer.concat(withHash(this.hashKey, to.chunks())),
    );
    batch.voidNotes(this.key);
    this.notesBytes = 0;
    this.isDue = false;
  }

  private addNote(batch: CommitBatch, set: RangeSet): void {
    if (set.size === 0) return;
    set.encode(writer);
    const note = writer.take();
    this.notesBytes += note.length + noteOverheadBytes;
    // A purge on a full disk has only the journal's reserve. The file gets its removals when there is room.
    if (note.length < 1024 || this.core.parts.committer.refusal === undefined)
      batch.note(this.key, note);
    else this.isDue = true;
  }

  private findSingle(changes: readonly StagedChange[]): RangeSet {
    const single = new RangeSet();
    for (const { kind, sequence, subject, reason } of changes) {
      if (kind !== 'remove') continue;
      single.add(sequence);
      this.watcher?.onRemoving(sequence, subject, reason);
    }
    return single;
  }

  /** Cuts and purges of everything are actions, which name no messages. The result may include messages that a later batch removes. */
  private findFront(changes: readonly StagedChange[], single: RangeSet): RangeSet {
    if (!changes.some(({ kind }) => kind === 'action')) return new RangeSet();
    const { goneThrough } = this.stream;
    const all = this.liveThrough(goneThrough);
    for (const { kind, sequence } of changes)
      if (kind === 'message' && sequence <= goneThrough) all.add(sequence);
    if (!single.hasAll(all)) this.watcher?.onCutting();
    return all;
  }

  private liveThrough(through: number): RangeSet {
    const live = new RangeSet();
    for (const { msgs, firstSequence, lastSequence, deleted } of this.core.blocks) {
      if (msgs === 0) continue;
      if (firstSequence > through) break;
      const end = Math.min(through, lastSequence);
      let next = firstSequence;
      deleted?.ranges((first, last) => {
        if (first > next) live.add(next, Math.min(first - 1, end));
        next = last + 1;
        return next <= end;
      }, next);
      if (next <= end) live.add(next, end);
    }
    return live;
  }

  /** Hot. Call it when the batch is applied. */
  onCommitted(): void {
    const { going, removed } = this;
    this.isSaving = false;
    if (going === undefined) return;
    const end = this.core.firstSequence - 1;
    removed.addAll(going.single);
    for (const { first, last } of going.front)
      if (first <= end) removed.add(first, Math.min(last, end));
    this.going = undefined;
    this.changes++;
  }

  onFailed(): void {
    this.isDue ||= this.isSaving;
  }
}
