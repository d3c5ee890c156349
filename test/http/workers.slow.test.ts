/** Pulling and acknowledging, as a worker does it. */
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { type ConsumerConfig, jetstreamManager } from '@nats-io/jetstream';
import { eventually, patienceMs } from '../patience.ts';
import { type JsonMessage, jetStream, nats, startApi, textOf } from './api.ts';

async function startQueue(t: TestContext, config: Partial<ConsumerConfig> = {}) {
  const { node, api } = await startApi(t, jetStream);
  const jsm = await jetstreamManager(await nats(t, node.port), { timeout: patienceMs });
  await jsm.streams.add({ name: 'S', subjects: ['s'] });
  await jsm.consumers.add('S', { durable_name: 'C', ack_policy: 'explicit', ...config });
  const pull = 'POST /js/streams/S/consumers/C/next';
  return {
    api,
    pull,
    info: () => jsm.consumers.info('S', 'C'),
    next: (query: string) => api.json<JsonMessage[]>(`${pull}?${query}`),
    async add(texts: string): Promise<void> {
      for (const text of texts) await jsm.jetstream().publish('s', text);
    },
  };
}

/** Far longer than any pull of these tests should take. */
const longWait = 'timeout=60000';
const brief = { timeout: 50_000 };

test(
  'a pull returns the messages that are ready, without waiting for a full batch',
  brief,
  async (t) => {
    const { add, next, info } = await startQueue(t);
    await add('abc');
    assert.deepEqual((await next(`batch=10&${longWait}`)).map(textOf), ['a', 'b', 'c']);
    const waiting = next(`batch=10&${longWait}`);
    await eventually('the pull', async () => (await info()).num_waiting === 1);
    await add('d');
    assert.deepEqual((await waiting).map(textOf), ['d']);
    assert.deepEqual(await next('batch=10&timeout=150'), []);
  },
);

test('a pull outlasts the wait for a new leader', async (t) => {
  const { node, api } = await startApi(t, jetStream);
  const consumer = await nats(t, node.port);
  consumer.subscribe('$JS.API.CONSUMER.MSG.NEXT.S.C', {
    callback: (_, pull) => void setTimeout(() => pull.respond('job'), 3000),
  });
  await consumer.flush();
  const jobs = await api.json<JsonMessage[]>('POST /js/streams/S/consumers/C/next?timeout=100');
  assert.deepEqual(jobs.map(textOf), ['job']);
});

test('max_ack_pending does not hold back the messages of a pull', brief, async (t) => {
  const { add, next } = await startQueue(t, { max_ack_pending: 2 });
  await add('abc');
  assert.deepEqual((await next(`batch=10&${longWait}`)).map(textOf), ['a', 'b']);
});

test(
  'a message that is delivered again during a pull is in the response once',
  brief,
  async (t) => {
    const { add, next } = await startQueue(t, { ack_wait: 5e6, max_ack_pending: 1 });
    await add('ab');
    assert.deepEqual((await next(`batch=200&${longWait}`)).map(textOf), ['a']);
  },
);

test('one request acknowledges a batch, or gives it back', async (t) => {
  const { api, add, next, info } = await startQueue(t);
  await add('abcd');
  const replies = (await next('batch=4')).map(({ reply }) => reply);
  const send = (list: unknown, query = '') =>
    api.status(`POST /js/ack${query}`, JSON.stringify(list));
  for (const list of [{}, [1], [replies[0], 's'], ['$JS.ACK.>'], Array(257).fill(replies[0])])
    assert.equal(await send(list), 400);
  assert.equal((await info()).num_ack_pending, 4);
  assert.equal(await send(replies.slice(0, 2)), 204);
  assert.equal((await info()).num_ack_pending, 2);
  assert.equal(await send([replies[2]], '?action=term'), 204);
  assert.equal(await send([replies[3]], '?action=nak'), 204);
  assert.deepEqual((await next('batch=4')).map(textOf), ['d']);
  assert.equal(await send([replies[0]!.replace('.C.', '.NONE.')]), 503);
});

test('a pinned worker gets all messages, and another one none', async (t) => {
  const { api, pull, add, next } = await startQueue(t, {
    priority_policy: 'pinned_client',
    priority_groups: ['g'],
  });
  await add('a');
  assert.equal(await api.status(pull), 400);
  const [first] = await next('group=g&batch=2');
  await add('bc');
  assert.deepEqual(await next('group=g&timeout=200'), []);
  assert.equal(await api.status(`${pull}?group=g&pinId=other`), 409);
  const id = first!.header!['Nats-Pin-Id']![0];
  assert.deepEqual((await next(`group=g&batch=5&pinId=${id}`)).map(textOf), ['b', 'c']);
});

test('an overflow worker gets messages only while enough are waiting', async (t) => {
  const { add, next } = await startQueue(t, {
    priority_policy: 'overflow',
    priority_groups: ['g'],
  });
  await add('a');
  assert.deepEqual(await next('group=g&minPending=3&timeout=200'), []);
  assert.deepEqual(await next('group=g&minAckPending=1&timeout=200'), []);
  await add('bcd');
  assert.deepEqual((await next('group=g&minPending=3')).map(textOf), ['a']);
  assert.deepEqual((await next('group=g&minAckPending=1')).map(textOf), ['b']);
});
