/**
 * index.db holds the full state of a file store, so that it can open without reading its blocks. It is written last, is always
 * optional, and is used only when it agrees with the last block.
 *
 * A stream may have a million subjects. So the encoder takes them one by one and builds chunks, the decoder passes them on one
 * by one, and both can pause between two subjects. Blocks are few, so they are objects.
 *
 * The steps around the content, in this order: encode, seal if the store is encrypted, append the hash (`closeIndexDb`); check
 * the hash (`openIndexDb`), unseal, decode.
 */
import type { Nanos } from '../../base/nanos.ts';
import {
  type HighwayKey,
  hashedContent,
  recordBytesMin,
  withHash,
} from '../../codec/highway-hash.ts';
import { ByteReader } from './byte-reader.ts';
import { ByteWriter } from './byte-writer.ts';
import { StoreFormatError } from './format-error.ts';
import { SequenceSet } from './sequence-set.ts';
import type { SubjectIndex } from './subject-index.ts';
import { isZeroTime } from './zero-time.ts';

/** The messages of the stream or of a block. Times are split into 32-bit halves; two zeros mean no time. */
interface IndexRange {
  /** The total size of the records of live messages. */
  readonly bytes: number;
  /** The first live message; last + 1 when there is none. */
  readonly firstSequence: number;
  readonly firstTimeHi: number;
  readonly firstTimeLo: number;
  /** The highest sequence, live or not. */
  readonly lastSequence: number;
  readonly lastTimeHi: number;
  readonly lastTimeLo: number;
}

/** The state of the whole stream. */
export interface IndexState extends IndexRange {
  readonly messages: number;
}

/** The state of one block. It has last - first + 1 - deleted.size live messages. */
export interface IndexBlock extends IndexRange {
  readonly number: number;
  /** Every missing sequence between first and last; undefined: none. */
  readonly deleted: SequenceSet | undefined;
  /** Messages with a TTL, schedules; removed ones may be counted. */
  readonly ttls: number;
  readonly schedules: number;
}

export interface IndexDb extends IndexState {
  readonly version: number;
  readonly numSubjects: number;
  readonly blocks: readonly IndexBlock[];
  readonly lastBlock: number;
  /** Checksum of the last record of the last block, 8 bytes; zeros if that block is empty. */
  readonly lastChecksum: Buffer;
}

/** Called for each subject, with its bytes in `buffer`, its number of messages, and hints for its first and last block. */
export type SubjectVisitor = (
  buffer: Buffer,
  start: number,
  end: number,
  total: number,
  firstBlock: number,
  lastBlock: number,
) => void;

const magic = 11;
const version = 4;
const since = { ttls: 2, schedules: 3, lastBlockAlways: 4 };
const hashBytes = 8;
/** nats-server rejects a shorter file. */
export const indexDbBytesMin = 32;
const subjectBytesMin = 4;
const blockBytesMin = 7;

// ---- writing ----

/** Call in this order: the constructor, `subject` or `subjectsOf`, `blocks`, `finish`. */
export class IndexDbEncoder {
  private readonly to = new ByteWriter(256 * 1024);
  private readonly first: Nanos;
  private subjectsLeft: number;

  constructor(state: IndexState, numSubjects: number) {
    const { to } = this;
    this.first = { hi: state.firstTimeHi, lo: state.firstTimeLo };
    this.subjectsLeft = numSubjects;
    to.u8(magic);
    to.u8(version);
    to.uvarint(state.messages);
    to.uvarint(state.bytes);
    to.uvarint(state.firstSequence);
    to.varintNanos(state.firstTimeHi, state.firstTimeLo);
    to.uvarint(state.lastSequence);
    to.varintNanos(state.lastTimeHi, state.lastTimeLo);
    to.uvarint(numSubjects);
  }

  /** A SubjectVisitor. */
  subject(
    buffer: Buffer,
    start: number,
    end: number,
    total: number,
    firstBlock: number,
    lastBlock: number,
  ): void {
    const { to } = this;
    this.subjectsLeft--;
    to.uvarint(end - start);
    to.copy(buffer, start, end);
    to.uvarint(total);
    to.uvarint(firstBlock);
    to.uvarint(lastBlock);
  }

  /** One subject of an index. */
  entry(index: SubjectIndex, entry: number): void {
    const first = index.firstBlock(entry);
    const { buffer, start, length } = index.key(entry);
    this.subject(buffer, start, start + length, index.total(entry), first, index.lastBlock(entry));
  }

  /** The content since the last call. `finish` leaves it out. */
  take(): Buffer {
    return this.to.take();
  }

  /** Returns the part for the blocks, which must be in the order of their numbers. It does not add it. */
  encodeBlocks(blocks: readonly IndexBlock[]): Buffer {
    const to = new ByteWriter(4096);
    to.uvarint(blocks.length);
    for (const block of blocks) this.block(to, block);
    return to.finish();
  }

  /** Adds the result of `encodeBlocks`, after all subjects. */
  addBlocks(encoded: Buffer): void {
    if (this.subjectsLeft !== 0) throw new RangeError('index.db: not the subjects announced');
    this.to.bytes(encoded);
  }

  private block(to: ByteWriter, block: IndexBlock): void {
    const deleted = block.deleted?.size ?? 0;
    to.uvarint(block.number);
    to.uvarint(block.bytes);
    to.uvarint(block.firstSequence);
    this.delta(to, block.firstTimeHi, block.firstTimeLo);
    to.uvarint(block.lastSequence);
    this.delta(to, block.lastTimeHi, block.lastTimeLo);
    to.uvarint(deleted);
    to.uvarint(block.ttls);
    to.uvarint(block.schedules);
    if (deleted > 0) block.deleted?.encode(to);
  }

  private delta(to: ByteWriter, hi: number, lo: number): void {
    const { first } = this;
    to.varintNanos((hi - first.hi - (lo < first.lo ? 1 : 0)) >>> 0, (lo - first.lo) >>> 0);
  }

  /** The content, to be sealed or closed. `lastChecksum` has 8 bytes. */
  finish(lastBlock: number, lastChecksum: Uint8Array): Buffer[] {
    this.to.uvarint(lastBlock);
    this.to.bytes(lastChecksum);
    return this.to.chunks();
  }
}

/** The file: the (sealed) content and its hash. `key` is that of the stream's name. */
export function closeIndexDb(key: HighwayKey, content: readonly Buffer[]): Buffer[] {
  return withHash(key, content);
}

// ---- reading ----

/** The (sealed) content of a file whose length and hash are right, as a view. Throws StoreFormatError. */
export function openIndexDb(key: HighwayKey, file: Buffer): Buffer {
  if (file.length < indexDbBytesMin) throw new StoreFormatError('index.db: too short');
  const content = hashedContent(key, file);
  if (content === undefined) throw new StoreFormatError('index.db: wrong hash');
  return content;
}

const subjectsPerStep = 4096;

/**
 * Decodes versions 1 to 4, and yields after every few thousand subjects. `onCount` is called first, with the number of subjects.
 * Throws StoreFormatError; the subjects visited until then must be discarded.
 */
export function* decodeIndexDbInSteps(
  content: Buffer,
  onSubject: SubjectVisitor,
  onCount?: (subjects: number) => void,
): Generator<undefined, IndexDb> {
  const from = new ByteReader(content, 'index.db');
  if (from.u8() !== magic) from.fail('no magic');
  const read = from.u8();
  if (read < 1 || read > version) from.fail(`version ${read}`);
  const state = decodeState(from);
  const numSubjects = from.uvarint();
  if (numSubjects * subjectBytesMin > from.left + numSubjects) from.fail('cut off');
  onCount?.(numSubjects);
  for (let n = 0; n < numSubjects; n++) {
    decodeSubject(from, read, onSubject);
    if (n % subjectsPerStep === subjectsPerStep - 1) yield;
  }
  const count = from.uvarint();
  if (count * blockBytesMin > from.left) from.fail('cut off');
  const blocks: IndexBlock[] = [];
  for (let n = 0; n < count; n++) blocks.push(decodeBlock(from, read, state));
  const lastBlock = from.uvarint();
  const lastChecksum = Buffer.from(from.bytes(hashBytes));
  return { ...state, version: read, numSubjects, blocks, lastBlock, lastChecksum };
}

const time: Nanos = { hi: 0, lo: 0 };

function decodeState(from: ByteReader): IndexState {
  const messages = from.uvarint();
  const bytes = from.uvarint();
  const firstSequence = from.uvarint();
  readTime(from);
  const { hi: firstTimeHi, lo: firstTimeLo } = time;
  const lastSequence = from.uvarint();
  readTime(from);
  const { hi: lastTimeHi, lo: lastTimeLo } = time;
  return {
    messages,
    bytes,
    firstSequence,
    firstTimeHi,
    firstTimeLo,
    lastSequence,
    lastTimeHi,
    lastTimeLo,
  };
}

/** Reads a time into `time`, and adds an offset to it. */
function readTime(from: ByteReader, offsetHi = 0, offsetLo = 0): void {
  from.varintNanos(time);
  const lo = time.lo + offsetLo;
  time.hi = (time.hi + offsetHi + (lo > 0xffffffff ? 1 : 0)) >>> 0;
  time.lo = lo >>> 0;
  if (isZeroTime(time.hi, time.lo)) time.hi = time.lo = 0;
}

function decodeSubject(from: ByteReader, read: number, onSubject: SubjectVisitor): void {
  const length = from.uvarint();
  const start = from.skip(length);
  const total = from.uvarint();
  const firstBlock = from.uvarint();
  const lastBlock = read >= since.lastBlockAlways || total > 1 ? from.uvarint() : firstBlock;
  onSubject(from.buffer, start, start + length, total, firstBlock, lastBlock);
}

function decodeBlock(from: ByteReader, read: number, state: IndexState): IndexBlock {
  const number = from.uvarint();
  const bytes = from.uvarint();
  const firstSequence = from.uvarint();
  readTime(from, state.firstTimeHi, state.firstTimeLo);
  const { hi: firstTimeHi, lo: firstTimeLo } = time;
  const lastSequence = from.uvarint();
  readTime(from, state.firstTimeHi, state.firstTimeLo);
  const { hi: lastTimeHi, lo: lastTimeLo } = time;
  const deletes = from.uvarint();
  const ttls = read >= since.ttls ? from.uvarint() : 0;
  const schedules = read >= since.schedules ? from.uvarint() : 0;
  const deleted = deletes > 0 ? SequenceSet.decode(from) : undefined;
  if (deleted !== undefined && deleted.size !== deletes) from.fail('a wrong number of deletes');
  return {
    number,
    bytes,
    firstSequence,
    firstTimeHi,
    firstTimeLo,
    lastSequence,
    lastTimeHi,
    lastTimeLo,
    deleted,
    ttls,
    schedules,
  };
}

/** No server writes larger blocks. */
const blockBytesMax = 2 ** 28;

/** Checks the sums over the blocks, as nats-server does before it trusts the file, and that those sums are possible. */
export function indexDbError(db: IndexDb): string | undefined {
  let messages = 0;
  let bytes = 0;
  let last = 0;
  for (const block of db.blocks) {
    const live = block.lastSequence - block.firstSequence + 1 - (block.deleted?.size ?? 0);
    if (live < 0 || live * recordBytesMin > block.bytes || block.bytes > blockBytesMax) {
      return 'a block cannot hold so many messages';
    }
    messages += live;
    bytes += block.bytes;
    if (block.lastSequence > last) last = block.lastSequence;
  }
  if (messages !== db.messages || bytes !== db.bytes) return 'sums do not match the blocks';
  if (last !== db.lastSequence) return 'last sequence does not match the blocks';
  if (db.blocks.length > 0 && db.blocks.at(-1)?.number !== db.lastBlock) return 'wrong last block';
  return undefined;
}
