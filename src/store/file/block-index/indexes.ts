/**
 * Hot: answers from the indexes of blocks, and loads them into the cache. An index that cannot be read, or does not fit its
 * block, is given back to be written again. Until then, the block is searched as if it had none.
 */

import { invariant } from '../../../base/invariant.ts';
import { inTurns } from '../../../platform/work-turns.ts';
import type { FilterSet } from '../../filter-set.ts';
import { storeSizes } from '../../sizes.ts';
import type { Block } from '../block.ts';
import { ReadPlans } from '../read-plans.ts';
import type { StoreCore } from '../store-core.ts';
import { type BlockIndex, CachedPart } from './block-index.ts';
import { type IndexHead, mayHave } from './format.ts';
import { describesFile, type IndexFiles } from './index-files.ts';
import { type IndexRows, noRows } from './rows.ts';

const allRows = '';

export class Indexes {
  readonly plans: ReadPlans;
  private readonly core: StoreCore;
  private readonly files: IndexFiles;
  private readonly discard: (block: Block) => void;

  constructor(core: StoreCore, files: IndexFiles, discard: (block: Block) => void) {
    this.core = core;
    this.files = files;
    this.discard = discard;
    this.plans = new ReadPlans(core);
  }

  /** All rows of the block, if they are in memory. */
  rowsOf({ index }: Block): IndexRows | undefined {
    return this.use(index?.rows.get(allRows));
  }

  /** The rows of the block that match, including those of removed messages. Undefined: that is not known before `load`. */
  matches(block: Block, set: FilterSet): IndexRows | undefined {
    invariant(!set.all, 'an index is not asked which messages match everything');
    const known = this.use(block.index?.rows.get(set.key));
    if (known !== undefined) return known;
    return this.plans.excludes(set, block) || this.isRuledOut(block, set) ? noRows : undefined;
  }

  /** Whether a search that needs the disk is better off with the index than with the next segment. */
  isWorthLoading(block: Block, set: FilterSet): boolean {
    return block.hasIndex && block.index!.dense?.has(set.key) !== true;
  }

  private isRuledOut(block: Block, set: FilterSet): boolean {
    const head = this.use(block.index?.head);
    if (head === undefined) return false;
    const { probes } = this.plans.forBlock(set, block);
    return probes?.every((subject) => !mayHave(head, subject)) ?? false;
  }

  private use<Content>(part: CachedPart<Content> | undefined): Content | undefined {
    if (part !== undefined) this.core.cache.touch(part);
    return part?.content;
  }

  /** Loads what `matches` needs, or discards the index. It never rejects. */
  async load(block: Block, set: FilterSet): Promise<void> {
    const isProbed = !set.all && this.plans.forBlock(set, block).probes !== undefined;
    if (isProbed && block.index?.head === undefined) {
      await this.loadHeadsFrom(block, set);
      if (this.isRuledOut(block, set)) return;
    }
    await this.loadPart(block, 'rows');
    if (!set.all) await this.findMatches(block, set);
  }

  /** Takes turns with other long work, because many readers may wait for the same block. */
  private async findMatches(block: Block, set: FilterSet): Promise<void> {
    const { core } = this;
    const { index } = block;
    const rows = this.rowsOf(block);
    if (index === undefined || rows === undefined) return;
    await core.turns.next();
    if (index.rows.has(set.key)) return;
    const found = await inTurns(core.turns, rows.select(set, core.turns.share));
    if (block.index !== index || core.closed) return;
    this.keepRows(block, index, set.key, found);
    if (found.count < (storeSizes.densePerSegment * block.size) / storeSizes.segmentBytes) return;
    if (index.dense === undefined || index.dense.size >= storeSizes.denseFilters)
      index.dense = new Set();
    index.dense.add(set.key);
  }

  /** The head of this block comes last, so that the others cannot push it out of the cache. */
  private async loadHeadsFrom(block: Block, set: FilterSet): Promise<void> {
    const { core } = this;
    const next = core.blockNumbered(block.number + 1);
    const room = core.cache.bytesMax >> 20;
    const ahead = core.blocks
      .slice(next, next + Math.min(storeSizes.headsAhead, room))
      .filter((one) => !this.plans.excludes(set, one));
    await Promise.all(ahead.map((one) => this.loadPart(one, 'head')));
    await this.loadPart(block, 'head');
  }

  /** Tells the block where its segments begin, if its index knows that. */
  loadTable(block: Block): Promise<void> {
    return this.loadPart(block, 'head');
  }

  private async loadPart(block: Block, part: 'head' | 'rows'): Promise<void> {
    const { index } = block;
    if (index === undefined || !block.hasIndex) return;
    while (index.loading !== undefined) await index.loading;
    if (block.index !== index) return;
    if (part === 'head' ? index.head !== undefined : index.rows.has(allRows)) return;
    index.loading = this.read(block, index, part)
      .catch(() => false)
      .then((isUsable) => {
        index.loading = undefined;
        if (!isUsable && block.index === index) this.discard(block);
      });
    await index.loading;
  }

  private async read(block: Block, index: BlockIndex, part: 'head' | 'rows'): Promise<boolean> {
    const { head, rows } =
      part === 'rows'
        ? await this.files.read(block)
        : { head: await this.files.readHead(block), rows: undefined };
    if (head.facts.fileBytes !== block.fileBytes) return false;
    if (index.state === 'found' && !(await describesFile(head, block))) return false;
    if (block.index !== index || this.core.closed) return false;
    if (rows !== undefined && !hasAllMessages(rows, block)) return false;
    index.state = 'ready';
    takeTable(block, head);
    if (index.head === undefined) {
      const bytes = head.filter.buffer.byteLength + 64 * head.starts.length + 600;
      index.head = new CachedPart(block, head, bytes, () => (index.head = undefined));
      this.keep(index.head);
    }
    if (rows !== undefined) this.keepRows(block, index, allRows, rows);
    return true;
  }

  private keepRows(block: Block, index: BlockIndex, key: string, rows: IndexRows): void {
    if (index.rows.has(key)) return;
    const bytes = rows.memoryBytes + key.length;
    const part = new CachedPart(block, rows, bytes, () => index.rows.delete(key));
    index.rows.set(key, part);
    this.keep(part);
  }

  private keep(part: CachedPart<unknown>): void {
    const { cache, parts } = this.core;
    cache.add(part);
    cache.endTurnLater(parts.scheduler);
  }
}

function hasAllMessages(rows: IndexRows, block: Block): boolean {
  const first = rows.sequenceOf(0);
  const last = rows.sequenceOf(rows.count - 1);
  if (last - first + 1 === rows.count) {
    return block.countFrom(first) - block.countFrom(last + 1) === block.msgs;
  }
  let live = 0;
  for (let row = 0; row < rows.count; row++) if (block.holds(rows.sequenceOf(row))) live++;
  return live === block.msgs;
}

/** Without this, a block of an earlier run is read from its front up to the message that is wanted. */
function takeTable(block: Block, { facts, starts, floors, pieces }: IndexHead): void {
  const isCompressed = facts.fileBytes !== facts.plainBytes || block.fileSize >= 0;
  if (block.tableEnd > 0 || isCompressed !== (pieces !== undefined)) return;
  if (isCompressed) {
    block.pieces = pieces;
    block.fileSize = facts.fileBytes;
    block.size = facts.plainBytes;
    block.appliedSize = facts.plainBytes;
  }
  for (const [i, start] of starts.entries()) block.addSegment(start, floors[i]!, undefined);
  block.tableEnd = facts.plainBytes;
  block.tableLast = facts.lastMessage;
  block.isTableFromIndex = true;
}
