/** One acknowledgement that covers many messages of a stream that keeps only what is needed. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Audiences } from '../../src/jetstream/consumer/audiences.ts';
import { ApiWorld } from '../../src/jetstream/test-support/api-world.ts';
import { countCalls } from './count-calls.ts';

const total = 9000;

/** Returns the subject that acknowledges all but the last ten. */
async function deliverAll(world: ApiWorld): Promise<string> {
  await world.ask('STREAM.CREATE.S', { name: 'S', subjects: ['s'], retention: 'interest' });
  const config = { durable_name: 'c', ack_policy: 'all', max_ack_pending: -1 };
  await world.ask('CONSUMER.CREATE.S.c', { stream_name: 'S', config });
  for (let i = 0; i < total; i += 1000)
    await Promise.all(Array.from({ length: 1000 }, () => world.publish('s')));
  const replies: string[] = [];
  world.client.subscribe('in', (_subject, reply) => void replies.push(reply));
  world.client.publish('$JS.API.CONSUMER.MSG.NEXT.S.c', Buffer.from(`${total}`), { reply: 'in' });
  await world.sleep(1000);
  return replies[total - 11]!;
}

async function assertTenAreLeft(world: ApiWorld): Promise<void> {
  await world.sleep(1000);
  const { state } = await world.ask('STREAM.INFO.S');
  assert.deepEqual([state?.messages, state?.first_seq], [10, total - 9]);
}

test('the messages are removed in pieces', (t) =>
  new ApiWorld().run(async (world) => {
    const ack = await deliverAll(world);
    const removals = countCalls(t, world.platform.time, Audiences, 'onRemoved');
    await world.request(ack, Buffer.from('+ACK'));
    await assertTenAreLeft(world);
    assert.ok(removals.most <= 2049, `${removals.most} in one turn`);
  }));

for (const end of ['restart', 'crash'] as const) {
  test(`a ${end} between the pieces leaves none behind`, () =>
    new ApiWorld().run(async (world) => {
      await world.request(await deliverAll(world), Buffer.from('+ACK'));
      await world[end]();
      await assertTenAreLeft(world);
    }));
}
