/**
 * The log of a Raft group in nats-server's files: a stream without subjects, whose messages are the append entries, each
 * under its own index. There is a number per entry in memory, and nothing else of it.
 *
 * Changes are staged (staged-writes.ts), and count here at once. What is cut off is not overwritten: the next entry
 * begins a new block. Blocks that a snapshot covers are removed as a whole.
 */

import { invariant } from '../../base/invariant.ts';
import { copyToMemory, giveBackMemory } from '../../base/reused-memory.ts';
import { checkRecord, type HighwayKey, subjectLengthAt } from '../../codec/highway-hash.ts';
import { removeIfThere } from '../../platform/files/read-if-there.ts';
import { keepDamaged } from '../file/quarantine.ts';
import {
  fillMsg,
  kindAt,
  plausibleAt,
  recordAround,
  recordKinds,
  sequenceAt,
  sizeAt,
  viewOf,
} from '../file/record.ts';
import type { StoreKeys } from '../file/store-keys.ts';
import { StoreFormatError } from '../format/format-error.ts';
import { blockFileName, blockKeyFileName, blockNumber, storeNames } from '../format/meta-files.ts';
import { StoredMsg } from '../stored-msg.ts';
import { LogBlock } from './log-block.ts';
import type { RaftGroupParts } from './raft-group-parts.ts';

/** Each piece costs the journal an entry. */
const joinedBytesMax = 1 << 10;

const none: readonly number[] = [];

const lastOf = ({ first, starts }: LogBlock): number => first + starts.length - 1;

/** Classifies an entry found on disk: it belongs to the log, a snapshot covers it, or it does not follow the previous entry. */
export type Judgement = 'kept' | 'covered' | 'wrong';

export interface FoundEntry {
  readonly index: number;
  readonly bytes: Buffer;
}

export class RaftLog {
  private readonly parts: RaftGroupParts;
  private readonly keys: StoreKeys;
  private readonly blocks: LogBlock[] = [];
  private lastNumber = 0;
  /** The last block was cut. */
  private isClosed = false;
  /** The index of the newest snapshot, which need not be durable yet. */
  private covered = 0;
  /** How many removals of blocks are under way, and the blocks that the disk has refused to remove. */
  private removals = 0;
  private unremoved: readonly number[] = none;

  constructor(parts: RaftGroupParts, keys: StoreKeys) {
    this.parts = parts;
    this.keys = keys;
  }

  private get path(): string {
    return `${this.parts.path}/${storeNames.messages}`;
  }

  // ---- opening ----

  /**
   * Reads all entries in order, and drops everything after a `wrong` one. Resolves with true if it found bytes that are not a
   * record. Entries that this member confirmed may then be missing.
   */
  async open(covered: number, judge: (entry: FoundEntry) => Judgement): Promise<boolean> {
    this.covered = covered;
    const { disk, directory, name, writes } = this.parts;
    const folder = `${directory}/${storeNames.messages}`;
    const names = await disk.readdir(folder);
    const numbers = names.flatMap((one) => blockNumber(one) ?? []).sort((a, b) => a - b);
    // A key may have outlived its block.
    const keyed = names.map((one) => blockNumber(one.replace(/\.key$/, '.blk')) ?? 0);
    this.lastNumber = Math.max(0, ...keyed);
    let isDamaged = false;
    let isOver = false;
    for (const number of numbers) {
      const { block, bytes } = await this.readBlock(number, names);
      const size = isOver ? 0 : walk(block, bytes, judge);
      // The entries after the damage may still continue the log without a gap.
      if (block.starts.length > 0) isDamaged = false;
      if (size < bytes.length) {
        if (isOver || isEntryAt(block.key, bytes, size)) isOver = true;
        else isDamaged = true;
        // Valid entries are kept too. They may follow a snapshot or block that is lost, and be the only copy.
        await keepDamaged(this.parts, `${name}-${blockFileName(number)}`, bytes);
        this.isClosed = true;
        writes.add((batch) => batch.cut(block.file, size));
      }
      if (block.starts.length > 0) this.blocks.push(block);
      else this.remove([number]);
    }
    // nats-server's index will no longer describe these blocks.
    if (names.includes(storeNames.index))
      await removeIfThere(disk, `${folder}/${storeNames.index}`);
    return isDamaged;
  }

  private async readBlock(
    number: number,
    names: readonly string[],
  ): Promise<{ block: LogBlock; bytes: Buffer }> {
    // Without its key the block is unreadable, like one with damaged bytes.
    const hasKey = names.includes(blockKeyFileName(number));
    const key = await (hasKey ? this.keys.openBlock(number) : undefined)?.catch(
      (error: unknown) => {
        if (!(error instanceof StoreFormatError)) throw error;
      },
    );
    const cipher = key?.blockCipher();
    const block = new LogBlock(this.parts, number, cipher);
    // A group that was closed a moment ago may still be removing what its last snapshot covers.
    const buffer = Buffer.allocUnsafeSlow(await block.file.size().catch(notThere));
    const count = await block.file.read(buffer, 0, buffer.length, 0).catch(notThere);
    const bytes = buffer.subarray(0, count);
    cipher?.apply(bytes, 0);
    return { block, bytes };
  }

  rest(): void {
    for (const block of this.blocks) block.rest();
  }

  // ---- changes ----

  /** Appends an entry. Its memory is reused when a snapshot covers it. For `mayWait` see `StagedWrites.add`. */
  append(index: number, entry: Buffer, mayWait = false): void {
    const { writes, blockBytesMax } = this.parts;
    const last = this.blocks.at(-1);
    const hasCapacity = last !== undefined && last.end + entry.length <= blockBytesMax;
    const block = hasCapacity && !this.isClosed && !last.file.sealed ? last : this.newBlock(index);
    const { file, end } = block;
    invariant(index === lastOf(block) + 1, 'a block has its entries in a row');
    block.starts.push(end);
    giveBackMemory(entry, block.memory);
    for (const bytes of this.encode(block, index, entry)) {
      const position = block.end;
      block.end += bytes.length;
      writes.add((batch) => batch.write(file, position, bytes), bytes.length, mayWait);
    }
  }

  /** Its record, in pieces. A large entry is written from where it lies. */
  private encode({ key, cipher, end }: LogBlock, index: number, entry: Buffer): Buffer[] {
    const pieces = recordAround(entry, index, this.parts.clock.nowNs(), key);
    if (cipher === undefined && entry.length > joinedBytesMax) return pieces;
    const bytes = copyToMemory(pieces);
    if (cipher === undefined) return [bytes];
    const encrypted = cipher.applied(bytes, end);
    giveBackMemory(bytes);
    return [encrypted];
  }

  private newBlock(first: number): LogBlock {
    const number = ++this.lastNumber;
    const made = this.keys.newBlock(number);
    if (made !== undefined) {
      const path = `${this.path}/${blockKeyFileName(number)}`;
      this.parts.writes.add((batch) => batch.replace(path, made.file));
    }
    const block = new LogBlock(this.parts, number, made?.key.blockCipher());
    block.first = first;
    this.blocks.push(block);
    this.isClosed = false;
    return block;
  }

  /** The log ends with `index`. */
  truncate(index: number): void {
    invariant(index >= this.covered, 'the end of a log is not cut into its snapshot');
    this.cutAfter(index);
  }

  /** Gives up all entries, together with the snapshot before them. */
  clear(): void {
    this.covered = 0;
    this.cutAfter(-1);
  }

  /** Call it before a snapshot replaces the older one. Throws InvariantError if the log would not continue it. */
  onSnapshot(index: number): void {
    const last = this.blocks.at(-1);
    invariant(index >= this.covered, 'a snapshot does not replace a newer one');
    invariant(last === undefined || index <= lastOf(last), 'a snapshot ends within its log');
    this.covered = index;
  }

  private cutAfter(index: number): void {
    const gone: number[] = [];
    for (let block = this.blocks.at(-1); block !== undefined; block = this.blocks.at(-1)) {
      if (lastOf(block) <= index) break;
      const { file, starts } = block;
      const kept = Math.max(0, index - block.first + 1);
      const end = starts[kept] as number;
      this.parts.writes.add((batch) => batch.cut(file, end));
      this.isClosed = true;
      starts.length = kept;
      block.end = end;
      if (kept > 0) break;
      this.blocks.pop();
      gone.push(block.number);
    }
    this.remove(gone);
  }

  /** A snapshot that is durable covers everything up to `index`. */
  compact(index: number): void {
    invariant(index <= this.covered, 'the front of a log is cut only as far as its snapshot');
    const kept = this.blocks.findIndex((block) => lastOf(block) > index);
    const next = this.blocks[kept]?.first ?? 0;
    invariant(kept === 0 || next <= index + 1, 'the rest of a log continues its snapshot');
    const gone = this.blocks.splice(0, kept < 0 ? this.blocks.length : kept);
    const numbers = gone.map(({ number }) => number);
    this.remove(numbers, () => {
      for (const { memory } of gone) memory.isOver = true;
    });
  }

  /**
   * Prepares to get the entries through `index` out of the files, and returns the index that a snapshot must cover for that, which
   * may be 0. Returns undefined once they are out.
   */
  endBlockOf(index: number): number | undefined {
    this.remove(this.unremoved);
    this.unremoved = none;
    // A block that was found at the start may begin with entries that a snapshot covers.
    const block = this.blocks.findLast(({ first, starts }) => first <= index || starts[0]! > 0);
    if (block === undefined) return this.removals > 0 ? 0 : undefined;
    if (block === this.blocks.at(-1)) this.isClosed = true;
    return lastOf(block);
  }

  /** Removes blocks that are no longer needed, once everything staged before is durable. */
  private remove(numbers: readonly number[], onRemoved?: () => void): void {
    if (numbers.length === 0) return;
    const { disk, directory, writes } = this.parts;
    const names = numbers.flatMap((number) => [blockFileName(number), blockKeyFileName(number)]);
    const folder = `${directory}/${storeNames.messages}`;
    const leave = async (): Promise<void> => {
      // Else a power cut could bring back entries that were cut off, or a block without its key.
      for (const nameOf of [blockFileName, blockKeyFileName]) {
        for (const number of numbers) await removeIfThere(disk, `${folder}/${nameOf(number)}`);
        await disk.syncDirectory(folder);
        if (!this.keys.encrypted) return;
      }
    };
    const paths = names.map((name) => `${this.path}/${name}`);
    // Files that remain are found at the next start, and are not needed then either.
    const onRefused = (): void => void (this.unremoved = [...this.unremoved, ...numbers]);
    this.removals++;
    writes.whenStored(() => {
      void writes.committer
        .remove(paths, leave)
        .then(onRemoved, onRefused)
        .finally(() => this.removals--);
    });
  }

  // ---- reading ----

  /**
   * Reads consecutive entries in one read, from `from` through at most `through`, until they reach `bytes`. Returns none if the
   * first one is missing or incomplete.
   */
  async read(from: number, through: number, bytes: number): Promise<Buffer[]> {
    const { writes } = this.parts;
    const { isBusy } = writes;
    const found = await this.readWritten(from, through, bytes);
    if (found.length > 0 || !isBusy) return found;
    // It may be on its way to the file.
    await writes.settled();
    return this.readWritten(from, through, bytes);
  }

  private async readWritten(from: number, through: number, bytesMax: number): Promise<Buffer[]> {
    const block = this.blocks.find((one) => one.first <= from && from <= lastOf(one));
    if (block === undefined) return [];
    const { file, cipher, key } = block;
    const starts = startsOf(block, from, through, bytesMax);
    const start = starts[0]!;
    const buffer = Buffer.allocUnsafeSlow(starts.pop()! - start);
    const count = await file.read(buffer, 0, buffer.length, start).catch(notThere);
    const bytes = buffer.subarray(0, count);
    cipher?.apply(bytes, start);
    const view = viewOf(bytes);
    const entries: Buffer[] = [];
    for (const position of starts) {
      const at = position - start;
      if (!isEntryAt(key, bytes, at, view) || sequenceAt(view, at) !== from + entries.length) break;
      entries.push(payloadAt(bytes, view, at));
    }
    return entries;
  }
}

/** Where the entries of one read begin, and then where the last one ends. */
function startsOf(block: LogBlock, from: number, through: number, bytesMax: number): number[] {
  const { starts, first, end } = block;
  const begin = from - first;
  const most = Math.min(through, lastOf(block)) - first;
  let last = begin;
  while (last < most && starts[last + 1]! - starts[begin]! < bytesMax) last++;
  return [...starts.slice(begin, last + 1), starts[last + 1] ?? end];
}

function notThere(error: NodeJS.ErrnoException): number {
  if (error.code === 'ENOENT') return 0;
  throw error;
}

function isEntryAt(key: HighwayKey, bytes: Buffer, at: number, view = viewOf(bytes)): boolean {
  if (!plausibleAt(view, at, bytes.length)) return false;
  // The checksum does not cover the length of the subject, which is empty in a log.
  if (view.getUint16(at + subjectLengthAt, true) !== 0) return false;
  return checkRecord(key, bytes, at, sizeAt(view, at));
}

/** Fills `block` with the entries that belong to the log. Returns where these end. */
function walk(block: LogBlock, bytes: Buffer, judge: (entry: FoundEntry) => Judgement): number {
  const view = viewOf(bytes);
  let at = 0;
  while (isEntryAt(block.key, bytes, at, view)) {
    // Others are marks that nats-server leaves where entries were.
    if (kindAt(view, at) === recordKinds.message) {
      const index = sequenceAt(view, at);
      const judgement = judge({ index, bytes: payloadAt(bytes, view, at) });
      if (judgement === 'wrong') break;
      if (judgement === 'kept') {
        if (block.starts.length === 0) block.first = index;
        block.starts.push(at);
      }
    }
    at += sizeAt(view, at);
  }
  block.end = at;
  return at;
}

const offsets = new StoredMsg();

function payloadAt(buffer: Buffer, view: DataView, at: number): Buffer {
  fillMsg({ buffer, view }, at, offsets);
  return buffer.subarray(offsets.payloadStart, offsets.payloadEnd);
}
