/** Bounded for CI; `node scripts/sim.mjs --only disk` plays fresh seeds. */

import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { sampleCount } from '../../src/base/test-support/sample.ts';
import { eachSeed } from '../../src/base/test-support/seeds.ts';
import { BatchWorld, liveBatches } from './batches.ts';
import { liveConfirmed } from './confirmed.ts';
import { liveWithDamage } from './damage.ts';
import { withoutSync } from './disks.ts';
import { livePowerCuts, PowerWorld } from './power-cut.ts';

async function powerCuts(faults: boolean): Promise<PowerWorld[]> {
  // Not every fault meets a publish.
  return eachSeed(faults ? 12 : sampleCount(2, 5), async (seed) => {
    const world = new PowerWorld(seed);
    await livePowerCuts(world, faults);
    return world;
  });
}

test('a server that loses its power loses nothing that it acknowledged, nor forgets an acknowledgement', async () => {
  const worlds = await powerCuts(false);
  assert.ok(worlds.every(({ failures }) => failures === 0));
  assert.ok(worlds.some(({ confirmed }) => confirmed.size > 0));
});

test('nor when its disk fails now and then', async () => {
  const worlds = await powerCuts(true);
  assert.ok(worlds.some(({ failures }) => failures > 0));
});

test('without syncs acknowledgements are seen to leave too early', async () => {
  const world = new PowerWorld(1, withoutSync);
  const peer = await world.start();
  await world.make(peer);
  await world.load(peer);
  assert.ok(world.early.length > 0);
});

test('without syncs acknowledged messages are seen to be lost', async () => {
  await assert.rejects(async () => {
    for (let seed = 1; seed < 10; seed++) {
      const world = new PowerWorld(seed, withoutSync);
      await livePowerCuts(world).catch((error: Error) => {
        if (!/before it was durable/.test(error.message)) throw error;
      });
    }
  });
});

async function confirmed(t: TestContext, faults: boolean): Promise<void> {
  const total = new Map<string, number>();
  for (const counts of await eachSeed(sampleCount(1, 2), (seed) => liveConfirmed(seed, faults))) {
    for (const [name, count] of counts) total.set(name, (total.get(name) ?? 0) + count);
  }
  t.diagnostic(JSON.stringify([...total]));
}

test('what the API confirmed holds after a power cut, and nothing is done by half', (t) =>
  confirmed(t, false));

test('what the API refused because of the disk is not there after a power cut', (t) =>
  confirmed(t, true));

test('a damaged store is served as far as it is whole, and never with other bytes', async (t) => {
  const missing = await eachSeed(sampleCount(3, 8), liveWithDamage);
  t.diagnostic(`${missing.reduce((sum, one) => sum + one, 0)} messages were missing`);
});

test('a batch survives a power cut as a whole or not at all', async () => {
  const acked = await eachSeed(4, async (seed) => {
    const world = new BatchWorld(seed);
    await liveBatches(world);
    return world.acked.size;
  });
  assert.ok(acked.some((count) => count > 0));
});

test('without syncs acknowledged batches are seen to be lost', async () => {
  await assert.rejects(async () => {
    for (let seed = 1; seed < 8; seed++) await liveBatches(new BatchWorld(seed, withoutSync));
  });
});
