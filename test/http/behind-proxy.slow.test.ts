/** What proxies and libraries do to requests. proxies.interop.test.ts has the real ones. */
import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { jetstreamManager } from '@nats-io/jetstream';
import { Kvm } from '@nats-io/kv';
import { projectRoot } from '../../src/base/test-support/project-root.ts';
import { usualSpelling } from '../../src/http/header-names.ts';
import { eventually } from '../patience.ts';
import { Api, basic, collect, jetStream, nats, startApi } from './api.ts';

const put = 'PUT /nats/subjects/a';

test("JetStream's headers work in lower case", async (t) => {
  const { node, api } = await startApi(t, jetStream);
  const jsm = await jetstreamManager(await nats(t, node.port));
  await jsm.streams.add({ name: 'S', subjects: ['s'], allow_msg_ttl: true });
  const store = (name: string, value: string) =>
    api.send('POST /js/publish/s', 'x', { [`natsh-${name}`]: value });
  assert.equal((await store('nats-expected-last-sequence', '9')).status, 409);
  await store('nats-msg-id', 'a');
  assert.match((await store('nats-msg-id', 'a')).text, /duplicate/);
  await store('Nats-Ttl', '1s');
  await eventually('the expiry', async () => (await jsm.streams.info('S')).state.messages === 1);
});

test('every header that a stream acts on gets its spelling back', () => {
  const folder = join(projectRoot, 'src/jetstream/stream');
  const files = readdirSync(folder, { recursive: true }) as string[];
  const names = files
    .filter((name) => /(?<!\.test)\.ts$/.test(name))
    .flatMap(
      (name) => readFileSync(join(folder, name), 'utf8').match(/(?<=')Nats-[\w-]*\w(?=')/g) ?? [],
    );
  /** Only the server writes these. */
  const ofServer =
    /^Nats-(Stream-Source|Request-Info|Subject|Sequence|Time-Stamp|Mqtt-.*|Msg-Size)$/;
  assert.ok(names.includes('Nats-TTL'));
  for (const name of names.filter((one) => !ofServer.test(one)))
    assert.equal(usualSpelling(name.toLowerCase()), name);
});

test('a publish that is repeated with its Idempotency-Key is stored once', async (t) => {
  const { node, api } = await startApi(t, jetStream);
  const jsm = await jetstreamManager(await nats(t, node.port));
  await jsm.streams.add({ name: 'S', subjects: ['a'] });
  for (const line of [put, put, 'POST /nats/subjects/a'])
    await api.send(line, 'x', { 'Idempotency-Key': 'k' });
  assert.equal((await jsm.streams.info('S')).state.messages, 1);
});

test('an Idempotency-Key drops only a repetition of the same write to a bucket', async (t) => {
  const { node, api } = await startApi(t, jetStream);
  await new Kvm(await nats(t, node.port)).create('b');
  const write = (line: string, body = '') => api.text(line, body, { 'Idempotency-Key': 'k' });
  const writes = [
    ['PUT /kv/b/a', 'x'],
    ['PUT /kv/b/c', 'x'],
    ['PUT /kv/b/a', 'y'],
    ['DELETE /kv/b/c', ''],
  ] as const;
  for (const [at, [line, body]] of [...writes.entries(), ...writes.entries()])
    assert.equal(await write(line, body), `${at + 1}`);
  assert.deepEqual([await api.text('GET /kv/b/a'), await api.status('GET /kv/b/c')], ['y', 404]);
});

test('HEAD gets the headers of GET, and leaves no subscription', async (t) => {
  const { node, api, page } = await startApi(t, jetStream);
  await (await new Kvm(await nats(t, node.port)).create('b')).put('k', 'value');
  const { status, headers, text } = await api.send('HEAD /kv/b/k');
  assert.deepEqual([status, headers['content-length'], text], [200, '5', '']);
  assert.equal(await api.status('HEAD /kv/b/none'), 404);
  for (const path of ['/nats/subjects/heard', '/js/streams/KV_b/events', '/kvm/buckets/b/keys'])
    assert.equal(await api.status(`HEAD ${path}`), 200);
  assert.doesNotMatch(await page('/connz?subs=1'), /heard/);
  assert.equal(await api.status('HEAD /js/publish/a'), 405);
});

test('a 401 offers Basic, but not to a browser', async (t) => {
  const { api } = await startApi(t, 'authorization { user: u, password: p }');
  const challenge = async (agent: string) =>
    (await api.send(put, '', { 'User-Agent': agent })).headers['www-authenticate'];
  assert.equal(await challenge('Wget/1.21'), 'Bearer, Basic realm="NATS", charset="UTF-8"');
  assert.equal(
    await challenge('Mozilla/5.0 (X11; rv:140.0) Gecko/20100101 Firefox/140.0'),
    'Bearer',
  );
});

test("the caller's address comes from trusted proxies, and from no others", async (t) => {
  const { api, page } = await startApi(t, '', 'trusted_proxies: ["127.0.0.2", "10.0.0.0/8"]');
  const cases = [
    ['127.0.0.1', '192.0.2.1', '127.0.0.1'],
    ['127.0.0.2', '192.0.2.1', '192.0.2.1'],
    ['127.0.0.2', '192.0.2.9, 192.0.2.2:4711, 10.1.1.1', '192.0.2.2'],
    ['127.0.0.2', '[2001:DB8::1]:4711', '2001:db8::1'],
    ['127.0.0.2', '::ffff:192.0.2.3', '192.0.2.3'],
    ['127.0.0.2', '192.0.2.9, unknown', '127.0.0.2'],
  ] as const;
  for (const [at, [localAddress, forwarded, expected]] of cases.entries()) {
    const from = new Api(api.url, basic(`user${at}`), { localAddress });
    assert.equal(await from.status(put, '', { 'X-Forwarded-For': forwarded }), 204);
    assert.equal(JSON.parse(await page('/connz')).connections.at(-1).ip, expected);
  }
});

test('requests and events take turns with a NATS client that uses up a shared rate limit', async (t) => {
  const users = 'users: [{ user: busy, password: p }, { user: web, password: p }]';
  const accounts = `accounts { A { jetstream: enabled, ${users}, limits { rate_limit { msgs: 100 } } } }`;
  const { node, api } = await startApi(t, jetStream + accounts);
  const nc = await nats(t, node.port, 'web');
  await (await jetstreamManager(nc)).streams.add({ name: 'S', subjects: ['a'] });
  const burst = await collect(nc, 'burst');
  const busy = await nats(t, node.port, 'busy');
  for (let i = 0; i < 30_000; i++) busy.publish('burst');
  await eventually('the burst to wait', () => burst.length > 150);
  const web = api.as('web');
  const events = await web.events(t, '/js/streams/S/events');
  const statuses = await Promise.all(
    Array.from({ length: 300 }, () => web.status(`POST /js/publish/a?timeout=60000`)),
  );
  assert.deepEqual([...new Set(statuses)], [200]);
  await events.texts(300);
  assert.ok(burst.length > 300 && burst.length < 30_000, `${burst.length}`);
});
