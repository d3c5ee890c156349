/**
 * Hot: what is known of one message block (`<n>.blk`) without its bytes: a few numbers, the set of missing
 * sequences, where its segments begin. 10 million messages are a few hundred of these.
 *
 * First, last, times, counts and `deleted` are applied state: they follow commits. `size` and the table of
 * segments are ahead of them in the tail block: they follow staging. `first` is the first live message, `last`
 * the highest sequence live or not; without live messages first = last + 1. `deleted` holds every sequence
 * strictly between that has no live message.
 *
 * The table of segments covers the plain bytes up to `tableEnd`: for each its offset and a sequence that no
 * message before it has reached. It is complete for what this process wrote, and grows with reading otherwise.
 */

import { HighwayKey } from '../../codec/highway-hash.ts';
import type { CommitFile } from '../committer.ts';
import type { Pieces } from '../format/compressed-pieces.ts';
import { SequenceSet } from '../format/sequence-set.ts';
import type { BlockCipher } from './block-cipher.ts';
import type { BlockIndex } from './block-index/block-index.ts';
import { LengthSums } from './length-sums.ts';
import { timeHiAt, timeLoAt } from './record.ts';
import type { Segment } from './segment.ts';

/**
 * - `open`: records may be appended.
 * - `closed`: nothing is appended any more. Only then a block is indexed or rewritten.
 * - `unsettled`: it is closed and its file was replaced, but the directory is not synced, so a crash may leave either file.
 * - `removed`: it has left the stream, and its file is being deleted.
 */
type BlockState = 'open' | 'closed' | 'unsettled' | 'removed';

export class Block {
  readonly number: number;
  readonly file: CommitFile;
  private state: BlockState = 'open';
  firstSequence: number;
  lastSequence: number;
  firstHi = 0;
  firstLo = 0;
  lastHi = 0;
  lastLo = 0;
  msgs = 0;
  /** The total size of the live messages. */
  bytes = 0;
  deleted: SequenceSet | undefined = undefined;
  /** Messages with a TTL and schedules, counted when stored. */
  ttls = 0;
  schedules = 0;
  /** The uncompressed size, including staged bytes. It is -1 for a compressed block that has not been read yet. */
  size = 0;
  /** The part of `size` that is applied. */
  appliedSize = 0;
  /** The size of the file if it is compressed, and so differs from `size`. */
  fileSize = -1;
  /** Its file may have stubs. Undefined: nobody has looked yet. */
  isOffloaded: boolean | undefined = undefined;
  /** The pieces of a compressed block, if they are known. They are forgotten with the table of segments. */
  pieces: Pieces | undefined = undefined;
  /** Tombstones in it that name messages of older blocks, staged ones included; -1: unknown. */
  tombstones = 0;
  cipher: BlockCipher | undefined = undefined;
  /** The file still has bytes that must be removed: erased messages, or bytes that are not a record. */
  mustCompact = false;
  /** Its file is being replaced; resolves when it was. */
  swapping: Promise<void> | undefined = undefined;
  /** How many times bytes inside the block were overwritten. */
  overwrites = 0;
  /** How many times its file was replaced. */
  rewrites = 0;
  /** The number of overwrites that are staged or under way. */
  pendingOverwrites = 0;
  /** The number of snapshots that still have to read removed messages in it. Its file stays until then. */
  readers = 0;
  /** Increases when the file is rewritten or found damaged. Loads under way must then start again. */
  generation = 0;
  readonly starts: number[] = [];
  readonly floors: number[] = [];
  readonly segments: (Segment | undefined)[] = [];
  /** Messages that are in memory without their segment, by sequence (single-records.ts). */
  singles: Map<number, Segment> | undefined = undefined;
  singleReads = 0;
  tableEnd = 0;
  /** The highest message before `tableEnd`, where the table was read from the file. */
  tableLast = 0;
  /** The table was taken from the index. It is given up, and read from the file, before anything is reported as damage. */
  isTableFromIndex = false;
  index: BlockIndex | undefined = undefined;
  sums = new LengthSums();
  private readonly streamName: string;
  private hashKey: HighwayKey | undefined = undefined;

  constructor(streamName: string, number: number, file: CommitFile, lastSequence: number) {
    this.streamName = streamName;
    this.number = number;
    this.file = file;
    this.firstSequence = lastSequence + 1;
    this.lastSequence = lastSequence;
  }

  get key(): HighwayKey {
    this.hashKey ??= HighwayKey.from(`${this.streamName}-${this.number}`);
    return this.hashKey;
  }

  /** It increases whenever bytes that the file had are changed. */
  get version(): number {
    return this.rewrites + this.overwrites;
  }

  get closed(): boolean {
    return this.state !== 'open';
  }

  get unsettled(): boolean {
    return this.state === 'unsettled';
  }

  get removed(): boolean {
    return this.state === 'removed';
  }

  /** Nothing is on its way into its file, so that file can be replaced. */
  get isAtRest(): boolean {
    return (
      this.closed && !this.removed && this.pendingOverwrites === 0 && this.appliedSize === this.size
    );
  }

  close(): void {
    if (this.state === 'open') this.state = 'closed';
  }

  /** A block that was removed stays removed. */
  become(state: Exclude<BlockState, 'open'>): void {
    if (this.state !== 'removed') this.state = state;
  }

  /** The length of the file, compressed or not. */
  get fileBytes(): number {
    return this.fileSize >= 0 ? this.fileSize : this.size;
  }

  /** It has an index that can be read. */
  get hasIndex(): boolean {
    return this.index !== undefined && this.index.state !== 'writing';
  }

  get isReadable(): boolean {
    return !this.removed || this.readers > 0;
  }

  /** A live message has this sequence. */
  holds(sequence: number): boolean {
    if (sequence < this.firstSequence || sequence > this.lastSequence) return false;
    return this.deleted === undefined || !this.deleted.has(sequence);
  }

  /** Takes the messages and sizes of another object for the same file. That one must not be used for them any more. */
  takeState(other: Block): void {
    const { firstSequence, lastSequence, firstHi, firstLo, lastHi, lastLo } = other;
    const { msgs, bytes, deleted, ttls, schedules, size, fileSize, tombstones } = other;
    Object.assign(this, { firstSequence, lastSequence, firstHi, firstLo, lastHi, lastLo });
    Object.assign(this, { msgs, bytes, deleted, ttls, schedules, size, fileSize, tombstones });
    this.appliedSize = size;
  }

  /** A message was applied. */
  addMessage(sequence: number, size: number, hi: number, lo: number): void {
    if (this.msgs === 0) {
      this.firstSequence = sequence;
      this.firstHi = hi;
      this.firstLo = lo;
      this.deleted?.clear();
    } else if (sequence > this.lastSequence + 1)
      this.addMissing(this.lastSequence + 1, sequence - 1);
    this.lastSequence = sequence;
    this.lastHi = hi;
    this.lastLo = lo;
    this.msgs++;
    this.bytes += size;
  }

  /** All sequences through this one are taken without a message. */
  addSkip(through: number, hi: number, lo: number): void {
    if (this.msgs === 0) this.firstSequence = through + 1;
    else this.addMissing(this.lastSequence + 1, through);
    this.lastSequence = through;
    this.lastHi = hi;
    this.lastLo = lo;
  }

  private addMissing(first: number, last: number): void {
    this.deleted ??= new SequenceSet();
    this.deleted.addRange(first, last);
  }

  /** Removes a live message. */
  removeMessage(sequence: number, size: number): void {
    if (sequence === this.firstSequence || this.msgs === 1) {
      this.removeThrough(sequence, 1, size);
      return;
    }
    this.msgs--;
    this.bytes -= size;
    (this.deleted ??= new SequenceSet()).add(sequence);
  }

  /** Removes the first `msgs` messages, which end at `sequence`. The time of the new first message is 0 until it is read. */
  removeThrough(sequence: number, msgs: number, bytes: number): void {
    this.msgs -= msgs;
    this.bytes -= bytes;
    this.firstHi = 0;
    this.firstLo = 0;
    if (this.msgs === 0) {
      this.firstSequence = this.lastSequence + 1;
      this.deleted = undefined;
      return;
    }
    const { deleted, firstSequence } = this;
    this.firstSequence = deleted === undefined ? sequence + 1 : deleted.nextMissing(sequence + 1);
    if (deleted === undefined || this.firstSequence === firstSequence + msgs) return;
    deleted.deleteBelow(this.firstSequence);
    if (deleted.size === 0) this.deleted = undefined;
  }

  /** Ends the block at `last`, a live message or the stream's last sequence. No later sequence has a record any more. */
  endAt(last: number, hi: number, lo: number): void {
    this.lastSequence = last;
    this.lastHi = hi;
    this.lastLo = lo;
    const { deleted } = this;
    if (deleted === undefined) return;
    deleted.deleteFrom(last + 1);
    if (deleted.size === 0) this.deleted = undefined;
  }

  /** The first live sequence from the given one on; 0 when there is none. */
  nextLive(sequence: number): number {
    if (this.msgs === 0 || sequence > this.lastSequence) return 0;
    if (sequence <= this.firstSequence) return this.firstSequence;
    const live = this.deleted === undefined ? sequence : this.deleted.nextMissing(sequence);
    return live > this.lastSequence ? 0 : live;
  }

  /** The last live sequence up to the given one; 0 when there is none. */
  previousLive(sequence: number): number {
    if (this.msgs === 0) return 0;
    const from = Math.min(sequence, this.lastSequence);
    const at = this.deleted === undefined ? from : this.deleted.previousMissing(from);
    return at >= this.firstSequence ? at : 0;
  }

  /** Live messages from the sequence on. */
  countFrom(sequence: number): number {
    if (sequence <= this.firstSequence) return this.msgs;
    if (sequence > this.lastSequence) return 0;
    const { deleted } = this;
    const gone = deleted === undefined ? 0 : deleted.size - deleted.countBelow(sequence);
    return this.lastSequence - sequence + 1 - gone;
  }

  // ---- segments ----

  /** Index of the segment that has the message if the block does; the table may not reach that far. */
  segmentOf(sequence: number): number {
    const { floors } = this;
    let low = 0;
    let high = floors.length - 1;
    while (low < high) {
      const middle = (low + high + 1) >>> 1;
      if ((floors[middle] as number) <= sequence) low = middle;
      else high = middle - 1;
    }
    return low;
  }

  /** Adds a segment that begins at `start`. All earlier messages have sequences below `floor`. */
  addSegment(start: number, floor: number, segment: Segment | undefined): number {
    this.starts.push(start);
    this.floors.push(floor);
    this.segments.push(segment);
    return this.starts.length - 1;
  }

  get tableComplete(): boolean {
    return this.size >= 0 && this.tableEnd >= this.size;
  }

  /** Whether the table reaches the segment of a sequence. */
  covers(sequence: number): boolean {
    if (this.starts.length === 0) return false;
    return this.tableComplete || this.tableLast >= sequence;
  }

  /** The segment that has the message, if it is in memory. */
  resident(sequence: number): Segment | undefined {
    const segment = this.segments[this.segmentOf(sequence)];
    if (segment === undefined) return undefined;
    return sequence <= segment.lastSequence || this.covers(sequence) ? segment : undefined;
  }

  /** Sets the time of the first message if that needs no disk read. Returns false if it is still unknown. */
  settleFirstTime(): boolean {
    if (this.msgs === 0 || this.firstHi !== 0 || this.firstLo !== 0) return true;
    const segment = this.resident(this.firstSequence);
    const at = segment?.find(this.firstSequence) ?? -1;
    if (segment === undefined || at < 0) return false;
    this.firstHi = timeHiAt(segment.view, at);
    this.firstLo = timeLoAt(segment.view, at);
    return true;
  }

  /** Where a segment ends, as far as is known. */
  segmentEnd(index: number): number {
    return this.starts[index + 1] ?? this.tableEnd;
  }

  /** Takes the sums of the lengths in a segment, as far as its records are applied. */
  learnSums({ view, start, used, bad }: Segment): void {
    if (bad !== undefined || this.removed) return;
    this.sums.learn({ view, start, used: Math.min(used, this.appliedSize - start) });
  }

  /** Forgets what is cached and where segments begin: the bytes of the file changed. */
  forgetTable(): void {
    this.starts.length = 0;
    this.floors.length = 0;
    this.segments.length = 0;
    this.singles = undefined;
    this.pieces = undefined;
    this.tableEnd = 0;
    this.tableLast = 0;
    this.isTableFromIndex = false;
    this.generation++;
  }
}
