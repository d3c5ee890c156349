/**
 * Encodes the applied state of a stream at one moment, for index.db and its companion, while the stream goes on.
 *
 * The counts and the blocks are encoded at once. The subjects are encoded piece by piece, and one that is about to change
 * before its turn is encoded first. Neither file needs its subjects in any order, as long as both have the same.
 */
import { ByteWriter } from '../format/byte-writer.ts';
import { type IndexBlock, IndexDbEncoder, type IndexState } from '../format/index-db.ts';
import type { SubjectWatcher } from '../format/subject-index.ts';
import type { Block } from './block.ts';
import { encodeCompanionBlocks, encodeCompanionEnd, writeSubject } from './index-companion.ts';
import type { StoreCore } from './store-core.ts';

/** A block to which nothing was committed yet has no file. */
export function writtenBlocks(core: StoreCore): Block[] {
  return core.blocks.filter((block) => block.appliedSize > 0);
}

export class StateEncoder implements SubjectWatcher {
  private readonly core: StoreCore;
  private readonly index: IndexDbEncoder;
  private readonly companion = new ByteWriter(64 << 10);
  private readonly blocks: Buffer;
  private readonly lastBlock: number;
  /** By row: 1 if its subject is encoded, or came later. */
  private readonly isDone: Uint8Array;
  private subjectsLeft: number;
  private isCleared = false;

  /** The stream must have a written block. Call `close` at the end. */
  constructor(core: StoreCore) {
    const { index } = core.subjects;
    const blocks = writtenBlocks(core);
    const last = blocks.at(-1)!;
    this.core = core;
    this.index = new IndexDbEncoder(indexState(core), index.size);
    this.blocks = this.index.encodeBlocks(blocks.map((one) => indexBlock(core, one, one === last)));
    this.lastBlock = last.number;
    this.isDone = new Uint8Array(index.rows);
    this.subjectsLeft = index.size;
    encodeCompanionBlocks(this.companion, blocks, index.size);
    index.watch(this);
  }

  /** False: the stream was purged as a whole before all subjects were encoded. */
  get isValid(): boolean {
    return !this.isCleared;
  }

  onChanging(entry: number): void {
    this.encode(entry);
  }

  onChanged(entry: number): void {
    if (entry < this.isDone.length) this.isDone[entry] = 1;
  }

  onCleared(): void {
    if (this.subjectsLeft > 0) this.isCleared = true;
  }

  private encode(entry: number): void {
    if (this.isDone[entry] !== 0 || this.isCleared) return;
    const { subjects } = this.core;
    this.isDone[entry] = 1;
    this.subjectsLeft--;
    this.index.entry(subjects.index, entry);
    writeSubject(this.companion, subjects, entry);
  }

  /** The content of index.db. It ends early if the encoder is not valid any more. */
  *indexPieces(lastChecksum: Buffer): Generator<Buffer> {
    const { subjects, turns } = this.core;
    for (let at = 0; this.subjectsLeft > 0 && at < this.isDone.length; at += turns.share) {
      subjects.index.visitAll(at, turns.share, (entry) => this.encode(entry));
      yield this.index.take();
    }
    this.close();
    if (this.isCleared) return;
    this.index.addBlocks(this.blocks);
    yield* this.index.finish(this.lastBlock, lastChecksum);
  }

  /** Returns the rest of the companion after its head. Call it once, after `indexPieces` has ended. */
  companionPieces(): Buffer[] {
    const { blocks, parts } = this.core;
    encodeCompanionEnd(this.companion, blocks, parts.committer.mode === 'always');
    return this.companion.chunks();
  }

  close(): void {
    this.core.subjects.index.unwatch(this);
  }
}

function indexState(core: StoreCore): IndexState {
  const head = core.msgs > 0 ? core.head : undefined;
  return {
    messages: core.msgs,
    bytes: core.bytes,
    firstSequence: core.firstSequence,
    firstTimeHi: head?.firstHi ?? 0,
    firstTimeLo: head?.firstLo ?? 0,
    lastSequence: core.lastSequence,
    lastTimeHi: core.lastHi,
    lastTimeLo: core.lastLo,
  };
}

function indexBlock(core: StoreCore, block: Block, isLast: boolean): IndexBlock {
  // As in nats-server, an empty block is positioned at the end of the messages before it.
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
