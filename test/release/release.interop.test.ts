/** Builds what `npm run release` builds for Linux, and uses it. .ci/full then plays conformance tests on the executable. */
import assert from 'node:assert/strict';
import { readdirSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, describe, test } from 'node:test';
import { nodeMachine } from '../../src/platform/machine.ts';
import { temporaryFolder } from '../conformance/spawned-server.ts';
import { unpackImage } from './container.ts';
import { checkDemo } from './demo-checks.ts';
import { checkDataVolume, checkDefaultStart, checkEmulated } from './image-checks.ts';
import { checkPod } from './pod-checks.ts';
import { attempt, executableFor, hostPlatform, inProject, run } from './programs.ts';
import { checkUnitCommands, checkUnitFile } from './unit-checks.ts';

const release = [process.execPath, inProject('scripts/release.mjs')];
const executable = executableFor(hostPlatform);
run([...release, 'image']);

test('an unknown target is refused, with the list of targets', () => {
  const { status, stderr } = attempt([...release, 'linux']);
  assert.equal(status, 1);
  assert.match(stderr, /no target "linux".*linux-x64/s);
});

describe('the executable', () => {
  test('has less than 100 MB', () => {
    for (const platform of ['linux-x64', 'linux-arm64'])
      assert.ok(statSync(executableFor(platform)).size < 100e6);
  });

  test('brings its code cache, and writes one only for other flags of Node', (t) => {
    const cachesAfter = (env: object) => {
      const folder = temporaryFolder(t);
      run([executable, '-v'], { env: { ...env, XDG_CACHE_HOME: folder } });
      return readdirSync(folder);
    };
    assert.deepEqual(cachesAfter({}), []);
    assert.deepEqual(cachesAfter({ NODE_OPTIONS: '--max-old-space-size=500' }), ['tnatsd']);
  });

  test('runs V8 with its own flags', (t) => {
    const file = join(temporaryFolder(t), 'ask.cjs');
    writeFileSync(file, 'console.log(process.execArgv.join())');
    const env = { NODE_OPTIONS: `--require ${file}` };
    assert.match(run([executable, '-v'], { env }), /--invocation-count-for-turbofan=30000/);
  });

  test('leaves the limit of its heap to the kernel, whatever Node takes for the memory', (t) => {
    const file = join(temporaryFolder(t), 'ask.cjs');
    writeFileSync(file, 'console.log(require("v8").getHeapStatistics().heap_size_limit)');
    const printed = run([executable, '-v'], { env: { NODE_OPTIONS: `--require ${file}` } });
    assert.ok(Number.parseInt(printed, 10) > nodeMachine.memoryBytes(), printed);
  });

  test('starts the demo, however it is called', checkDemo);

  test('knows time zones and Unicode, whatever the language of its user', (t) => {
    const file = join(temporaryFolder(t), 'ask.cjs');
    writeFileSync(
      file,
      `console.log(
      new Intl.DateTimeFormat('en-US', { timeZone: 'Asia/Kathmandu', hourCycle: 'h23', timeStyle: 'short' }).format(1e12),
      String(new Date(1e12)).slice(16, 21), Intl.supportedValuesOf('timeZone').length > 400, /\\p{Nd}/u.test('٣'),
      new URL('ws://ü.example').host, new TextDecoder('utf-8', { fatal: true }).decode(Buffer.from('ß')))`,
    );
    const env = { LC_ALL: 'de_DE.UTF-8', TZ: 'Europe/Berlin', NODE_OPTIONS: `--require ${file}` };
    assert.match(run([executable, '-v'], { env }), /^07:31 03:46 true true xn--tda.example ß\n/);
  });
});

describe('the systemd unit', () => {
  test('is valid and hardened', checkUnitFile);
  test('starts, reloads and stops the server within its filters', checkUnitCommands);
});

describe('the image', () => {
  const amd64 = unpackImage({ after }, 'amd64');
  const arm64 = unpackImage({ after }, 'arm64');
  const own = process.arch === 'x64' ? amd64 : arm64;

  test('has less than 60 MB', () => {
    for (const { compressedBytes } of [amd64, arm64]) assert.ok(compressedBytes < 60e6);
  });
  test('runs as user 1000 on a read-only root, without a cluster port', (t) =>
    checkDefaultStart(t, own));
  test('keeps messages in /data when it is killed', (t) => checkDataVolume(t, own));
  test('answers the probes, the reloader and the stop of a pod', (t) => checkPod(t, own));
  test('stores a message on arm64', (t) => checkEmulated(t, arm64, 'qemu-aarch64'));
});
