/**
 * The content of a block's index. It has two parts, so that a search for a few subjects reads only the small one.
 *
 * The head says which file the index describes and where the segments of that file begin, and the pieces of a
 * compressed one. It ends with a Bloom filter of the subjects. The body has the distinct subjects, then one row for each
 * message (sequence, position, size and subject), and then the sequences of the tombstones.
 *
 * An index depends only on the bytes of its block. So it also has the messages that were removed, until the block is
 * compacted, and a removal does not change it.
 */
import { ByteReader } from '../../format/byte-reader.ts';
import type { ByteWriter } from '../../format/byte-writer.ts';
import type { Pieces } from '../../format/compressed-pieces.ts';
import { mixHash } from '../../format/row-table.ts';

/** The numbers at the beginning of the head, in the order of the file. Each is a varint. */
const factNames = [
  'seed',
  'plainBytes',
  'fileBytes',
  'firstSequence',
  'firstHi',
  'firstLo',
  'lastMessage',
  'lastSequence',
  'lastHi',
  'lastLo',
  'tombstoneHi',
  'tombstoneLo',
  'firstWithId',
  'ttls',
  'flags',
] as const;

/**
 * - `seed` is that of the filter's hash. `fileBytes` differs from `plainBytes` if the block is compressed.
 * - `firstSequence` and `lastMessage` are those of the first and the last row. `lastSequence` may be a skipped one.
 * - `tombstoneHi` and `tombstoneLo` are the time in the tombstone with the highest sequence.
 * - `firstWithId` is the first message that may have a `Nats-Msg-Id`, or 0. `ttls` counts the messages with a TTL.
 */
export type BlockFacts = Record<(typeof factNames)[number], number>;

export const blockFlags = {
  hasHeaders: 1,
  /** A start after a crash has to read the block: it may not have been synced, or has records that need a closer look. */
  mustBeRead: 2,
} as const;

/** The last bytes of a block are the checksum of its last record. */
export const endingBytes = 8;

export interface IndexHead {
  readonly facts: BlockFacts;
  readonly ending: Buffer;
  /** The table of segments, as in Block. */
  readonly starts: readonly number[];
  readonly floors: readonly number[];
  readonly pieces: Pieces | undefined;
  readonly filter: Buffer;
}

export function emptyFacts(): BlockFacts {
  return Object.fromEntries(factNames.map((name) => [name, 0])) as BlockFacts;
}

export function encodeHead(to: ByteWriter, head: IndexHead): void {
  for (const name of factNames) to.uvarint(head.facts[name]);
  to.bytes(head.ending);
  to.uvarint(head.starts.length);
  for (const [i, start] of head.starts.entries()) {
    to.uvarint(start);
    to.uvarint(head.floors[i]!);
  }
  const { positions = [], starts = [] } = head.pieces ?? {};
  to.uvarint(positions.length);
  for (const [i, position] of positions.entries()) {
    to.uvarint(position);
    to.uvarint(starts[i]!);
  }
  to.bytes(head.filter);
}

/** Throws StoreFormatError. The result refers to `content`. */
export function decodeHead(content: Buffer): IndexHead {
  const from = new ByteReader(content, 'index of a block');
  const facts = emptyFacts();
  for (const name of factNames) facts[name] = from.uvarint();
  const ending = from.bytes(endingBytes);
  const [starts, floors] = readPairs(from);
  const [positions, pieceStarts] = readPairs(from);
  const pieces = positions.length > 0 ? { positions, starts: pieceStarts } : undefined;
  if (from.left === 0 || from.left % 4 !== 0) from.fail('the filter is cut off');
  return { facts, ending, starts, floors, pieces, filter: from.bytes(from.left) };
}

function readPairs(from: ByteReader): [number[], number[]] {
  const pairs: [number[], number[]] = [[], []];
  for (let left = from.uvarint(); left > 0; left--)
    for (const list of pairs) list.push(from.uvarint());
  return pairs;
}

// ---- the Bloom filter ----

/** This hash is part of the file format. */
export function hashSubject(seed: number, bytes: Buffer, start: number, end: number): number {
  let hash = seed | 0;
  for (let i = start; i < end; i++) hash = Math.imul(hash ^ bytes[i]!, 0x01000193);
  return mixHash(hash) | 0;
}

/** Each subject sets four bits of one word. With 16 bits for each subject, about one answer in a hundred is a false yes. */
export function makeFilter(hashes: Int32Array): Buffer {
  const filter = Buffer.alloc(4 * Math.max(4, Math.ceil(hashes.length / 2)));
  const view = new DataView(filter.buffer, filter.byteOffset, filter.length);
  for (let i = 0; i < hashes.length; i++) {
    const at = wordOf(hashes[i]!, filter.length);
    view.setInt32(at, view.getInt32(at, true) | bitsOf(hashes[i]!), true);
  }
  return filter;
}

/** False: the block has no message of this subject. */
export function mayHave({ facts, filter }: IndexHead, subject: Buffer): boolean {
  const hash = hashSubject(facts.seed, subject, 0, subject.length);
  const bits = bitsOf(hash);
  return (filter.readInt32LE(wordOf(hash, filter.length)) & bits) === bits;
}

function wordOf(hash: number, filterBytes: number): number {
  return ((hash >>> 1) % (filterBytes >>> 2)) << 2;
}

function bitsOf(hash: number): number {
  const mixed = Math.imul(hash, 0x9e3779b1);
  // A shift uses only the lowest five bits of its count.
  return (
    (1 << (mixed >>> 27)) | (1 << (mixed >>> 22)) | (1 << (mixed >>> 17)) | (1 << (mixed >>> 12))
  );
}
