/**
 * What nobody notices with a few keys: that something looks at all of them. Costs are compared between two sizes, and what is looked at in one
 * turn of the loop is counted, so that no machine is too slow for these tests.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { simPlatform } from '../platform/sim/sim.ts';
import type { SimTime } from '../platform/sim/sim-time.ts';
import { WorkTurns } from '../platform/work-turns.ts';
import { BlockCache } from './file/block-cache.ts';
import { SubjectFilter } from './format/subject-filter.ts';
import { openMemoryStore } from './memory/memory-store.ts';
import { StoredMsg } from './stored-msg.ts';
import type { StoreListener, StreamStore } from './stream-store.ts';
import { MemoryCommitter } from './test-support/memory-committer.ts';
import { plainConfig } from './test-support/plain-config.ts';
import { benchOn, msg, openBench } from './test-support/store-testing.ts';

interface Rig {
  readonly store: StreamStore;
  readonly time: SimTime;
  until<T>(promise: Promise<T>): Promise<T>;
  /** Of the disk. */
  reads(): number;
}

const nobody: StoreListener = {
  onStored() {},
  onRemoved() {},
  onMarkerDue() {},
  onCommitted() {},
  onFailed() {},
  onDamage() {},
};
const history = { ...plainConfig, maxMsgsPerSubject: 5 };

async function openRig(kind: 'file' | 'memory', config = history): Promise<Rig> {
  const platform = simPlatform(3, { buffer: Buffer.alloc(64) } as never);
  const { clock, scheduler, random, time } = platform;
  const until = <T>(promise: Promise<T>): Promise<T> => time.runUntil(promise);
  if (kind === 'memory') {
    const parts = { committer: new MemoryCommitter(scheduler), clock, scheduler, random };
    const store = await openMemoryStore(parts, config, nobody);
    return { store, time, until, reads: () => 0 };
  }
  // Nearly everything is on disk only.
  const bench = benchOn(platform, { cache: new BlockCache(1 << 20) });
  const store = await until(openBench(bench, config));
  return { store, time, until, reads: () => bench.committer.reads };
}

const keyOf = (number: number): string => `kv.${number % 100}.${number}.name`;

async function fill({ store, until }: Rig, keys: number, rounds: number): Promise<void> {
  for (let i = 0; i < keys * rounds; i++) {
    store.stage(msg(keyOf((i * 7919) % keys), 'value'));
    if (i % 4096 === 4095) await until(store.settled());
  }
  await until(store.settled());
}

test('a message that pushes out the oldest of hundreds of its subject reads nothing', async () => {
  const rig = await openRig('file', { ...plainConfig, maxMsgsPerSubject: 300 });
  // It stays the first message. The time of a new first one would have to be read.
  rig.store.stage(msg('kv.first', 'value'));
  await fill(rig, 200, 300);
  const reads = rig.reads();
  await fill(rig, 200, 20);
  assert.equal(rig.store.state().msgs, 1 + 200 * 300);
  assert.equal(rig.reads(), reads);
});

/** So many times as many keys may cost so much more: memory is farther away. The first round warms up. */
const sizes = [1000, 1000, 32_000] as const;
const growthMax = 8;
const times = 325;
/** A cost below this is less than what a collection of garbage adds. A look at all keys takes a millisecond. */
const smallMinUs = 20;
const inGroup = 25;
/** Each of three works has its keys, and takes each once: in a small bucket it would find them emptied. */
const ownKey = (work: number, keys: number, i: number): string =>
  keyOf(((i * 31) % Math.floor(keys / 3)) * 3 + work);
/** A piece, and what is tried before something is done in pieces. */
const pieceMax =
  1.5 * new WorkTurns(simPlatform(1, { buffer: Buffer.alloc(64) } as never).scheduler).share;

for (const kind of ['file', 'memory'] as const) {
  test(`${kind} store: what happens to one key costs the same in a large bucket`, async (t) => {
    const works: Record<string, (rig: Rig, keys: number, i: number) => Promise<unknown>> = {
      'purge a key': ({ store }, keys, i) =>
        store.purge({ filter: ownKey(0, keys, i), below: 0, keep: 0 }),
      'keep the last value': ({ store }, keys, i) =>
        store.purge({ filter: ownKey(1, keys, i), below: 0, keep: 1 }),
      'one value more than are kept': ({ store }, keys, i) => {
        store.stage(msg(ownKey(2, keys, i), 'value'));
        return store.settled();
      },
    };
    const costs = new Map<string, number[]>();
    for (const keys of sizes) {
      const rig = await openRig(kind);
      await fill(rig, keys, 5);
      const reads = rig.reads();
      for (const [name, work] of Object.entries(works)) {
        const begin = process.cpuUsage();
        // Many in a batch: what a commit takes is not the question.
        for (let i = 0; i < times; i += inGroup) {
          const group = Array.from({ length: inGroup }, (_, n) => work(rig, keys, i + n));
          await rig.until(Promise.all(group));
        }
        const { user, system } = process.cpuUsage(begin);
        costs.set(name, [...(costs.get(name) ?? []), (user + system) / times]);
      }
      assert.ok(rig.reads() - reads < 10, 'messages are not read');
    }
    for (const [name, [, small = 0, large = 0]] of costs) {
      t.diagnostic(`${name}: ${small.toFixed(0)} and ${large.toFixed(0)} µs`);
      assert.ok(
        large < Math.max(small, smallMinUs) * growthMax,
        `${name}: ${small} µs, then ${large} µs`,
      );
    }
  });

  test(`${kind} store: no question looks at more than a piece in one turn`, async (t) => {
    const rig = await openRig(kind);
    const { store } = rig;
    const keys = 20_000;
    await fill(rig, keys, 1);
    const into = new StoredMsg();
    const all = ['kv.*.*.name'];
    const none = 'kv.*.*.other';
    const page = { offset: 0, limit: keys, visit: () => {} };
    const questions: Record<string, () => Promise<unknown>> = {
      subjects: () => store.subjects('kv.*.*.*', page),
      'a late page': () => store.subjects('kv.*.*.*', { ...page, offset: keys - 10 }),
      count: () => store.numPending(1, all, false, () => {}),
      'count of lasts': () => store.numPending(1, all, true, () => {}),
      'count from the middle': () => store.numPending(keys / 2, all, false, () => {}),
      lasts: () => store.multiLast(all, 0, 0),
      'lasts up to the middle': () => store.multiLast(all, keys / 2, 0),
      'last, not there': async () => {
        while (store.readLast(none, into) === 'cold') await store.warmLast(none);
      },
      'next, not there': async () => {
        while (store.readNext(1, [none], into) === 'cold') await store.warmNext(1, [none]);
      },
      'expected last': async () => {
        while (store.stagedMatch('kv.*.1.*') === undefined) await store.warmLast('kv.*.1.*');
      },
      'purge but for half': () => store.purge({ filter: all[0]!, below: 0, keep: keys / 2 }),
      'purge all subjects': () => store.purge({ filter: all[0]!, below: 0, keep: 0 }),
    };
    for (const [name, ask] of Object.entries(questions)) {
      const looks = await mostInOneTurn(rig, ask);
      t.diagnostic(`${name}: ${looks}`);
      assert.ok(looks < pieceMax, `${name} looks at ${looks} subjects in one turn`);
    }
  });
}

/** How many subjects are compared with a filter between two turns of the loop, at most. */
async function mostInOneTurn({ time, until }: Rig, work: () => Promise<unknown>): Promise<number> {
  const { matches } = SubjectFilter.prototype;
  const { turn } = time;
  let looks = 0;
  let most = 0;
  SubjectFilter.prototype.matches = function count(buffer, start, end) {
    looks++;
    return matches.call(this, buffer, start, end);
  };
  time.turn = (untilMs) => {
    most = Math.max(most, looks);
    looks = 0;
    return turn.call(time, untilMs);
  };
  try {
    await until(work());
    return Math.max(most, looks);
  } finally {
    SubjectFilter.prototype.matches = matches;
    time.turn = turn;
  }
}

for (const kind of ['file', 'memory'] as const) {
  test(`${kind}: a burst of rollups costs the same for each message, however long it is`, async () => {
    const costUs = async (count: number): Promise<number> => {
      const { store, until } = await openRig(kind);
      const began = process.cpuUsage();
      const purges = Array.from({ length: count }, (_, i) => {
        store.stage(msg(`key.${i % 10}`, 'value'));
        return store.purge({ filter: `key.${i % 10}`, below: 0, keep: 1 });
      });
      await until(Promise.all(purges));
      const { user } = process.cpuUsage(began);
      assert.deepEqual([store.state().msgs, store.state().firstSequence], [10, count - 9]);
      return Math.max(smallMinUs, user / count);
    };
    const [small, large] = [await costUs(500), await costUs(16_000)];
    assert.ok(large < 3 * small, `${large} µs instead of ${small}`);
  });
}

for (const compression of ['none', 's2'] as const) {
  test(`counts by filter from the middle read no full block, also after a removal: ${compression}`, async () => {
    const platform = simPlatform(3, { buffer: Buffer.alloc(64) } as never);
    const until = <T>(promise: Promise<T>): Promise<T> => platform.time.runUntil(promise);
    const bench = benchOn(platform, {
      cache: new BlockCache((compression === 's2' ? 10 : 1) << 20),
    });
    const store = await until(openBench(bench, { ...plainConfig, compression }));
    const payload = 'v'.repeat(4000);
    for (let i = 0; i < 12_000; i++) {
      store.stage(msg(`f.${i % 20}.x`, payload));
      if (i % 1000 === 999) await until(store.settled());
    }
    await platform.time.run(60_000);
    const count = async (filter: string) => {
      const before = bench.committer.reads;
      let total = -1;
      await until(store.numPending(4201, [filter], false, (counted) => (total = counted.total)));
      return { total, reads: bench.committer.reads - before };
    };
    const [first, second] = [await count('f.0.>'), await count('f.1.*')];
    assert.deepEqual([first.total, second.total], [390, 390]);
    assert.deepEqual([first.reads, second.reads], [0, 0]);
    assert.ok(store.stageRemove(22, 'delete'));
    await until(store.settled());
    assert.deepEqual(await count('f.1.*'), { total: 390, reads: 0 });
  });
}

for (const kind of ['file', 'memory'] as const) {
  test(`${kind} store: large questions that come together take turns from their first piece on`, async () => {
    const rig = await openRig(kind);
    await fill(rig, 20_000, 1);
    const askAll = () =>
      Promise.all(
        Array.from({ length: 20 }, (_, i) => [
          rig.store.numPending(1, [`kv.*.${i}.name`], false, () => {}),
          rig.store.multiLast([`kv.*.${i}.name`], 0, 0),
        ]).flat(),
      );
    const looks = await mostInOneTurn(rig, askAll);
    assert.ok(looks < pieceMax, `${looks} subjects in one turn`);
    // With one more subject, the beginning of a filter is no longer that of all.
    rig.store.stage(msg('other', 'value'));
    await rig.until(rig.store.settled());
    const more = await mostInOneTurn(rig, askAll);
    assert.ok(more < pieceMax, `${more} subjects in one turn`);
  });
}
