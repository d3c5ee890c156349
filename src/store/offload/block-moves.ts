/**
 * Frees the disk of the oldest blocks, or brings them back. Before a block is rewritten with stubs, its messages are downloaded and
 * compared, so a confirmation of the bucket is never trusted. The worker does that, and the store's maintenance only gets the result.
 */
import { asBuffer } from '../../base/free-memory.ts';
import { isOutOfSpace } from '../commit/write-all.ts';
import { openCopy } from '../file/block-copy.ts';
import type { BlockView } from '../file/offload-store.ts';
import { toMessages } from './conversions.ts';
import { copyMessages } from './copy-messages.ts';
import { secretsOf } from './download.ts';
import { firstUncovered, isAccepted, type StreamObject } from './object-list.ts';
import type { OffloadContext, OffloadOwner } from './offload-context.ts';
import type { Converted } from './ready-stubs.ts';
import type { ObjectFault, StubsJob } from './worker/jobs.ts';

/** Blocks and objects end at this size at the latest, so that room comes back to a small budget in small steps. */
export const stepBytesOf = ({ budgetBytes }: OffloadOwner): number => budgetBytes / 8;

/**
 * The whole blocks that are older than what the stream keeps on disk, from the oldest on. A budget that has shrunk may have no room for
 * the block in which that begins.
 */
export function dueBlocks({ store, owner }: OffloadContext): BlockView[] {
  const { keptBytes, budgetBytes } = owner;
  const blocks = store.local.wholeBlocks();
  let newerBytes = blocks.reduce((sum, block) => sum + block.bytes, 0);
  return blocks.filter((block) => {
    const isTooMuch = newerBytes > 0.75 * budgetBytes;
    newerBytes -= block.bytes;
    const isOld = newerBytes >= keptBytes || isTooMuch;
    return isOld && block.isOffloaded === false && block.msgs > 0 && block.closed;
  });
}

/** The pause before a block is tried again that could not be rewritten. */
const restMs = 1000;
const reserveMs = 5000;

export class BlockMoves {
  private mismatch: { readonly block: BlockView; readonly text: string } | undefined;
  private readonly context: OffloadContext;
  private readonly onCompared: (isEqual: boolean) => void;
  private reserveEndMs = 0;
  private readonly underWay = new Set<BlockView>();
  /** These have had their turn, so that one which fails does not hold up the others. */
  private tried = new WeakSet<BlockView>();
  /** Objects without a message that this follower has. The leader may have removed it, and the follower not know that yet. */
  private readonly lacking = new Map<StreamObject, number>();

  constructor(context: OffloadContext, onCompared: (isEqual: boolean) => void) {
    this.context = context;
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
    this.limitBlocks();
    const idleMs = await this.keepReserve();
    this.acceptAfterRemovals();
    const { direction } = owner;
    const block = this.nextBlock();
    if (block === undefined) return idleMs;
    // A backup still reads removed messages there.
    if (block.readers > 0) return restMs;
    // A replica that was filled with stubs may have some in its last block.
    store.close(block);
    if (!block.isAtRest) return restMs;
    this.underWay.add(block);
    const move = (): Promise<boolean> =>
      direction === 'disk' ? this.bringBack(block) : this.offload(block);
    const isMoved = await shared.conversions
      .run(move, signal)
      .finally(() => this.underWay.delete(block));
    return isMoved ? 0 : restMs;
  }

  /** The last block may have grown under a larger budget. */
  private limitBlocks(): void {
    const { store, owner } = this.context;
    store.limitBlocks(owner.direction === 'bucket' ? stepBytesOf(owner) : Number.POSITIVE_INFINITY);
    const last = store.blocks.at(-1)!;
    const isLarge =
      last.isOffloaded === false && last.msgs > 0 && last.fileBytes >= stepBytesOf(owner);
    if (isLarge && owner.direction === 'bucket') store.close(last);
  }

  private nextBlock(): BlockView | undefined {
    const blocks = this.candidates().filter((block) => !this.underWay.has(block));
    const untried = blocks.find((block) => !this.tried.has(block));
    if (untried === undefined) this.tried = new WeakSet();
    const block = untried ?? blocks[0];
    if (block !== undefined) this.tried.add(block);
    return block;
  }

  private candidates(): BlockView[] {
    const { store, owner } = this.context;
    if (owner.direction === 'nowhere') return [];
    if (owner.direction === 'disk')
      return store.blocks.filter((block) => block.isOffloaded || block.unsettled).reverse();
    return dueBlocks(this.context).filter(
      (block) => firstUncovered(block, (sequence) => this.objectOf(sequence)) === 0,
    );
  }

  private objectOf(sequence: number): StreamObject | undefined {
    return this.context.objects.covering(sequence).find(isAccepted);
  }

  private async offload(block: BlockView): Promise<boolean> {
    const { host, shared } = this.context;
    const ready = shared.stubs.take(block, host.clock.monotonicMs());
    const stubs =
      ready?.object.isListed && isAccepted(ready.object) ? ready : await this.compare(block);
    const isMoved = stubs !== undefined && (await this.makeStubs(block, stubs));
    if (isMoved) this.onCompared(true);
    return isMoved;
  }

  /** Resolves with the stubs of a block, if the bucket has all its messages. */
  private async compare(block: BlockView): Promise<Converted | undefined> {
    const { host, store, signal } = this.context;
    const objects = this.objectsFor(block);
    if (objects === undefined) return undefined;
    const { version } = block;
    const job = { objects, secrets: secretsOf(host.rules) };
    const result = await host.jobs.makeStubs(job, signal, (again) =>
      again ? store.copyRecords(block) : store.copyFile(block),
    );
    // A sweep deletes the objects of messages that were removed meanwhile.
    if (result === undefined || block.removed) return undefined;
    if ('chunks' in result) return { version, chunks: result.chunks.map(asBuffer) };
    this.onFault(block, result.fault);
    return undefined;
  }

  /** Undefined: a message of the block is in no object any more. */
  private objectsFor(block: BlockView): StubsJob['objects'] | undefined {
    const used: StubsJob['objects'][number][] = [];
    const uncovered = firstUncovered(block, (first) => {
      const object = this.objectOf(first);
      if (object === undefined) return undefined;
      const { key, size, last } = object;
      used.push({ key, size, first, last: Math.min(last, block.lastSequence) });
      return object;
    });
    return uncovered === 0 && !block.removed ? used : undefined;
  }

  private onFault(block: BlockView, { key, text, rejection, mismatch }: ObjectFault): void {
    const { objects, owner } = this.context;
    const object = objects.get(key);
    if (object === undefined || (mismatch && !block.holds(mismatch.sequence))) return;
    object.rejection = rejection;
    if (mismatch?.isAbsent && owner.role !== 'leader')
      this.waitForRemoval(object, mismatch.sequence);
    else this.reportMismatch(block, text);
  }

  /** If the message stays, the follower uploads it by itself. */
  private waitForRemoval(object: StreamObject, sequence: number): void {
    this.lacking.set(object, sequence);
    this.onCompared(false);
  }

  private acceptAfterRemovals(): void {
    for (const [object, sequence] of this.lacking) {
      if (this.context.store.nextLive(sequence) === sequence) continue;
      object.rejection = undefined;
      this.lacking.delete(object);
    }
  }

  /**
   * Half a block is enough for its stubs, unless they would hardly free anything. The reserve stays for a while when nothing is due,
   * because a busy stream can fill the disk before the next run. Resolves with the time after which it is to go.
   */
  private async keepReserve(): Promise<number> {
    const { owner, store, host } = this.context;
    const due = owner.direction === 'disk' ? [] : dueBlocks(this.context);
    const nowMs = host.clock.monotonicMs();
    if (due.length > 0) this.reserveEndMs = nowMs + reserveMs;
    else if (nowMs < this.reserveEndMs) return this.reserveEndMs - nowMs;
    await store.reserve.keep(due.reduce((most, block) => Math.max(most, block.fileBytes >> 1), 0));
    return Number.POSITIVE_INFINITY;
  }

  private async makeStubs(block: BlockView, stubs: Converted): Promise<boolean> {
    try {
      return await this.rewrite(block, 'bucket', stubs);
    } catch (error) {
      if (!isOutOfSpace(error)) throw error;
      return this.context.store.reserve.lend((free) => this.rewrite(block, 'bucket', stubs, free));
    }
  }

  private reportMismatch(block: BlockView, fault: string): void {
    this.mismatch = {
      block,
      text: `${fault}, so its messages stay on disk and are uploaded again`,
    };
    this.context.owner.warn(this.mismatch.text);
    this.onCompared(false);
  }

  private async bringBack(block: BlockView): Promise<boolean> {
    const bytes = [...this.underWay].reduce((sum, one) => sum + one.bytes - one.fileBytes, 0);
    if (!this.context.owner.hasCapacity(bytes)) throw new Error('they would exceed max_file_store');
    const { store } = this.context;
    const copies = await copyMessages(this.context, {
      first: block.firstSequence,
      last: block.lastSequence,
    });
    const { version } = block;
    const stubs = await store.copyRecords(block);
    if (stubs === undefined) return false;
    const chunks = await toMessages(
      await openCopy(stubs, store.turns),
      copies.values(),
      store.turns,
    );
    return (await this.rewrite(block, 'disk', { version, chunks })) && block.isOffloaded === false;
  }

  private async rewrite(
    block: BlockView,
    direction: OffloadOwner['direction'],
    { version, chunks }: Converted,
    makeRoom?: () => Promise<void>,
  ): Promise<boolean> {
    const { store, owner, signal } = this.context;
    const isDone = await store.replace(block, {
      version,
      chunks,
      isOffloaded: direction === 'bucket',
      makeRoom,
      isWanted: () => owner.direction === direction && !signal.aborted,
    });
    if (isDone) owner.onConverted();
    return isDone;
  }
}
