/**
 * Random participants on a simulated disk that loses and tears what was not synced, fails, and is full now and
 * then; killed at random moments. Whatever was reported committed is there after the replay, a batch is there as a whole
 * or not at all, and nothing that was reported failed comes back.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { eachSeed } from '../../base/test-support/seeds.ts';
import type { Disk, FileHandle } from '../../platform/disk.ts';
import type { SimRandom } from '../../platform/sim/sim-random.ts';
import type { Committer } from '../committer.ts';
import {
  Appender,
  Compactor,
  type Leniency,
  type Model,
  Noter,
  Overwriter,
  Replacer,
  Tree,
} from '../test-support/commit-models.ts';
import { CommitWorld, type OpenWith } from '../test-support/commit-world.ts';

const allRules = {
  segmentBytes: 16_384,
  journalBytesMax: 40_000,
  openFilesMax: 3,
  checkpointMs: 15,
};
type Mode = 'always' | 'interval';
type Faults = (world: CommitWorld, random: SimRandom) => void;

const kinds = [Appender, Overwriter, Replacer, Compactor, Tree, Noter];

/** One life of a store: rounds of work that end in a crash, and a clean end. */
async function live(
  world: CommitWorld,
  mode: Mode,
  faults: Faults,
  leniency: Leniency,
): Promise<void> {
  const { random } = world;
  // In half of the worlds much goes to the files at once.
  const rules = {
    ...allRules,
    largeAppendBytes: random.pick([700, 1e9]),
  };
  let committer = await world.open(mode, rules);
  const models: Model[] = kinds.map((kind) => new kind(world, committer, leniency));
  for (let round = random.between(1, 3); round > 0; round--) {
    await work(world, models, faults);
    await end(world, mode);
    committer = await reopen(world, mode, faults, rules);
    await recover(models, committer);
  }
  await work(world, models, () => {});
  await committer.settled().catch(() => {});
  world.healDisk();
  await committer.close();
  await end(world, mode);
  await recover(models, await world.open(mode, rules));
}

/** In interval mode the process is killed, and the machine ends what it had asked for. */
async function end(world: CommitWorld, mode: Mode): Promise<void> {
  if (mode === 'always') world.crash();
  else {
    world.kill();
    await world.sleep(10);
  }
}

async function work(world: CommitWorld, models: readonly Model[], faults: Faults): Promise<void> {
  const { random } = world;
  for (let step = random.between(1, 40); step > 0; step--) {
    for (const model of models) if (random.chance(0.4)) model.act(random);
    faults(world, random);
    if (random.chance(0.8)) await world.sleep(random.fraction() * 6);
  }
}

/** Opening may fail or be cut off by another crash. */
async function reopen(
  world: CommitWorld,
  mode: Mode,
  faults: Faults,
  rules: OpenWith,
): Promise<Committer> {
  const { random } = world;
  if (random.chance(0.3)) {
    faults(world, random);
    void world.open(mode, rules).catch(() => {});
    await world.sleep(random.fraction() * 20);
    await end(world, mode);
  }
  world.healDisk();
  return world.open(mode, rules);
}

async function recover(models: readonly Model[], committer: Committer): Promise<void> {
  const outcomes = new Set<string>();
  for (const model of models) outcomes.add(await model.recover(committer));
  assert.ok(!(outcomes.has('all') && outcomes.has('none')), 'half a group is there');
}

const count = 25;
/** Whose habits the disk has. */
const systems = ['linux', 'darwin', 'linux', 'win32'] as const;

async function manyLives(
  mode: Mode,
  faults: Faults,
  leniency: Leniency,
  wrap?: (disk: Disk) => Disk,
): Promise<void> {
  await eachSeed(count, async (seed) => {
    const world = new CommitWorld(seed);
    world.platform.disk.runOn(systems[seed % systems.length] ?? 'linux');
    if (wrap !== undefined) world.wrapDisk = wrap;
    else if (seed % 3 === 0) world.wrapDisk = wrapHandles(() => ({}));
    await world.run(() => live(world, mode, faults, leniency));
  });
}

const strict: Leniency = { failedMayReappear: false };

const noFaults: Faults = () => {};

const singleErrors: Faults = (world, random) => {
  if (!random.chance(0.06)) return;
  const operation = random.pick(['open', 'write', 'sync', 'rename', 'syncDirectory'] as const);
  const path = random.pick(['.journal', '.blk', 'slots', 'o.dat', 'compacted', 'file', '/store']);
  const code = random.pick(['EIO', 'ENOSPC', 'EMFILE']);
  world.failOnce(operation, code, { path, skip: random.below(4) });
};

const fullDisk: Faults = (world, random) => {
  const { disk } = world.platform;
  const lot = random.below(10);
  if (lot === 0) disk.capacityBytes = disk.usedBytes + random.below(30_000);
  else if (lot === 1) world.healDisk();
};

const storms: Faults = (world, random) => {
  if (!random.chance(0.1)) return;
  const operation = random.pick(['open', 'write', 'sync'] as const);
  const path = random.pick(['.journal', '/store']);
  const code = random.pick(['EIO', 'ENOSPC']);
  world.platform.disk.fail(operation, code, { path, times: random.between(1, 8) });
};

for (const [mode, ends] of [
  ['always', 'power cuts'],
  ['interval', 'interval mode, killed'],
] as const) {
  test(`${ends} at any moment`, () => manyLives(mode, noFaults, strict));
  test(`${ends}, and single errors of the disk`, () => manyLives(mode, singleErrors, strict));
  test(`${ends}, and a disk that fills up and empties again`, () =>
    manyLives(mode, fullDisk, strict));
  test(`${ends}, and storms of errors`, () => manyLives(mode, storms, { failedMayReappear: true }));
}

test('what a power cut takes in interval mode is no damage', async () => {
  await eachSeed(count, async (seed) => {
    const world = new CommitWorld(seed);
    await world.run(async () => {
      const committer = await world.open('interval', allRules);
      const models: Model[] = kinds.map((kind) => new kind(world, committer, strict));
      await work(world, models, noFaults);
      world.crash();
      await world.open('interval', allRules);
    });
    assert.deepEqual(world.log, []);
  });
});

// ---- the tests above can fail ----

function wrapHandles(change: (handle: FileHandle, path: string) => Partial<FileHandle>) {
  return (disk: Disk): Disk =>
    new Proxy(disk, {
      get(real, key) {
        const value: unknown = Reflect.get(real, key);
        if (key === 'openDurable') return undefined;
        if (key !== 'open') return typeof value === 'function' ? value.bind(real) : value;
        return async (path: string, ...rest: ['r+']) => {
          const handle = await real.open(path, ...rest);
          const changed = change(handle, path);
          return new Proxy(handle, {
            get(from, name) {
              const own: unknown = Reflect.get(changed, name) ?? Reflect.get(from, name);
              return typeof own === 'function' ? own.bind(from) : own;
            },
          });
        };
      },
    });
}

const lies = () => Promise.resolve();

test('a disk whose sync does nothing is found out', async () => {
  const syncless = wrapHandles(() => ({ datasync: lies, sync: lies }));
  await assert.rejects(manyLives('always', noFaults, strict, syncless));
});

test('a journal that is not synced is found out', async () => {
  const syncless = wrapHandles((_, path) => (path.includes('.journal') ? { datasync: lies } : {}));
  await assert.rejects(manyLives('always', noFaults, strict, syncless));
});

test('files that a checkpoint does not sync are found out', async () => {
  const syncless = wrapHandles((_, path) => (path.includes('.journal') ? {} : { datasync: lies }));
  await assert.rejects(manyLives('always', noFaults, strict, syncless));
});
