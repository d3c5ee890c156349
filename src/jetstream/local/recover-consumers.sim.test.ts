import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type ApiReply, ApiWorld } from '../test-support/api-world.ts';

const explicit = { ack_policy: 'explicit' };

async function streamWithConsumer(world: ApiWorld, more: object = {}): Promise<void> {
  await world.ask('STREAM.CREATE.S', { name: 'S', subjects: ['s.*'], ...more });
  for (let i = 0; i < 5; i++) await world.publish('s.a', `m${i}`);
  await consumer(world, 'C');
}

function consumer(world: ApiWorld, name: string, more: object = {}): Promise<ApiReply> {
  const config = { name, durable_name: name, ...explicit, ...more };
  return world.ask(`CONSUMER.CREATE.S.${name}`, { stream_name: 'S', config });
}

/** Pulls so many and acknowledges the first. */
async function work(world: ApiWorld, batch: number): Promise<void> {
  const replies: string[] = [];
  const sub = world.client.subscribe('in', (_subject, reply) => void replies.push(reply));
  const body = Buffer.from(JSON.stringify({ batch, no_wait: true }));
  world.client.publish('$JS.API.CONSUMER.MSG.NEXT.S.C', body, { reply: 'in' });
  await world.sleep(10);
  world.client.unsubscribe(sub);
  await world.request(replies[0] as string, Buffer.alloc(0));
  await world.sleep(1000);
}

const places = ({ delivered, ack_floor, num_ack_pending, num_pending }: ApiReply) => ({
  delivered: delivered?.stream_seq,
  floor: ack_floor?.stream_seq,
  ackPending: num_ack_pending,
  pending: num_pending,
});

const definition = '/store/A/streams/S/obs/C/meta.inf';

for (const how of ['restart', 'crash'] as const) {
  test(`after a ${how} consumers stand where they stood`, () =>
    new ApiWorld().run(async (world) => {
      await streamWithConsumer(world);
      await work(world, 3);
      const before = await world.ask('CONSUMER.INFO.S.C');
      await consumer(world, 'E', { durable_name: undefined, inactive_threshold: 60e9 });
      await world[how]();
      const after = await world.ask('CONSUMER.INFO.S.C');
      assert.deepEqual(places(after), { delivered: 3, floor: 1, ackPending: 2, pending: 2 });
      assert.deepEqual(places(after), places(before));
      assert.deepEqual(after.config, before.config);
      assert.equal(after.created, before.created);
      assert.deepEqual((await world.ask('CONSUMER.NAMES.S')).consumers, ['C', 'E']);
    }));
}

test('a consumer for new messages that was made while the stream was empty has all of them after a restart', () =>
  new ApiWorld().run(async (world) => {
    await world.ask('STREAM.CREATE.S', { name: 'S', subjects: ['s.*'] });
    await consumer(world, 'C', { deliver_policy: 'new' });
    for (let i = 0; i < 5; i++) await world.publish('s.a', `m${i}`);
    await world.restart();
    const info = await world.ask('CONSUMER.INFO.S.C');
    assert.deepEqual(places(info), { delivered: 0, floor: 0, ackPending: 0, pending: 5 });
  }));

test('a consumer of last messages that delivered nothing begins with the last ones after a restart', () =>
  new ApiWorld().run(async (world) => {
    await world.ask('STREAM.CREATE.S', { name: 'S', subjects: ['s.*'] });
    await consumer(world, 'C', { deliver_policy: 'last_per_subject', filter_subject: 's.*' });
    for (let i = 0; i < 5; i++) await world.publish(`s.${i % 2}`, `m${i}`);
    await world.restart();
    const info = await world.ask('CONSUMER.INFO.S.C');
    assert.deepEqual(places(info), { delivered: 0, floor: 0, ackPending: 0, pending: 2 });
    await work(world, 1);
    assert.equal(places(await world.ask('CONSUMER.INFO.S.C')).delivered, 4);
  }));

test('a consumer ahead of a stream that lost its end goes back with it, for good', () =>
  new ApiWorld().run(async (world) => {
    await world.ask('STREAM.CREATE.S', { name: 'S', subjects: ['s.*'] });
    await consumer(world, 'C', { deliver_policy: 'by_start_sequence', opt_start_seq: 10 });
    await world.restart();
    assert.equal(places(await world.ask('CONSUMER.INFO.S.C')).delivered, 9);
    await world.publish('s.a');
    await world.restart();
    for (let i = 0; i < 12; i++) await world.publish('s.a', `m${i}`);
    const before = places(await world.ask('CONSUMER.INFO.S.C'));
    assert.deepEqual(before, { delivered: 1, floor: 1, ackPending: 0, pending: 12 });
    await world.crash();
    assert.deepEqual(places(await world.ask('CONSUMER.INFO.S.C')), before);
  }));

test('what was deleted stays so after a crash', () =>
  new ApiWorld().run(async (world) => {
    await streamWithConsumer(world);
    assert.equal((await world.ask('CONSUMER.DELETE.S.C')).success, true);
    await world.crash();
    assert.equal((await world.ask('CONSUMER.INFO.S.C')).error?.err_code, 10014);
  }));

test('a definition that cannot be read keeps its consumer offline, and is left alone', () =>
  new ApiWorld().run(async (world) => {
    await streamWithConsumer(world);
    await consumer(world, 'D');
    await world.js.close();
    world.platform.disk.writeFileSync(definition, '{"durable_name":');
    await world.start();
    const info = await world.ask('CONSUMER.INFO.S.C');
    assert.equal(info.error?.err_code, 10195);
    assert.match(info.error.description, /consumer is offline: unexpected (EOF|end)/);
    assert.equal((await consumer(world, 'C')).error?.err_code, 10195);
    const list = await world.ask('CONSUMER.LIST.S');
    assert.deepEqual(list.missing, ['C']);
    assert.deepEqual(Object.keys(list.offline ?? {}), ['C']);
    assert.equal(list.consumers?.length, 1);
    assert.equal(list.total, 2);
    assert.equal(world.account.streams.get('S')?.damage.length, 1);
    assert.match(world.warnings.join(), /A > S > C' is offline/);
    assert.equal(world.platform.disk.readFileSync(definition).toString(), '{"durable_name":');
    assert.equal((await world.publish('s.a')).seq, 6);
  }));

test('a stream that keeps what consumers want does not start without one of them', () =>
  new ApiWorld().run(async (world) => {
    await streamWithConsumer(world, { retention: 'interest' });
    await world.js.close();
    world.platform.disk.writeFileSync(definition, 'rubbish');
    await world.start();
    const stream = await world.ask('STREAM.INFO.S');
    assert.equal(stream.error?.err_code, 10194);
    assert.match(stream.error.description, /stopped - damaged consumer "C"/);
    assert.equal((await world.ask('CONSUMER.INFO.S.C')).error?.err_code, 10195);
    // Once the definition is there again, so is everything.
    const json = JSON.stringify({ Name: 'C', durable_name: 'C', ...explicit });
    world.platform.disk.writeFileSync(definition, json);
    await world.restart();
    assert.equal((await world.ask('STREAM.INFO.S')).error, undefined);
    assert.equal((await world.ask('CONSUMER.INFO.S.C')).error, undefined);
  }));

const newer = [
  [
    'a higher API level',
    { metadata: { '_nats.req.level': '99' } },
    /required API level: 99, current/,
  ],
  ['a field of later servers', { shiny: true }, /decoding error: json: unknown field "shiny"/],
] as const;
for (const [what, more, reason] of newer) {
  test(`a consumer with ${what} stops its stream`, () =>
    new ApiWorld().run(async (world) => {
      await streamWithConsumer(world);
      await world.js.close();
      const json = JSON.stringify({ Name: 'C', durable_name: 'C', ...explicit, ...more });
      world.platform.disk.writeFileSync(definition, json);
      await world.start();
      const info = await world.ask('CONSUMER.INFO.S.C');
      assert.equal(info.error?.err_code, 10195);
      assert.match(info.error.description, reason);
      const stream = await world.ask('STREAM.INFO.S');
      assert.match(stream.error?.description ?? '', /stopped - unsupported consumer "C"/);
      assert.equal(world.platform.disk.readFileSync(definition).toString(), json);
    }));
}
