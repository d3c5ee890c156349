import assert from 'node:assert/strict';
import { Buffer } from 'node:buffer';
import { test } from 'node:test';
import { ApiWorld } from '../test-support/api-world.ts';

/** A work queue with a consumer that has three messages to acknowledge; resolves with where. */
async function delivered(world: ApiWorld): Promise<string[]> {
  await world.ask('STREAM.CREATE.W', { name: 'W', subjects: ['w'], retention: 'workqueue' });
  await world.ask('CONSUMER.CREATE.W.c', {
    stream_name: 'W',
    config: { name: 'c', durable_name: 'c', ack_policy: 'explicit' },
  });
  for (let i = 0; i < 3; i++) world.client.publish('w', Buffer.from('x'));
  const replies: string[] = [];
  const sub = world.client.subscribe('got', (_subject, reply) => void replies.push(reply));
  const body = Buffer.from('{"batch":3}');
  world.client.publish('$JS.API.CONSUMER.MSG.NEXT.W.c', body, { reply: 'got' });
  while (replies.length < 3) await world.sleep(1);
  world.client.unsubscribe(sub);
  return replies;
}

test('a stream tells of what was published without asking for an answer just before', () =>
  new ApiWorld(1).run(async (world) => {
    await world.ask('STREAM.CREATE.S', { name: 'S', subjects: ['s'] });
    for (let i = 0; i < 3; i++) world.client.publish('s', Buffer.from('x'));
    assert.equal((await world.ask('STREAM.INFO.S')).state?.messages, 3);
    world.client.publish('s', Buffer.from('x'));
    assert.equal((await world.ask('STREAM.MSG.GET.S', { seq: 4 })).error, undefined);
  }));

test('a work queue tells of what was acknowledged just before', () =>
  new ApiWorld(2).run(async (world) => {
    for (const reply of await delivered(world)) world.client.publish(reply, Buffer.from('+ACK'));
    assert.equal((await world.ask('STREAM.INFO.W')).state?.messages, 0);
  }));

test('a consumer tells of messages that were published just before', () =>
  new ApiWorld(3).run(async (world) => {
    await delivered(world);
    world.client.publish('w', Buffer.from('x'));
    assert.equal((await world.ask('CONSUMER.INFO.W.c')).num_pending, 1);
  }));

test('a direct get finds what was published without asking for an answer just before', () =>
  new ApiWorld(5).run(async (world) => {
    await world.ask('STREAM.CREATE.S', { name: 'S', subjects: ['s'], allow_direct: true });
    const got: string[] = [];
    const asked = [
      ['.s', ''],
      ['', '{"last_by_subj":"s"}'],
      ['', '{"seq":3}'],
    ] as const;
    for (const [n, [below, body]] of asked.entries()) {
      world.client.publish('s', Buffer.from(`${n + 1}`));
      const { text } = await world.request(`$JS.API.DIRECT.GET.S${below}`, Buffer.from(body));
      got.push(text);
    }
    assert.deepEqual(got, ['1', '2', '3']);
  }));

test('a disk that hangs keeps nobody waiting for long', () =>
  new ApiWorld(4).run(async (world) => {
    await world.ask('STREAM.CREATE.S', { name: 'S', subjects: ['s'] });
    const { store } = world.account.streams.get('S')!;
    store.settled = () => new Promise(() => {});
    world.client.publish('s', Buffer.from('x'));
    const before = world.platform.clock.nowMs();
    assert.ok((await world.ask('STREAM.INFO.S')).state);
    assert.ok(world.platform.clock.nowMs() - before <= 600);
  }));
