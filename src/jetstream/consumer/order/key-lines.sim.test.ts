import assert from 'node:assert/strict';
import test from 'node:test';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { eachSeed } from '../../../base/test-support/seeds.ts';
import { SimRandom } from '../../../platform/sim/sim-random.ts';
import { ConsumerWorld, FakeConsumerStore } from '../../test-support/consumer-world.ts';
import { KeyLines } from './key-lines.ts';
import { hashKey } from './message-key.ts';

test('lines behave as plain lists do', async () => {
  await eachSeed(10, async (seed) => {
    const random = new SimRandom(seed);
    const lines = new KeyLines();
    const model = Array.from({ length: 4 }, (): number[] => []);
    for (let sequence = 1; sequence < 3000; sequence++) {
      const key = random.below(model.length);
      const list = model[key]!;
      if (random.chance(sequence < 1500 ? 0.7 : 0.3))
        assert.equal(lines.add(key, sequence), list.push(sequence) === 1);
      else if (list.length > 0) {
        const at = random.chance(0.3) ? 0 : random.below(list.length);
        assert.equal(lines.remove(list.splice(at, 1)[0]!), at === 0 ? (list[0] ?? 0) : 0);
      }
      assert.deepEqual([lines.isTaken(key), lines.firstOf(key)], [list.length > 0, list[0] ?? 0]);
      if (sequence % 997 !== 0) continue;
      const lengths = model.map(({ length }) => length - 1).filter((behind) => behind > 0);
      assert.deepEqual(
        lines.longest(2).map(({ behind }) => behind),
        lengths.sort((a, b) => b - a).slice(0, 2),
      );
    }
  });
});

test('what leaves behind a stuck message is forgotten', () => {
  const lines = new KeyLines();
  lines.add(1, 1);
  for (let sequence = 2; sequence < 10_000; sequence++) {
    lines.add(1, sequence);
    lines.remove(sequence);
  }
  assert.ok(lines['behindCount'] < 200 && lines['removed'].size < 200);
});

test('keys that are alike have different hashes', () => {
  const hashes = Array.from({ length: 300_000 }, (_, n) => hashKey(`orders.${n}.new`, 7));
  assert.equal(new Set(hashes).size, hashes.length);
  assert.ok(hashes.every(Number.isSafeInteger));
});

test('a held message takes less than 200 bytes', async (t) => {
  setFlagsFromString('--expose-gc');
  const collect = runInNewContext('gc') as () => void;
  const usedBytes = (): number => {
    collect();
    collect();
    const { heapUsed, arrayBuffers } = process.memoryUsage();
    return heapUsed + arrayBuffers;
  };
  const held = 100_000;
  for (const keys of [1, 1000, 20_000]) {
    const w = new ConsumerWorld();
    await w.openStream();
    const store = new FakeConsumerStore(w.time);
    const metadata = new Map([
      ['tnatsd.order', 'subject'],
      ['tnatsd.order.look_ahead', String(held)],
    ]);
    const consumer = await w.consumer({ metadata, max_ack_pending: -1 }, store);
    for (let n = 0; n < held + keys; n++) w.stage(`k.${n % keys}`);
    await w.settle();
    const before = usedBytes();
    w.pull(consumer, { batch: held });
    await w.settle(100);
    store.deltas.length = 0;
    assert.deepEqual([w.messages().length, consumer.state.pending.unsent], [keys, held]);
    const each = Math.round((usedBytes() - before) / held);
    t.diagnostic(`${keys} keys: ${each} bytes`);
    assert.ok(each < 200 && consumer.leads, `${each} bytes with ${keys} keys`);
  }
});
