import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { type TestContext, test } from 'node:test';
import { jetstreamManager } from '@nats-io/jetstream';
import { Objm } from '@nats-io/obj';
import { eventually, patienceMs, pause } from '../patience.ts';
import { basic, jetStream, nats, startApi } from './api.ts';

async function startStore(t: TestContext, more = '', options = {}) {
  const writes = '["$O.b.>", "$JS.API.STREAM.MSG.GET.OBJ_b"]';
  const users = `authorization { users: [{ user: a, password: p }, { user: w, password: p, permissions: { publish: ${writes} } }] }\n`;
  const server = await startApi(t, jetStream + users + more);
  const nc = await nats(t, server.node.port, 'a');
  const jsm = await jetstreamManager(nc, { timeout: patienceMs });
  const store = await new Objm(jsm.jetstream()).create('b', options);
  const state = async () => (await jsm.streams.info('OBJ_b')).state;
  return { api: server.api.as('a'), writer: server.api.as('w'), jsm, store, state };
}

const same = (actual: Uint8Array | null, expected: Buffer): void =>
  assert.ok(actual !== null && expected.equals(actual), 'the bytes differ');

test('objects of every size are shared with nats.js', async (t) => {
  const { api, store } = await startStore(t);
  for (const size of [0, 1, 131_072, 131_073, 5_000_000]) {
    const [up, down] = [randomBytes(size), randomBytes(size)];
    const name = `a b/c?${size}`;
    const path = `/obj/b/${encodeURIComponent(name)}`;
    const info = await api.json(`PUT ${path}`, up, { 'NatsH-Kind': 'test' });
    same(await store.getBlob(name), up);
    const stored = (await store.info(name))!;
    assert.deepEqual(info, { name, size, digest: stored.digest, revision: stored.revision });
    assert.equal(stored.headers?.get('Kind'), 'test');
    assert.equal((await api.send(`GET ${path}`)).headers['natsh-kind'], 'test');
    await store.putBlob({ name }, down);
    same((await api.send(`GET ${path}`)).body, down);
    assert.equal((await api.send(`HEAD ${path}`)).headers['content-length'], `${size}`);
  }
});

test('objects are listed, linked and deleted', async (t) => {
  const { api, store, state } = await startStore(t);
  const names = async () =>
    (await api.json<{ name: string }[]>('GET /objm/buckets/b/objects')).map(({ name }) => name);
  assert.deepEqual(await names(), []);
  await api.text('PUT /obj/b/one', 'first');
  await api.text('PUT /obj/b/two', 'second');
  await store.link('link', (await store.info('two'))!);
  assert.equal(await api.text('GET /obj/b/link'), 'second');
  assert.deepEqual(await names(), ['one', 'two', 'link']);
  for (const name of ['one', 'link']) assert.equal(await api.status(`DELETE /obj/b/${name}`), 204);
  assert.deepEqual([await names(), await store.getBlob('one')], [['two'], null]);
  assert.equal(await api.text('GET /obj/b/two'), 'second');
  // Three records, and the chunk of the object that is left.
  assert.equal((await state()).messages, 4);
});

test('bad requests for objects get their status', async (t) => {
  const { api, writer, state } = await startStore(t);
  const cases = [
    ['GET /obj/b/none', 404],
    ['DELETE /obj/b/none', 404],
    ['GET /obj/none/a', 404],
    ['PUT /obj/none/a', 404],
    ['GET /objm/buckets/none/objects', 404],
    ['PUT /obj/b/', 400],
    ['PUT /obj/b/%ff', 400],
    ['PUT /obj/b/a?domain=x&apiPrefix=y', 400],
  ] as const;
  for (const [line, status] of cases) assert.equal(await api.status(line), status, line);
  assert.equal(await api.status('PUT /obj/b/a', 'x', { 'If-None-Match': '*' }), 400);
  assert.equal(await writer.status('PUT /obj/b/a', 'x'), 403);
  assert.equal((await state()).last_seq, 0);
});

test('an upload that is cut off leaves nothing behind, and the old object stays', async (t) => {
  const { api, state } = await startStore(t);
  await api.text('PUT /obj/b/a', 'old');
  for (const framing of [
    'Content-Length: 9000000\r\n\r\n',
    'Transfer-Encoding: chunked\r\n\r\n900000\r\n',
  ]) {
    const raw = await api.raw(
      t,
      `PUT /v1/obj/b/a HTTP/1.1\r\nAuthorization: ${basic('a')}\r\n${framing}`,
    );
    raw.socket.write(randomBytes(3_000_000));
    await eventually('chunks', async () => (await state()).messages > 5);
    raw.socket.destroy();
    await eventually('no chunks', async () => (await state()).messages === 2);
    assert.equal(await api.text('GET /obj/b/a'), 'old');
  }
});

test('an upload that does not fit leaves nothing behind', async (t) => {
  const { api, state } = await startStore(t, '', { max_bytes: 300_000 });
  assert.equal(await api.status('PUT /obj/b/a', randomBytes(400_000)), 503);
  assert.equal((await state()).messages, 0);
});

test('of several uploads at once one stays, and no chunk of the others', async (t) => {
  const { api, state } = await startStore(t, 'max_payload: 10000');
  const bodies = Array.from({ length: 40 }, () => randomBytes(50_000));
  const infos = await Promise.all(
    bodies.map((body) => api.json<{ revision: number }>('PUT /obj/b/a', body)),
  );
  const revisions = infos.map(({ revision }) => revision);
  same((await api.send('GET /obj/b/a')).body, bodies[revisions.indexOf(Math.max(...revisions))]!);
  assert.equal((await state()).messages, 6);
});

test('a download goes on when its consumer is lost, and fails when its object is replaced', async (t) => {
  const { api, jsm } = await startStore(t);
  const body = randomBytes(40_000_000);
  await api.text('PUT /obj/b/a', body);
  const [first, second] = [await api.open('GET /obj/b/a'), await api.open('GET /obj/b/a')];
  const consumers = await jsm.consumers.list('OBJ_b').next();
  assert.equal(consumers.length, 2);
  for (const { name } of consumers) await jsm.consumers.delete('OBJ_b', name);
  same(Buffer.concat(await first.toArray()), body);
  await api.text('PUT /obj/b/a', 'new');
  await assert.rejects(second.toArray(), /aborted/);
});

test('a damaged object is never sent whole, and a forged record purges nothing', async (t) => {
  const { api, jsm, store, state } = await startStore(t);
  const js = jsm.jetstream();
  const forge = async (name: string, change: object): Promise<void> => {
    const { nuid, size, chunks, digest } = (await store.info(name))!;
    const record = { name, bucket: 'b', nuid, size, chunks, digest, ...change };
    await js.publish(`$O.b.M.${btoa(name)}`, JSON.stringify(record));
  };
  await api.text('PUT /obj/b/small', 'x');
  await api.text('PUT /obj/b/large', randomBytes(500_000));
  for (const name of ['small', 'large']) await forge(name, { digest: 'SHA-256=other' });
  assert.equal(await api.status('GET /obj/b/small'), 502);
  await assert.rejects(api.send('GET /obj/b/large'), /aborted|hang up/);
  await forge('small', { nuid: '>' });
  const { messages } = await state();
  assert.equal(await api.status('DELETE /obj/b/small'), 502);
  assert.equal((await state()).messages, messages);
});

test('a write that is repeated with its Idempotency-Key does not undo a later one', async (t) => {
  const { api, state } = await startStore(t);
  const send = (method: string, key: string, body = '') =>
    api.status(`${method} /obj/b/a`, body, { 'Idempotency-Key': key });
  for (const [key, body] of ['1a', '1a', '2b', '1a'])
    assert.equal(await send('PUT', key!, body), 200);
  assert.deepEqual([await api.text('GET /obj/b/a'), (await state()).messages], ['b', 2]);
  assert.deepEqual([await send('DELETE', '3'), await send('DELETE', '3')], [204, 204]);
  assert.deepEqual([await send('PUT', '1', 'c'), await send('DELETE', '3')], [200, 204]);
  assert.equal(await api.text('GET /obj/b/a'), 'c');
});

test('a download may pause for longer than write_deadline', async (t) => {
  const { api } = await startStore(t, 'write_deadline: "500ms"');
  const body = randomBytes(20_000_000);
  await api.text('PUT /obj/b/a', body);
  const response = await api.open('GET /obj/b/a');
  await pause(3000);
  same(Buffer.concat(await response.toArray()), body);
});
