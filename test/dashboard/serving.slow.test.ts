import assert from 'node:assert/strict';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { gzipSync } from 'node:zlib';
import { jetstreamManager } from '@nats-io/jetstream';
import { connect } from '@nats-io/transport-node';
import type { Documents } from '../../src/monitor/dashboard/documents.ts';
import { builtRoot } from '../../src/platform/test-support/built-root.ts';
import type * as testing from '../../src/testing.ts';
import { pause, until } from '../patience.ts';

/** As it is built, so that the page is known to be inside. */
const built: typeof testing = createRequire(join(builtRoot, 'package.json'))('./dist/testing.cjs');

async function start(t: TestContext, options: testing.CreateServerOptions = {}) {
  const started = await built.startTestServer({ http: -1, ...options });
  const client = await connect({ servers: started.url });
  t.after(() => client.close().then(started.close));
  const get = (path: string, headers = {}) =>
    fetch(started.server.monitoringUrl + path, { headers });
  const text = async (path: string) => (await get(path)).text();
  const read = async <Name extends keyof Documents>(
    name: Name,
    query = '',
  ): Promise<Documents[Name]> => JSON.parse(await text(`/ui/${name}?${query}`));
  return { started, client, get, text, read };
}

test('/ui is one small page with a strict policy, linked from the root', async (t) => {
  const { get, text } = await start(t);
  assert.match(await text('/'), /href="\.\/ui"/);
  const [packed, plain] = [await get('/ui'), await get('/ui', { 'accept-encoding': 'gzip;q=0' })];
  assert.deepEqual(
    [packed, plain].map(({ headers }) => headers.get('content-encoding')),
    ['gzip', null],
  );
  const html = await packed.text();
  assert.ok(html.includes('<div id="app">') && html === (await plain.text()));
  assert.ok(gzipSync(html).length < 150 * 1024);
  assert.match(
    packed.headers.get('content-security-policy')!,
    /^default-src 'none'; script-src 'sha256-\S+'; style-src 'sha256-\S+'; connect-src 'self'; .*frame-ancestors 'none'/,
  );
  assert.equal((await get('/ui/status')).headers.get('access-control-allow-origin'), null);
});

test('a start of the program does not read the page', () => {
  assert.ok(!readFileSync(join(builtRoot, 'dist/tnatsd.cjs'), 'latin1').includes('H4sIAAAA'));
});

test('it stands below http_base_path', async (t) => {
  const { get, text } = await start(t, { config: 'http_base_path: "nats/"' });
  assert.match(await text('/nats'), /href="\.\/nats\/ui"/);
  const expected = {
    '/nats/ui': 200,
    '/nats/ui/status': 200,
    '/ui': 404,
    '/nats/uix': 404,
    '/nats/ui/constructor': 404,
  };
  for (const [path, status] of Object.entries(expected))
    assert.equal((await get(path)).status, status, path);
});

test('dashboard: false turns off page, documents and link, also by a reload', async (t) => {
  assert.equal((await (await start(t, { dashboard: false })).get('/ui')).status, 404);
  const folder = mkdtempSync(join(tmpdir(), 'tnatsd-dashboard-'));
  t.after(() => rmSync(folder, { recursive: true }));
  const configFile = join(folder, 'server.conf');
  writeFileSync(configFile, 'dashboard: true');
  const { started, get, text } = await start(t, { configFile });
  for (const isOn of [false, true]) {
    writeFileSync(configFile, `dashboard: ${isOn}`);
    await started.server.reload();
    assert.deepEqual(
      [(await get('/ui')).ok, (await get('/ui/status')).ok, (await text('/')).includes('/ui')],
      [isOn, isOn, isOn],
    );
  }
});

test('bad arguments are refused with what would be right', async (t) => {
  const { get } = await start(t);
  const refusals = {
    'streams?sort=constructor': /sort must be one of name, msgs/,
    'links?offset=-1': /'offset'/,
    'listeners?subject=a..b': /such as orders.eu.1/,
    'connections?cid=x': /'cid'/,
    'subjects?system=maybe': /'system'/,
  };
  for (const [path, reason] of Object.entries(refusals)) {
    const response = await get(`/ui/${path}`);
    assert.equal(response.status, 400);
    assert.match(await response.text(), reason);
  }
});

test('published subjects and payloads are not told, and limits that are near are', async (t) => {
  const { client, text, read } = await start(t, { jetstream: true, config: 'max_connections: 1' });
  await (await jetstreamManager(client)).streams.add({ name: 'USERS', subjects: ['users.>'] });
  await client.request('users.canary', 'canary', { timeout: 20_000 });
  for (const path of [
    'streams',
    'subjects?account=$G&prefix=users.',
    'listeners?subject=users.*',
  ]) {
    assert.match(await text(`/ui/${path}`), /^(?!.*canary).*"msgs":1/);
  }
  assert.match(
    (await read('findings')).rows.map(({ cause }) => cause).join(),
    /^The server \S+ uses 100 % of its max_connections: 1 of 1\.$/,
  );
});

test('a consumer is behind since its oldest open message was stored, also after a restart', async (t) => {
  const { started, client, read } = await start(t, { jetstream: true });
  const jsm = await jetstreamManager(client);
  await jsm.streams.add({ name: 'S', subjects: ['s.*'] });
  await jsm.consumers.add('S', {
    durable_name: 'c',
    filter_subject: 's.own',
    ack_policy: 'explicit',
  });
  const times: number[] = [];
  for (const subject of ['s.other', 's.own', 's.own']) {
    const { seq } = await jsm.jetstream().publish(subject);
    times.push(Number((await jsm.streams.getMessage('S', { seq }))?.time));
    await pause(10);
  }
  const isBehind = (lag: number, sinceMs: number) =>
    until(
      () => read('consumers'),
      ({ rows: [row] }) => row?.lag === lag && Math.abs(row.behindSinceMs! - sinceMs) < 2,
    );
  const msg = await (await jsm.jetstream().consumers.get('S', 'c')).next();
  await isBehind(1, times[1]!);
  await msg!.ackAck();
  await isBehind(1, times[2]!);
  // So that the message is in a block that the start does not read.
  for (let i = 0; i < 10; i++) await jsm.jetstream().publish('s.other', Buffer.alloc(1_000_000));
  await started.restart();
  await isBehind(1, times[2]!);
});

test('each acknowledged message of a lone publisher counts as a sync', async (t) => {
  const { started, client } = await start(t, { jetstream: true });
  const jsm = await jetstreamManager(client);
  await jsm.streams.add({ name: 'S' });
  const { process } = started.server['program']['context'];
  const before = process.diskSyncs();
  for (let i = 0; i < 50; i++) await jsm.jetstream().publish('S');
  assert.ok(process.diskSyncs() - before >= 50);
});
