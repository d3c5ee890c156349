/**
 * The leader deletes an object when two sweeps in a row have found no message in its range, and no lease needs it. This one rule covers
 * limits, purges and duplicate uploads. Every replica also looks for stubs whose objects have disappeared, so that the operator learns of
 * it before a reader does.
 */
import type { Block } from '../file/block.ts';
import { type Stub, stubOf } from '../file/stub.ts';
import { StoredMsg } from '../stored-msg.ts';
import { type Lease, needs } from './lease-format.ts';
import { isUnused, type Leases } from './leases.ts';
import { firstUncovered, type StreamObject } from './object-list.ts';
import type { ObjectReads } from './object-reads.ts';
import type { OffloadContext } from './offload-context.ts';
import type { Uploads } from './uploads.ts';

interface SweepParts {
  readonly reads: ObjectReads;
  readonly leases: Leases;
  readonly uploads: Pick<Uploads, 'sendRange'>;
}

/** A replica that is being filled sweeps soon afterwards, which shows whether it can read its new stubs. */
const behindMs = 2000;

export class Sweeps {
  private readonly context: OffloadContext;
  private readonly parts: SweepParts;
  private isOldCopy = false;
  /** Another server that goes on needing what this one has removed. */
  private otherUser: string | undefined;
  /** By lease: the first due object that it needs, and when it first said so. */
  private objections = new Map<string, { object: StreamObject; sinceMs: number }>();
  /** When each object was first found without messages. */
  private readonly unusedSinceMs = new WeakMap<StreamObject, number>();

  constructor(context: OffloadContext, parts: SweepParts) {
    this.context = context;
    this.parts = parts;
  }

  /** Why objects are not deleted. */
  get pause(): string | undefined {
    if (this.isOldCopy)
      return 'the bucket has newer messages than the stream, so this store may be an old copy, and no objects are deleted';
    return (
      this.otherUser &&
      `${this.otherUser} still needs messages that were removed here, so their objects are not deleted. One of the two servers runs on a copy of the store, or has lost contact with its cluster`
    );
  }

  /** Resolves with the time until the next sweep. */
  async run(): Promise<number> {
    const { host, owner, objects, store } = this.context;
    if (owner.role === 'behind') return Math.min(behindMs, host.rules.sweepIntervalMs);
    await store.local.classify();
    await objects.refresh();
    await this.lookForMissing();
    // Other servers may not know such an object, so their leases would seem to need it for ever.
    objects.remove(objects.all.filter((one) => !one.isListed && isUnused(this.context, one)));
    const { lastSequence } = objects;
    if (await owner.confirmLeader()) {
      // This holds until a restart, because new messages will soon take those sequences.
      this.isOldCopy ||= lastSequence > store.core.lastSequence;
      if (!this.isOldCopy) await this.deleteUnused();
    } else this.otherUser = undefined;
    if (this.pause !== undefined) owner.warn(this.pause);
    return host.rules.sweepIntervalMs;
  }

  private async findDue(): Promise<StreamObject[]> {
    const { host, objects, store } = this.context;
    const nowMs = host.clock.monotonicMs();
    const due: StreamObject[] = [];
    for (const [i, object] of objects.all.entries()) {
      if (i % 2000 === 1999) await store.core.turns.next();
      if (!isUnused(this.context, object)) continue;
      const sinceMs = this.unusedSinceMs.get(object);
      if (sinceMs === undefined) this.unusedSinceMs.set(object, nowMs);
      // The repetition of a failed sweep does not count as the second one.
      else if (nowMs - sinceMs > host.rules.sweepIntervalMs * 0.9) due.push(object);
    }
    return due;
  }

  private async deleteUnused(): Promise<void> {
    const { host, objects, store, signal } = this.context;
    const due = await this.findDue();
    const leases = due.length === 0 ? [] : await this.parts.leases.others();
    this.otherUser = this.findOtherUser(leases, due);
    if (due.length === 0) return;
    // A power cut must not bring the messages back.
    await store.core.parts.committer.syncAll?.();
    const deleted: StreamObject[] = [];
    try {
      for (const object of due) {
        if (leases.some((lease) => needs(lease, object))) continue;
        await host.bucket.delete(object.key, signal);
        deleted.push(object);
      }
    } finally {
      objects.remove(deleted);
    }
  }

  /** A replica would have heard of the removal within a sweep interval. Only times of the same clock are compared. */
  private findOtherUser(
    leases: readonly Lease[],
    due: readonly StreamObject[],
  ): string | undefined {
    const before = this.objections;
    let user: string | undefined;
    this.objections = new Map();
    for (const lease of leases) {
      const object = due.find((one) => needs(lease, one));
      if (object === undefined) continue;
      const known = before.get(lease.key);
      const sinceMs = known?.object === object ? known.sinceMs : lease.renewedMs;
      this.objections.set(lease.key, { object, sinceMs });
      if (lease.renewedMs >= sinceMs + this.context.host.rules.sweepIntervalMs) user = lease.holder;
    }
    return user;
  }

  private async lookForMissing(): Promise<void> {
    const { store } = this.context;
    const known = this.parts.reads.missing;
    if (known !== undefined && !(await this.canRead(known.sequence))) return;
    for (const [i, block] of [...store.core.blocks].entries()) {
      if (i % 2000 === 1999) await store.core.turns.next();
      if (block.isOffloaded === true && !(await this.examine(block))) return;
    }
  }

  /** Goes through the messages that no listed object covers. False: one of them cannot be read. */
  private async examine(block: Block): Promise<boolean> {
    const { objects, owner } = this.context;
    const cover = (one: number) => objects.covering(one).find(({ isListed }) => isListed);
    const first = firstUncovered(block, cover);
    let last = 0;
    for (let next = first; next > 0 && !cover(next); next = block.nextLive(next + 1)) {
      if ((await this.stubAt(next)) !== undefined) return this.canRead(next);
      last = next;
    }
    if (last > 0 && owner.role === 'leader' && owner.direction === 'bucket')
      await this.parts.uploads.sendRange({ first, last }, block.bytes);
    return true;
  }

  private async stubAt(sequence: number): Promise<Stub | undefined> {
    const { heads } = this.context.store;
    const msg = new StoredMsg();
    if (heads.read(sequence, msg) === 'cold') await heads.warm(sequence);
    return heads.read(sequence, msg) === 'ok' && msg.isStub ? stubOf(msg) : undefined;
  }

  /** The read reports its failure. */
  private async canRead(sequence: number): Promise<boolean> {
    const stub = await this.stubAt(sequence);
    if (stub === undefined) return true;
    return this.parts.reads.fetch(stub).then(
      () => true,
      () => false,
    );
  }
}
