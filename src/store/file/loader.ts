/**
 * Loads segments of blocks from disk into the cache. For blocks that this process has written it is known where
 * segments begin. For other blocks their index says so, or it is found by reading from the front.
 *
 * Of a compressed block only the pieces around a segment are decoded, if its index or an earlier read says where they are.
 * Otherwise it is read as a whole and then divided into segments. Everything is checked: segments know the
 * ranges of unreadable records, and the store is notified.
 */

import { checkRecord, type HighwayKey } from '../../codec/highway-hash.ts';
import { isCompressedBlock, isOffloadedBlock } from '../format/block-compression.ts';
import { decodePieces, findPieces, piecesFor } from '../format/compressed-pieces.ts';
import { readFully } from '../read-committed.ts';
import { storeSizes } from '../sizes.ts';
import type { Block } from './block.ts';
import { decodeBlockFile } from './block-file.ts';
import { emptyRecordBytes, plausibleAt, recordBytesMax, sizeAt } from './record.ts';
import { Segment } from './segment.ts';
import type { RecordPlace } from './single-records.ts';
import type { StoreCore } from './store-core.ts';

const triesMax = 1000;

export interface LoaderHost {
  /** Some bytes of the segment are no records, a length was wrong, or messages are missing. Without a segment, the file ends too early or decodes only in part. */
  onDamaged(block: Block, segment?: Segment): void;
  /** Fills the table of a block from its index, if it has a usable one. */
  loadTable?(block: Block): Promise<void>;
  /** There are no records where the index says that a segment is. */
  onWrongIndex?(block: Block): void;
}

/** The file was replaced or removed during a read. The caller must search again. */
class BlockReplaced extends Error {}

export class Loader {
  private readonly core: StoreCore;
  private readonly host: LoaderHost;
  private readonly loading = new Map<Block, Promise<void>>();

  constructor(core: StoreCore, host: LoaderHost) {
    this.core = core;
    this.host = host;
  }

  /** Loads the segment that has the message. Rejects when the disk fails. */
  async load(block: Block, sequence: number): Promise<void> {
    if (block.tableEnd === 0 && block.hasIndex) await this.host.loadTable?.(block);
    for (let tries = 0; block.isReadable; tries++) {
      // A block that seems to change all the time is a bug. An error is better than an endless loop.
      if (tries > triesMax) throw new Error(`block ${block.file.path} cannot be read`);
      if (block.covers(sequence)) {
        const index = block.segmentOf(sequence);
        const segment = block.segments[index];
        if (segment !== undefined) {
          this.core.cache.touch(segment);
          return;
        }
        await this.alone(block, () => this.loadSegment(block, index));
      } else if (block.tableComplete) throw new Error(`block ${block.file.path} has no records`);
      else await this.alone(block, () => this.extend(block));
    }
  }

  /** Like `load`, for a caller that may need no other message of the segment. */
  async loadSingle(block: Block, sequence: number, place?: RecordPlace): Promise<void> {
    if (block.tableEnd === 0 && block.hasIndex) await this.host.loadTable?.(block);
    if (!(await this.core.cache.singles.read(block, sequence, place)))
      await this.load(block, sequence);
  }

  private get segmentsAhead(): number {
    const room = Math.max(1, Math.floor(this.core.cache.bytesMax / storeSizes.segmentBytes / 16));
    return Math.min(storeSizes.decodedAhead, room);
  }

  /** Finds where all segments of a block begin, for those who read all of it. The table does not change afterwards. */
  async completeTable(block: Block): Promise<void> {
    while (!block.removed && (!block.tableComplete || block.isTableFromIndex)) {
      if (block.isTableFromIndex) this.forgetTable(block);
      await this.alone(block, () => this.extend(block));
    }
  }

  /** Visits all segments of a block, from the first to the last. */
  async eachSegment(block: Block, visit: (segment: Segment) => void): Promise<void> {
    await this.completeTable(block);
    for (let i = 0; i < block.starts.length; i++) {
      const segment = block.segments[i] ?? (await this.segmentAt(block, i));
      if (segment !== undefined) visit(segment);
      // Nothing above waits when all is in memory.
      if (i % 8 === 7) await this.core.turns.next();
    }
  }

  private forgetTable(block: Block): void {
    this.core.cache.dropSegments(block);
    block.forgetTable();
  }

  /** A segment whose place is known; undefined when the block changed meanwhile. */
  async segmentAt(block: Block, index: number): Promise<Segment | undefined> {
    const { generation } = block;
    // The read that `alone` waits for may be that of another segment.
    for (let tries = 0; tries < triesMax && block.generation === generation; tries++) {
      await this.alone(block, () => this.loadSegment(block, index));
      if (block.segments[index] !== undefined || index >= block.starts.length) break;
      if (!block.isReadable) break;
    }
    return block.segments[index];
  }

  /** Allows one read per block at a time. A caller that finds one under way waits for it and checks again. */
  private alone(block: Block, work: () => Promise<void>): Promise<void> {
    const known = this.loading.get(block);
    if (known !== undefined) return known;
    if (block.swapping !== undefined) return block.swapping;
    const promise = work()
      .catch((error: unknown) => {
        if (!(error instanceof BlockReplaced)) throw error;
      })
      .finally(() => this.loading.delete(block));
    this.loading.set(block, promise);
    return promise;
  }

  private async loadSegment(block: Block, index: number): Promise<void> {
    if (block.segments[index] !== undefined || index >= block.starts.length) return;
    const start = block.starts[index] as number;
    const floor = (block.floors[index] as number) - 1;
    if (block.fileSize >= 0) {
      if (!(await this.loadFromPieces(block, index))) await this.loadCompressed(block);
      return;
    }
    const length = block.segmentEnd(index) - start;
    const bytes = await this.readRecords(block, start, length);
    if (block.segments[index] !== undefined) return;
    const segment = this.segmentOf(block, start, bytes, floor);
    while (segment.used < length) {
      const found = findRecord(bytes.subarray(segment.used + 1), block.key);
      const end = found < 0 ? length : segment.used + 1 + found;
      segment.addBad(segment.used, end);
      segment.used = end;
      segment.index(length, floor, block.key);
    }
    if (segment.bad === undefined || !block.isTableFromIndex)
      return this.put(block, index, segment);
    this.forgetTable(block);
    this.host.onWrongIndex?.(block);
  }

  private segmentOf(block: Block, start: number, bytes: Buffer, floor: number): Segment {
    const segment = new Segment(block, start, bytes, bytes.length >> 7);
    segment.index(bytes.length, floor, block.key);
    return segment;
  }

  private put(block: Block, index: number, segment: Segment): void {
    // A range without any record may be longer than the bytes that were read of it.
    const hadWrongLength = segment.used <= segment.buffer.length && block.sums.correct(segment);
    block.learnSums(segment);
    block.segments[index] = segment;
    this.core.cache.add(segment);
    this.core.cache.endTurnLater(this.core.parts.scheduler);
    if (segment.bad !== undefined || hadWrongLength || lacksMessages(block, index, segment))
      this.host.onDamaged(block, segment);
  }

  /** Reads on from where the table ends. */
  private async extend(block: Block): Promise<void> {
    if (block.tableComplete) return;
    const { generation } = block;
    const start = block.tableEnd;
    if (block.fileSize >= 0 || (start === 0 && (await this.looksCompressed(block)))) {
      return this.loadCompressed(block);
    }
    const rest = block.size - start;
    let bytes = await this.readRecords(block, start, Math.min(rest, nextLength(block)));
    const needed = firstRecord(bytes);
    if (needed > bytes.length && needed <= rest) {
      bytes = await this.readRecords(block, start, needed);
    }
    if (block.generation !== generation || block.tableEnd !== start) return;
    const segment = this.segmentOf(block, start, bytes, block.tableLast);
    // No record begins here: look for one further on.
    const hole = segment.used === 0 ? await this.holeAt(block, start) : 0;
    if (block.generation !== generation || block.tableEnd !== start) return;
    this.append(block, segment, hole);
  }

  async looksCompressed(block: Block): Promise<boolean> {
    const head = await this.readRecords(block, 0, Math.min(4, block.size));
    return isCompressedBlock(head);
  }

  /** Appends a segment with the whole records that were read, or with `hole` bytes that are not records. */
  private append(block: Block, segment: Segment, hole: number): void {
    if (segment.used === 0) {
      segment.addBad(0, hole);
      segment.used = hole;
    }
    block.tableEnd = segment.start + segment.used;
    const floor = block.tableLast;
    if (segment.count > 0) block.tableLast = segment.lastSequence;
    this.put(block, block.addSegment(segment.start, floor + 1, undefined), segment);
    const endsEarly = block.tableComplete && block.nextLive(block.tableLast + 1) > 0;
    if (endsEarly) this.host.onDamaged(block);
  }

  /** How many bytes from `start` on are no record. */
  private async holeAt(block: Block, start: number): Promise<number> {
    for (let at = start + 1; at < block.size;) {
      const length = Math.min(block.size - at, 2 * storeSizes.segmentBytes);
      const bytes = await this.readRecords(block, at, length);
      const found = findRecord(bytes, block.key);
      if (found >= 0) return at + found - start;
      // A record may begin near the end of the window.
      const step =
        at + length === block.size ? length : Math.max(1, length - storeSizes.segmentBytes);
      at += step;
      await this.core.turns.next();
    }
    return block.size - start;
  }

  /** False: the whole file has to be decoded, which also reports any damage. */
  private async loadFromPieces(block: Block, index: number): Promise<boolean> {
    const { pieces, starts, floors, segments } = block;
    if (pieces === undefined) return false;
    const ahead = segments[index - 1] === undefined ? 1 : this.segmentsAhead;
    const last = Math.min(index + ahead, starts.length) - 1;
    const range = piecesFor(pieces, starts[index]!, block.segmentEnd(last));
    const position = pieces.positions[range.first]!;
    const bytes = await this.readRecords(block, position, pieces.positions[range.end]! - position);
    const plain = decodePieces(pieces, range, bytes);
    if (plain === undefined) return false;
    const offset = pieces.starts[range.first]!;
    // The wanted one comes last, so that the others cannot push it out of the cache.
    for (let i = last; i >= index; i--) {
      if (segments[i] !== undefined) continue;
      const own = this.core.cache.allocate(block.segmentEnd(i) - starts[i]!);
      plain.copy(own, 0, starts[i]! - offset, block.segmentEnd(i) - offset);
      const segment = this.segmentOf(block, starts[i]!, own, floors[i]! - 1);
      if (segment.used < own.length || segment.bad !== undefined) return false;
      this.put(block, i, segment);
    }
    return true;
  }

  /** Decodes the whole file; all its segments become resident. */
  private async loadCompressed(block: Block): Promise<void> {
    const { generation } = block;
    const length = block.fileBytes;
    const file = await this.readRecords(block, 0, length);
    const { plain, complete } = await decodeBlockFile(file, this.core.turns);
    if (block.swapping !== undefined || block.generation !== generation) return;
    block.fileSize = length;
    block.isOffloaded = isOffloadedBlock(file);
    block.size = plain.length;
    block.appliedSize = plain.length;
    this.cutIntoSegments(block, plain);
    block.pieces = complete ? findPieces(file) : undefined;
    if (!complete) this.host.onDamaged(block);
  }

  private cutIntoSegments(block: Block, plain: Buffer): void {
    this.forgetTable(block);
    this.core.cache.decoded = block;
    while (block.tableEnd < plain.length) {
      const start = block.tableEnd;
      const end = Math.min(
        plain.length,
        start + Math.max(nextLength(block), firstRecord(plain, start)),
      );
      // A copy: the whole block must not live as long as its last segment.
      const bytes = this.core.cache.allocate(end - start);
      plain.copy(bytes, 0, start, end);
      const segment = this.segmentOf(block, start, bytes, block.tableLast);
      const found = segment.used > 0 ? 0 : findRecord(plain.subarray(start + 1), block.key);
      this.append(block, segment, found < 0 ? plain.length - start : found + 1);
    }
  }

  /** Reads the raw bytes of the file. */
  readFile(block: Block, length: number): Promise<Buffer> {
    return readWhole({ file: block.file, cipher: undefined }, 0, length);
  }

  /** Plain bytes of the file; throws when it ends early. */
  read(block: Block, position: number, length: number): Promise<Buffer> {
    return readWhole(block, position, length);
  }

  /** Like `read`, but if another program has truncated or deleted the file, the rest is zeros, which are not records. */
  private async readRecords(block: Block, position: number, length: number): Promise<Buffer> {
    const { generation } = block;
    const bytes = this.core.cache.allocate(length);
    const count = await fill(bytes, block, position).catch((error: unknown) => {
      if ((error as NodeJS.ErrnoException).code !== 'ENOENT') throw error;
      return 0;
    });
    if (block.swapping !== undefined || block.generation !== generation) throw new BlockReplaced();
    // A caller that reads one segment after the other may have begun this read after the removal.
    if (!block.isReadable) throw new BlockReplaced();
    if (count === length) return bytes;
    if (this.core.closed) throw cutOff(block);
    this.host.onDamaged(block);
    // The memory is reused, so a short read must not leave records of another stream in it.
    return bytes.fill(0, count);
  }
}

type BlockFile = Pick<Block, 'file' | 'cipher'>;

const cutOff = ({ file }: BlockFile): Error => new Error(`block ${file.path} is cut off`);

async function readWhole(block: BlockFile, position: number, length: number): Promise<Buffer> {
  const bytes = Buffer.allocUnsafeSlow(length);
  if ((await fill(bytes, block, position)) < length) throw cutOff(block);
  return bytes;
}

/** Fills the buffer with plain bytes from `position` on. Resolves with the number of bytes read. */
async function fill(bytes: Buffer, block: BlockFile, position: number): Promise<number> {
  const done = await readFully(block.file, bytes, position);
  block.cipher?.apply(bytes.subarray(0, done), position);
  return done;
}

/** A write that went to the wrong place can replace records with other valid ones. An erasure under way may also lack its record. */
function lacksMessages(block: Block, index: number, segment: Segment): boolean {
  if (block.pendingOverwrites > 0) return false;
  const next = block.floors[index + 1] ?? segment.lastSequence + 1;
  let lacking = block.countFrom(block.floors[index]!) - block.countFrom(next);
  for (let i = 0; i < segment.count && lacking > 0; i++) {
    const sequence = segment.sequenceOf(i);
    // Records of removed messages stay in the block, and must not make up for a missing one.
    if (block.nextLive(sequence) === sequence) lacking--;
  }
  return lacking > 0;
}

/** A new segment ends with the span that begins there, because only whole spans can be checked. */
function nextLength({ sums, tableEnd }: Block): number {
  return sums.lengthFrom(tableEnd) || storeSizes.segmentBytes;
}

/** The size in the first record's header, or 0 if it is implausible. */
function firstRecord(bytes: Buffer, at = 0): number {
  if (bytes.length - at < 4) return 0;
  const size = bytes.readUInt32LE(at) & 0x7fff_ffff;
  return size > recordBytesMax ? 0 : size;
}

/** Where the first good record begins; -1: nowhere. */
export function findRecord(bytes: Buffer, key: HighwayKey): number {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  const end = bytes.length;
  for (let at = 0; at + emptyRecordBytes <= end; at++) {
    // A sequence is below 2^53 and has at most one marking bit. This rules out most positions.
    const high = view.getUint32(at + 8, true);
    if ((high & 0x1fff_ffff) >= 0x20_0000 || view.getUint8(at + 2) > 32) continue;
    if (!plausibleAt(view, at, end)) continue;
    if (checkRecord(key, bytes, at, sizeAt(view, at))) return at;
  }
  return -1;
}
