/** A consumer with one replica that has many pending or given-up messages, and a worker that goes on with new ones. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Consumer } from '../../src/jetstream/consumer/consumer.ts';
import { ApiWorld } from '../../src/jetstream/test-support/api-world.ts';
import { SimRandom } from '../../src/platform/sim/sim-random.ts';
import { countCalls } from './count-calls.ts';

const backlog = 400;
const ackWaitMs = 600_000;
const retentions = ['limits', 'workqueue', 'interest'];
const sequenceOf = (reply: string): number => Number(reply.split('.')[5]);

/** Resolves with the subjects for the acknowledgements. */
function fetch({ client }: ApiWorld, batch: number): Promise<string[]> {
  const replies: string[] = [];
  return new Promise((resolve) => {
    const sub = client.subscribe('in', (_subject, reply) => {
      if (reply !== '' && replies.push(reply) < batch) return;
      client.unsubscribe(sub);
      resolve(replies);
    });
    const request = Buffer.from(JSON.stringify({ batch, expires: 20e6 }));
    client.publish('$JS.API.CONSUMER.MSG.NEXT.S.c', request, { reply: 'in' });
  });
}

async function fill(world: ApiWorld, retention: string, more: object): Promise<string[]> {
  await world.ask('STREAM.CREATE.S', { name: 'S', subjects: ['s'], retention });
  const config = { durable_name: 'c', ack_policy: 'explicit', ack_wait: ackWaitMs * 1e6, ...more };
  await world.ask('CONSUMER.CREATE.S.c', { stream_name: 'S', config });
  await Promise.all(Array.from({ length: backlog + 100 }, () => world.publish('s')));
  const replies: string[] = [];
  while (replies.length < backlog) replies.push(...(await fetch(world, backlog - replies.length)));
  return replies;
}

for (const retention of retentions) {
  for (const kind of ['pending', 'given-up']) {
    test(`${retention}: a job does not write all ${kind} messages again`, (t) =>
      new ApiWorld().run(async (world) => {
        const replies = await fill(world, retention, { max_deliver: 1 });
        if (kind === 'given-up')
          for (const reply of replies) world.client.publish(reply, Buffer.from('-NAK'));
        await world.sleep(1000);
        const states = countCalls(t, world.platform.time, Consumer, 'viewState');
        const beginMs = world.platform.clock.nowMs();
        for (let job = 0; job < 100; job++)
          await world.request((await fetch(world, 1))[0]!, Buffer.from('+ACK'));
        const timed = Math.ceil((world.platform.clock.nowMs() - beginMs) / 100);
        assert.ok(timed < 20 && states.all <= 1 + timed, `${states.all} states, ${timed} by time`);
      }));
  }
}

test('a confirmed +WPI writes no state either, and its delivery survives a power failure', (t) =>
  new ApiWorld().run(async (world) => {
    await fill(world, 'limits', {});
    await world.sleep(1000);
    const states = countCalls(t, world.platform.time, Consumer, 'viewState');
    for (let job = 0; job < 10; job++)
      await world.request((await fetch(world, 1))[0]!, Buffer.from('+WPI'));
    assert.equal(states.all, 1);
    await world.crash();
    assert.equal((await world.ask('CONSUMER.INFO.S.c')).num_ack_pending, backlog + 10);
  }));

test('the time of a confirmed +WPI survives a power failure', () =>
  new ApiWorld().run(async (world) => {
    const [first] = await fill(world, 'limits', {});
    await world.sleep(ackWaitMs / 2);
    await world.request(first!, Buffer.from('+WPI'));
    await world.crash();
    await world.sleep(ackWaitMs / 2 + 2000);
    assert.deepEqual((await fetch(world, 2)).map(sequenceOf), [2, 3]);
  }));

test('with order per key, giving a message up writes no state, and it stays given up in a power failure', (t) =>
  new ApiWorld().run(async (world) => {
    await world.ask('STREAM.CREATE.S', { name: 'S', subjects: ['s'], retention: 'workqueue' });
    const metadata = { 'tnatsd.order': 'subject' };
    const config = { durable_name: 'c', ack_policy: 'explicit', max_deliver: 1, metadata };
    await world.ask('CONSUMER.CREATE.S.c', { stream_name: 'S', config });
    await Promise.all(Array.from({ length: backlog }, () => world.publish('s')));
    let reply = (await fetch(world, 1))[0]!;
    await world.sleep(1000);
    const states = countCalls(t, world.platform.time, Consumer, 'viewState');
    const beginMs = world.platform.clock.nowMs();
    for (let job = 0; job < 10; job++) {
      world.client.publish(reply, Buffer.from('-NAK'));
      reply = (await fetch(world, 1))[0]!;
    }
    const timed = Math.ceil((world.platform.clock.nowMs() - beginMs) / 100);
    assert.equal(sequenceOf(reply), 11);
    assert.ok(timed < 5 && states.all <= timed, `${states.all} states, ${timed} by time`);
    await world.crash();
    assert.deepEqual((await fetch(world, 1)).map(sequenceOf), [11]);
    assert.equal((await world.ask('STREAM.INFO.S')).state?.messages, backlog);
  }));

test('the confirmed acknowledgement of a message that was given up survives a power failure', () =>
  new ApiWorld().run(async (world) => {
    const [first] = await fill(world, 'interest', { max_deliver: 1 });
    const config = { durable_name: 'other', ack_policy: 'explicit' };
    await world.ask('CONSUMER.CREATE.S.other', { stream_name: 'S', config });
    await world.sleep(ackWaitMs + 2000);
    await world.request(first!, Buffer.from('+ACK'));
    await world.crash();
    await world.ask('CONSUMER.DELETE.S.other');
    await world.sleep(1000);
    assert.equal((await world.ask('STREAM.INFO.S')).state?.first_seq, 2);
  }));

async function playAndCrash(world: ApiWorld, seed: number): Promise<void> {
  const random = new SimRandom(seed);
  const retention = retentions[seed % retentions.length]!;
  const held = await fill(world, retention, { max_deliver: 2 + (seed % 2) * 100 });
  const [acked, confirmed, refused] = [new Set<number>(), new Set<number>(), new Set<number>()];
  for (let steps = 5 + random.below(40); steps > 0; steps--) {
    held.push(...(await fetch(world, 1 + random.below(3))));
    const [reply] = held.splice(-1 - random.below(3), 1) as [string];
    const choice = random.below(4);
    (choice === 0 ? refused : acked).add(sequenceOf(reply));
    if (choice < 2) world.client.publish(reply, Buffer.from(choice === 0 ? '-NAK' : '+ACK'));
    else {
      await world.request(reply, Buffer.from('+ACK'));
      confirmed.add(sequenceOf(reply));
    }
  }
  await world.crash();
  await world.sleep(ackWaitMs + 2000);
  const again = new Set<number>();
  for (let got = await fetch(world, 1000); got.length > 0; got = await fetch(world, 1000))
    for (const reply of got) again.add(sequenceOf(reply));
  for (let sequence = 1; sequence <= backlog + 100; sequence++) {
    const what = `seed ${seed}, message ${sequence}`;
    if (confirmed.has(sequence)) assert.ok(!again.has(sequence), `${what} came again`);
    if (acked.has(sequence) || again.has(sequence)) continue;
    assert.ok(seed % 2 === 0 && refused.has(sequence), `${what} was skipped`);
    const { error } = await world.ask('STREAM.MSG.GET.S', { seq: sequence });
    assert.equal(error, undefined, `${what} was given up, and must stay in the stream`);
  }
}

test('after a power failure no message is skipped, and none with a confirmed acknowledgement comes again', async () => {
  for (let seed = 1; seed <= 30; seed++)
    await new ApiWorld(seed).run((world) => playAndCrash(world, seed));
});
