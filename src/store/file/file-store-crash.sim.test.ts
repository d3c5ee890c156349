/**
 * The power goes at random moments, also while blocks are written anew or removed: what was promised is there, what was
 * removed stays removed, and nothing counts as damage.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { eachSeed } from '../../base/test-support/seeds.ts';
import { diskOfProcess, type ProcessDisk } from '../../platform/files/disk-of-process.ts';
import { simPlatform } from '../../platform/sim/sim.ts';
import { SimRandom } from '../../platform/sim/sim-random.ts';
import { openCommitter } from '../commit/open-committer.ts';
import type { Committer } from '../committer.ts';
import type { StoreConfig } from '../stream-store.ts';
import { plainConfig } from '../test-support/plain-config.ts';
import { into, msg, RecordingListener } from '../test-support/store-testing.ts';
import { BlockCache, type FileStreamStore, openFileStore } from './file-store.ts';

const directory = '/js';

class PurgeListener extends RecordingListener {
  private readonly whenFailed: () => void;

  constructor(whenFailed: () => void) {
    super();
    this.whenFailed = whenFailed;
  }

  override onFailed(): void {
    this.whenFailed();
  }

  onPurged(): void {}
}

class CrashRun {
  private readonly platform;
  private readonly random: SimRandom;
  private readonly config: StoreConfig;
  private readonly encrypted: boolean;
  private readonly largeAppendBytes: number;
  private store!: FileStreamStore;
  private committer!: Committer;
  private listener!: PurgeListener;
  /** Durable: sequence to payload. What is staged and not acknowledged may be either. */
  private readonly kept = new Map<number, string>();
  private readonly staged = new Map<number, string>();
  private readonly removed = new Set<number>();
  private readonly removing = new Set<number>();
  /** A purge of everything through this is under way. */
  private purging = 0;
  private last = 0;
  private process!: ProcessDisk;

  /** What failed: it need not be there, and may be after a crash. */
  private readonly failed = new Map<number, string>();
  private readonly faulty: boolean;

  constructor(seed: number, faulty: boolean) {
    this.faulty = faulty;
    this.random = new SimRandom(seed);
    this.platform = simPlatform(seed, { buffer: Buffer.alloc(64) } as never);
    this.encrypted = this.random.chance(0.3);
    this.largeAppendBytes = this.random.pick([300, 1e9]);
    const compression = this.random.chance(0.4) ? 's2' : 'none';
    this.config = { ...plainConfig, compression };
  }

  private until<T>(promise: Promise<T>): Promise<T> {
    return this.platform.time.runUntil(promise);
  }

  private async open(): Promise<void> {
    const { clock, timers, scheduler, random } = this.platform;
    this.process = diskOfProcess(this.platform.disk);
    const machine = { disk: this.process.disk, clock, timers, scheduler, random };
    this.committer = await this.until(
      openCommitter({
        ...machine,
        directory,
        mode: 'always',
        syncIntervalMs: 0,
        checkpoint: { journalBytesMax: 20_000, delayMs: 50 },
        segmentBytes: 8192,
        largeAppendBytes: this.largeAppendBytes,
      }),
    );
    const encryption = { key: 'k', cipher: 'aes', account: '$G' } as const;
    this.listener = new PurgeListener(() => this.giveUp());
    this.store = await this.until(
      openFileStore(
        {
          ...machine,
          disk: this.committer.disk ?? machine.disk,
          committer: this.committer,
          cache: new BlockCache(100_000),
          name: 'S',
          directory: `${directory}/$G/streams/S`,
          path: '$G/streams/S',
          quarantine: '/quarantine',
          blockBytesMax: 3000,
          encryption: this.encrypted ? encryption : undefined,
        },
        this.config,
        this.listener,
      ),
    );
  }

  async run(): Promise<void> {
    for (let life = 0; life < 5; life++) {
      await this.openAnyway();
      await this.check();
      const clean = life % 3 === 2;
      await this.live(clean ? 40 : 1 + this.random.below(60));
      if (clean) {
        await this.closeAnyway();
      } else {
        // In the middle of whatever is under way.
        await this.platform.time.run(this.random.below(30));
        this.process.kill();
        this.platform.disk.crash();
      }
    }
    await this.openAnyway();
    await this.check();
  }

  /** The disk may refuse the opening, not forever. */
  private async openAnyway(): Promise<void> {
    for (let tries = 0; ; tries++) {
      try {
        return await this.open();
      } catch (error) {
        if (!this.faulty || tries > 20) throw error;
        this.process.kill();
        this.platform.disk.crash();
      }
    }
  }

  /** The process lives on: what was closed must not touch the files of its successor. */
  private async closeAnyway(): Promise<void> {
    for (const part of [this.store, this.committer]) {
      await this.until(part.close()).catch((error: unknown) => {
        if (!this.faulty) throw error;
        this.giveUp();
      });
    }
    this.process.kill();
  }

  private async live(steps: number): Promise<void> {
    for (let n = 0; n < steps; n++) {
      if (this.faulty && this.random.chance(0.1)) this.breakSomething();
      const lot = this.random.below(20);
      if (lot < 12) this.stage();
      else if (lot < 16) this.remove();
      else if (lot === 16 && n % 7 === 0) this.purgeAll();
      else if (lot === 17) this.store.maintain().catch(() => {});
      else await this.acknowledge();
      if (this.random.chance(0.3)) await this.platform.time.run(this.random.below(10));
    }
  }

  /** The disk refuses some call soon. */
  private breakSomething(): void {
    const { random } = this;
    const operations = [
      'open',
      'read',
      'write',
      'sync',
      'rename',
      'unlink',
      'syncDirectory',
    ] as const;
    const operation = operations[random.below(operations.length)] as (typeof operations)[number];
    const path = ['.blk', '.journal', '.new', 'msgs', ''][random.below(5)] as string;
    const code = random.chance(0.5) ? 'EIO' : 'ENOSPC';
    this.platform.disk.fail(operation, code, { path, skip: random.below(4), times: 1 });
  }

  private stage(): void {
    const payload = 'x'.repeat(this.random.below(500));
    const sequence = this.store.stage(msg(`s.${this.random.below(5)}`, payload));
    this.staged.set(sequence, payload);
    this.last = sequence;
  }

  private remove(): void {
    const sequence = 1 + this.random.below(this.last + 1);
    if (this.store.stageRemove(sequence, 'delete', this.random.chance(0.5))) {
      this.removing.add(sequence);
      // What has to be read first may fail alone; only who waits from here on hears of it.
      if (this.faulty) this.store.settled().catch(() => this.doubt(sequence));
    }
  }

  /** Nobody knows whether the message is still there. */
  private doubt(sequence: number): void {
    if (!this.removing.delete(sequence)) return;
    for (const map of [this.kept, this.staged]) {
      const payload = map.get(sequence);
      if (payload !== undefined) this.failed.set(sequence, payload);
      map.delete(sequence);
    }
  }

  private purgeAll(): void {
    const through = this.store.stagedLastSequence;
    this.purging = through;
    this.store.purge({ filter: '', below: 0, keep: 0 }).then(
      () => this.purged(through),
      () => {},
    );
  }

  private purged(through: number): void {
    for (const map of [this.kept, this.staged]) {
      for (const sequence of map.keys()) {
        if (sequence > through) continue;
        map.delete(sequence);
        this.removed.add(sequence);
      }
    }
    if (this.purging === through) this.purging = 0;
  }

  private async acknowledge(): Promise<void> {
    const staged = new Map(this.staged);
    const removing = new Set(this.removing);
    try {
      await this.until(this.store.settled());
    } catch (error) {
      if (!this.faulty) throw error;
      this.giveUp();
      return;
    }
    for (const [sequence, payload] of staged) {
      if (!this.staged.delete(sequence)) continue;
      this.kept.set(sequence, payload);
    }
    for (const sequence of removing) {
      if (!this.removing.has(sequence)) continue;
      this.kept.delete(sequence);
      this.removing.delete(sequence);
      this.removed.add(sequence);
    }
  }

  /** A commit failed: what was staged is void. */
  private giveUp(): void {
    for (const [sequence, payload] of this.staged) this.failed.set(sequence, payload);
    this.staged.clear();
    for (const sequence of this.removing) this.doubt(sequence);
  }

  /** What was found becomes what is known. */
  private async check(): Promise<void> {
    const { store } = this;
    if (!this.faulty) assert.deepEqual(this.listener.damage, []);
    const found = new Map<number, string>();
    const { firstSequence, lastSequence, msgs } = store.state();
    for (let at = firstSequence; at <= lastSequence; at++) {
      for (let tries = 0; store.read(at, into) === 'cold'; tries++) {
        await this.until(store.warm(at)).catch((error: unknown) => {
          if (!this.faulty || tries > 5) throw error;
        });
      }
      const result = store.read(at, into);
      if (result === 'none') continue;
      assert.equal(result, 'ok', `${at}`);
      found.set(at, into.payload().toString());
    }
    assert.equal(found.size, msgs);
    for (const [sequence, payload] of this.kept) {
      const mayBeGone = this.removing.has(sequence) || sequence <= this.purging;
      if (!mayBeGone || found.has(sequence))
        assert.equal(found.get(sequence), payload, `${sequence}`);
    }
    for (const [sequence, payload] of found) {
      assert.ok(!this.removed.has(sequence), `${sequence} is back`);
      if (this.kept.has(sequence)) continue;
      const staged = this.staged.get(sequence) ?? this.failed.get(sequence);
      assert.equal(staged, payload, `${sequence}`);
    }
    const known = [...this.kept.keys(), ...this.removed];
    assert.ok(lastSequence >= Math.max(0, ...known), 'the last sequence went back');
    for (const sequence of this.kept.keys()) if (!found.has(sequence)) this.removed.add(sequence);
    this.kept.clear();
    for (const [sequence, payload] of found) this.kept.set(sequence, payload);
    this.staged.clear();
    this.removing.clear();
    this.purging = 0;
    this.last = lastSequence;
  }
}

for (const [name, faulty] of [
  ['a crash at any moment loses nothing that was promised', false],
  ['nor does one on a disk that fails now and then', true],
] as const) {
  test(name, async () => {
    await eachSeed(12, (seed) => new CrashRun(seed, faulty).run());
  });
}

test('a block that a full disk refuses at the start is read from the journal', () =>
  new CrashRun(806_965_382, true).run());
