/** Rollups in a stream with many consumers: how much is done in one turn, and where the consumers stand afterwards. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ConsumerLeader } from '../../src/jetstream/consumer/leader/consumer-leader.ts';
import { ApiWorld } from '../../src/jetstream/test-support/api-world.ts';
import { countCalls } from './count-calls.ts';

test('a burst of rollups moves the consumers in pieces, before it is acknowledged', (t) =>
  new ApiWorld().run(async (world) => {
    await world.ask('STREAM.CREATE.S', { name: 'S', subjects: ['s.*'], allow_rollup_hdrs: true });
    const create = (name: string, filter: string) =>
      world.ask(`CONSUMER.CREATE.S.${name}`, {
        stream_name: 'S',
        config: { durable_name: name, ack_policy: 'explicit', filter_subject: filter },
      });
    for (let i = 0; i < 300; i++) await create(`c${i}`, i % 2 === 0 ? '' : 's.*');
    await create('one', 's.7');
    await create('other', 's.other');
    const burst = (header?: string) =>
      Promise.all(Array.from({ length: 20 }, (_, i) => world.publish(`s.${i}`, 'x', header)));
    await burst();
    const moves = countCalls(t, world.platform.time, ConsumerLeader, 'onPurged');
    await burst('Nats-Rollup: sub');
    assert.deepEqual(moves, { all: 301, most: 128 });
    const expected = { c0: [20, 20], c299: [20, 20], one: [1, 27], other: [0, 0] };
    for (const [name, position] of Object.entries(expected)) {
      const info = await world.ask(`CONSUMER.INFO.S.${name}`);
      assert.deepEqual([info.num_pending, info.delivered?.stream_seq], position, name);
    }
  }));
