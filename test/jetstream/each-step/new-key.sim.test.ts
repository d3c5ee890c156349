import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ApiWorld } from '../../../src/jetstream/test-support/api-world.ts';
import { withSizes } from '../../../src/store/test-support/shrink-sizes.ts';

const keyChanges = {
  'a key is added': [{}, { key: 'one' }],
  'the key is changed': [{ key: 'one' }, { key: 'two', oldKey: 'one' }],
  'the cipher is changed': [{ key: 'one' }, { cipher: 'aes' }],
};

/** Resolves when a purge of 15 of 30 messages has removed the first of them. */
async function beginPurge(world: ApiWorld): Promise<void> {
  await world.ask('STREAM.CREATE.S', { name: 'S', subjects: ['s.*'] });
  await Promise.all(Array.from({ length: 30 }, (_, i) => world.publish(`s.${i % 2}`)));
  world.ask('STREAM.PURGE.S', { filter: 's.1' }).catch(() => {});
  const stream = world.account.streams.get('S')!;
  await new Promise<void>((resolve) => stream.add({ onRemoved: () => resolve() }));
  assert.ok(stream.store.state().msgs > 20);
}

/** Cuts the power now, and again at a step of the start. Returns false if the start has fewer steps. */
async function crashTwice(world: ApiWorld, step: number): Promise<boolean> {
  const { disk } = world.platform;
  const isReached = await new Promise<boolean>((resolve, reject) => {
    let count = 0;
    disk.check = (operation) => {
      if (operation !== 'open' && operation !== 'read' && count++ === step) resolve(true);
    };
    world.crash().then(() => resolve(false), reject);
  });
  if (isReached) await world.crash();
  return isReached;
}

for (const [what, [before, after]] of Object.entries(keyChanges)) {
  test(`a purge that a crash has interrupted is completed when ${what}`, () =>
    withSizes({ removalsPerPiece: 2 }, async () => {
      for (let step = 0, isReached = true; isReached; step++) {
        const world = new ApiWorld(step + 1);
        world.segmentBytes = 16 << 10;
        world.platform.time.settleByTurns();
        Object.assign(world.options.jetstream, before);
        await world.run(async () => {
          await beginPurge(world);
          Object.assign(world.options.jetstream, after);
          isReached = await crashTwice(world, step);
          assert.equal((await world.ask('STREAM.INFO.S')).state?.messages, 15, `step ${step}`);
        });
      }
    }));
}
