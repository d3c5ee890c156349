/* Where nats-server's consumers tell or do what is not so, and ours do not: rows of DIFFERENCES.md. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type ApiReply, ApiWorld } from '../test-support/api-world.ts';

function consumer(world: ApiWorld, more: object = {}): Promise<ApiReply> {
  const config = { name: 'C', ack_policy: 'explicit', inactive_threshold: 600e9, ...more };
  return world.ask('CONSUMER.CREATE.S.C', { stream_name: 'S', config });
}

/** Where to acknowledge each message that came. */
async function pull(world: ApiWorld): Promise<string[]> {
  const replies: string[] = [];
  const sub = world.client.subscribe('in', (_subject, reply) => void replies.push(reply));
  const body = Buffer.from('{"batch":9,"no_wait":true}');
  world.client.publish('$JS.API.CONSUMER.MSG.NEXT.S.C', body, { reply: 'in' });
  await world.sleep(10);
  world.client.unsubscribe(sub);
  return replies.filter((reply) => reply !== '');
}

test('a consumer whose filters are taken away gets everything that comes', () =>
  new ApiWorld().run(async (world) => {
    await world.ask('STREAM.CREATE.S', { name: 'S', subjects: ['s.*'] });
    await consumer(world, { filter_subjects: ['s.a', 's.b'] });
    assert.equal((await consumer(world)).error, undefined);
    await world.publish('s.c', 'x');
    assert.equal((await world.ask('CONSUMER.INFO.S.C')).num_pending, 1);
    assert.equal((await pull(world)).length, 1);
  }));

test('after a restart who asks for the same consumer hears where it stands', () =>
  new ApiWorld().run(async (world) => {
    await world.ask('STREAM.CREATE.S', { name: 'S', subjects: ['s.*'] });
    for (let i = 0; i < 3; i++) await world.publish('s.a', 'x');
    const { config } = await consumer(world);
    await world.restart();
    assert.equal((await pull(world)).length, 3);
    const again = await consumer(world);
    assert.deepEqual([again.delivered?.stream_seq, again.num_pending], [3, 0]);
    assert.deepEqual(again.config, config);
  }));

test('a consumer that is resumed delivers at once to who waits', () =>
  new ApiWorld().run(async (world) => {
    await world.ask('STREAM.CREATE.S', { name: 'S', subjects: ['s.*'] });
    await world.publish('s.a', 'x');
    await consumer(world, { pause_until: '2090-01-01T00:00:00Z' });
    let came = 0;
    world.client.subscribe('in', () => {
      came++;
    });
    const body = Buffer.from('{"expires":30000000000}');
    world.client.publish('$JS.API.CONSUMER.MSG.NEXT.S.C', body, { reply: 'in' });
    await world.sleep(10);
    assert.equal(came, 0);
    await world.ask('CONSUMER.PAUSE.S.C', {});
    await world.sleep(10);
    assert.equal(came, 1);
  }));

test('after a purge of one subject the floor stays below what is pending, which can come again', () =>
  new ApiWorld().run(async (world) => {
    await world.ask('STREAM.CREATE.S', { name: 'S', subjects: ['s.*'] });
    for (const subject of ['s.a', 's.b', 's.a', 's.c']) await world.publish(subject, 'x');
    await consumer(world);
    const replies = await pull(world);
    await world.ask('STREAM.PURGE.S', { filter: 's.a' });
    const { ack_floor, num_ack_pending } = await world.ask('CONSUMER.INFO.S.C');
    assert.deepEqual([ack_floor?.consumer_seq, ack_floor?.stream_seq], [1, 1]);
    assert.equal(num_ack_pending, 2);
    await world.request(replies[1]!, Buffer.from('-NAK'));
    assert.equal((await pull(world)).length, 1);
  }));
