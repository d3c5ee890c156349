/**
 * Writes and reads the state of a store beside its blocks: index.db with thw.db and sched.db, as nats-server has them,
 * and our companion. Always optional: what does not agree with the blocks is passed over and the state rebuilt.
 */
import { HighwayKey } from '../../codec/highway-hash.ts';
import { replaceFile } from '../../platform/files/replace-file.ts';
import type { CommitFile } from '../committer.ts';
import { StoreFormatError } from '../format/format-error.ts';
import { decodeHashWheel, encodeHashWheel } from '../format/hash-wheel.ts';
import {
  closeIndexDb,
  decodeIndexDbInSteps,
  type IndexBlock,
  type IndexDb,
  IndexDbEncoder,
  indexDbError,
  openIndexDb,
} from '../format/index-db.ts';
import { blockKeyFileName, blockNumber, storeNames } from '../format/meta-files.ts';
import {
  decodeSchedulesDb,
  encodeSchedulesDb,
  openSchedulesDb,
  sealSchedulesDb,
} from '../format/schedules.ts';
import { Block } from './block.ts';
import {
  applyCompanion,
  companionName,
  encodeCompanion,
  openCompanion,
} from './index-companion.ts';
import type { Loader } from './loader.ts';
import type { StoreCore } from './store-core.ts';
import { readIfThere, type StoreKeys } from './store-keys.ts';
import { filePermissions } from './store-parts.ts';

const checksumBytes = 8;
const openedTogether = 16;
const noChecksum = Buffer.alloc(checksumBytes);

function path(core: StoreCore, name: string): string {
  return `${core.parts.directory}/${storeNames.messages}/${name}`;
}

// ---- writing ----

/** A block that nothing was written to yet has no file. */
function writtenBlocks(core: StoreCore): Block[] {
  return core.blocks.filter((block) => block.size > 0);
}

/**
 * Writes all of it, as the state is now. False when it could not be told: first times of blocks, or the last
 * checksum, that have to be read first and changed meanwhile.
 */
export async function writeIndex(
  core: StoreCore,
  keys: StoreKeys,
  loader: Loader,
): Promise<boolean> {
  const last = writtenBlocks(core).pop();
  if (last === undefined) return false;
  for (const block of [...core.blocks]) {
    if (!block.removed && !core.settleFirstTime(block)) {
      await loader.load(block, block.firstSequence).catch(() => {});
    }
  }
  const { changes } = core;
  const checksum = await lastChecksum(core, last, loader);
  if (core.changes !== changes || last.appliedSize !== last.size) return false;
  if (!core.blocks.every((block) => core.settleFirstTime(block))) return false;
  const index = encodeIndex(core, keys, last, checksum);
  const hash = index[index.length - 1] as Buffer;
  const files: [string, Buffer][] = [
    [companionName, Buffer.concat(encodeCompanion(core, writtenBlocks(core), hash))],
    ...sideFiles(core, keys),
    [storeNames.index, Buffer.concat(index)],
  ];
  // It must not know more than the blocks.
  await core.parts.committer.whenDurable?.();
  for (const [name, bytes] of files) {
    await replaceFile(core.parts.disk, path(core, name), bytes, filePermissions);
  }
  return true;
}

async function lastChecksum(core: StoreCore, block: Block, loader: Loader): Promise<Buffer> {
  if (block.size < checksumBytes) return noChecksum;
  const segment = block.segments[block.segments.length - 1];
  if (segment !== undefined && segment.used >= checksumBytes && segment.end === block.size) {
    return Buffer.from(segment.buffer.subarray(segment.used - checksumBytes, segment.used));
  }
  const length = block.fileSize >= 0 ? block.fileSize : block.size;
  void core;
  return loader.read(block, length - checksumBytes, checksumBytes);
}

function encodeIndex(core: StoreCore, keys: StoreKeys, last: Block, checksum: Buffer): Buffer[] {
  const { random, name } = core.parts;
  const head = core.msgs > 0 ? core.head : undefined;
  const state = {
    messages: core.msgs,
    bytes: core.bytes,
    firstSequence: core.firstSequence,
    firstTimeHi: head?.firstHi ?? 0,
    firstTimeLo: head?.firstLo ?? 0,
    lastSequence: core.lastSequence,
    lastTimeHi: core.lastHi,
    lastTimeLo: core.lastLo,
  };
  const encoder = new IndexDbEncoder(state, core.subjects.size);
  encoder.subjectsOf(core.subjects.index);
  const blocks = writtenBlocks(core);
  encoder.blocks(blocks.map((block) => indexBlock(core, block, block === last)));
  const content = encoder.finish(last.number, checksum);
  const sealed = keys.meta === undefined ? content : [keys.meta.sealParts(content, random)];
  return closeIndexDb(HighwayKey.from(name), sealed);
}

function indexBlock(core: StoreCore, block: Block, isLast: boolean): IndexBlock {
  // An empty block stands at the end of what was before it, as nats-server has it.
  const end = isLast ? core.lastSequence : block.lastSequence;
  const last = block.msgs > 0 ? block.lastSequence : end;
  return {
    number: block.number,
    bytes: block.bytes,
    firstSequence: block.msgs > 0 ? block.firstSequence : last + 1,
    firstTimeHi: block.firstHi,
    firstTimeLo: block.firstLo,
    lastSequence: last,
    lastTimeHi: block.lastHi,
    lastTimeLo: block.lastLo,
    deleted: block.msgs > 0 && (block.deleted?.size ?? 0) > 0 ? block.deleted : undefined,
    ttls: block.ttls,
    schedules: block.schedules,
  };
}

function sideFiles(core: StoreCore, keys: StoreKeys): [string, Buffer][] {
  const { config, timed } = core;
  const stamp = core.lastSequence + 1;
  const files: [string, Buffer][] = [];
  if (config.allowMsgTtl) files.push([storeNames.ttls, encodeHashWheel(timed.wheel, stamp)]);
  if (config.allowMsgSchedules) {
    const plain = encodeSchedulesDb({ stamp, entries: timed.schedules.entries() });
    files.push([storeNames.schedules, sealSchedulesDb(plain, keys.meta, core.parts.random)]);
  }
  return files;
}

// ---- reading ----

/** Takes the state from index.db. False: there is none that can be used; the core is as it was. */
export async function readIndex(
  core: StoreCore,
  keys: StoreKeys,
  loader: Loader,
): Promise<boolean> {
  const file = await readIfThere(core.parts, path(core, storeNames.index));
  if (file === undefined) return false;
  try {
    return await new IndexReader(core, keys, loader, file).read();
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
  /** Of subjects, in the order of the file. */
  private entries = new Uint32Array(1024);
  private count = 0;
  private missing: readonly IndexBlock[] = [];
  private present: readonly IndexBlock[] = [];
  /** Blocks that are there and not in the index. */
  private unknown: readonly number[] = [];

  constructor(core: StoreCore, keys: StoreKeys, loader: Loader, file: Buffer) {
    this.core = core;
    this.keys = keys;
    this.loader = loader;
    this.file = file;
  }

  async read(): Promise<boolean> {
    const { core, keys } = this;
    const sealed = openIndexDb(HighwayKey.from(core.parts.name), this.file);
    const content = keys.meta === undefined ? sealed : keys.meta.open(sealed);
    const db = await this.decode(content);
    const usable = indexDbError(db) === undefined && (await this.takeBlocks(db));
    if (!usable || !(await this.lastFits(db))) return this.giveUp(db, false);
    if (this.missing.length > 0) return this.giveUp(db, this.keepsLimits(db));
    this.takeState(db);
    core.lastsKnown = false;
    await this.readCompanion();
    return (await this.hasShortBlock()) ? this.giveUp(db, this.keepsLimits(db)) : true;
  }

  /** The state has to be rebuilt, and is compared with the index then. */
  private giveUp(db: IndexDb, isCurrent: boolean): false {
    const { core } = this;
    const blocks = (indexed: readonly IndexBlock[]): Block[] =>
      indexed.map((known) => {
        const block = new Block(core.parts.name, known.number, noFile, known.lastSequence);
        fill(block, known);
        return block;
      });
    core.reset();
    core.leftovers = [];
    core.lastsKnown = true;
    core.prior = {
      lastSequence: db.lastSequence,
      lastHi: db.lastTimeHi,
      lastLo: db.lastTimeLo,
      missing: blocks(this.missing),
      present: blocks(this.present),
      isCurrent,
    };
    return false;
  }

  /** A file has less than its messages take: it was cut, or compacted since. */
  private async hasShortBlock(): Promise<boolean> {
    for (const block of this.core.blocks) {
      const isShort = block.msgs > 0 && block.size < block.bytes;
      if (isShort && !(await this.loader.looksCompressed(block))) return true;
    }
    return false;
  }

  /** False: a limit was lowered since, which takes messages and writes nothing. */
  private keepsLimits({ messages, bytes }: IndexDb): boolean {
    const { config, subjects } = this.core;
    const keeps = (count: number, max: number): boolean => max <= 0 || count <= max;
    const entries = this.entries.subarray(0, this.count);
    return (
      keeps(messages, config.maxMsgs) &&
      keeps(bytes, config.maxBytes) &&
      entries.every((entry) => keeps(subjects.index.total(entry), config.maxMsgsPerSubject))
    );
  }

  private async decode(content: Buffer): Promise<IndexDb> {
    const { index } = this.core.subjects;
    const steps = decodeIndexDbInSteps(content, (buffer, start, end, total, first, last) => {
      const entry = index.ensure(buffer, start, end);
      index.setTotal(entry, total);
      index.setFirstBlock(entry, first);
      index.setLastBlock(entry, last);
      if (this.count === this.entries.length) this.grow();
      this.entries[this.count++] = entry;
    });
    for (;;) {
      const step = steps.next();
      if (step.done === true) return step.value;
      await this.core.turns.next();
    }
  }

  private grow(): void {
    const grown = new Uint32Array(this.entries.length * 2);
    grown.set(this.entries);
    this.entries = grown;
  }

  /** Takes those that are there. The last one must be, and none behind it. */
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
    // Streams have hundreds of blocks: one after the other takes too long.
    for (let i = 0; i < core.blocks.length; i += openedTogether) {
      const some = core.blocks.slice(i, i + openedTogether);
      await Promise.all(some.map((block) => this.openBlock(block, keyed)));
    }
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

  private takeState(db: IndexDb): void {
    const { core } = this;
    core.msgs = db.messages;
    core.bytes = db.bytes;
    core.lastSequence = db.lastSequence;
    core.lastHi = db.lastTimeHi;
    core.lastLo = db.lastTimeLo;
  }

  private async readCompanion(): Promise<void> {
    const { core, file } = this;
    const bytes = await readIfThere(core.parts, path(core, companionName));
    const from = openCompanion(core.parts.name, bytes, file.subarray(file.length - checksumBytes));
    if (from === undefined) return;
    for (const number of this.unknown) {
      core.leftovers.push(core.newBlock(number, core.lastSequence));
    }
    core.lastsKnown = applyCompanion(core, from, this.entries.subarray(0, this.count));
  }
}

/** Of a block that is not there. */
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

// ---- TTLs and schedules ----

/** From where on messages have to be read for their TTLs and schedules; 0: from nowhere. */
export async function readSideFiles(
  core: StoreCore,
  keys: StoreKeys,
): Promise<{ ttls: number; schedules: number }> {
  const from = { ttls: 0, schedules: 0 };
  const first = Math.max(1, core.firstSequence);
  if (core.config.allowMsgTtl) {
    const bytes = await readIfThere(core.parts, path(core, storeNames.ttls));
    const found = bytes === undefined ? undefined : decodeHashWheel(bytes);
    found?.wheel.forEach((sequence, hi, lo) => {
      if (core.blockOf(sequence) !== undefined) core.timed.wheel.add(sequence, hi, lo);
    });
    from.ttls = Math.max(first, found?.stamp ?? 0);
  }
  if (core.config.allowMsgSchedules) {
    const file = await readIfThere(core.parts, path(core, storeNames.schedules));
    const bytes = file && openSchedulesDb(file, keys.meta);
    const found = bytes === undefined ? undefined : decodeSchedulesDb(bytes);
    for (const { subject, sequence, timeHi, timeLo } of found?.entries ?? []) {
      if (core.blockOf(sequence) === undefined) continue;
      core.timed.addSchedule(sequence, subject, timeHi, timeLo);
    }
    from.schedules = Math.max(first, found?.stamp ?? 0);
  }
  if (from.ttls > core.lastSequence) from.ttls = 0;
  if (from.schedules > core.lastSequence) from.schedules = 0;
  return from;
}
