import assert from 'node:assert/strict';
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { test } from 'node:test';
import { builtRoot } from '../../src/platform/test-support/built-root.ts';
import { clientFor, patient } from './setup.ts';

const demo = [join(builtRoot, 'bin/tnatsd.cjs'), 'demo'];

test('a cluster is controlled over HTTP, only with the secret, until standard input closes', async (t) => {
  const TMPDIR = mkdtempSync(join(tmpdir(), 'tnatsd-control-'));
  t.after(() => rmSync(TMPDIR, { recursive: true, force: true }));
  const child = spawn(process.execPath, [...demo, '--control'], {
    stdio: ['pipe', 'pipe', 'inherit'],
    env: { ...process.env, TMPDIR },
  });
  t.after(() => child.kill());
  const [line] = await once(createInterface(child.stdout), 'line');
  const { urls, control } = JSON.parse(line);
  const post = async (path: string, args: object = {}, status = 200) => {
    const response = await fetch(`${control}/${path}`, {
      method: 'POST',
      body: JSON.stringify(args),
    });
    const text = await response.text();
    assert.equal(response.status, status, text);
    return JSON.parse(text);
  };
  const statusOf = async (url: string, init: RequestInit) =>
    (await fetch(url, { method: 'POST', ...init })).status;
  assert.equal(await statusOf(`${new URL(control).origin}/${'0'.repeat(32)}/reset`, {}), 403);
  assert.equal(
    await statusOf(`${control}/reset`, { headers: { origin: 'http://localhost' } }),
    403,
  );
  assert.equal(await statusOf(`${control}/reset`, { method: 'GET' }), 405);
  assert.equal(await statusOf(`${control}/reset`, { body: '{' }), 400);
  await post('explode', {}, 404);
  assert.match((await post('kill', { server: 'n7' }, 400)).error, /n1, n2, n3/);
  await post('clock/advance', { seconds: 1 }, 400);
  await post('subscribed', { subject: 'x', timeout: 10 }, 409);

  const { js, jsm } = await clientFor(t, urls[0]);
  await jsm.streams.add({ name: 'S', subjects: ['s'], num_replicas: 3, max_age: 3600e9 });
  const { id } = await post('record', { subject: 's' });
  await js.publish('s', 'hi');
  assert.equal((await post('record/waitFor', { id, count: 1 })).messages[0].text, 'hi');
  const { server } = await post('leaderOf', { stream: 'S' });
  await post('kill', { server });
  const { now } = await post('clock/advance', { by: '2h', ...patient });
  assert.ok(Date.parse(now) > Date.now() + 3_600_000);
  const next = await post('leaderOf', { stream: 'S' });
  assert.notEqual(next.server, server);
  assert.equal((await (await clientFor(t, next.url)).jsm.streams.info('S')).state.messages, 0);

  await post('reset');
  for (const url of urls)
    assert.deepEqual(await (await clientFor(t, url)).jsm.streams.names().next(), []);
  assert.ok(Date.parse((await post('clock/now')).now) < Date.now() + 60_000);
  // Its input ends during a reset, which has begun when the later call is answered.
  post('reset').catch(() => {});
  await post('loseReplies', { subject: 'x', count: 'Infinity' });
  child.stdin.end();
  assert.deepEqual(await once(child, 'exit'), [0, null]);
  assert.deepEqual(
    readdirSync(TMPDIR).filter((name) => name.startsWith('tnatsd-test-')),
    [],
  );
});

test('flags that do not go together are refused', () => {
  for (const [flags, error] of [
    ['--servers 1', /--servers needs --control/],
    ['--control --port 4222', /--port cannot be used with --control/],
    ['--control --servers 0', /from 1 to 9/],
  ] as const) {
    const { status, stderr } = spawnSync(process.execPath, [...demo, ...flags.split(' ')], {
      encoding: 'utf8',
    });
    assert.match(stderr, error);
    assert.equal(status, 1);
  }
});

test('the servers take a configuration file, and show their log and listeners', async (t) => {
  const home = mkdtempSync(join(tmpdir(), 'tnatsd-control-'));
  t.after(() => rmSync(home, { recursive: true, force: true }));
  const args = [...demo, '--control', '--servers', '1', '-c', join(home, 'n.conf')];
  const missing = spawnSync(process.execPath, args, { encoding: 'utf8' });
  assert.equal(missing.status, 1);
  assert.match(missing.stderr, /^tnatsd: .*n\.conf.*\n$/);
  writeFileSync(
    join(home, 'n.conf'),
    `http: -1, jetstream { store_dir: "${home}/real", streams: [{ name: S }] }`,
  );
  const child = spawn(process.execPath, args, { stdio: ['pipe', 'pipe', 'inherit'] });
  t.after(() => child.kill());
  const { control } = JSON.parse((await once(createInterface(child.stdout), 'line'))[0]);
  const post = async (path: string, body = {}) =>
    (await fetch(`${control}/${path}`, { method: 'POST', body: JSON.stringify(body) })).text();
  assert.match(await post('log'), /Server is ready/);
  assert.match(await post('listeners'), /"monitoringUrl":"http:/);
  assert.match(await post('pulling', { stream: 'S', consumer: 'c', timeout: 10 }), /no consumer c/);
  assert.deepEqual(readdirSync(home), ['n.conf']);
});
