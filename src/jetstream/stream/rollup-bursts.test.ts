/** Rollups that arrive together: what is left of them, and how much is done for each. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Stream } from '../local/stream.ts';
import { ApiWorld } from '../test-support/api-world.ts';

const rollup = 'Nats-Rollup: sub';
const config = { name: 'S', subjects: ['s.*'], allow_rollup_hdrs: true };

async function stateOf(world: ApiWorld): Promise<unknown[]> {
  const { state } = await world.ask('STREAM.INFO.S');
  return [state?.messages, state?.first_seq];
}

test('a burst moves the consumers once for each subject, before it is acknowledged', (t) =>
  new ApiWorld().run(async (world) => {
    await world.ask('STREAM.CREATE.S', config);
    const consumer = { durable_name: 'c', ack_policy: 'explicit', filter_subject: 's.0' };
    await world.ask('CONSUMER.CREATE.S.c', { stream_name: 'S', config: consumer });
    const purges = t.mock.method(Stream.prototype, 'purge');
    const notices = t.mock.method(Stream.prototype, 'afterPurge');
    for (const last of [300, 600]) {
      await Promise.all(
        Array.from({ length: 300 }, (_, i) => world.publish(`s.${i % 3}`, 'x', rollup)),
      );
      assert.deepEqual(await stateOf(world), [3, last - 2]);
      const info = await world.ask('CONSUMER.INFO.S.c');
      assert.deepEqual([info.num_pending, info.delivered?.stream_seq], [1, last - 3]);
    }
    assert.deepEqual([purges.mock.callCount(), notices.mock.callCount()], [0, 6]);
    await world.crash();
    assert.deepEqual(await stateOf(world), [3, 598]);
  }));

for (const [stored, staged] of [
  [3, 3],
  [40, 0],
  [0, 200],
] as const) {
  test(`a rollup takes ${stored} stored and ${staged} staged messages, and none behind it`, () =>
    new ApiWorld().run(async (world) => {
      await world.ask('STREAM.CREATE.S', config);
      const plain = (length: number) => Array.from({ length }, () => world.publish('s.a'));
      await Promise.all(plain(stored));
      await Promise.all([...plain(staged), world.publish('s.a', 'x', rollup), ...plain(2)]);
      assert.deepEqual(await stateOf(world), [3, stored + staged + 1]);
    }));
}
