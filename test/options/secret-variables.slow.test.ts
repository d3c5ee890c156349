/** Secrets that come from the environment. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import * as fc from '../../src/base/test-support/fast-check.ts';
import { defaultOptions } from '../../src/options/default-options.ts';
import { processConfigFile } from '../../src/options/process-config.ts';
import { memoryIo } from '../../src/options/test-support/memory-io.ts';
import type { Options } from '../../src/options/types.ts';
import { builtRoot } from '../../src/platform/test-support/built-root.ts';
import { SpawnedServer, temporaryFolder } from '../conformance/spawned-server.ts';
import { StoreClient } from '../stores/store-client.ts';

function read(text: string, env: Record<string, string>): Options {
  const options = defaultOptions();
  processConfigFile('n.conf', memoryIo({ 'n.conf': text }, env), options);
  return options;
}

const warningsOf = (text: string, V: string): string =>
  read(text, { V, W: '$V' }).slips?.join() ?? '';
const isKeptPlace = (place: string): boolean =>
  /^jetstream \{ (key|ek|prev_key):|old_keys/.test(place);

/** The warning for a key that data may be encrypted with, and the error for every other secret. */
function complaintOf(place: string, V: string): string {
  if (isKeptPlace(place)) return warningsOf(place, V);
  try {
    read(place, { V, W: '$V' });
  } catch (error) {
    return (error as Error).message;
  }
  return 'accepted';
}

const offload = (more: string): string =>
  `jetstream { offload { endpoint: "http://127.0.0.1:1", path_style: true, bucket: logs, access_key: a, secret_key: s, ${more} } }`;
const login = 'authorization { user: u, password: $V }';

const places = [
  login,
  'authorization { token: $V }',
  'authorization { token: $W }',
  'X: $V\nauthorization { token: $X }',
  'authorization { user: $V, password: p }',
  'authorization { users: [{ user: u, pass: $V }] }',
  'accounts { A { users: [{ user: u, password: $V }] } }',
  ...['cluster', 'gateway', 'leafnodes', 'websocket', 'mqtt'].map(
    (block) => `${block} { ${login} }`,
  ),
  'websocket { authorization { token: $V } }',
  'leafnodes { authorization { users: [{ user: u, password: $V }] } }',
  ...['key', 'ek', 'prev_key'].map((key) => `jetstream { ${key}: $V }`),
  ...['key: $V', 'old_keys: $V', 'old_keys: [a, $V]'].map(offload),
];
/** An empty value is an error here. */
const requiredPlaces = [
  offload('secret_key: $V'),
  offload('access_key: $V'),
  'leafnodes { remotes: [{ url: "ws://127.0.0.1:1", proxy { url: "http://127.0.0.1:1", username: u, password: $V } }] }',
];

test('every secret is checked for being cut, changed or empty', () => {
  for (const place of [...places, ...requiredPlaces]) {
    for (const content of ['Xk;Lq=1', 'Xk #Lq', 'Xk,', "Xk'", 'Xk\nLq=1', '"Xk"#Lq', 'Lq;pk=Xk']) {
      assert.match(complaintOf(place, content), /uses only a part of the variable \$V/, place);
      assert.doesNotMatch(complaintOf(place, content), /Xk|Lq/);
    }
    assert.match(complaintOf(place, 'Xk\\x41'), /uses a changed form/, place);
    assert.match(warningsOf(place, 'null'), /placeholder/, place);
    for (const whole of ['XkLq', 'XkLq\n', '"XkLq"', "'XkLq'"])
      assert.equal(warningsOf(place, whole), '', place);
  }
  for (const place of places) {
    for (const empty of ['', '""']) assert.match(warningsOf(place, empty), /is empty/, place);
  }
  for (const place of requiredPlaces) assert.throws(() => warningsOf(place, ''), place);
  for (const place of ['cluster { routes: [$V] }', 'leafnodes { remotes: [{ url: $V }] }'])
    assert.match(complaintOf(place, 'nats://u:12;b@127.0.0.1:1'), /only a part/, place);
  assert.match(warningsOf('server_name: $V', 'a;b=1'), /only a part/);
  assert.match(warningsOf('jetstream { key: null }', ''), /placeholder/);
  assert.match(warningsOf('jetstream { key: "$V" }', 'Xk'), /name of a variable/);
});

test('any text is used whole, warned of or refused, and is never shown', async () => {
  const pieces = [...';,\'"\\$#{}[]()=: \n/-.', 'QZ', 'QZ', 'QZ', '777', 'include '];
  const texts = fc.array(fc.constantFrom(...pieces), { maxLength: 7 }).map((all) => all.join(''));
  const files = fc.constantFrom('jetstream { key: $V }', 'X: $MY_KEY\njetstream { key: $X }');
  const property = fc.property(texts, files, (V, file) => {
    let options: Options;
    try {
      options = read(file, { V, MY_KEY: V });
    } catch (error) {
      return assert.doesNotMatch((error as Error).message, /Q|777/);
    }
    assert.doesNotMatch(options.slips?.join() ?? '', /Q|777/);
    const isQuoted = /^\s*["'(].*["')]\s*$/s.test(V);
    if (options.slips === undefined && !isQuoted) assert.equal(options.jetstream.key, V.trimEnd());
  });
  await fc.assert(property, { numRuns: 5000 });
});

test('a check, a start and a reload warn, and a store moves from a shortened key to the whole one', async (t) => {
  const folder = temporaryFolder(t);
  const file = join(folder, 'n.conf');
  const env = { OLD: 'Xk;p7=Lq', NEW: '"Xk;p7=Lq"' };
  const keys = ['key: Xk', 'key: $OLD', 'key: $NEW, prev_key: $OLD', 'key: $NEW'];
  for (const [index, key] of keys.entries()) {
    writeFileSync(file, `listen: "127.0.0.1:-1"\njetstream { store_dir: "${folder}", ${key} }`);
    const args = [join(builtRoot, 'bin/tnatsd.cjs'), '-t', '-c', file, '--auth', ''];
    const check = spawnSync(process.execPath, args, {
      env: { ...process.env, ...env },
      encoding: 'utf8',
    });
    assert.equal(check.status, 0);
    assert.match(check.stderr, /"--auth" is empty/);
    const server = SpawnedServer.start(t, ['-c', file], env);
    const client = await StoreClient.connect(await server.port());
    if (index === 0) await client.api('STREAM.CREATE.S', { name: 'S' });
    assert.equal(JSON.parse((await client.ask('S', 'x')).payload).seq, index + 1);
    await client.end();
    server.signal('SIGHUP');
    await server.logs('Reloaded server configuration');
    server.signal('SIGINT');
    await server.exit;
    const said = check.stderr + server.stderr;
    assert.equal(
      said.match(/only a part of the variable/g)?.length,
      key.includes('$OLD') ? 3 : undefined,
    );
    assert.doesNotMatch(said, /p7=Lq/);
  }
});

test('a shortened key encrypts no new store, and replaces no other key', async (t) => {
  const folder = temporaryFolder(t);
  const file = join(folder, 'n.conf');
  const env = { KEY: 'Xk;p7=Lq' };
  const configure = (keys: string): void =>
    writeFileSync(
      file,
      `listen: "127.0.0.1:-1"\njetstream { store_dir: "${folder}", streams: [{ name: S }], ${keys} }`,
    );
  const assertRefused = async (keys: string): Promise<void> => {
    configure(keys);
    const refusal = /(\[FTL\].*|tnatsd: )"key" .* only a part of the variable \$KEY/;
    const args = [join(builtRoot, 'bin/tnatsd.cjs'), '-t', '-c', file];
    const check = spawnSync(process.execPath, args, {
      env: { ...process.env, ...env },
      encoding: 'utf8',
    });
    assert.match(check.stderr, refusal);
    const server = SpawnedServer.start(t, ['-c', file], env);
    await server.logs(refusal);
    assert.deepEqual([check.status, await server.exit], [1, 1]);
  };
  await assertRefused('key: $KEY');
  configure('key: other');
  const server = SpawnedServer.start(t, ['-c', file]);
  await server.ready();
  server.signal('SIGINT');
  await server.exit;
  await assertRefused('key: $KEY, prev_key: other');
});
