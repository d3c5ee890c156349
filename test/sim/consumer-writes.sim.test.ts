/** Everyday use of a consumer on one server replaces its files only when it has to. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ApiWorld } from '../../src/jetstream/test-support/api-world.ts';
import { FileConsumerStore } from '../../src/store/consumer/file-consumer-store.ts';
import { countCalls } from './count-calls.ts';

const create = (world: ApiWorld, more: object = {}) =>
  world.ask('CONSUMER.CREATE.S.C', {
    stream_name: 'S',
    config: { durable_name: 'C', ack_policy: 'explicit', ...more },
  });

async function begin(world: ApiWorld): Promise<void> {
  await world.ask('STREAM.CREATE.S', { name: 'S', subjects: ['s'] });
  await create(world);
  await Promise.all(Array.from({ length: 100 }, () => world.publish('s')));
}

/** Resolves with the reply subjects of the messages. */
function fetch(world: ApiWorld, batch: number): Promise<string[]> {
  const replies: string[] = [];
  return new Promise((resolve) => {
    const sub = world.client.subscribe('inbox', (_subject, reply) => {
      if (replies.push(reply) < batch) return;
      world.client.unsubscribe(sub);
      resolve(replies);
    });
    const body = Buffer.from(String(batch));
    world.client.publish('$JS.API.CONSUMER.MSG.NEXT.S.C', body, { reply: 'inbox' });
  });
}

for (const batch of [1, 10]) {
  test(`a worker that takes ${batch} at a time and waits for its last acknowledgement costs notes, which survive a crash`, (t) =>
    new ApiWorld().run(async (world) => {
      await begin(world);
      const states = countCalls(t, world.platform.time, FileConsumerStore, 'collectState');
      const beganMs = world.platform.time.nowMs();
      for (let round = 0; round < 8; round++) {
        const replies = await fetch(world, batch);
        for (const reply of replies.slice(0, -1)) world.client.publish(reply, Buffer.alloc(0));
        await world.request(replies.at(-1)!, Buffer.alloc(0));
      }
      const tookMs = world.platform.time.nowMs() - beganMs;
      assert.ok(states.all <= 1 + tookMs / 100, `${states.all} states in ${tookMs} ms`);
      await world.crash();
      const { ack_floor, num_ack_pending } = await world.ask('CONSUMER.INFO.S.C');
      assert.deepEqual([ack_floor?.stream_seq, num_ack_pending], [8 * batch, 0]);
    }));
}

test('a creation that changes nothing writes nothing', (t) =>
  new ApiWorld().run(async (world) => {
    await begin(world);
    const writes = countCalls(t, world.platform.time, FileConsumerStore, 'writeMeta');
    const counts: number[] = [];
    for (const more of [{}, { backoff: [1e9] }, { backoff: [1e9] }, { metadata: { a: 'b' } }]) {
      assert.equal((await create(world, more)).error, undefined);
      counts.push(writes.all);
    }
    assert.deepEqual(counts, [0, 1, 1, 2]);
  }));

test('the same pull request is checked against the configuration of its moment', () =>
  new ApiWorld().run(async (world) => {
    await begin(world);
    await fetch(world, 2);
    await create(world, { max_batch: 1 });
    const { header } = await world.request('$JS.API.CONSUMER.MSG.NEXT.S.C', Buffer.from('2'));
    assert.match(header, /409 Exceeded MaxRequestBatch of 1/);
  }));
