/** The bound on disk space that docs/JETSTREAM.md states, under random workloads. No run lasts long enough for a timer to help. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { eachSeed } from '../../base/test-support/seeds.ts';
import type { SimRandom } from '../../platform/sim/sim-random.ts';
import { expireAll } from '../expire-all.ts';
import type { StoreConfig } from '../stream-store.ts';
import { ChurnWorld, scale } from '../test-support/churn-world.ts';

const constantBytes = (64 << 20) / scale;
const writtenBytes = 8 * constantBytes;
const batchBytes = 6000;

interface Workload {
  readonly config: Partial<StoreConfig>;
  /** Returns a function that stages one message of this size, and the removals that go with it. */
  begin(world: ChurnWorld, random: SimRandom): (bytes: number) => void;
}

/** Most jobs are acknowledged, in any order and with some delay. A few are stuck for ever. */
const jobs: Workload['begin'] = (world, random) => {
  const open: number[] = [];
  const [backlog, spread] = [random.pick([1, 50, 600]), random.pick([1, 20, 600])];
  const stuck = random.pick([0, 0.002, 0.02]);
  world.put('stuck', 10);
  return (bytes) => {
    const sequence = world.put('job', bytes);
    if (!random.chance(stuck)) open.push(sequence);
    if (open.length <= backlog) return;
    const [done] = open.splice(random.below(Math.min(spread, open.length)), 1);
    assert.ok(world.store.stageRemove(done!, 'ack'));
  };
};

function keys(random: SimRandom): () => string {
  const [count, lasting] = [random.pick([5, 50, 400]), random.pick([0.002, 0.02])];
  let next = 0;
  return () => (random.chance(lasting) ? `lasting.${next++}` : `key.${random.below(count)}`);
}

const overwrites: Workload['begin'] = (world, random) => {
  const key = keys(random);
  return (bytes) => void world.put(key(), bytes);
};

const workloads: Record<string, Workload> = {
  'a bucket': { config: { maxMsgsPerSubject: 1 }, begin: overwrites },
  'a bucket with a history': { config: { maxMsgsPerSubject: 3 }, begin: overwrites },
  'a work queue with stuck jobs': { config: { retention: 'workqueue' }, begin: jobs },
  'deletes of single messages': { config: {}, begin: jobs },
  'an interest stream that skips most messages': {
    config: { retention: 'interest' },
    begin(world, random) {
      const job = jobs(world, random);
      return (bytes) => {
        if (random.chance(0.3)) job(bytes);
        else world.store.stageSkip(world.store.stagedLastSequence + 1, 400_000_000, 1);
      };
    },
  },
  rollups: {
    config: {},
    begin(world, random) {
      const key = keys(random);
      return (bytes) => {
        const subject = key();
        world.put(subject, bytes);
        void world.store.stageRollup(subject);
      };
    },
  },
  'per-message TTLs': {
    config: { allowMsgTtl: true },
    begin: (world, random) => (bytes) => {
      // The TTL has to be in the header too, where a start reads it.
      const ttl = { header: Buffer.from('NATS/1.0\r\nNats-TTL: 1\r\n\r\n'), expiresSeconds: 1 };
      world.put('event', bytes, random.chance(0.01) ? {} : ttl);
    },
  },
};

async function play(world: ChurnWorld, { config, begin }: Workload): Promise<void> {
  const random = world.platform.random.fork('workload');
  if (random.chance(0.3))
    world.extraParts = { encryption: { key: 'secret', cipher: 'chacha', account: 'A' } };
  await world.open({ ...config, compression: random.pick(['none', 'none', 's2']) });
  const step = begin(world, random);
  const payloadMax = random.pick([60, 400, 1500]);
  let [written, mostLive] = [0, 0];
  while (written < writtenBytes) {
    for (const end = written + batchBytes; written < end;) {
      const bytes = random.below(payloadMax);
      step(bytes);
      written += bytes + 70;
    }
    await world.commit();
    if (config.allowMsgTtl) await expireAll(world.store, 500_000_000, 0);
    mostLive = Math.max(mostLive, world.store.state().bytes);
    const size = world.fileBytes();
    assert.ok(size <= 3 * mostLive + constantBytes, `${size} bytes for ${mostLive} live ones`);
    if (random.chance(0.015)) await world.reopen(random.pick(['well', 'killed', 'by a power cut']));
  }
  assert.ok(world.rewrittenBytes <= 2 * written, `${world.rewrittenBytes} bytes were rewritten`);
  await world.reopen('by a power cut');
  await world.store.maintain();
  const [size, live] = [world.fileBytes('.blk'), world.store.state().bytes];
  assert.ok(size <= 3 * live + world.blockBytesMax, `at rest, ${size} bytes for ${live} live ones`);
  await world.reopen('killed');
}

for (const [name, workload] of Object.entries(workloads)) {
  test(`the files take at most three times the live data plus a constant: ${name}`, async () => {
    await eachSeed(4, (seed) =>
      ChurnWorld.play(seed * 100 + name.length, (world) => play(world, workload)),
    );
  });
}
