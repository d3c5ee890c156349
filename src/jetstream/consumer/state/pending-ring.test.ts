import assert from 'node:assert/strict';
import test from 'node:test';
import * as fc from '../../../base/test-support/fast-check.ts';
import { PendingRing } from './pending-ring.ts';

function entries(ring: PendingRing): number[][] {
  const all: number[][] = [];
  for (let slot = 0; slot < ring.slots; slot++) {
    if (ring.isLive(slot)) all.push([ring.sequence(slot), ring.delivery(slot), ring.stamp(slot)]);
  }
  return all;
}

test('a ring holds what a sorted map holds', async () => {
  const step = fc.record({
    add: fc.boolean(),
    by: fc.integer({ min: -3, max: 40 }),
    which: fc.nat(),
  });
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 200 }), (steps) => {
      const ring = new PendingRing();
      const model = new Map<number, number[]>();
      let last = 100;
      let delivery = 0;
      for (const { add, by, which } of steps) {
        if (add) {
          const sequence = Math.max(1, last + by);
          if (model.has(sequence)) continue;
          last = Math.max(last, sequence);
          model.set(sequence, [sequence, ++delivery, which]);
          ring.add(sequence, delivery, which);
        } else if (model.size > 0) {
          const sequence = [...model.keys()][which % model.size]!;
          ring.remove(ring.find(sequence));
          model.delete(sequence);
          assert.equal(ring.find(sequence), -1);
        }
        const expected = [...model.values()].sort(([a = 0], [b = 0]) => a - b);
        assert.deepEqual(entries(ring), expected);
        assert.equal(ring.count, model.size);
        for (const [sequence = 0] of expected) {
          assert.equal(ring.sequence(ring.find(sequence)), sequence);
        }
        if (ring.count > 0) assert.ok(ring.isLive(0), 'the head lives');
      }
    }),
  );
});

test('one old entry does not make the ring grow', () => {
  const ring = new PendingRing();
  ring.add(1, 1, 0);
  for (let sequence = 2; sequence < 100_000; sequence++) {
    ring.add(sequence, sequence, 0);
    ring.remove(ring.find(sequence));
  }
  assert.equal(ring.count, 1);
  assert.ok(ring.slots <= 16, `${ring.slots} slots`);
});
