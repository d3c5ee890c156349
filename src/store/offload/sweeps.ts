/**
 * Deletes an object when two sweeps in a row have found no message in its range. This one rule covers limits, purges and duplicate
 * uploads. A sweep also looks for stubs whose objects have disappeared, so that the operator learns of it before a reader does.
 */
import { stubOf } from '../file/stub.ts';
import { StoredMsg } from '../stored-msg.ts';
import { firstUncovered, type StreamObject } from './object-list.ts';
import type { ObjectReads } from './object-reads.ts';
import type { OffloadContext } from './offload-context.ts';

export class Sweeps {
  /** Why nothing is deleted. */
  pause: string | undefined;
  private readonly context: OffloadContext;
  private readonly reads: ObjectReads;
  /** When each object was first found without messages. */
  private readonly unusedSinceMs = new WeakMap<StreamObject, number>();

  constructor(context: OffloadContext, reads: ObjectReads) {
    this.context = context;
    this.reads = reads;
  }

  /** Resolves with the time until the next sweep. */
  async run(): Promise<number> {
    const { host, owner, objects, store } = this.context;
    await store.local.classify();
    await objects.refresh();
    await this.lookForMissing();
    // This holds until a restart, because new messages will soon take those sequences.
    if (objects.lastSequence > store.core.lastSequence)
      this.pause =
        'the bucket has newer messages than the stream, so this store may be an old copy, and no objects are deleted';
    if (this.pause !== undefined) owner.warn(this.pause);
    else await this.deleteUnused();
    return host.rules.sweepIntervalMs;
  }

  private isUnused({ first, last }: StreamObject): boolean {
    const { store, owner } = this.context;
    const next = store.core.nextLive(first);
    return (
      !owner.isDamaged && (next === 0 || next > last) && !store.core.snapshots.keepsAny(first, last)
    );
  }

  private async deleteUnused(): Promise<void> {
    const { host, objects, store, signal } = this.context;
    const nowMs = host.clock.monotonicMs();
    const due: StreamObject[] = [];
    for (const [i, object] of objects.all.entries()) {
      if (i % 2000 === 1999) await store.core.turns.next();
      if (!this.isUnused(object)) continue;
      const sinceMs = this.unusedSinceMs.get(object);
      if (sinceMs === undefined) this.unusedSinceMs.set(object, nowMs);
      // The repetition of a failed sweep does not count as the second one.
      else if (nowMs - sinceMs > host.rules.sweepIntervalMs * 0.9) due.push(object);
    }
    if (due.length === 0) return;
    // A power cut must not bring the messages back.
    await store.core.parts.committer.syncAll?.();
    const deleted: StreamObject[] = [];
    try {
      for (const object of due) {
        await host.bucket.delete(object.key, signal);
        deleted.push(object);
      }
    } finally {
      objects.remove(deleted);
    }
  }

  private async lookForMissing(): Promise<void> {
    const { objects, store } = this.context;
    const known = this.reads.missing;
    if (known !== undefined && !(await this.canRead(known.sequence))) return;
    for (const [i, block] of [...store.core.blocks].entries()) {
      if (i % 2000 === 1999) await store.core.turns.next();
      if (block.isOffloaded !== true) continue;
      const sequence = firstUncovered(block, (one) =>
        objects.covering(one).find(({ isListed }) => isListed),
      );
      if (sequence > 0 && !(await this.canRead(sequence))) return;
    }
  }

  /** The read reports its failure. */
  private async canRead(sequence: number): Promise<boolean> {
    const { heads } = this.context.store;
    const msg = new StoredMsg();
    await heads.warm(sequence);
    if (heads.read(sequence, msg) !== 'ok' || !msg.isStub) return true;
    return this.reads.fetch(stubOf(msg)).then(
      () => true,
      () => false,
    );
  }
}
