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
import { decodeS2Block, encodeS2Block, S2Error } from '../../codec/s2-block.ts';
import type { Pieces } from '../../platform/work-turns.ts';
import type { ByteRange } from '../../s3/bucket.ts';
import { recordBytesMax } from '../file/record.ts';
import { BadObjectError, UnknownKeyError } from './bad-object.ts';
import { type ObjectSeal, objectSeal } from './object-seal.ts';
import { PieceMeter } from './piece-meter.ts';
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
  private readonly parts: Buffer[] = [];
  private readonly table = Buffer.alloc(segmentsMax * rowBytes);
  private count = 0;
  private size = 0;

  constructor(objectKey: string, secret: string) {
    this.seal = objectSeal(objectKey, secret);
    this.isEncrypted = secret !== '';
  }

  get isEmpty(): boolean {
    return this.count === 0;
  }

  add(run: RecordRun): void {
    const at = this.count * rowBytes;
    this.table.writeDoubleLE(run.last, at);
    this.table.writeUInt32LE(this.addPart(this.count++, encodeS2Block(run.buffer)), at + 8);
  }

  private addPart(number: number, content: Buffer): number {
    const sealed = this.seal.seal(number, content);
    const length = sealed.reduce((sum, one) => sum + one.length, 0);
    this.parts.push(...sealed);
    this.size += length;
    return length;
  }

  *finish(description: Buffer): Pieces<Buffer> {
    this.addPart(partNumbers.description, description);
    const tableBytes = this.addPart(
      partNumbers.table,
      this.table.subarray(0, this.count * rowBytes),
    );
    const object = Buffer.allocUnsafeSlow(this.size + footerBytes);
    const meter = new PieceMeter();
    let at = 0;
    for (const part of this.parts.splice(0)) {
      at += part.copy(object, at);
      if (meter.add(part.length / 4)) yield;
    }
    at = object.writeUInt32LE(tableBytes, at);
    object.write(magic, object.writeUInt8(Number(this.isEncrypted), at), 'latin1');
    return object;
  }
}

/** The range that has the table of an object of this size. */
export function endOf(size: number): ByteRange {
  if (size <= footerBytes) throw new BadObjectError('is truncated');
  const length = Math.min(size, endBytes);
  return { offset: size - length, length };
}

/** Finds and decodes the segments of an object. Everything throws BadObjectError. */
export class ObjectTable {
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
      if (rows !== undefined) return new ObjectTable(seal, rows, end.length - start);
    }
    throw isEncrypted
      ? new UnknownKeyError('is altered, or needs a key that is neither in "key" nor in "old_keys"')
      : new BadObjectError('is altered, or is a copy of another object');
  }

  private constructor(seal: ObjectSeal, rows: Buffer, tailBytes: number) {
    this.seal = seal;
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
    const block = this.seal.open(index, sealed);
    if (block === undefined) throw new BadObjectError('is altered');
    try {
      return new RecordRun(decodeS2Block(block, segmentBytesMax));
    } catch (error) {
      throw error instanceof S2Error ? new BadObjectError('has invalid records') : error;
    }
  }
}
