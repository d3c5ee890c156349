/**
 * Records the removals that have no tombstone, those by limits and by age, so that a start reads them and need not work
 * them out again.
 *
 * Each batch has a note in the journal with the sequences that it removes in this way. When the notes have grown, and at a
 * clean shutdown, `tnatsd-gone.db` (gone-file.ts) takes their place.
 */
import type { StagedStream } from '../changes/staged-stream.ts';
import type { CommitBatch } from '../committer.ts';
import { ByteWriter } from '../format/byte-writer.ts';
import { storeNames } from '../format/meta-files.ts';
import { storeSizes } from '../sizes.ts';
import type { StoreConfig } from '../stream-store.ts';
import {
  encodeGone,
  type GoneMessages,
  goneName,
  goneNotesKey,
  onlyFrontGoes,
} from './gone-file.ts';
import type { StoreCore } from './store-core.ts';

/** The cost of a note beyond its content, in the journal and in memory. */
const noteOverheadBytes = 64;

/** Describes the contents of the file and the notes. */
interface Recorded {
  /** How many sequences the file has as gone. */
  gaps: number;
  fileBytes: number;
  notesBytes: number;
}

const writer = new ByteWriter(256);

export class GoneKeeper {
  private readonly core: StoreCore;
  private readonly stream: StagedStream;
  private readonly key: string;
  private recorded: Recorded = { gaps: 0, fileBytes: 0, notesBytes: 0 };
  /** The same before the batch that is under way. */
  private readonly before: Recorded = { ...this.recorded };
  /** Whether the next batch writes the file, and whether the batch under way does. */
  private isDue = false;
  private isSaving = false;

  constructor(core: StoreCore, stream: StagedStream) {
    this.core = core;
    this.stream = stream;
    this.key = goneNotesKey(core.parts.path);
  }

  /**
   * Brings the file up to date with a store that was just opened. nats-server and older versions leave removals in
   * index.db only, or imply them in tombstones. A file that has outlived the last messages must not speak of those that
   * get their sequences.
   */
  async begin(found: GoneMessages | undefined): Promise<void> {
    if (found === undefined) return;
    const { core } = this;
    this.recorded = { gaps: found.gaps, fileBytes: 0, notesBytes: found.hasNotes ? 1 : 0 };
    const isAhead = found.through > core.lastSequence;
    if (isAhead || this.isBehind || (core.hasForeignIndex && this.lacksGaps)) await this.save();
  }

  private get lacksGaps(): boolean {
    return this.core.lastSequence - this.core.msgs !== this.recorded.gaps;
  }

  /** There are notes, or limits may have removed messages that the file does not have. */
  private get isBehind(): boolean {
    const { maxMsgs, maxBytes, maxMsgsPerSubject, maxAgeNs } = this.core.config;
    const isLimited = maxMsgs > 0 || maxBytes > 0 || maxMsgsPerSubject > 0 || maxAgeNs > 0n;
    return this.isDue || this.recorded.notesBytes > 0 || (isLimited && this.lacksGaps);
  }

  /** Writes the file if it is behind. Never rejects: after a failure the notes stay, and the next batch tries again. */
  async catchUp(): Promise<void> {
    if (this.isBehind) await this.save();
  }

  /**
   * In a stream whose blocks are usually removed from the front, a start treats a block that is missing in the middle as damage
   * (lost-messages.ts), unless it finds that its messages were removed. Their tombstones do not stay for ever.
   */
  async beforeGap(): Promise<void> {
    const { config, closed } = this.core;
    if (!closed && onlyFrontGoes(config) && this.lacksGaps) await this.save();
  }

  /** Call it in the turn that stages a new configuration. If that makes gaps look like damage, its batch explains them. */
  beforeConfig(before: StoreConfig, next: StoreConfig): void {
    this.isDue ||= makesGapsSuspect(before, next);
  }

  /** Explains the gaps that were made while the configuration was changed. */
  async afterConfig(before: StoreConfig, next: StoreConfig): Promise<void> {
    if (makesGapsSuspect(before, next)) await this.beforeGap();
  }

  private async save(): Promise<void> {
    this.isDue = true;
    if (this.core.parts.committer.refusal === undefined) await this.stream.act().catch(() => {});
  }

  /** Call it after the queue has marked which changes the batch takes. */
  collect(batch: CommitBatch): void {
    const { core, recorded } = this;
    Object.assign(this.before, recorded);
    // A large file is written less often, so that its cost for each removal stays the same.
    const isGrown = recorded.notesBytes >= Math.max(storeSizes.goneNotesBytes, recorded.fileBytes);
    this.isSaving =
      (this.isDue || isGrown) &&
      core.parts.committer.refusal === undefined &&
      core.guard.trustsState();
    if (this.isSaving) this.addFile(batch);
    const note = this.encodeRemovals();
    if (note === undefined) return;
    batch.note(this.key, note);
    recorded.notesBytes += note.length + noteOverheadBytes;
  }

  /** The file has the applied state, which is that before this batch. */
  private addFile(batch: CommitBatch): void {
    const { core, recorded } = this;
    const bytes = encodeGone(core);
    batch.replace(`${core.parts.path}/${storeNames.messages}/${goneName}`, bytes);
    batch.voidNotes(this.key);
    recorded.gaps = core.lastSequence - core.msgs;
    recorded.fileBytes = bytes.length;
    recorded.notesBytes = 0;
    this.isDue = false;
  }

  /** Runs of sequences, each as its first one and its length. Undefined: the batch has no such removal. */
  private encodeRemovals(): Buffer | undefined {
    const { head, collected, mask, slots } = this.stream.queue;
    let first = 0;
    let count = 0;
    for (let number = head; number < collected; number++) {
      const { kind, place, sequence } = slots[number & mask]!;
      if (kind !== 'remove' || place !== undefined) continue;
      if (sequence !== first + count) {
        if (count > 0) writeRun(first, count);
        first = sequence;
        count = 0;
      }
      count++;
    }
    if (count === 0) return undefined;
    writeRun(first, count);
    return writer.take();
  }

  onFailed(): void {
    Object.assign(this.recorded, this.before);
    this.isDue ||= this.isSaving;
  }
}

function makesGapsSuspect(before: StoreConfig, next: StoreConfig): boolean {
  return onlyFrontGoes(next) && !onlyFrontGoes(before);
}

function writeRun(first: number, count: number): void {
  writer.uvarint(first);
  writer.uvarint(count);
}
