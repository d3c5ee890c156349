/** Each change is played again and again, and each time the fault comes one operation of the disk or the bucket later. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { isWhole } from '../../src/base/test-support/sample.ts';
import { firstSeed } from '../../src/base/test-support/seeds.ts';
import { diskError } from '../../src/platform/sim/sim-disk.ts';
import { OffloadWorld, offloaded, working } from './offload-world.ts';

interface Change {
  prepare(world: OffloadWorld): Promise<void>;
  /** Asks for what is still missing, and resolves with whether the change is complete. */
  advance(world: OffloadWorld): Promise<boolean>;
  /** The first message that must be there at any time, and where the stream is after a clean shutdown. */
  readonly first: number;
  readonly folder: string | undefined;
}

const offloadOf = (world: OffloadWorld) => world.account.streams.get('S')?.offload;

const changes: Record<string, Change> = {
  'uploading and making stubs': {
    async prepare(world) {
      await world.configure('CREATE', {});
      await world.fill(30);
    },
    async advance(world) {
      if (offloadOf(world) === undefined) await world.configure('UPDATE', offloaded);
      return offloadOf(world)?.status().offloadedBytes === 20 * 433;
    },
    first: 1,
    folder: 'offloaded.tnatsd',
  },
  'a purge and its sweep': {
    prepare: (world) => world.prepare(40),
    async advance(world) {
      await world.ask('STREAM.PURGE.S', { seq: 25 });
      return world.keys.length === 1;
    },
    first: 25,
    folder: 'offloaded.tnatsd',
  },
  'deleting the stream': {
    prepare: (world) => world.prepare(30),
    async advance(world) {
      await world.ask('STREAM.DELETE.S');
      return world.keys.length === 0;
    },
    first: 1,
    folder: undefined,
  },
  'coming back': {
    prepare: (world) => world.prepare(30),
    async advance(world) {
      const direction = offloadOf(world)?.direction;
      if (direction !== undefined)
        await world.configure('UPDATE', direction === 'disk' ? {} : { 'tnatsd.offload': 'none' });
      return world.keys.length === 0;
    },
    first: 1,
    folder: 'streams',
  },
};

/** Resolves with false if the change, and the clean shutdown after it, have ended before that step. */
async function interrupt(
  world: OffloadWorld,
  change: Change,
  fault: string,
  step: number,
): Promise<boolean> {
  const { disk } = world.platform;
  let count = 0;
  let isMoved = false;
  await new Promise<void>((resolve, reject) => {
    const isDue = (): boolean => {
      if (count++ === step) resolve();
      return count === step + 1;
    };
    disk.check = (operation, path) => {
      isMoved ||= operation === 'rename' && path.endsWith('/S') && world.js.closing;
      if (isDue() && fault === 'a disk error') throw diskError('EIO', operation, path);
    };
    world.service = (_request, pass) => {
      isDue();
      return pass();
    };
    const done = world.until('the change', () => count > step || change.advance(world));
    done
      .then(() => (count > step || fault === 'a disk error' ? undefined : world.js.close()))
      .then(resolve, reject);
  });
  disk.check = () => {};
  world.service = working;
  // File systems move a folder atomically. The simulated disk would keep or lose each of the two names by itself.
  for (const name of isMoved ? ['streams', 'offloaded.tnatsd'] : [])
    await disk.syncDirectory(`/store/A/${name}`);
  if (fault !== 'a disk error') await (fault === 'a kill' ? world.start() : world.crash());
  return count > step;
}

async function playStep(
  world: OffloadWorld,
  change: Change,
  fault: string,
  step: number,
): Promise<boolean> {
  Object.assign(world.settings, { sweepIntervalMs: 1500, deleteAfterMs: 500 });
  await change.prepare(world);
  const last = (await world.ask('STREAM.INFO.S')).state!.last_seq;
  const isReached = await interrupt(world, change, fault, step);
  await world.sleep(4000);
  const { state } = await world.ask('STREAM.INFO.S');
  if (change.folder !== undefined || state !== undefined)
    await world.assertMessages(last, Math.min(change.first, state!.first_seq));
  await world.until('the change', () => change.advance(world));
  await world.restart();
  assert.deepEqual(
    world.files.filter((path) => path.endsWith('/S/meta.inf')),
    change.folder ? [`/store/A/${change.folder}/S/meta.inf`] : [],
  );
  if (change.folder !== undefined) await world.assertMessages(last, change.first);
  return isReached;
}

for (const [what, change] of Object.entries(changes)) {
  for (const [i, fault] of ['a kill', 'a power cut', 'a disk error'].entries()) {
    test(`${fault} at each step of ${what} loses nothing`, async () => {
      // Without WHOLE=1, the three faults take turns in the long changes.
      const isEach = isWhole || change.folder === undefined;
      for (let step = isEach ? 0 : i, isReached = true; isReached; step += isEach ? 1 : 3) {
        isReached = await OffloadWorld.play(
          (world) => playStep(world, change, fault, step),
          firstSeed + step,
        ).catch((error: Error) => assert.fail(`step ${step}: ${error.stack}`));
        assert.ok(isReached || step > 20);
      }
    });
  }
}
