/** deploy/tnatsd.service: as systemd-analyze sees it, and its commands under strace, because no systemd runs where tests do. */
import assert from 'node:assert/strict';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { TestContext } from 'node:test';
import { connect } from '@nats-io/transport-node';
import { temporaryFolder } from '../conformance/spawned-server.ts';
import { freePort } from '../free-port.ts';
import {
  attempt,
  childOf,
  executableFor,
  hostPlatform,
  inProject,
  run,
  start,
} from './programs.ts';

/** The unit with its paths in a folder of the test. */
function installUnit(t: TestContext) {
  const folder = temporaryFolder(t);
  const file = join(folder, 'tnatsd.service');
  const text = readFileSync(inProject('deploy/tnatsd.service'), 'utf8')
    .replaceAll('/usr/local/bin/tnatsd', executableFor(hostPlatform))
    .replace(/\/etc\/nats|\/var\/lib\/nats|\/var\/cache/g, folder);
  writeFileSync(file, text);
  const settings = (key: string) =>
    [...text.matchAll(new RegExp(`^${key}=(.*)`, 'gm'))].map(([, value = '']) => value);
  return { folder, file, settings };
}

export function checkUnitFile(t: TestContext): void {
  const { file } = installUnit(t);
  // Unknown keys are only warned of.
  const { status, stderr } = attempt(['systemd-analyze', 'verify', file]);
  assert.deepEqual([status, stderr], [0, '']);
  const report = run(['systemd-analyze', 'security', '--offline=true', '--threshold=15', file]);
  t.diagnostic(report.trim().split('\n').at(-1)!);
}

function callsOf(name: string): string[] {
  if (!name.startsWith('@')) return [name];
  const members = run(['systemd-analyze', 'syscall-filter', name]).match(/(?<=^ +)[@\w-]+$/gm);
  return (members ?? []).flatMap(callsOf);
}

function assertAllowed(trace: string, settings: (key: string) => string[]): void {
  const [allowed = [], denied = []] = settings('SystemCallFilter').map((line) =>
    line.replace('~', '').split(' ').flatMap(callsOf),
  );
  const calls = [...new Set(trace.match(/(?<=^\d+ +)\w+(?=\()/gm))];
  assert.ok(calls.includes('fdatasync'), calls.join());
  assert.deepEqual(
    calls.filter((call) => !allowed.includes(call) || denied.includes(call)),
    [],
  );
  const families = settings('RestrictAddressFamilies').flatMap((line) => line.split(' '));
  const used = trace.match(/(?<= socket\()\w+/g)!;
  assert.deepEqual(
    used.filter((family) => !families.includes(family)),
    [],
  );
}

export async function checkUnitCommands(t: TestContext): Promise<void> {
  const { folder, settings } = installUnit(t);
  const [config, trace] = [join(folder, 'nats-server.conf'), join(folder, 'trace')];
  const [port, httpPort] = [await freePort(), await freePort()];
  writeFileSync(config, `listen: "127.0.0.1:${port}", http: "127.0.0.1:${httpPort}", jetstream {}`);
  // The unit hides the home directories from the server.
  const environment = ['HOME=', ...settings('Environment')];
  const commandOf = (line = '') => ['env', '-i', ...environment, ...line.split(' ')];
  const service = start(t, ['strace', '-f', '-o', trace, ...commandOf(settings('ExecStart')[0])]);
  await service.logs(/Server is ready/);
  const pid = childOf(service.pid);
  const client = await connect({ port, reconnect: false });
  await client.request('$JS.API.STREAM.CREATE.S', '{"name":"S"}', { timeout: 20_000 });
  await client.request('S', 'hi', { timeout: 20_000 });
  await client.close();

  const script = /^\/bin\/sh -c '(.*)'$/.exec(settings('ExecStop')[0]!)![1]!.replaceAll('$$', '$');
  assert.match(run([...commandOf('/bin/sh -c'), script]), /It is safe to stop/);

  const reload = () =>
    settings('ExecReload').map((line) => run(commandOf(line.replace('$MAINPID', String(pid)))));
  reload();
  await service.logs(/Reloaded server configuration/);
  writeFileSync(config, '\nserver_name: other', { flag: 'a' });
  assert.throws(reload, /a change needs a restart/);
  writeFileSync(config, 'prot: 1');
  assert.throws(reload, /unknown field "prot"/);

  process.kill(pid, settings('KillSignal')[0]);
  await service.logs(/Entering lame duck mode/);
  assert.equal(await service.exit, 0);
  assert.ok(existsSync(join(folder, 'nats/jetstream/$G/streams/S')));
  assertAllowed(readFileSync(trace, 'utf8'), settings);
}
