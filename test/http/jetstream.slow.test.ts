import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { jetstreamManager } from '@nats-io/jetstream';
import { Kvm } from '@nats-io/kv';
import { eventually, patienceMs } from '../patience.ts';
import { collect, echo, type JsonMessage, jetStream, nats, startApi, textOf } from './api.ts';

async function startShop(t: TestContext, more = '') {
  const server = await startApi(t, jetStream + more);
  const nc = await nats(t, server.node.port);
  const jsm = await jetstreamManager(nc, { timeout: patienceMs });
  await jsm.streams.add({ name: 'S', subjects: ['s.>'] });
  return { ...server, nc, jsm, js: jsm.jetstream() };
}

test('a message is stored once for each Idempotency-Key', async (t) => {
  const { api, nc, jsm } = await startShop(t);
  const store = (headers = {}) => api.send('POST /js/publish/s.a', 'x', headers);
  const key = { 'Idempotency-Key': 'k' };
  assert.equal((await store(key)).text, '{"stream":"S","seq":1}');
  assert.equal((await store(key)).text, '{"stream":"S","seq":1,"duplicate":true}');
  const conflict = await store({ 'NatsH-Nats-Expected-Last-Sequence': '7' });
  assert.deepEqual([conflict.status, JSON.parse(conflict.text).error.err_code], [409, 10071]);
  await jsm.streams.update('S', { max_msgs: 1, discard: 'new', max_msg_size: 200 });
  assert.equal((await store()).status, 503);
  assert.equal(await api.status('POST /js/publish/s.a', 'x'.repeat(201)), 413);
  assert.equal(await api.status('POST /js/publish/nowhere'), 503);
  await echo(nc, 'echo');
  for (const body of ['text', 'null', '{}', '{"error":{"code":"x"}}'])
    assert.equal(await api.status('POST /js/publish/echo', body), 502, body);
});

test('the events of a stream begin where asked, and resume after Last-Event-ID', async (t) => {
  const { api, js, jsm } = await startShop(t);
  for (const [at, subject] of ['s.a', 's.b', 's.a'].entries())
    await js.publish(subject, `${at + 1}`);
  const cases: [string, Record<string, string>, string][] = [
    ['', {}, '1234'],
    ['?filter=s.a', {}, '134'],
    ['?start=2', {}, '234'],
    ['?start=last', {}, '34'],
    ['?start=new', {}, '4'],
    ['?start=new', { 'Last-Event-ID': '1' }, '234'],
    ['', { 'Last-Event-ID': '3' }, '4'],
  ];
  const readers = await Promise.all(
    cases.map(([query, headers]) => api.events(t, `/js/streams/S/events${query}`, headers)),
  );
  await eventually('an id before the first message', () => readers[4]!.resumeId.startsWith('3-'));
  await js.publish('s.a', '4');
  for (const [at, reader] of readers.entries()) {
    await eventually('the last event', () => reader.lastId === '4');
    assert.equal(reader.messages.map(textOf).join(''), cases[at]![2]);
    reader.close();
  }
  await eventually('no consumer', async () => !(await jsm.streams.info('S')).state.consumer_count);
  assert.equal(await api.status('GET /js/streams/NONE/events'), 404);
  assert.equal(await api.status('GET /js/streams/S/events', '', { 'Last-Event-ID': 'x' }), 400);
  const last = await api.events(t, '/js/streams/S/events');
  await last.texts(4);
  await jsm.streams.delete('S');
  assert.equal(await last.ended(), 409);
});

test('a reader of a stream gets many and large messages, at its own pace', async (t) => {
  const { api, js, page } = await startShop(t, 'max_payload: 2MB, max_pending: 8MB');
  const sizes = Array.from({ length: 700 }, (_, i) => (i % 40 === 5 ? 1_500_000 : 3000));
  await Promise.all(sizes.map((size) => js.publish('s.a', Buffer.alloc(size))));
  const events = await api.events(t, '/js/streams/S/events');
  events.response.pause();
  await eventually('a consumer that waits for the reader', async () =>
    /"num_waiting": 0,\s+"num_pending": [1-9]/.test(await page('/jsz?consumers=1')),
  );
  events.response.resume();
  await eventually('all messages', () => events.lastId === '700');
  assert.deepEqual(
    events.messages.map(({ sequence }) => sequence),
    sizes.map((_, i) => i + 1),
  );
});

test('pulled messages are acknowledged by a request to their reply subject', async (t) => {
  const { api, js, jsm } = await startShop(t);
  await jsm.consumers.add('S', { durable_name: 'C', ack_policy: 'explicit' });
  const limits = { max_bytes: 1000, max_batch: 2 };
  await jsm.consumers.add('S', { durable_name: 'SMALL', ack_policy: 'explicit', ...limits });
  for (const text of 'abc') await js.publish('s.a', text);
  const next = (rest: string) => api.json<JsonMessage[]>(`POST /js/streams/S/consumers/${rest}`);
  const two = await next('C/next?batch=2');
  assert.deepEqual(
    two.map((message) => [message.subject, message.sequence, textOf(message)]),
    [
      ['s.a', 1, 'a'],
      ['s.a', 2, 'b'],
    ],
  );
  await api.text(`POST /nats/subjects/${two[0]!.reply}`);
  assert.equal((await jsm.consumers.info('S', 'C')).num_ack_pending, 1);
  assert.deepEqual((await next('C/next?batch=5&timeout=300')).map(textOf), ['c']);
  assert.deepEqual(await next('C/next?timeout=20'), []);
  assert.deepEqual((await next('SMALL/next')).map(textOf), ['a']);
  assert.equal(await api.status('POST /js/streams/S/consumers/SMALL/next?batch=3'), 409);
  assert.equal(await api.status('POST /js/streams/S/consumers/NONE/next?timeout=1000'), 404);
});

test('a reader of a stream keeps to max_request_batch', async (t) => {
  const { api } = await startApi(
    t,
    `jetstream { store_dir: "@DIR@/store", limits { max_request_batch: 2 }, streams: [{ name: S, subjects: [s] }] }`,
  );
  for (const text of 'abc') await api.text('POST /js/publish/s', text);
  assert.deepEqual(await (await api.events(t, '/js/streams/S/events')).texts(3), ['a', 'b', 'c']);
});

test('keys are shared with nats.js', async (t) => {
  const { api, nc } = await startShop(t);
  const kv = await new Kvm(nc).create('b', { history: 5 });
  assert.deepEqual(await api.json('GET /kvm/buckets/b/keys'), []);
  assert.equal(await api.text('POST /kv/b/a/b.c', 'one'), '1');
  assert.equal(await api.status('POST /kv/b/a/b.c', 'again'), 409);
  assert.equal((await kv.get('a/b.c'))?.string(), 'one');
  await kv.put('a/b.c', 'two');
  const { text, headers } = await api.send('GET /kv/b/a/b.c');
  const facts = ['name', 'revision', 'operation'].map((name) => headers[`x-nats-kv-${name}`]);
  assert.deepEqual([text, ...facts], ['two', 'a/b.c', '2', 'PUT']);
  assert.ok(Date.parse(String(headers['x-nats-kv-created'])) > 0);
  assert.equal(await api.text('GET /kv/b/a/b.c?revision=1'), 'one');
  assert.equal(await api.status('GET /kv/b/other?revision=1'), 404);
  assert.equal(await api.status('PUT /kv/b/a/b.c?previousRevision=1', 'x'), 409);
  assert.equal(await api.text('PUT /kv/b/a/b.c?previousRevision=2', 'three'), '3');
  assert.equal(await api.text('DELETE /kv/b/a/b.c'), '4');
  assert.equal((await kv.get('a/b.c'))?.operation, 'DEL');
  assert.equal(await api.status('GET /kv/b/a/b.c'), 404);
  assert.equal(await api.text('POST /kv/b/a/b.c', 'back'), '5');
  assert.equal(await api.text('DELETE /kv/b/a/b.c?purge=true'), '6');
  assert.equal(await api.status('GET /kv/b/a/b.c?revision=5'), 404);
  const keys = Array.from({ length: 600 }, (_, i) => `k.${i}`);
  await Promise.all([...keys, 'z'].map((key) => kv.put(key, 'v')));
  assert.deepEqual(await api.json('GET /kvm/buckets/b/keys'), [...keys, 'z']);
  assert.deepEqual(await api.json('GET /kvm/buckets/b/keys?filter=*'), ['z']);
  assert.equal(await api.status('GET /kv/none/a'), 404);
  assert.equal(await api.status('GET /kvm/buckets/none/keys'), 404);
});

test('a long list of keys is complete, and one above 8 MiB is refused', async (t) => {
  const { api, js } = await startShop(t);
  const kv = await new Kvm(js).create('b', { storage: 'memory' });
  const keys = Array.from({ length: 2900 }, (_, i) => `${i % 29}.${'k'.repeat(3000)}${i}`);
  await Promise.all(keys.map((key) => kv.put(key, 'v')));
  const some = keys.filter((key) => key.startsWith('0.'));
  assert.deepEqual(await api.json('GET /kvm/buckets/b/keys?filter=0.*'), some);
  assert.match((await api.send('GET /kvm/buckets/b/keys')).text, /"code":400.*too many keys/);
});

test('a client that poses as JetStream gets no message into the events of a stream', async (t) => {
  const { node, api } = await startApi(t);
  const nc = await nats(t, node.port);
  const info = JSON.stringify({ config: {}, delivered: { stream_seq: 0 }, num_pending: 3 });
  nc.subscribe('$JS.API.CONSUMER.CREATE.>', { callback: (_, msg) => void msg.respond(info) });
  nc.subscribe('$JS.API.CONSUMER.MSG.NEXT.>', {
    callback(_, msg) {
      for (const n of [1, 3]) msg.respond(`${n}`, { reply: `_INBOX.ack.${n}` });
    },
  });
  await nc.flush();
  const events = await api.events(t, '/js/streams/S/events');
  assert.deepEqual([await events.ended(), events.messages], [502, []]);
});

test('events end instead of skipping a message that went elsewhere', async (t) => {
  const { api, js, jsm, nc } = await startShop(t);
  await js.publish('s.a', '1');
  const events = await api.events(t, '/js/streams/S/events');
  await events.texts(1);
  const [consumer] = await jsm.consumers.list('S').next();
  await collect(nc, 'elsewhere');
  // Waiting pulls are served in turns, so this one takes one of the next two messages.
  nc.publish(`$JS.API.CONSUMER.MSG.NEXT.S.${consumer!.name}`, '1', { reply: 'elsewhere' });
  for (const text of '234') await js.publish('s.a', text);
  assert.equal(await events.ended(), 503);
  assert.match(events.messages.map(textOf).join(''), /^12?$/);
});

test('a small max_pending neither closes a fast reader nor drops pulled messages', async (t) => {
  const { api, js, jsm } = await startShop(t, 'max_payload: 256KB, max_pending: 256KB');
  for (let i = 0; i < 20; i++) await js.publish('s.a', Buffer.alloc(100_000));
  await jsm.consumers.add('S', { durable_name: 'C', ack_policy: 'explicit' });
  const pulled = await api.json<JsonMessage[]>('POST /js/streams/S/consumers/C/next?batch=20');
  assert.equal(pulled.length, (await jsm.consumers.info('S', 'C')).num_ack_pending);
  const events = await api.events(t, '/js/streams/S/events');
  await eventually('the last event or the end', () => events.lastId === '20' || events.hasEnded);
  assert.equal(events.messages.length, 20);
});

test('a conditional write that is repeated with its Idempotency-Key gets its revision', async (t) => {
  const { api, nc } = await startShop(t);
  await new Kvm(nc).create('b');
  const lines = [
    'POST /kv/b/k',
    'PUT /kv/b/k?previousRevision=1',
    'DELETE /kv/b/k?previousRevision=2',
    'POST /kv/b/k',
  ];
  for (const [at, line] of lines.entries()) {
    const write = () => api.text(line, '', { 'Idempotency-Key': `id${at}` });
    assert.deepEqual([await write(), await write()], [`${at + 1}`, `${at + 1}`]);
    assert.equal(await api.status(line, '', { 'Idempotency-Key': 'other' }), 409);
    assert.equal(await api.status(line), 409);
  }
});
