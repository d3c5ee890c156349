import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { existsSync, mkdirSync, readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { builtRoot } from '../../src/platform/test-support/built-root.ts';
import { freePort } from '../free-port.ts';
import { temporaryFolder } from './spawned-server.ts';

/*
 * `tnatsd -t` says what a start would say, and `nats-server -t` what nats-server says: it looks at the file alone.
 */

const tls = join(builtRoot, 'test/fixtures/tls');

/** Runs one of our programs to its end; a server that starts is stopped then. */
async function run(t: TestContext, program: string, args: readonly string[], env = {}) {
  const child = spawn(process.execPath, [join(builtRoot, 'bin', `${program}.cjs`), ...args], {
    env: { ...process.env, ...env },
    stdio: ['ignore', 'ignore', 'pipe'],
  });
  t.after(() => void child.kill('SIGKILL'));
  let stderr = '';
  child.stderr.on('data', (data) => {
    stderr += data;
    if (stderr.includes('Server is ready')) child.kill('SIGKILL');
  });
  const code = await new Promise<number | null>((resolve) => child.on('close', resolve));
  return { code, stderr };
}

/** Files that are read without an error, and what ends a start with them. */
function refused(dir: string, port: number): Record<string, [text: string, problem: string]> {
  const pair = `cert_file: "${tls}/server.pem", key_file: "${tls}/server-key.pem"`;
  const store = `jetstream { store_dir: "${dir}/store", max_file_store: 1GB, max_memory_store: 1MB }`;
  const user = 'users: [ { user: a, password: b } ]';
  return {
    'a port that cannot be': ['port: 70000', 'address 70000: invalid port'],
    'a monitoring port that cannot be': ['http: 70000', 'address 70000: invalid port'],
    'two listeners on a port': [
      `listen: "127.0.0.1:${port}", http: "127.0.0.1:${port}"`,
      'has the same port',
    ],
    'HTTPS without certificate': ['https: -1', 'TLS cert and key required for HTTPS'],
    'a WebSocket without TLS': ['websocket { port: -1 }', 'websocket requires TLS configuration'],
    'ciphers that are not here': [
      `tls { ${pair}, cipher_suites: ["TLS_RSA_WITH_RC4_128_SHA"], allow_insecure_cipher_suites: true }`,
      'none of the cipher suites is available in this runtime',
    ],
    'a system account that is missing': [
      `accounts { A { ${user} } }, system_account: B`,
      'error resolving system account: account missing',
    ],
    'a user that is missing': ['no_auth_user: x', 'users/nkeys are not defined'],
    'JetStream in a cluster without routes': [
      `${store}, server_name: a, cluster { name: c, port: -1 }`,
      'JetStream cluster requires configured routes',
    ],
    'an option that protects and is not there yet': [
      'jetstream { tpm { keys_file: a, encryption_password: b } }',
      'option "tpm" (jetstream)',
    ],
    'a store that is a file': [
      `jetstream { store_dir: "${process.execPath}" }`,
      'storage directory is not a directory',
    ],
    'an account that gets more than there is': [
      `${store}, accounts { A { jetstream { max_file: 5GB }, ${user} } }`,
      'insufficient storage resources available',
    ],
    'JetStream for the system account': [
      `${store}, accounts { A { jetstream: enabled, ${user} } }, system_account: A`,
      'Not allowed to enable JetStream on the system account',
    ],
    'a pid file without folder': [`pid_file: "${dir}/none/pid"`, 'Could not write pidfile'],
    'a log file without folder': [`log_file: "${dir}/none/log"`, 'error opening file'],
  };
}

test('tnatsd -t refuses what a start refuses, with the same words, and changes nothing', async (t) => {
  const base = temporaryFolder(t);
  const port = await freePort();
  const names = Object.keys(refused(base, port));
  const judge = async (name: string): Promise<void> => {
    const dir = join(base, String(names.indexOf(name)));
    const file = join(dir, 'server.conf');
    const [text, problem] = refused(dir, port)[name] ?? ['', ''];
    mkdirSync(dir);
    writeFileSync(file, text);
    const checked = await run(t, 'tnatsd', ['-t', '-c', file, '-a', '127.0.0.1']);
    assert.equal(checked.code, 1, `${name}: ${checked.stderr}`);
    assert.ok(checked.stderr.includes(problem), `${name}: ${checked.stderr}`);
    assert.deepEqual(readdirSync(dir), ['server.conf'], name);
    const started = await run(t, 'tnatsd', ['-c', file, '-a', '127.0.0.1']);
    assert.equal(started.code, 1, `${name}: ${started.stderr}`);
    assert.ok(started.stderr.includes(problem), `${name}: ${started.stderr}`);
  };
  const waiting = [...names];
  const lane = async (): Promise<void> => {
    for (let name = waiting.pop(); name !== undefined; name = waiting.pop()) await judge(name);
  };
  await Promise.all([lane(), lane()]);
  const file = join(base, 'server.conf');
  writeFileSync(file, 'port: 70000');
  const { code, stderr } = await run(t, 'nats-server', ['-t', '-c', file]);
  assert.match(stderr, /^nats-server: configuration file \S+ is valid \(sha256:\w+\)\n$/);
  assert.equal(code, 0);
});

test('tnatsd -t judges the file alone where nothing can be written', async (t) => {
  const dir = temporaryFolder(t);
  const file = join(dir, 'server.conf');
  writeFileSync(file, 'port: -1');
  const { code, stderr } = await run(t, 'tnatsd', ['-t', '-c', file], {
    TMPDIR: join(dir, 'none'),
  });
  assert.match(
    stderr,
    /^tnatsd: warning: the startup check was skipped.*\n.* is valid \(sha256:\w+\)\n$/,
  );
  assert.equal(code, 0);
});

test('tnatsd -t takes no port and no store, and writes nothing', async (t) => {
  const dir = temporaryFolder(t);
  const file = join(dir, 'server.conf');
  const port = await freePort();
  mkdirSync(join(dir, 'run'));
  const text = `listen: "127.0.0.1:${port}", jetstream { store_dir: "${dir}/store" }
    pid_file: "${dir}/run/pid", ports_file_dir: "${dir}/run", log_file: "${dir}/run/log"
    leafnodes { remotes: [ { url: "nats://127.0.0.1:${await freePort()}" } ] }`;
  writeFileSync(file, text);
  const server = spawn(process.execPath, [join(builtRoot, 'bin/tnatsd.cjs'), '-c', file]);
  t.after(() => void server.kill('SIGKILL'));
  const log = join(dir, 'run/log');
  while (!existsSync(log) || !existsSync(join(dir, 'run/pid'))) {
    await new Promise((resolve) => setTimeout(resolve, 20));
  }
  const checked = await run(t, 'tnatsd', ['-t', '-c', file]);
  assert.match(checked.stderr, /^tnatsd: configuration file \S+ is valid \(sha256:\w+\)\n$/);
  assert.equal(checked.code, 0);
});
