/**
 * The bytes of the journal. A segment is a file of batches. Each batch begins at a multiple of 4096, so that a write
 * never touches a page of an earlier batch, and a torn write cannot damage acknowledged data. Little endian:
 *
 *     0 u32 magic · 4 u32 length of the batch · 8 checksum (HighwayHash-64 of everything behind it) ·
 *     16 f64 sequence · 24 f64 base · 32 f64 segment number · 40 u32 entries · 44 u32 flags · 48 id (8 bytes)
 *
 * then the entries: u8 kind · u8 0 · u16 length of the path · u32 length of the bytes · f64 position · path · bytes.
 *
 * Sequences count batches without a gap. Batches below `base` do not count any more: their data is in files that are
 * synced. `id` is random at each start, so that bytes chosen by a client cannot pass for a batch.
 */
import { Buffer } from 'node:buffer';
import { HighwayKey, hash64 } from '../../codec/highway-hash.ts';

export const batchAlignment = 4096;
export const batchHeadBytes = 56;
export const entryHeadBytes = 16;
export const journalIdBytes = 8;
/** "TNJ" and the version. */
const magic = 0x314a4e54;
const familyMask = 0xff_ffff;
const checksumAt = 8;
const hashedFrom = 16;
const key = HighwayKey.from('tnatsd journal 1');

export const entryKinds = {
  /** Bytes of a file at a position. */
  write: 1,
  /** The whole content of a file. */
  replace: 2,
  /** A note; the path is its key. */
  note: 3,
  /** Earlier records of a path are void. */
  retire: 4,
  /** Earlier records below a directory are void. */
  retireTree: 5,
  /** Earlier notes of a key are void. */
  dropNotes: 6,
  /** The file ends at the position. Bytes after it are void, unless later records write them. */
  extent: 7,
} as const;

export interface JournalEntry {
  readonly kind: number;
  readonly path: string;
  readonly position: number;
  readonly bytes: Buffer;
}

export interface BatchHead {
  readonly sequence: number;
  readonly base: number;
  readonly segment: number;
  /** It, or a batch before it that is not void, was acknowledged without a sync (interval mode). */
  readonly unsynced: boolean;
  readonly id: Buffer;
}

export interface JournalBatch extends BatchHead {
  /** Where it begins in its segment. */
  readonly at: number;
  /** The length of the whole batch. */
  readonly length: number;
  readonly entries: readonly JournalEntry[];
}

export const noBytes = Buffer.alloc(0);
const unsyncedFlag = 1;

export function alignBatch(length: number): number {
  return Math.ceil(length / batchAlignment) * batchAlignment;
}

/** Larger pieces are not copied: they are written from where they lie. */
const copiedBytesMax = 4 << 10;

/** The length of a batch, and how much of it the encoder copies. */
export function measureBatch(entries: readonly JournalEntry[]): { length: number; copied: number } {
  let length = batchHeadBytes;
  let apart = 0;
  for (const { path, bytes } of entries) {
    length += entryHeadBytes + Buffer.byteLength(path) + bytes.length;
    if (bytes.length > copiedBytesMax) apart += bytes.length;
  }
  return { length, copied: length - apart };
}

/**
 * Encodes a batch as consecutive buffers. Copied bytes go to `into`, which must have room for them and must not
 * change until the batch is written.
 */
export function encodeBatch(
  head: BatchHead,
  entries: readonly JournalEntry[],
  into: Buffer = Buffer.alloc(measureBatch(entries).copied),
): Buffer[] {
  const view = new DataView(into.buffer, into.byteOffset, into.length);
  const parts: Buffer[] = [];
  let at = batchHeadBytes;
  let from = 0;
  let length = 0;
  for (const { kind, path, position, bytes } of entries) {
    const pathBytes = into.utf8Write(path, at + entryHeadBytes);
    view.setUint16(at, kind, true);
    view.setUint16(at + 2, pathBytes, true);
    view.setUint32(at + 4, bytes.length, true);
    view.setFloat64(at + 8, position, true);
    at += entryHeadBytes + pathBytes;
    if (bytes.length <= copiedBytesMax) {
      into.set(bytes, at);
      at += bytes.length;
      continue;
    }
    parts.push(into.subarray(from, at), bytes);
    length += bytes.length;
    from = at;
  }
  if (at > from) parts.push(into.subarray(from, at));
  view.setUint32(0, magic, true);
  view.setUint32(4, at + length, true);
  view.setFloat64(16, head.sequence, true);
  view.setFloat64(24, head.base, true);
  view.setFloat64(32, head.segment, true);
  view.setUint32(40, entries.length, true);
  view.setUint32(44, head.unsynced ? unsyncedFlag : 0, true);
  into.set(head.id, 48);
  const first = new Uint8Array(
    into.buffer,
    into.byteOffset + hashedFrom,
    parts[0]!.length - hashedFrom,
  );
  into.set(hash64(key, first, ...parts.slice(1)), checksumAt);
  return parts;
}

/** Whether a segment begins with a batch, or with a part of one: a write can end after any byte, and the rest are zeros. */
export function isBatchStart(segment: Buffer): boolean {
  const found = segment.readUInt32LE(0);
  return [0, 0xff, 0xffff, familyMask].some((mask) => found === (magic & mask)) || found === magic;
}

/** Whether a segment was written by another version, whose batches mean nothing here. */
export function isOtherVersion(segment: Buffer): boolean {
  if (segment.length < 4) return false;
  return !isBatchStart(segment) && (segment.readUInt32LE(0) & familyMask) === (magic & familyMask);
}

/** The batch at `at`, whose bytes are views into `bytes`; undefined when there is none, or not a whole one. */
export function decodeBatch(bytes: Buffer, at: number): JournalBatch | undefined {
  if (at + batchHeadBytes > bytes.length || bytes.readUInt32LE(at) !== magic) return undefined;
  const length = bytes.readUInt32LE(at + 4);
  if (length < batchHeadBytes || at + length > bytes.length) return undefined;
  const hash = hash64(key, bytes.subarray(at + hashedFrom, at + length));
  if (!hash.equals(bytes.subarray(at + checksumAt, at + hashedFrom))) return undefined;
  const entries = decodeEntries(bytes, at + batchHeadBytes, at + length);
  if (entries?.length !== bytes.readUInt32LE(at + 40)) return undefined;
  return {
    at,
    sequence: bytes.readDoubleLE(at + 16),
    base: bytes.readDoubleLE(at + 24),
    segment: bytes.readDoubleLE(at + 32),
    unsynced: (bytes.readUInt32LE(at + 44) & unsyncedFlag) !== 0,
    id: bytes.subarray(at + 48, at + 48 + journalIdBytes),
    length,
    entries,
  };
}

function decodeEntries(bytes: Buffer, from: number, end: number): JournalEntry[] | undefined {
  const entries: JournalEntry[] = [];
  let at = from;
  while (at < end) {
    if (at + entryHeadBytes > end) return undefined;
    const pathAt = at + entryHeadBytes;
    const bytesAt = pathAt + bytes.readUInt16LE(at + 2);
    const next = bytesAt + bytes.readUInt32LE(at + 4);
    if (next > end) return undefined;
    entries.push({
      kind: bytes[at] as number,
      path: bytes.toString('utf8', pathAt, bytesAt),
      position: bytes.readDoubleLE(at + 8),
      bytes: bytes.subarray(bytesAt, next),
    });
    at = next;
  }
  return entries;
}
