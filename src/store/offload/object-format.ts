/**
 * An object has the messages that a range of sequences had when it was uploaded, and never changes.
 *
 *     segment…  description  table  footer
 *
 * A segment is an S2 block of records (record-run.ts). The description is JSON with the account and the definition of the stream.
 * The table has a row for each segment: its last sequence as a double, and its length in 32 bits. Each of these parts is sealed
 * (object-seal.ts). The footer has the length of the table in 32 bits, a byte that is 1 for an encrypted object, and `TNO1`.
 * Numbers are little endian. The table and the footer always fit into `endBytes`, so one request finds any segment.
 */
import { firstAtLeast } from '../../base/first-at-least.ts';
import { freeMemory } from '../../base/free-memory.ts';
import { decodeS2Block, encodeS2Block, S2Error } from '../../codec/s2-block.ts';
import type { ByteRange } from '../../s3/bucket.ts';
import { recordBytesMax } from '../file/record.ts';
import { BadObjectError, UnknownKeyError } from './bad-object.ts';
import { type ObjectSeal, objectSeal } from './object-seal.ts';
import { RecordRun } from './record-run.ts';

export const segmentsMax = 1000;
const endBytes = 12 << 10;
const rowBytes = 12;
const footerBytes = 9;
const magic = 'TNO1';
const segmentBytesMax = recordBytesMax + (8 << 20);
/** Segments count from 0. */
const partNumbers = { table: -1, description: -2 } as const;

export class ObjectWriter {
  private readonly seal: ObjectSeal;
  private readonly isEncrypted: boolean;
  private readonly table = Buffer.alloc(segmentsMax * rowBytes);
  private bytes: Buffer;
  private count = 0;
  private size = 0;
  /** Where each segment begins, and where the last one ends. */
  private readonly offsets = [0];

  /** `expectedBytes` is about the most that the records will take. Memory that stays unused costs nothing. */
  constructor(objectKey: string, secret: string, expectedBytes = 0) {
    this.seal = objectSeal(objectKey, secret);
    this.isEncrypted = secret !== '';
    this.bytes = Buffer.allocUnsafeSlow(expectedBytes + (expectedBytes >> 6) + 2 * endBytes);
  }

  add(run: RecordRun): void {
    const at = this.count * rowBytes;
    const block = encodeS2Block(run.buffer);
    this.table.writeDoubleLE(run.last, at);
    this.table.writeUInt32LE(this.addPart(this.count++, block), at + 8);
    this.offsets.push(this.size);
    freeMemory(block);
  }

  get segments(): number {
    return this.count;
  }

  /** Decodes the segments from `first` on again, as a reader of the object would. */
  *readFrom(first: number): Generator<RecordRun, undefined> {
    for (let i = first; i < this.count; i++)
      yield openSegment(this.seal, i, this.bytes.subarray(this.offsets[i], this.offsets[i + 1]));
  }

  private addPart(number: number, content: Buffer): number {
    const start = this.size;
    for (const piece of this.seal.seal(number, content)) this.append(piece);
    return this.size - start;
  }

  private append(piece: Buffer): void {
    if (this.size + piece.length > this.bytes.length)
      this.bytes = Buffer.concat(
        [this.bytes.subarray(0, this.size)],
        2 * (this.size + piece.length),
      );
    this.size += piece.copy(this.bytes, this.size);
  }

  finish(description: Buffer): Buffer {
    this.addPart(partNumbers.description, description);
    const footer = Buffer.alloc(footerBytes);
    footer.writeUInt32LE(
      this.addPart(partNumbers.table, this.table.subarray(0, this.count * rowBytes)),
    );
    footer.write(magic, footer.writeUInt8(Number(this.isEncrypted), 4), 'latin1');
    this.append(footer);
    return this.bytes.subarray(0, this.size);
  }
}

/** The range that has the table of an object of this size. */
export function endOf(size: number): ByteRange {
  if (size <= footerBytes) throw new BadObjectError('is truncated');
  const length = Math.min(size, endBytes);
  return { offset: size - length, length };
}

/** Segments that follow each other in an object, as a value that can move to another thread. */
export interface SegmentSpan {
  readonly key: string;
  readonly secret: string;
  /** The number of the first segment. */
  readonly first: number;
  /** Where each begins in the object, and where the last one ends. */
  readonly offsets: readonly number[];
}

/** Finds and decodes the segments of an object. Everything throws BadObjectError. */
export class ObjectTable {
  readonly #secret: string;
  private readonly key: string;
  private readonly seal: ObjectSeal;
  private readonly lasts: number[] = [];
  private readonly offsets = [0];
  /** The size of the table and the footer. */
  private readonly tailBytes: number;

  /** `end` has the bytes of `endOf`. */
  static decode(objectKey: string, end: Buffer, secrets: readonly string[]): ObjectTable {
    const footer = end.length - footerBytes;
    const start = footer - end.readUInt32LE(footer);
    if (end.latin1Slice(footer + 5) !== magic || start < 0 || end[footer + 4]! > 1)
      throw new BadObjectError('is truncated or altered');
    const isEncrypted = end[footer + 4] === 1;
    for (const secret of isEncrypted ? secrets.filter((one) => one !== '') : ['']) {
      const seal = objectSeal(objectKey, secret);
      const rows = seal.open(partNumbers.table, end.subarray(start, footer));
      if (rows !== undefined) return new ObjectTable(objectKey, secret, rows, end.length - start);
    }
    throw isEncrypted
      ? new UnknownKeyError('is altered, or needs a key that is neither in "key" nor in "old_keys"')
      : new BadObjectError('is altered, or is a copy of another object');
  }

  private constructor(key: string, secret: string, rows: Buffer, tailBytes: number) {
    this.key = key;
    this.#secret = secret;
    this.seal = objectSeal(key, secret);
    this.tailBytes = tailBytes;
    for (let at = 0; at + rowBytes <= rows.length; at += rowBytes) {
      const [last, length] = [rows.readDoubleLE(at), rows.readUInt32LE(at + 8)];
      if (!(last > (this.lasts.at(-1) ?? 0)) || length === 0 || length > segmentBytesMax)
        throw new BadObjectError('has an invalid table');
      this.lasts.push(last);
      this.offsets.push(this.offsets.at(-1)! + length);
    }
    if (this.count === 0) throw new BadObjectError('has no messages');
  }

  /** What opens the object. It is empty if that is not encrypted. */
  get secret(): string {
    return this.#secret;
  }

  get count(): number {
    return this.lasts.length;
  }

  /** The segment that has this message, if the object does. */
  segmentOf(sequence: number): number {
    return Math.min(firstAtLeast(this.lasts, sequence), this.count - 1);
  }

  /** The bytes of the segments from `first` to before `end`. */
  rangeOf(first: number, end: number): ByteRange {
    return { offset: this.offsets[first]!, length: this.offsets[end]! - this.offsets[first]! };
  }

  spanOf(first: number, end: number): SegmentSpan {
    return {
      key: this.key,
      secret: this.#secret,
      first,
      offsets: this.offsets.slice(first, end + 1),
    };
  }

  /** The sequence of the last message of a segment. */
  lastOf(index: number): number {
    return this.lasts[index]!;
  }

  /** Where the description is in an object of this size. */
  descriptionRange(size: number): ByteRange {
    const offset = this.offsets[this.count]!;
    const length = size - this.tailBytes - offset;
    if (length < 1 || length > segmentBytesMax) throw new BadObjectError('is truncated or altered');
    return { offset, length };
  }

  decodeDescription(sealed: Buffer): Buffer {
    const description = this.seal.open(partNumbers.description, sealed);
    if (description === undefined) throw new BadObjectError('is altered');
    return description;
  }

  /** `bytes` begin with the segment `first`. */
  decodeSegment(index: number, bytes: Buffer, first: number): RecordRun {
    const sealed = bytes.subarray(
      this.rangeOf(first, index).length,
      this.rangeOf(first, index + 1).length,
    );
    return openSegment(this.seal, index, sealed);
  }
}

/** The downloaded bytes of a span. */
export class SegmentReader {
  readonly span: SegmentSpan;
  readonly count: number;
  private readonly bytes: Buffer;
  private readonly seal: ObjectSeal;

  constructor(span: SegmentSpan, bytes: Buffer) {
    this.span = span;
    this.count = span.offsets.length - 1;
    this.bytes = bytes;
    this.seal = objectSeal(span.key, span.secret);
  }

  /** `index` counts from the first segment of the span. Throws BadObjectError. */
  decode(index: number): RecordRun {
    const { first, offsets } = this.span;
    const sealed = this.bytes.subarray(
      offsets[index]! - offsets[0]!,
      offsets[index + 1]! - offsets[0]!,
    );
    return openSegment(this.seal, first + index, sealed);
  }

  free(): void {
    freeMemory(this.bytes);
  }
}

function openSegment(seal: ObjectSeal, number: number, sealed: Buffer): RecordRun {
  const block = seal.open(number, sealed);
  if (block === undefined) throw new BadObjectError('is altered');
  try {
    return new RecordRun(decodeS2Block(block, segmentBytesMax));
  } catch (error) {
    throw error instanceof S2Error ? new BadObjectError('has invalid records') : error;
  }
}
