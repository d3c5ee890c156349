/**
 * Keeps this server's lease on the objects of a stream (lease-format.ts), and reads those of the others. Every replica has one, and
 * so has a server that was started from a copy of the store. So a copy cannot delete what the original needs, and it need not know
 * that it is a copy.
 */
import type { Range } from '../file/damage.ts';
import { encodeLease, type Lease, leaseKey, readLeases, unusedRangesMax } from './lease-format.ts';
import type { LeaseHolder, OffloadContext } from './offload-context.ts';

/** A lease survives the failure of all but one of this many renewals. */
const renewalsMin = 3;

/** Whether this replica can do without the objects of a range. */
export function isUnused(
  { store: { core }, owner }: OffloadContext,
  { first, last }: Range,
): boolean {
  if (owner.keepsAllObjects || owner.role === 'behind' || last > core.lastSequence) return false;
  const next = core.nextLive(first);
  return (next === 0 || next > last) && !core.snapshots.keepsAny(first, last);
}

export class Leases {
  private readonly context: OffloadContext;
  private readonly key: string;
  /** The bucket may have it. */
  private isHeld = false;
  private dueMs = 0;

  constructor(context: OffloadContext) {
    this.context = context;
    const { owner, host } = context;
    this.key = host.holder === undefined ? '' : leaseKey(owner.id, host.holder);
  }

  /** Resolves with the time until the next renewal. A server that needs no object has no lease. */
  async renew(): Promise<number> {
    const { host, objects, store, signal } = this.context;
    const { clock, rules, bucket, holder } = host;
    if (holder === undefined) return Number.POSITIVE_INFINITY;
    if (clock.monotonicMs() < this.dueMs) return this.dueMs - clock.monotonicMs();
    const everyMs = Math.min(rules.sweepIntervalMs, rules.deleteAfterMs / renewalsMin);
    await store.local.classify();
    if (store.local.mayHaveStubs || objects.all.some((one) => !isUnused(this.context, one))) {
      this.isHeld = true;
      await bucket.put(this.key, encodeLease(await this.describe(holder, everyMs)), signal);
      this.dueMs = clock.monotonicMs() + everyMs;
    } else await this.release(signal);
    await this.deleteFormer(holder);
    return everyMs;
  }

  private async describe(holder: LeaseHolder, everyMs: number): Promise<Lease> {
    const { clock, rules } = this.context.host;
    const unused = await this.unusedRanges();
    const renewedMs = Math.floor(clock.nowMs());
    return {
      key: this.key,
      holder: holder.name,
      renewedMs,
      expiresMs: renewedMs + Math.ceil(rules.deleteAfterMs),
      overdueMs: renewedMs + Math.ceil(renewalsMin * everyMs),
      unused,
    };
  }

  private async unusedRanges(): Promise<Range[]> {
    const { objects, store } = this.context;
    const { core } = store;
    const front = { first: 1, last: (core.nextLive(1) || core.lastSequence + 1) - 1 };
    const ranges: Range[] = [];
    for (const [i, { first, last }] of [front, ...objects.all].entries()) {
      if (i % 2000 === 1999) await core.turns.next();
      if (!isUnused(this.context, { first, last })) continue;
      const before = ranges.at(-1);
      if (before !== undefined && first <= before.last + 1)
        ranges[ranges.length - 1] = { first: before.first, last: Math.max(before.last, last) };
      else if (ranges.length < unusedRangesMax) ranges.push({ first, last });
    }
    return ranges;
  }

  async release(signal?: AbortSignal): Promise<void> {
    if (!this.isHeld && !this.context.objects.leases.has(this.key)) return;
    await this.delete(this.key, signal);
    this.isHeld = false;
  }

  /** An earlier process in this place has handed its store to this one, unless it still renews its lease. */
  private async deleteFormer({ place }: LeaseHolder): Promise<void> {
    const { host, owner, signal } = this.context;
    const prefix = leaseKey(owner.id, { place, run: '' });
    for (const { key, overdueMs } of await this.read((one) => one.startsWith(prefix)))
      if (overdueMs < host.clock.nowMs()) await this.delete(key, signal);
  }

  /** Resolves with the leases of other processes that have not expired, and deletes the rest. */
  async others(): Promise<Lease[]> {
    const { host, signal } = this.context;
    const valid: Lease[] = [];
    for (const lease of await this.read(() => true)) {
      if (lease.expiresMs > host.clock.nowMs()) valid.push(lease);
      else await this.delete(lease.key, signal);
    }
    return valid;
  }

  private async read(isWanted: (key: string) => boolean): Promise<Lease[]> {
    const { host, objects, signal } = this.context;
    const keys = [...objects.leases].filter((key) => key !== this.key && isWanted(key));
    const leases = await readLeases(host.bucket, keys, signal);
    for (const key of keys) if (!leases.some((one) => one.key === key)) objects.leases.delete(key);
    return leases;
  }

  private async delete(key: string, signal: AbortSignal | undefined): Promise<void> {
    await this.context.host.bucket.delete(key, signal);
    this.context.objects.leases.delete(key);
  }
}
