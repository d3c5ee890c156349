/**
 * Finds the state of a stream from its blocks alone. They are read from the last to the first, segment by segment. So
 * tombstones are known before the messages that they delete, nothing is read twice, and the use of memory is limited.
 *
 * Inside a block a tombstone comes after its message. So the segments of a block are passed twice, first for
 * tombstones. Only a block that does not fit into the cache is read from disk twice.
 *
 * After a crash, a full block is not read if its index has all that is needed (block-index/). Damage in such a block is found
 * when its messages are read, as after a clean shutdown. A large stream begins with its last index.db (saved-state.ts).
 *
 * Bytes that are no record are kept aside and reported; everything else counts.
 */

import { mapConcurrently } from '../../base/concurrently.ts';
import { StoreFormatError } from '../format/format-error.ts';
import { blockNumber, storeNames } from '../format/meta-files.ts';
import { SequenceSet } from '../format/sequence-set.ts';
import { storeSizes } from '../sizes.ts';
import type { Block } from './block.ts';
import { hasSizes } from './block-file.ts';
import type { BlockFacts } from './block-index/format.ts';
import { IndexFiles } from './block-index/index-files.ts';
import {
  addIndexedMessages,
  isAsSaved,
  readIndexToRecover,
  takeSavedBlock,
} from './block-index/indexed-block.ts';
import type { GoneMessages } from './gone-file.ts';
import { Loader } from './loader.ts';
import { LostMessages } from './lost-messages.ts';
import { keepDamaged } from './quarantine.ts';
import {
  floorOf,
  floorScopeOf,
  floorScopes,
  headerOf,
  isStubAt,
  isZeroTime,
  kindAt,
  messageSizeAt,
  recordKinds,
  sequenceAt,
  sizeAt,
  subjectOf,
  subjectOffset,
  subjectSizeAt,
  timeHiAt,
  timeLoAt,
} from './record.ts';
import { Recount } from './recount.ts';
import { purgedThrough } from './remains-notes.ts';
import type { Segment } from './segment.ts';
import type { StoreCore } from './store-core.ts';
import type { StoreKeys } from './store-keys.ts';
import { expiryOf } from './timed-messages.ts';

/** Damage of one block, gathered while it is read. */
interface Damage {
  bad: { start: number; end: number }[];
  cut: boolean;
}

/** A block whose file was looked at, but not read. */
interface OpenedBlock {
  readonly block: Block;
  /** Why its key cannot be used. */
  readonly keyError?: string;
  /** The block in the saved state, if its file has not changed since. */
  readonly before?: Block;
  /** The facts from its index, if they let `before` stand for its messages. */
  readonly savedFacts?: BlockFacts | undefined;
}

/**
 * How many sequences may be missing inside the blocks of a stream, and how many more for each block. Any writer begins a new block
 * long before that. Only a forged record is so far from its neighbour, and it would cost unbounded memory.
 */
const missingMax = 2 ** 26;
const missingPerBlock = 2 ** 20;

const msgIdName = Buffer.from('Nats-Msg-Id');

export class Rebuild {
  private readonly core: StoreCore;
  private readonly keys: StoreKeys;
  private readonly loader: Loader;
  private readonly files: IndexFiles;
  private readonly tombstones = new SequenceSet();
  /** The last sequence of each block that contains only valid records, by block number. */
  private readonly ends = new Map<number, number>();
  /** The blocks whose file is empty. */
  private readonly empty: Block[] = [];
  private damage: Damage = { bad: [], cut: false };
  /** Messages of blocks read later are below this. */
  private ceiling = Number.POSITIVE_INFINITY;
  /** Messages through this one were purged. */
  private readonly purged: number;
  /**
   * The floors from tombstones of older versions, below which limits removed messages (record.ts): by the sequence that the tombstone
   * names, by subject, and for the stream.
   */
  private readonly floors = new Map<number, number>();
  private readonly subjectFloors = new Map<string, number>();
  private floor = 0;
  /** The first message that may have an id. */
  private firstWithId = Number.POSITIVE_INFINITY;
  /** How many more sequences may be missing inside blocks. */
  private missingLeft = missingMax;
  private readonly limited: boolean;
  /** The messages that were removed without a tombstone. */
  private readonly gone: GoneMessages;
  private highestTombstone = { sequence: 0, hi: 0, lo: 0 };
  private readonly wanted: { readonly ttls: boolean; readonly schedules: boolean };

  constructor(core: StoreCore, keys: StoreKeys, gone: GoneMessages) {
    this.gone = gone;
    this.core = core;
    this.keys = keys;
    this.files = new IndexFiles(core.parts, keys);
    this.purged = purgedThrough(core.parts);
    const { allowMsgTtl: ttls, allowMsgSchedules: schedules } = core.config;
    this.wanted = { ttls, schedules };
    const { maxMsgs, maxBytes, maxMsgsPerSubject, maxAgeNs } = core.config;
    this.limited = maxMsgs > 0 || maxBytes > 0 || maxMsgsPerSubject > 0 || maxAgeNs > 0n;
    this.loader = new Loader(core, {
      onDamaged: (block, segment) => {
        if (segment === undefined) this.damage.cut = true;
        else if (segment.bad === undefined) core.suspects.add(block);
        else this.noteBad(segment);
      },
    });
  }

  async run(): Promise<void> {
    const { core } = this;
    core.rebuilt = true;
    const numbers = await this.blockNumbers();
    core.highestBlock = numbers[0] ?? 0;
    const blocks: Block[] = [];
    for (let from = 0; from < numbers.length; from += storeSizes.openedTogether) {
      const some = numbers.slice(from, from + storeSizes.openedTogether);
      for (const opened of await mapConcurrently(some, storeSizes.openedTogether, (one) =>
        this.openBlock(one),
      )) {
        if (await this.readBlock(opened)) blocks.push(opened.block);
      }
    }
    core.blocks.push(...blocks.reverse());
    this.settle();
    core.msgIdsFrom = Math.min(this.firstWithId, core.lastSequence + 1);
    await this.lostMessages()?.report();
    await this.completeSubjects();
    for (const block of this.empty) {
      await core.parts.disk.unlink(core.blockPath(block)).catch(() => {});
    }
  }

  /** Undefined: there is no index.db that says which messages there were. */
  private lostMessages(): LostMessages | undefined {
    const { core, ends, empty } = this;
    const isRemoved = (sequence: number): boolean => this.isRemoved(sequence);
    return core.prior && new LostMessages(core, core.prior, { ends, empty, isRemoved });
  }

  private async completeSubjects(): Promise<void> {
    const { core } = this;
    if (core.saved === undefined) return;
    const suspect = (block: Block): void => {
      if (!block.mustCompact) core.suspects.add(block);
    };
    const loader = new Loader(core, { onDamaged: suspect });
    await new Recount(core, this.files, loader).run(core.saved);
    core.saved = undefined;
  }

  /** From the last to the first. */
  private async blockNumbers(): Promise<number[]> {
    const { disk, directory } = this.core.parts;
    const numbers: number[] = [];
    for (const name of await disk.readdir(`${directory}/${storeNames.messages}`)) {
      const number = blockNumber(name);
      if (number !== undefined) numbers.push(number);
    }
    return numbers.sort((a, b) => b - a);
  }

  /** It changes nothing, so that it may run for several blocks at once. */
  private async openBlock(number: number): Promise<OpenedBlock> {
    const { core } = this;
    const block = core.newBlock(number, 0);
    block.firstSequence = 0;
    block.size = await block.file.size();
    block.appliedSize = block.size;
    if (block.size === 0) return { block };
    try {
      block.cipher = (await this.keys.openBlock(number))?.blockCipher();
    } catch (error) {
      // A disk error is not damage to the store. The open fails instead.
      if (!(error instanceof StoreFormatError)) throw error;
      return { block, keyError: error.message };
    }
    const before = this.mayBeSkipped(block) ? core.saved?.closedNumbered(number) : undefined;
    if (before === undefined || !(await hasSizes(block, before))) return { block };
    const facts = before.msgs > 0 ? await this.files.factsIfCurrent(block) : undefined;
    return {
      block,
      before,
      savedFacts: facts && isAsSaved(core, before, facts) ? facts : undefined,
    };
  }

  private mayBeSkipped({ number }: Block): boolean {
    const { highestBlock, openNote } = this.core;
    return number !== highestBlock && openNote.wasLeft && this.floors.size === 0;
  }

  /** False: nothing of it can be used. */
  private async readBlock({ block, keyError, before, savedFacts }: OpenedBlock): Promise<boolean> {
    this.damage = { bad: [], cut: false };
    this.missingLeft += missingPerBlock;
    if (block.size === 0) {
      this.empty.push(block);
      return false;
    }
    if (keyError !== undefined) {
      await this.putAside(block, keyError);
      return false;
    }
    if (this.mayBeSkipped(block)) {
      if (before !== undefined && (await this.takeSaved(block, before, savedFacts))) return true;
      if (await this.takeFromIndex(block)) return true;
    }
    await this.loader.eachSegment(block, (segment) => this.readTombstones(block, segment));
    if (this.floors.size > 0)
      await this.loader.eachSegment(block, (segment) => this.readFloors(segment));
    await this.loader.eachSegment(block, (segment) => this.readMessages(block, segment));
    this.endBlock(block);
    if (this.damage.bad.length > 0 || this.damage.cut) await this.report(block);
    else this.ends.set(block.number, block.lastSequence);
    return true;
  }

  /** False: the saved state cannot stand for the block. */
  private async takeSaved(
    block: Block,
    before: Block,
    facts: BlockFacts | undefined,
  ): Promise<boolean> {
    const { core } = this;
    if (before.lastSequence >= this.ceiling) return false;
    if (before.msgs === 0) {
      // Its tombstones say nothing that `SavedState.lacks` does not.
      block.takeState(before);
      block.close();
      return true;
    }
    if (facts === undefined || before.firstSequence <= Math.max(this.purged, this.floor))
      return false;
    if (!(await takeSavedBlock(core, this.files, block, before, this.removedFrom(before))))
      return false;
    core.saved?.settle(before);
    this.noteIndexed(block, facts);
    return true;
  }

  /** The messages of a saved block that have a tombstone or are gone by now. It skips those that do not. */
  private removedFrom(before: Block): number[] {
    const removed: number[] = [];
    for (let at = before.firstSequence; at > 0;) {
      if (this.tombstones.has(at) || this.gone.has(at)) removed.push(at);
      const tombstone = this.tombstones.next(at + 1);
      const gone = this.gone.liveUntil(at + 1);
      at = before.nextLive(tombstone < 0 ? gone : Math.min(tombstone, gone));
    }
    return removed;
  }

  /** False: the block has to be read. */
  private async takeFromIndex(block: Block): Promise<boolean> {
    const { core } = this;
    const index = await readIndexToRecover(core, this.files, block);
    if (index === undefined) return false;
    const { facts } = index.head;
    const missing = facts.lastSequence - facts.firstSequence + 1 - index.rows.count;
    if (facts.lastSequence >= this.ceiling || missing > this.missingLeft) return false;
    this.missingLeft -= missing;
    const tombstones = index.tombstones();
    const highest = tombstones.reduce((a, b) => Math.max(a, b), 0);
    for (const sequence of tombstones) this.tombstones.add(sequence);
    block.tombstones = tombstones.length;
    this.noteTombstone(highest, facts.tombstoneHi, facts.tombstoneLo);
    await addIndexedMessages(
      core,
      block,
      index,
      (one) => one >= this.floor && !this.isRemoved(one),
    );
    this.noteIndexed(block, facts);
    return true;
  }

  private noteIndexed(block: Block, facts: BlockFacts): void {
    if (facts.firstWithId > 0) this.firstWithId = Math.min(this.firstWithId, facts.firstWithId);
    this.ceiling = facts.firstSequence;
    this.ends.set(block.number, block.lastSequence);
  }

  private isRemoved(sequence: number): boolean {
    if (sequence <= this.purged || this.tombstones.has(sequence)) return true;
    return this.gone.has(sequence) || this.core.saved?.lacks(sequence) === true;
  }

  private noteBad(segment: Segment): void {
    for (const { start, end } of segment.bad ?? []) {
      const known = this.damage.bad.some((one) => one.start === segment.start + start);
      if (!known) this.damage.bad.push({ start: segment.start + start, end: segment.start + end });
    }
  }

  // ---- records ----

  private readTombstones(block: Block, segment: Segment): void {
    const { view } = segment;
    segment.eachRecord((at) => {
      if (kindAt(view, at) !== recordKinds.tombstone) return;
      const sequence = servedSequence(this.core, block, view, at);
      this.tombstones.add(sequence);
      block.tombstones++;
      const hi = timeHiAt(view, at);
      const lo = timeLoAt(view, at);
      const scope = this.limited ? floorScopeOf(hi, lo) : floorScopes.none;
      if (scope === floorScopes.subject) {
        this.floors.set(sequence, Math.max(floorOf(hi, lo), this.floors.get(sequence) ?? 0));
      } else if (scope === floorScopes.stream) this.floor = Math.max(this.floor, floorOf(hi, lo));
      const isTime = scope === floorScopes.none;
      this.noteTombstone(sequence, isTime ? hi : 0, isTime ? lo : 0);
    });
  }

  private noteTombstone(sequence: number, hi: number, lo: number): void {
    if (sequence <= this.highestTombstone.sequence) return;
    const none = isZeroTime(hi, lo);
    this.highestTombstone = { sequence, hi: none ? 0 : hi, lo: none ? 0 : lo };
  }

  /** Tombstones with a floor name a message; here is its subject, also when it was erased. */
  private readFloors(segment: Segment): void {
    const { view } = segment;
    segment.eachRecord((at) => {
      if (kindAt(view, at) === recordKinds.tombstone || subjectSizeAt(view, at) === 0) return;
      const floor = this.floors.get(sequenceAt(view, at));
      if (floor === undefined) return;
      const subject = subjectOf(segment, at);
      this.subjectFloors.set(subject, Math.max(floor, this.subjectFloors.get(subject) ?? 0));
    });
  }

  /** Whether limits removed the message before a later delete wrote a floor. */
  private isBelowFloor(segment: Segment, at: number, sequence: number): boolean {
    if (sequence < this.floor) return true;
    if (this.subjectFloors.size === 0) return false;
    return sequence < (this.subjectFloors.get(subjectOf(segment, at)) ?? 0);
  }

  private readMessages(block: Block, segment: Segment): void {
    const { view } = segment;
    segment.eachRecord((at) => {
      const kind = kindAt(view, at);
      if (kind === recordKinds.tombstone) return;
      const sequence = servedSequence(this.core, block, view, at);
      // Sequences only grow. A record that breaks the order is an old erased one, or invalid.
      if (sequence <= block.lastSequence || sequence >= this.ceiling) return;
      const size = sizeAt(view, at);
      if (!this.isNear(block, sequence)) {
        this.damage.bad.push({ start: segment.start + at, end: segment.start + at + size });
        return;
      }
      const live = !this.isRemoved(sequence) && !this.isBelowFloor(segment, at, sequence);
      if (live && kind === recordKinds.message) {
        this.addMessage(block, segment, at, sequence, messageSizeAt(view, at));
      } else this.addGone(block, segment, at, sequence);
    });
  }

  private isNear({ msgs, lastSequence }: Block, sequence: number): boolean {
    const missing = msgs === 0 ? 0 : sequence - lastSequence - 1;
    if (missing > this.missingLeft) return false;
    this.missingLeft -= missing;
    return true;
  }

  private addGone(block: Block, segment: Segment, at: number, sequence: number): void {
    const hi = timeHiAt(segment.view, at);
    const lo = timeLoAt(segment.view, at);
    const none = isZeroTime(hi, lo);
    block.addSkip(sequence, none ? block.lastHi : hi, none ? block.lastLo : lo);
  }

  private addMessage(
    block: Block,
    segment: Segment,
    at: number,
    sequence: number,
    size: number,
  ): void {
    const { core } = this;
    const { view } = segment;
    const hi = timeHiAt(view, at);
    const lo = timeLoAt(view, at);
    block.addMessage(sequence, size, hi, lo);
    core.msgs++;
    core.bytes += size;
    if (sequence > (core.saved?.lastSequence ?? 0)) {
      const start = at + subjectOffset;
      const end = start + subjectSizeAt(view, at);
      const entry = core.subjects.index.ensure(segment.buffer, start, end);
      core.subjects.recover(entry, block.number, sequence, size);
    }
    const header = headerOf(segment, at);
    if (header === undefined) return;
    if (sequence < this.firstWithId && header.includes(msgIdName)) this.firstWithId = sequence;
    // Count them even if TTLs are not allowed, because they may be allowed later.
    if (expiryOf(header, hi, lo) > 0) block.ttls++;
    if (!this.wanted.ttls && !this.wanted.schedules) return;
    core.timed.recover(core, sequence, subjectOf(segment, at), header, hi, lo, this.wanted);
  }

  private endBlock(block: Block): void {
    const first = block.msgs > 0 ? block.firstSequence : block.lastSequence + 1;
    if (block.lastSequence > 0) this.ceiling = Math.min(this.ceiling, this.lowest(block, first));
    if (this.damage.bad.length > 0 || this.damage.cut || block.fileSize >= 0) block.close();
  }

  /** The lowest sequence with a record in the block; `first` is its first live one. */
  private lowest(block: Block, first: number): number {
    const known = block.segments[0];
    return known !== undefined && known.count > 0 ? Math.min(first, known.firstSequence) : first;
  }

  // ---- the end ----

  private settle(): void {
    const { core } = this;
    for (const block of core.blocks) {
      if (block.lastSequence < core.lastSequence) continue;
      core.lastSequence = block.lastSequence;
      core.lastHi = block.lastHi;
      core.lastLo = block.lastLo;
    }
    const { sequence, hi, lo } = this.highestTombstone;
    if (sequence > core.lastSequence) {
      core.lastSequence = sequence;
      core.lastHi = hi;
      core.lastLo = lo;
    }
    // A block without messages that was not read may know the last sequence without its time.
    if (core.saved !== undefined && core.lastSequence === core.prior?.lastSequence) {
      core.lastHi = core.prior.lastHi;
      core.lastLo = core.prior.lastLo;
    }
    let last = 0;
    for (const block of core.blocks) {
      if (block.msgs === 0) {
        block.lastSequence = Math.max(last, block.lastSequence);
        block.firstSequence = block.lastSequence + 1;
      }
      last = block.lastSequence;
    }
    const tail = core.blocks[core.blocks.length - 1];
    if (tail !== undefined && tail.msgs === 0) {
      tail.lastSequence = core.lastSequence;
      tail.firstSequence = core.lastSequence + 1;
    }
  }

  // ---- damage ----

  /** Reports bytes that are not records. A copy of them is kept, and the rest of the block is served. */
  private async report(block: Block): Promise<void> {
    const { core } = this;
    const { parts } = core;
    const length = block.fileBytes;
    const bytes = await this.loader.readFile(block, length);
    const quarantine = await keepDamaged(parts, `${block.number}.blk`, bytes);
    const { bad, cut } = this.damage;
    for (const { start, end } of bad) core.lostBytes += end - start;
    const tail = bad.length === 1 && bad[0]?.end === block.size;
    block.mustCompact = true;
    core.listener.onDamage({
      file: block.file.path,
      what: cut
        ? 'the block cannot be decompressed'
        : tail
          ? 'the end of the block is damaged'
          : 'bad records',
      lost: this.lostMessages()?.countLostIn(block) ?? [],
      quarantine,
    });
  }

  private async putAside(block: Block, what: string): Promise<void> {
    const { core } = this;
    const bytes = await this.loader.readFile(block, block.size);
    const quarantine = await keepDamaged(core.parts, `${block.number}.blk`, bytes);
    const keyPath = core.blockPath(block, '.key');
    const key = await core.parts.disk.readFile(keyPath).catch(() => undefined);
    if (key !== undefined) await keepDamaged(core.parts, `${block.number}.key`, key);
    if (quarantine !== undefined) {
      await core.parts.committer.retire(block.file.path);
      await core.parts.disk.unlink(core.blockPath(block));
      await core.parts.disk.unlink(keyPath).catch(() => {});
    }
    core.lostBytes += block.size;
    core.listener.onDamage({ file: block.file.path, what, lost: [], quarantine });
  }
}

/** Throws for a sequence that is not a safe integer, so that such a stream is refused rather than corrupted. */
function servedSequence({ config }: StoreCore, block: Block, view: DataView, at: number): number {
  const sequence = sequenceAt(view, at);
  if (config.mayHaveStubs === true && isStubAt(view, at)) block.isOffloaded = true;
  if (sequence > Number.MAX_SAFE_INTEGER || (isStubAt(view, at) && block.isOffloaded !== true))
    throw new Error('sequences above 2^53 are not supported');
  return sequence;
}
