/** Where the store is without `store_dir`. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { chooseDefaultStore } from '../../src/platform/files/store-volume.ts';
import { builtRoot } from '../../src/platform/test-support/built-root.ts';
import { SpawnedServer, temporaryFolder } from '../conformance/spawned-server.ts';
import { StoreClient } from '../stores/store-client.ts';

function machine(t: TestContext) {
  const folder = temporaryFolder(t);
  const env = { HOME: join(folder, 'home'), TMPDIR: join(folder, 'tmp'), XDG_STATE_HOME: '' };
  for (const one of [env.HOME, env.TMPDIR]) mkdirSync(one);
  return { env, old: `${env.TMPDIR}/nats/jetstream`, state: `${env.HOME}/.local/state/tnatsd/` };
}

/** Starts a server, stores a message, and returns its sequence. */
async function storeOne(t: TestContext, env: Record<string, string>, flags: string[] = []) {
  const server = SpawnedServer.start(t, ['-js', '-a', '127.0.0.1', '-p', '-1', ...flags], env);
  const client = await StoreClient.connect(await server.port());
  await client.api('STREAM.CREATE.S', { name: 'S' });
  const { seq } = JSON.parse((await client.ask('S', 'x')).payload);
  await client.end();
  server.signal('SIGINT');
  await server.exit;
  return seq;
}

test('the default store outlives the folder for temporary files', async (t) => {
  const { env } = machine(t);
  const file = join(env.TMPDIR, 'n.conf');
  writeFileSync(file, 'jetstream {}');
  execFileSync(process.execPath, [join(builtRoot, 'bin/tnatsd.cjs'), '-t', '-c', file], {
    env,
    stdio: 'pipe',
  });
  assert.equal(existsSync(`${env.HOME}/.local`), false);
  assert.equal(await storeOne(t, env), 1);
  rmSync(env.TMPDIR, { recursive: true });
  assert.equal(await storeOne(t, env), 2);
});

test('a store in the folder for temporary files stays in use', async (t) => {
  const { env } = machine(t);
  assert.equal(await storeOne(t, env, ['-sd', `${env.TMPDIR}/nats`]), 1);
  assert.equal(await storeOne(t, env), 2);
  assert.equal(existsSync(`${env.HOME}/.local`), false);
});

test('the store that has data is chosen, and of two the lasting one', (t) => {
  const { env, old, state } = machine(t);
  const chosen = () => chooseDefaultStore(old, '', env);
  const lasting = chosen();
  assert.ok(lasting.startsWith(state), lasting);
  for (const store of [old, lasting]) mkdirSync(`${store}/.tnatsd.lock`, { recursive: true });
  assert.equal(chosen(), lasting);
  mkdirSync(`${old}/A`);
  assert.equal(chosen(), old);
  mkdirSync(`${lasting}/A`);
  assert.equal(chosen(), lasting);
});

test('each TMPDIR has its own store, and one that lasts keeps it', (t) => {
  const { env, old } = machine(t);
  const chosen = (TMPDIR: string, more = {}) =>
    chooseDefaultStore(`${TMPDIR}/nats/jetstream`, '', { ...env, TMPDIR, ...more });
  assert.notEqual(chosen(`${env.TMPDIR}/a`), chosen(`${env.TMPDIR}/b`));
  assert.equal(chosen('/var/lib/none'), '/var/lib/none/nats/jetstream');
  assert.ok(chosen(env.TMPDIR, { XDG_STATE_HOME: env.HOME }).startsWith(`${env.HOME}/tnatsd/`));
  for (const homeless of [
    { HOME: '' },
    { HOME: `${env.HOME}/none` },
    { XDG_STATE_HOME: '/dev/null' },
  ])
    assert.equal(chosen(env.TMPDIR, homeless), old);
  assert.deepEqual(readdirSync(env.HOME), []);
});
