/**
 * `tnatsd.db`: what we need and index.db does not have. nats-server ignores this file. It belongs to one index.db, by
 * its hash. Without it the store opens a little slower.
 *
 * Per block, in the order of index.db: uncompressed length, length of the file if it is compressed, tombstones for
 * older blocks. Per subject, in the order of index.db: if all its messages are known, their number, and for each the
 * distance to the one before and the size of its record; otherwise 0, and the same for the first and the last message.
 * The next byte has `marks`. Version 0.6.0 neither writes nor reads it.
 *
 * The sums of length-sums.ts follow, then their size and a magic number, so that they are found from the end. They hold whatever index.db
 * says. Versions up to 0.9.0 neither write nor read them.
 */
import { HighwayKey } from '../../codec/highway-hash.ts';
import type { Pieces } from '../../platform/work-turns.ts';
import { ByteReader } from '../format/byte-reader.ts';
import { ByteWriter } from '../format/byte-writer.ts';
import { StoreFormatError } from '../format/format-error.ts';
import type { Block } from './block.ts';
import { checkedContent } from './hashed-file.ts';
import { LengthSums } from './length-sums.ts';
import type { StoreCore } from './store-core.ts';
import type { SubjectTable } from './subject-table.ts';

export const companionName = 'tnatsd.db';
const magic = 0x32584e54;
const sumsMagic = 0xd34c_d8ce;
const hashBytes = 8;
const marks = {
  /** The writer keeps the indexes of blocks up to date. */
  keepsIndexes: 1,
  /** The blocks were synced before the file was written. */
  isSynced: 2,
} as const;

/** The content of the file other than the subjects. */
export interface Companion {
  /** In the order of index.db. `fileSize` and `tombstones` are as in Block. */
  readonly blocks: readonly Pick<Block, 'size' | 'fileSize' | 'tombstones'>[];
  readonly keepsIndexes: boolean;
  readonly isSynced: boolean;
}

export function companionKey(name: string): HighwayKey {
  return HighwayKey.from(`${name}/${companionName}`);
}

/** Encodes the start of the file. `indexHash` is the last 8 bytes of index.db. */
export function encodeCompanionHead(indexHash: Buffer): Buffer {
  const to = new ByteWriter(4 + hashBytes);
  to.u32(magic);
  to.bytes(indexHash);
  return to.finish();
}

/** Encodes the part between the head and the subjects. `blocks` are those of index.db. */
export function encodeCompanionBlocks(
  to: ByteWriter,
  blocks: readonly Block[],
  subjects: number,
): void {
  to.uvarint(blocks.length);
  for (const block of blocks) {
    to.uvarint(block.appliedSize);
    to.uvarint(block.fileSize + 1);
    to.uvarint(block.tombstones + 1);
  }
  to.uvarint(subjects);
}

export function encodeCompanionEnd(
  to: ByteWriter,
  blocks: readonly Block[],
  isSynced: boolean,
): void {
  to.u8(marks.keepsIndexes | (isSynced ? marks.isSynced : 0));
  const section = new ByteWriter();
  for (const { number, sums } of blocks) {
    section.uvarint(number);
    sums.encode(section);
  }
  const bytes = section.finish();
  to.bytes(bytes);
  to.u32(bytes.length);
  to.u32(sumsMagic);
}

/** The sums at the end of the content, by the number of their block. Throws StoreFormatError. */
export function decodeSums(content: Buffer): Map<number, LengthSums> {
  const sums = new Map<number, LengthSums>();
  const end = content.length - 8;
  if (content.readUInt32LE(end + 4) !== sumsMagic || content.readUInt32LE(end) > end) return sums;
  const from = new ByteReader(content, companionName, end - content.readUInt32LE(end), end);
  while (from.left > 0) sums.set(from.uvarint(), LengthSums.decode(from));
  return sums;
}

/** Undefined when the file is missing or damaged. */
export function* companionContent(
  name: string,
  file: Buffer | undefined,
): Pieces<Buffer | undefined> {
  if (file === undefined || file.length < 4 + 2 * hashBytes) return undefined;
  return yield* checkedContent(companionKey(name), file);
}

/** Undefined when the content belongs to another index.db. */
export function openCompanion(content: Buffer, indexHash: Buffer): ByteReader | undefined {
  const from = new ByteReader(content, companionName);
  if (from.u32() !== magic || !from.bytes(hashBytes).equals(indexHash)) return undefined;
  return from;
}

/** Adds the positions to the subjects of the index that was just read. Undefined: the file does not fit that index. */
export function* decodeCompanion(
  { subjects, turns }: StoreCore,
  from: ByteReader,
  blockCount: number,
  entries: Uint32Array,
): Pieces<Companion | undefined> {
  try {
    if (from.uvarint() !== blockCount) return undefined;
    const blocks = Array.from({ length: blockCount }, () => ({
      size: from.uvarint(),
      fileSize: from.uvarint() - 1,
      tombstones: from.uvarint() - 1,
    }));
    if (from.uvarint() !== entries.length) return undefined;
    for (let at = 0; at < entries.length; at += turns.share) {
      if (at > 0) yield;
      readSubjects(from, subjects, entries.subarray(at, at + turns.share));
    }
    const bits = from.left > 0 ? from.u8() : 0;
    const has = (mark: number): boolean => (bits & mark) !== 0;
    return { blocks, keepsIndexes: has(marks.keepsIndexes), isSynced: has(marks.isSynced) };
  } catch (error) {
    if (error instanceof StoreFormatError) return undefined;
    throw error;
  }
}

function readSubjects(from: ByteReader, subjects: SubjectTable, entries: Uint32Array): void {
  for (let i = 0; i < entries.length; i++) readSubject(from, subjects, entries[i]!);
}

export function writeSubject(to: ByteWriter, subjects: SubjectTable, entry: number): void {
  const { firstSequence, lastSequence, lastSize } = subjects.index.read(entry);
  const isKnown = subjects.isKnown(entry);
  // Most keys of a bucket have one value, which needs no list.
  if (!isKnown || firstSequence === lastSequence) {
    to.uvarint(isKnown ? 1 : 0);
    to.uvarint(firstSequence);
    to.uvarint(subjects.firstSize(entry));
    if (isKnown) return;
    to.uvarint(lastSequence);
    to.uvarint(lastSize);
    return;
  }
  const { sequences, sizes } = subjects.messages(entry);
  to.uvarint(sequences.length);
  let before = 0;
  for (let i = 0; i < sequences.length; i++) {
    const sequence = sequences[i] as number;
    to.uvarint(sequence - before);
    to.uvarint(sizes[i] as number);
    before = sequence;
  }
}

function readSubject(from: ByteReader, subjects: SubjectTable, entry: number): void {
  const count = from.uvarint();
  if (count === 0) {
    const row = subjects.index.edit(entry);
    row.firstSequence = from.uvarint();
    row.firstSize = from.uvarint();
    row.lastSequence = from.uvarint();
    row.lastSize = from.uvarint();
    subjects.index.save(row);
    if (row.lastSequence === 0) subjects.withoutLast.set(entry, Number.POSITIVE_INFINITY);
  }
  for (let i = 0, sequence = 0; i < count; i++) {
    sequence += from.uvarint();
    subjects.found(entry, sequence, from.uvarint());
  }
}
