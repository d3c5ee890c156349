/** Many acknowledgements that are overdue at the same time. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { DeliveryState } from './delivery-state.ts';

for (const kept of [0, 20_000]) {
  test(`they are queued in order over several looks, behind ${kept} that are kept`, () => {
    const state = new DeliveryState('explicit');
    const last = kept + 40_000;
    for (let sequence = 1; sequence <= last; sequence++) state.deliver(sequence, 1, 1e12);
    const rules = {
      ackWaitMs: 1000,
      backoffMs: [],
      maxDeliver: 0,
      firstSequence: 1,
      onExceeded() {},
      keeps: (sequence: number) => sequence <= kept,
    };
    const looks = [0, 1, 2].map((ms) => [state.expire(1e12 + 2000 + ms, rules), state.queue.size]);
    assert.deepEqual(looks, [
      [1, 16_384],
      [1, 32_768],
      [998, 40_000],
    ]);
    for (let sequence = kept + 1; sequence <= last; sequence++) {
      assert.equal(state.queue.first(), sequence);
      state.queue.delete(sequence);
    }
  });
}
