/**
 * Reads the state of a store from the files beside its blocks, which write-index.ts or nats-server has written. These
 * files are optional: if they do not agree with the blocks, they are ignored and the state is rebuilt.
 */

import { mapConcurrently } from '../../base/concurrently.ts';
import { HighwayKey } from '../../codec/highway-hash.ts';
import { readIfThere } from '../../platform/files/read-if-there.ts';
import { inTurns } from '../../platform/work-turns.ts';
import type { CommitFile } from '../committer.ts';
import { StoreFormatError } from '../format/format-error.ts';
import {
  decodeIndexDbInSteps,
  type IndexBlock,
  type IndexDb,
  indexDbBytesMin,
  indexDbError,
  type SubjectVisitor,
} from '../format/index-db.ts';
import { blockKeyFileName, blockNumber, storeNames } from '../format/meta-files.ts';
import { storeSizes } from '../sizes.ts';
import { Block } from './block.ts';
import { hasSizes } from './block-file.ts';
import type { GoneMessages } from './gone-file.ts';
import { checkedContent } from './hashed-file.ts';
import {
  type Companion,
  companionContent,
  companionName,
  decodeCompanion,
  decodeSums,
  openCompanion,
} from './index-companion.ts';
import type { Loader } from './loader.ts';
import { hasStubs } from './local-blocks.ts';
import { kindAt, recordKinds, sequenceAt } from './record.ts';
import { gainsFromSavedState, SavedState } from './saved-state.ts';
import type { StoreCore } from './store-core.ts';
import type { StoreKeys } from './store-keys.ts';

export const checksumBytes = 8;
export const noChecksum = Buffer.alloc(checksumBytes);

export function pathBesideBlocks(core: StoreCore, name: string): string {
  return `${core.parts.directory}/${storeNames.messages}/${name}`;
}

/** Takes the state from index.db. False: there is none that can be used; the core is as it was. */
export async function readIndex(
  core: StoreCore,
  keys: StoreKeys,
  loader: Loader,
  gone: GoneMessages,
): Promise<boolean> {
  try {
    const beside = await readIfThere(core.parts.disk, pathBesideBlocks(core, companionName));
    const companion = await inTurns(core.turns, companionContent(core.parts.name, beside));
    // The sums hold also without an index.
    core.savedSums = companion && decodeSums(companion);
    const file = await readIfThere(core.parts.disk, pathBesideBlocks(core, storeNames.index));
    if (file === undefined) return false;
    return await new IndexReader(core, keys, loader, file, companion).read(gone);
  } catch (error) {
    core.reset();
    if (error instanceof StoreFormatError) return false;
    throw error;
  }
}

class IndexReader {
  private readonly core: StoreCore;
  private readonly keys: StoreKeys;
  private readonly loader: Loader;
  private readonly file: Buffer;
  /** The entries of the subjects, in the order of the file. */
  private entries = new Uint32Array(0);
  private count = 0;
  /** The content of `tnatsd.db`. */
  private readonly companion: Buffer | undefined;
  private missing: readonly IndexBlock[] = [];
  private present: readonly IndexBlock[] = [];
  /** Blocks that are on disk but not in the index. */
  private unknown: readonly number[] = [];

  constructor(core: StoreCore, keys: StoreKeys, loader: Loader, file: Buffer, companion?: Buffer) {
    this.core = core;
    this.keys = keys;
    this.loader = loader;
    this.file = file;
    this.companion = companion;
  }

  async read(gone: GoneMessages): Promise<boolean> {
    const { core, keys } = this;
    const key = HighwayKey.from(core.parts.name);
    const sealed = await inTurns(core.turns, checkedContent(key, this.file));
    if (sealed === undefined || this.file.length < indexDbBytesMin) return false;
    const content = keys.meta === undefined ? sealed : keys.meta.open(sealed);
    const db = await this.decode(content);
    if (indexDbError(db) !== undefined) return this.giveUp(db, false);
    const fits = (await this.takeBlocks(db)) && (await this.lastFits(db));
    if (!fits || gone.outdates(db.lastSequence, db.messages))
      return this.giveUp(db, false, await this.savedState(db));
    this.takeState(db);
    await this.takeCompanion(db);
    const isIncomplete = this.missing.length > 0 || (await this.hasShortBlock());
    if (await this.hasLaterRecords(db)) return this.giveUp(db, false);
    return isIncomplete ? this.giveUp(db, this.keepsLimits(db)) : true;
  }

  /** The state has to be rebuilt, and is compared with the index then. */
  private giveUp(db: IndexDb, isCurrent: boolean, saved?: SavedState): false {
    const { core } = this;
    if (saved === undefined) core.reset();
    else core.resetBlocks();
    core.saved = saved;
    core.leftovers = [];
    core.lastsKnown = true;
    core.prior = {
      lastSequence: db.lastSequence,
      lastHi: db.lastTimeHi,
      lastLo: db.lastTimeLo,
      missing: this.missing.map((known) => this.blockOf(known)),
      present: this.present.map((known) => this.blockOf(known)),
      isCurrent,
    };
    return false;
  }

  private blockOf(known: IndexBlock): Block {
    const block = new Block(this.core.parts.name, known.number, noFile, known.lastSequence);
    fill(block, known);
    return block;
  }

  /** Undefined: a start cannot go on from this index, or would gain nothing. */
  private async savedState(db: IndexDb): Promise<SavedState | undefined> {
    const { core } = this;
    if (!core.openNote.wasLeft || !gainsFromSavedState(core, db.messages, db.bytes))
      return undefined;
    const companion = await this.readCompanion(db);
    if (companion?.isSynced !== true) return undefined;
    const blocks = db.blocks.map((known, i) =>
      Object.assign(this.blockOf(known), companion.blocks[i]),
    );
    return new SavedState(db.lastSequence, blocks);
  }

  /** Whether a file is smaller than its messages, which means that it was truncated or compacted since. */
  private async hasShortBlock(): Promise<boolean> {
    for (const block of this.core.blocks) {
      const isShort = block.msgs > 0 && block.fileSize < 0 && block.size < block.bytes;
      if (!isShort || (await this.loader.looksCompressed(block))) continue;
      if (this.core.config.mayHaveStubs !== true || !(await hasStubs(block, this.loader)))
        return true;
    }
    return false;
  }

  /** False if a limit was lowered since. That removes messages without writing anything. */
  private keepsLimits({ messages, bytes }: IndexDb): boolean {
    const { config, subjects } = this.core;
    const keeps = (count: number, max: number): boolean => max <= 0 || count <= max;
    const { entries } = this;
    return (
      keeps(messages, config.maxMsgs) &&
      keeps(bytes, config.maxBytes) &&
      entries.every((entry) => keeps(subjects.index.total(entry), config.maxMsgsPerSubject))
    );
  }

  private async decode(content: Buffer): Promise<IndexDb> {
    const { index } = this.core.subjects;
    const onSubject: SubjectVisitor = (buffer, start, end, total, first, last) => {
      const row = index.edit(index.ensure(buffer, start, end));
      row.total = total;
      row.firstBlock = first;
      row.lastBlock = last;
      index.save(row);
      this.entries[this.count++] = row.entry;
    };
    const steps = decodeIndexDbInSteps(content, onSubject, (subjects) => {
      index.expect(subjects);
      this.entries = new Uint32Array(subjects);
    });
    return inTurns(this.core.turns, steps);
  }

  /** Takes the blocks that are on disk. The index's last block must exist, and no later one may. */
  private async takeBlocks(db: IndexDb): Promise<boolean> {
    const { core } = this;
    const names = await core.parts.disk.readdir(`${core.parts.directory}/${storeNames.messages}`);
    const numbers = new Set(names.map(blockNumber));
    let extra = false;
    for (const number of numbers) {
      if (number === undefined) continue;
      if (number > db.lastBlock) extra = true;
      if (number > core.highestBlock) core.highestBlock = number;
    }
    this.missing = db.blocks.filter(({ number }) => !numbers.has(number));
    this.present = db.blocks.filter(({ number }) => numbers.has(number));
    if (extra || !numbers.has(db.lastBlock)) return false;
    const listed = new Set(db.blocks.map(({ number }) => number));
    this.unknown = [...numbers].filter(
      (number): number is number => number !== undefined && !listed.has(number),
    );
    for (const known of this.present) {
      const block = core.newBlock(known.number, known.lastSequence);
      fill(block, known);
      core.blocks.push(block);
    }
    const keyed = new Set(names.filter((name) => name.endsWith('.key')));
    // Streams have hundreds of blocks, so opening them one by one takes too long.
    await mapConcurrently(core.blocks, storeSizes.openedTogether, (block) =>
      this.openBlock(block, keyed),
    );
    return true;
  }

  private async openBlock(block: Block, keyed: ReadonlySet<string>): Promise<void> {
    block.size = await block.file.size();
    block.appliedSize = block.size;
    if (!keyed.has(blockKeyFileName(block.number))) return;
    block.cipher = (await this.keys.openBlock(block.number))?.blockCipher();
  }

  private async lastFits(db: IndexDb): Promise<boolean> {
    const last = this.core.blocks[this.core.blocks.length - 1];
    if (last === undefined) return false;
    if (last.size < checksumBytes) return db.lastChecksum.equals(noChecksum);
    const bytes = await this.loader.read(last, last.size - checksumBytes, checksumBytes);
    return bytes.equals(db.lastChecksum);
  }

  /**
   * The last bytes do not prove that nothing was appended, because the tombstone that keeps the last sequence can be written
   * twice. So the last block must have no record that contradicts the index.
   */
  private async hasLaterRecords({ lastSequence }: IndexDb): Promise<boolean> {
    const { core } = this;
    let isFound = false;
    await this.loader.eachSegment(core.blocks.at(-1)!, (segment) => {
      segment.eachRecord((at) => {
        const sequence = sequenceAt(segment.view, at);
        const isTombstone = kindAt(segment.view, at) === recordKinds.tombstone;
        isFound ||=
          sequence > lastSequence || (isTombstone && core.blockOf(sequence) !== undefined);
      });
    });
    return isFound;
  }

  private takeState(db: IndexDb): void {
    const { core } = this;
    core.msgs = db.messages;
    core.bytes = db.bytes;
    core.lastSequence = db.lastSequence;
    core.lastHi = db.lastTimeHi;
    core.lastLo = db.lastTimeLo;
  }

  private async readCompanion(db: IndexDb): Promise<Companion | undefined> {
    const { core, file, companion } = this;
    const from = companion && openCompanion(companion, file.subarray(file.length - checksumBytes));
    return from && inTurns(core.turns, decodeCompanion(core, from, db.blocks.length, this.entries));
  }

  private async takeCompanion(db: IndexDb): Promise<void> {
    const { core } = this;
    const companion = await this.readCompanion(db);
    core.lastsKnown = companion !== undefined;
    if (companion === undefined) return;
    core.hasMarkedIndex = companion.keepsIndexes;
    core.leftovers = this.unknown.map((number) => core.newBlock(number, core.lastSequence));
    const sizes = new Map(db.blocks.map(({ number }, i) => [number, companion.blocks[i]!]));
    await mapConcurrently(core.blocks, storeSizes.openedTogether, async (block) => {
      const known = sizes.get(block.number)!;
      // If the file was rewritten since, nothing of this is known.
      if (await hasSizes(block, known)) Object.assign(block, known, { appliedSize: known.size });
    });
  }
}

/** Stands in for the file of a missing block. */
const noFile: CommitFile = {
  path: '',
  sealed: true,
  isWritten: () => true,
  read: () => Promise.resolve(0),
  size: () => Promise.resolve(0),
};

function fill(block: Block, known: IndexBlock): void {
  block.firstSequence = known.firstSequence;
  block.firstHi = known.firstTimeHi;
  block.firstLo = known.firstTimeLo;
  block.lastHi = known.lastTimeHi;
  block.lastLo = known.lastTimeLo;
  block.deleted = known.deleted;
  block.msgs = known.lastSequence - known.firstSequence + 1 - (known.deleted?.size ?? 0);
  block.bytes = known.bytes;
  block.ttls = known.ttls;
  block.schedules = known.schedules;
  block.tombstones = -1;
}
