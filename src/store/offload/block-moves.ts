/**
 * Frees the disk of the oldest blocks, or brings them back. Before a block is rewritten with stubs, its messages are downloaded and
 * compared, so a confirmation of the bucket is never trusted. The network is used first, and the store's maintenance only for the rewrite.
 */
import { inTurns } from '../../platform/work-turns.ts';
import { isOutOfSpace } from '../commit/write-all.ts';
import type { Block } from '../file/block.ts';
import { storeSizes } from '../sizes.ts';
import { describeFault, rejectionFor } from './bad-object.ts';
import { MismatchError, toMessages, toStubs } from './conversions.ts';
import { copyMessages } from './copy-messages.ts';
import { DiskReserve } from './disk-reserve.ts';
import { downloadSegments, downloadTable } from './download.ts';
import { firstUncovered, isAccepted, type StreamObject } from './object-list.ts';
import type { OffloadContext, OffloadOwner } from './offload-context.ts';
import type { RecordRun } from './record-run.ts';

/** The whole blocks that are older than what the stream keeps on disk, from the oldest on. */
export function dueBlocks({ store, owner }: OffloadContext): Block[] {
  const { keptBytes } = owner;
  const blocks = store.local.wholeBlocks();
  let newerBytes = blocks.reduce((sum, block) => sum + block.bytes, 0);
  return blocks.filter((block) => {
    newerBytes -= block.bytes;
    return newerBytes >= keptBytes && block.isOffloaded === false && block.msgs > 0 && block.closed;
  });
}

/** The pause before a block is tried again that could not be rewritten. */
const restMs = 1000;

export class BlockMoves {
  private mismatch: { readonly block: Block; readonly text: string } | undefined;
  private readonly context: OffloadContext;
  private readonly onCompared: (isEqual: boolean) => void;
  private readonly reserve: DiskReserve;
  private readonly underWay = new Set<Block>();
  /** These have had their turn, so that one which fails does not hold up the others. */
  private tried = new WeakSet<Block>();
  /** Objects without a message that this follower has. The leader may have removed it, and the follower not know that yet. */
  private readonly lacking = new Map<StreamObject, number>();

  constructor(context: OffloadContext, onCompared: (isEqual: boolean) => void) {
    this.context = context;
    this.reserve = new DiskReserve(context.store.core.parts);
    this.onCompared = onCompared;
  }

  /** Why a block that should have left the disk is still there. */
  get error(): string | undefined {
    const { mismatch, context } = this;
    const isDue =
      mismatch &&
      context.owner.direction === 'bucket' &&
      dueBlocks(context).includes(mismatch.block);
    return isDue ? mismatch.text : undefined;
  }

  /** Moves one block, and resolves with the time until the next. Several calls may run at once. */
  async run(): Promise<number> {
    const { store, owner, shared, signal } = this.context;
    await store.local.classify();
    await this.keepReserve();
    this.acceptAfterRemovals();
    const { direction } = owner;
    const block = this.nextBlock();
    if (block === undefined) return Number.POSITIVE_INFINITY;
    // A backup still reads removed messages there.
    if (block.readers > 0) return restMs;
    this.underWay.add(block);
    const move = (): Promise<boolean> =>
      direction === 'disk' ? this.bringBack(block) : this.offload(block);
    const isMoved = await shared.conversions
      .run(move, signal)
      .finally(() => this.underWay.delete(block));
    return isMoved ? 0 : restMs;
  }

  private nextBlock(): Block | undefined {
    const blocks = this.candidates().filter((block) => !this.underWay.has(block));
    const untried = blocks.find((block) => !this.tried.has(block));
    if (untried === undefined) this.tried = new WeakSet();
    const block = untried ?? blocks[0];
    if (block !== undefined) this.tried.add(block);
    return block;
  }

  private candidates(): Block[] {
    const { store, owner } = this.context;
    if (owner.direction === 'nowhere') return [];
    if (owner.direction === 'disk')
      return store.core.blocks.filter((block) => block.isOffloaded || block.unsettled).reverse();
    return dueBlocks(this.context).filter(
      (block) => firstUncovered(block, (sequence) => this.objectOf(sequence)) === 0,
    );
  }

  private objectOf(sequence: number): StreamObject | undefined {
    return this.context.objects.covering(sequence).find(isAccepted);
  }

  private async offload(block: Block): Promise<boolean> {
    const copies: RecordRun[] = [];
    const used: StreamObject[] = [];
    try {
      for (
        let first = block.nextLive(1);
        first > 0;
        first = block.nextLive(used.at(-1)!.last + 1)
      ) {
        const object = this.objectOf(first);
        if (object === undefined || block.removed) return false;
        used.push(object);
        const table = await downloadTable(this.context, object);
        const [from, last] = [
          table.segmentOf(first),
          table.segmentOf(Math.max(first, block.lastSequence)),
        ];
        await downloadSegments(this.context, { object, table }, [from, last + 1], (run) =>
          copies.push(run),
        );
      }
      const isMoved = await this.makeStubs(block, copies);
      if (isMoved) this.onCompared(true);
      return isMoved;
    } catch (error) {
      const object =
        error instanceof MismatchError
          ? used.find(({ last }) => last >= error.sequence)
          : used.at(-1);
      const fault = object && describeFault(object.key, error);
      if (object === undefined || fault === undefined) throw error;
      // A sweep deletes the objects of messages that were removed meanwhile.
      if (block.removed) return false;
      object.rejection = rejectionFor(error);
      if (error instanceof MismatchError && error.isAbsent && this.context.owner.role !== 'leader')
        this.waitForRemoval(object, error.sequence);
      else this.reportMismatch(block, fault);
      return false;
    }
  }

  /** If the message stays, the follower uploads it by itself. */
  private waitForRemoval(object: StreamObject, sequence: number): void {
    this.lacking.set(object, sequence);
    this.onCompared(false);
  }

  private acceptAfterRemovals(): void {
    for (const [object, sequence] of this.lacking) {
      if (this.context.store.core.nextLive(sequence) === sequence) continue;
      object.rejection = undefined;
      this.lacking.delete(object);
    }
  }

  /** Half a block is enough for its stubs, unless they would hardly free anything. */
  private keepReserve(): Promise<void> {
    const due = this.context.owner.direction === 'disk' ? [] : dueBlocks(this.context);
    // This is the usual case: one block is due, and it is uploaded already.
    if (due.length === 1 && this.candidates().length === 1) return Promise.resolve();
    return this.reserve.keep(due.reduce((most, block) => Math.max(most, block.fileBytes >> 1), 0));
  }

  private async makeStubs(block: Block, copies: readonly RecordRun[]): Promise<boolean> {
    try {
      return await this.rewrite(block, 'bucket', copies);
    } catch (error) {
      if (!isOutOfSpace(error)) throw error;
      return this.reserve.lend((free) => this.rewrite(block, 'bucket', copies, free));
    }
  }

  private reportMismatch(block: Block, fault: string): void {
    this.mismatch = {
      block,
      text: `${fault}, so its messages stay on disk and are uploaded again`,
    };
    this.context.owner.warn(this.mismatch.text);
    this.onCompared(false);
  }

  private async bringBack(block: Block): Promise<boolean> {
    const bytes = [...this.underWay].reduce((sum, one) => sum + one.bytes - one.fileBytes, 0);
    if (!this.context.owner.hasCapacity(bytes)) throw new Error('they would exceed max_file_store');
    const copies: RecordRun[] = [];
    const range = { first: block.firstSequence, last: block.lastSequence };
    await copyMessages(this.context, range, storeSizes.objectSegmentBytes, (run) =>
      copies.push(run),
    );
    return (await this.rewrite(block, 'disk', copies)) && block.isOffloaded === false;
  }

  private async rewrite(
    block: Block,
    direction: OffloadOwner['direction'],
    copies: readonly RecordRun[],
    makeRoom?: () => Promise<void>,
  ): Promise<boolean> {
    const { store, owner, signal } = this.context;
    const convert = direction === 'bucket' ? toStubs : toMessages;
    const isDone = await store.maintenance.convert(block, {
      async convert(chunks) {
        const records = await inTurns(store.core.turns, convert(block, chunks, copies));
        await makeRoom?.();
        return records;
      },
      isWanted: () => owner.direction === direction && !signal.aborted,
    });
    if (isDone) owner.onConverted();
    return isDone;
  }
}
