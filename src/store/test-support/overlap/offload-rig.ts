/** Offloads the store of a rig to a bucket that misbehaves, and now and then brings it back. */

import assert from 'node:assert/strict';
import type { SimPlatform } from '../../../platform/sim/sim.ts';
import type { SimRandom } from '../../../platform/sim/sim-random.ts';
import { workTurns } from '../../../platform/work-turns.ts';
import type { OffloadStore } from '../../file/offload-store.ts';
import { plainLineage } from '../../lineage.ts';
import { rangeOfKey } from '../../offload/bucket-keys.ts';
import type { OffloadHost, OffloadOwner } from '../../offload/offload-context.ts';
import { StreamOffload, sharedLimits } from '../../offload/stream-offload.ts';
import { LocalJobs } from '../../offload/worker/local-jobs.ts';
import { SimBucket } from '../sim-bucket.ts';

export class OffloadRig implements OffloadOwner {
  readonly lineage = plainLineage('1'.repeat(32));
  readonly nameKey = '';
  readonly role = 'leader';
  readonly replacesMessages = false;
  readonly keptBytes: number;
  readonly budgetBytes = Number.POSITIVE_INFINITY;
  direction: OffloadOwner['direction'] = 'bucket';
  /** Blocks that were turned into stubs or back. */
  conversions = 0;
  private readonly platform: SimPlatform;
  private readonly random: SimRandom;
  private readonly bucket: SimBucket;
  private readonly host: OffloadHost;
  private running!: StreamOffload;
  private store!: OffloadStore;
  private lastWarning = '';

  constructor(platform: SimPlatform, random: SimRandom) {
    const { clock, timers } = platform;
    const rules = {
      key: random.pick(['', '', 'secret']),
      oldKeys: [],
      uploadAfterMs: random.pick([5, 10_000]),
      sweepIntervalMs: random.pick([30, 200]),
      deleteAfterMs: 600,
    };
    this.platform = platform;
    this.random = random;
    this.keptBytes = random.pick([1, 1, 1500]);
    this.bucket = new SimBucket(timers, random, rules.key);
    this.host = {
      bucket: this.bucket,
      jobs: new LocalJobs({ bucket: this.bucket, turns: workTurns(platform.scheduler) }),
      rules,
      server: undefined,
      clock,
      timers,
      random,
      onRead() {},
    };
  }

  attach(store: OffloadStore): void {
    this.store = store;
    this.running = new StreamOffload(this.host, sharedLimits(), store, this);
    this.running.start();
  }

  /** Gives the background a head start, so that the operations of a round meet it at any of its steps. */
  async beforeRound(): Promise<void> {
    this.direction = this.random.chance(0.2) ? 'disk' : 'bucket';
    this.running.wake();
    await this.platform.time.run(this.random.pick([0, 15, 60, 400]));
  }

  /** In the end every message comes back, and only objects with messages are left. */
  async finish(): Promise<void> {
    const { local } = this.store;
    const isUsed = (key: string): boolean => {
      const range = rangeOfKey(key);
      return range === undefined || this.store.hasAny(range);
    };
    this.direction = 'disk';
    this.running.wake();
    for (let tries = 0; !local.isWhole || ![...this.bucket.objects.keys()].every(isUsed); tries++) {
      assert.ok(
        tries < 3000,
        `${local.isWhole ? 'unused objects' : 'stubs'} are left: ${this.lastWarning}`,
      );
      await this.platform.time.run(200);
      // If the range of a damaged object has skipped sequences, only the operator can say that nothing is lost with it.
      for (const key of this.bucket.damaged)
        if (!isUsed(key) && this.bucket.objects.has(key) && this.running.status().kept)
          this.running.release(rangeOfKey(key)!);
    }
    this.bucket.objects.clear();
  }

  stop(): Promise<void> {
    return this.running.stop();
  }

  mayWrite(): boolean {
    return true;
  }

  /** No crash may make the store look like another history. `finish` fails then, because nothing is deleted any more. */
  changeLineage(_next: unknown, reason?: string): void {
    assert.fail(reason);
  }

  async confirmLeader(): Promise<boolean> {
    return true;
  }

  describe(): Buffer {
    return Buffer.alloc(0);
  }

  hasCapacity(): boolean {
    return true;
  }

  onConverted(): void {
    this.conversions++;
  }

  warn(text: string): void {
    this.lastWarning = text;
  }
}
