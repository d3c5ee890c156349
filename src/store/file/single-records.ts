/**
 * Single messages that were read from disk without their segment. Gets from a large bucket want one message here and one
 * there. To load a segment for each would check a thousand records to serve one, and push everything else out of the cache.
 *
 * So the bytes of the segment are read into a buffer that is used again and again, the record is found by the lengths of those
 * before it, and only that record is checked and kept. Whatever is not as expected is left to the loader, which reports
 * damage. So is a segment that was asked for a moment ago, or the one behind it: somebody reads in order there.
 *
 * Where the index of the block is in memory, it has the exact place of each record, and nothing else is read.
 */

import { checkRecord } from '../../codec/highway-hash.ts';
import { storeSizes } from '../sizes.ts';
import type { Block } from './block.ts';
import { hasWrongLength } from './length-sums.ts';
import {
  dividerAt,
  headerOf,
  kindAt,
  plausibleAt,
  recordKinds,
  sequenceAt,
  sizeAt,
  subjectSizeAt,
  viewOf,
} from './record.ts';
import { Segment } from './segment.ts';

export interface RecordPlace {
  readonly sequence: number;
  readonly position: number;
  readonly size: number;
  readonly subjectSize: number;
}

export class SingleRecords {
  /** Each is a segment of one message, which its block has under `singles`. */
  private kept: Segment[] = [];
  private recent: { readonly block: Block; readonly index: number }[] = [];
  private buffers: Buffer[] = [];
  private reads = 0;
  private keptBytes = 0;

  /** Resolves with true when the block has the message under `singles`; otherwise its segment has to be loaded. */
  async read(block: Block, sequence: number, place?: RecordPlace): Promise<boolean> {
    if (block.singles?.has(sequence) === true) return true;
    if (!hasPlainPlace(block, sequence) || this.reads >= storeSizes.singleReads) return false;
    const index = block.segmentOf(sequence);
    const start = block.starts[index] as number;
    const length = block.segmentEnd(index) - start;
    if (block.segments[index] !== undefined || length > storeSizes.segmentBytes) return false;
    if (this.isReadInOrder(block, index) || ++block.singleReads % storeSizes.singlesPerLoad === 0)
      return false;
    if (place !== undefined) return this.readPlace(block, place);
    const buffer = this.buffers.pop() ?? Buffer.allocUnsafeSlow(storeSizes.segmentBytes);
    const { generation } = block;
    this.reads++;
    const count = await block.file.read(buffer, 0, length, start).catch(() => 0);
    this.reads--;
    this.buffers.push(buffer);
    if (block.generation !== generation || !hasPlainPlace(block, sequence)) return false;
    const bytes = buffer.subarray(0, count);
    block.cipher?.apply(bytes, start);
    if (hasWrongLength(block.sums.spans, { view: viewOf(bytes), start, used: count })) return false;
    return this.take(block, sequence, bytes, start);
  }

  /** Like `read`, for the first of these places. The others are read with it if few reads are under way. */
  async readPlaces(block: Block, places: readonly RecordPlace[]): Promise<boolean> {
    const room = Math.min(storeSizes.singleReads - this.reads, storeSizes.singleRecords);
    const wanted = places.slice(0, Math.max(1, room >> 2));
    const [first] = wanted;
    if (first === undefined || room <= 0 || ++block.singleReads % storeSizes.singlesPerLoad === 0)
      return false;
    if (first.size > storeSizes.singleBytes || !hasPlainPlace(block, first.sequence)) return false;
    const missing = wanted.filter(
      ({ sequence, size }) =>
        size <= storeSizes.singleBytes && block.singles?.has(sequence) !== true,
    );
    await Promise.all(missing.map((place) => this.readPlace(block, place)));
    return block.singles?.has(first.sequence) === true;
  }

  private async readPlace(block: Block, place: RecordPlace): Promise<boolean> {
    const { sequence, position, size } = place;
    const bytes = Buffer.allocUnsafe(size);
    const { generation } = block;
    this.reads++;
    const count = await block.file.read(bytes, 0, size, position).catch(() => 0);
    this.reads--;
    if (block.generation !== generation || !hasPlainPlace(block, sequence)) return false;
    block.cipher?.apply(bytes, position);
    if (count < size || !hasExpectedLengths(bytes, place)) return false;
    return this.take(block, sequence, bytes, position);
  }

  private isReadInOrder(block: Block, index: number): boolean {
    const { recent } = this;
    const isRecent = recent.some((one) => one.block === block && one.index === index);
    recent.push({ block, index: isRecent ? index + 1 : index });
    if (recent.length > storeSizes.recentSegments) recent.shift();
    return isRecent;
  }

  /** `bytes` are the plain ones of the file from `start` on. */
  private take(block: Block, sequence: number, bytes: Buffer, start: number): boolean {
    const view = viewOf(bytes);
    const at = placeOf(view, sequence);
    if (at < 0 || sizeAt(view, at) > storeSizes.singleBytes) return false;
    const record = Buffer.from(bytes.subarray(at, at + sizeAt(view, at)));
    if (!checkRecord(block.key, record, 0, record.length)) return false;
    const single = new Segment(block, start + at, record, 1);
    single.addMessage(0, sequence);
    single.used = record.length;
    this.keep(single);
    return true;
  }

  private keep(single: Segment): void {
    single.block.singles ??= new Map();
    single.block.singles.set(single.firstSequence, single);
    this.kept.push(single);
    this.keptBytes += single.used;
    while (
      this.kept.length > storeSizes.singleRecords ||
      this.keptBytes > storeSizes.keptSingleBytes
    ) {
      const oldest = this.kept.shift()!;
      this.keptBytes -= oldest.used;
      forget(oldest);
    }
  }

  /** Lets go of all memory. */
  clear(): void {
    for (const single of this.kept) forget(single);
    this.kept = [];
    this.keptBytes = 0;
    this.recent = [];
    this.buffers = [];
  }
}

function forget(single: Segment): void {
  const { block, firstSequence } = single;
  if (block.singles?.get(firstSequence) === single) block.singles.delete(firstSequence);
  if (block.singles?.size === 0) block.singles = undefined;
}

/** Whether the range of the file that has the message is known, and consists of many small records. */
function hasPlainPlace(block: Block, sequence: number): boolean {
  if (block.removed || block.swapping !== undefined || block.fileSize >= 0) return false;
  return block.covers(sequence) && block.bytes <= block.msgs * storeSizes.singleBytes;
}

/**
 * A record by itself cannot be checked against the sums of its span (length-sums.ts). But the index has its subject, and a header ends
 * with its first empty line.
 */
function hasExpectedLengths(buffer: Buffer, { size, subjectSize }: RecordPlace): boolean {
  const view = viewOf(buffer);
  if (!plausibleAt(view, 0, size) || subjectSizeAt(view, 0) !== subjectSize) return false;
  const header = headerOf({ buffer, view }, 0);
  if (header === undefined) return true;
  const emptyLineAt = header.indexOf('\r\n\r\n');
  return emptyLineAt >= 0 && emptyLineAt + 4 === dividerAt(view, 0);
}

/** Where the record of a message begins, if the lengths before it are right; -1: nowhere. */
function placeOf(view: DataView, sequence: number): number {
  const end = view.byteLength;
  for (let at = 0; plausibleAt(view, at, end); at += sizeAt(view, at)) {
    if (kindAt(view, at) !== recordKinds.message) continue;
    const found = sequenceAt(view, at);
    if (found >= sequence) return found === sequence ? at : -1;
  }
  return -1;
}
