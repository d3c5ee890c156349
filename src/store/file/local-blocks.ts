/** Which blocks of a stream are offloaded, and how much of the stream is on disk. This needs no bucket. */
import { isCompressedBlock, isOffloadedBlock } from '../format/block-compression.ts';
import type { Block } from './block.ts';
import type { Loader } from './loader.ts';
import { emptyRecordBytes, isStubAt, viewOf } from './record.ts';
import type { Remover } from './remover.ts';
import type { StoreCore } from './store-core.ts';

/** Reads the first bytes of the block (stub.ts). Rejects with the error of the disk. */
export async function hasStubs(block: Block, loader: Loader): Promise<boolean> {
  const head = await loader.read(block, 0, Math.min(emptyRecordBytes, block.fileBytes));
  if (isCompressedBlock(head)) return isOffloadedBlock(head);
  return head.length === emptyRecordBytes && isStubAt(viewOf(head), 0);
}

export class LocalBlocks {
  private readonly core: StoreCore;
  private readonly loader: Loader;
  private readonly remover: Pick<Remover, 'isDrained'>;
  /** The size of all files but the last, the same without those that have stubs, and the state of the blocks for which they were added up. */
  private known = { bytes: 0, wholeBytes: 0, count: 0, highest: 0, rewrites: 0 };
  private isClassified = false;

  constructor(core: StoreCore, loader: Loader, remover: Pick<Remover, 'isDrained'>) {
    this.core = core;
    this.loader = loader;
    this.remover = remover;
  }

  /** Hot. The size of the blocks' files, but no more than the stream would count without offloading. */
  get localBytes(): number {
    const { core } = this;
    return Math.min(core.bytes, this.addUp().bytes + (core.blocks.at(-1)?.appliedSize ?? 0));
  }

  /** Hot. The part of that which offloading can free. Undefined before `classify`. */
  get wholeBytes(): number | undefined {
    if (!this.isClassified) return undefined;
    const last = this.core.blocks.at(-1);
    const bytes = this.addUp().wholeBytes + (last?.isOffloaded === false ? last.appliedSize : 0);
    return Math.min(this.localBytes, bytes);
  }

  private addUp(): LocalBlocks['known'] {
    const { blocks, highestBlock: highest, rewrites } = this.core;
    const { known } = this;
    if (known.count === blocks.length && known.highest === highest && known.rewrites === rewrites)
      return known;
    this.known = { bytes: 0, wholeBytes: 0, count: blocks.length, highest, rewrites };
    for (const { fileBytes, isOffloaded } of blocks.slice(0, -1)) {
      this.known.bytes += fileBytes;
      if (isOffloaded === false) this.known.wholeBytes += fileBytes;
    }
    return this.known;
  }

  /** The size of the messages in offloaded blocks. It is complete after `classify`. */
  get offloadedBytes(): number {
    return this.core.blocks.reduce((sum, block) => sum + (block.isOffloaded ? block.bytes : 0), 0);
  }

  /**
   * The blocks from the first one that is not offloaded. The search goes on where the last one ended, so it does not take longer as the
   * stream grows.
   */
  wholeBlocks(): Block[] {
    const { core } = this;
    const { blocks } = core;
    let at = core.blockNumbered(core.offloadedBelow);
    for (let block = blocks[at]; block?.isAtRest; block = blocks[++at]) {
      if (block.isOffloaded !== true && block.msgs > 0) break;
      core.offloadedBelow = block.number + 1;
    }
    return blocks.slice(at);
  }

  /** It is exact after `classify`. */
  get mayHaveStubs(): boolean {
    return this.core.blocks.some((block) => block.isOffloaded !== false);
  }

  /** No file has a stub, not even of a removed message, and a crash cannot bring such a file back. */
  get isWhole(): boolean {
    const isWhole = (block: Block): boolean =>
      block.isOffloaded === false && block.swapping === undefined && !block.unsettled;
    return this.remover.isDrained && this.core.blocks.every(isWhole);
  }

  /** Resolves when `mayHaveStubs` is exact, unless another conversion begins. Rejects as `classify`. */
  async settle(): Promise<void> {
    await this.classify();
    await Promise.all(this.core.blocks.flatMap(({ swapping }) => swapping ?? []));
  }

  /** Sets `isOffloaded` of the blocks of an earlier run. Rejects with the error of the disk. */
  async classify(): Promise<void> {
    if (this.isClassified) return;
    for (const block of this.core.blocks.filter((one) => one.isOffloaded === undefined)) {
      if (block.removed || this.core.isClosing) continue;
      const hasShortRecords = block.fileSize >= 0 && block.size < block.bytes;
      const isOffloaded =
        hasShortRecords || (block.appliedSize !== 0 && (await hasStubs(block, this.loader)));
      block.isOffloaded ??= isOffloaded;
    }
    this.isClassified = true;
    this.known.count = 0;
  }
}
