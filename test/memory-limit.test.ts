import assert from 'node:assert/strict';
import { mkdirSync, mkdtempDisposableSync, writeFileSync } from 'node:fs';
import os, { tmpdir, totalmem } from 'node:os';
import { dirname, join } from 'node:path';
import { test } from 'node:test';
import { memoryLimit } from '../bin/memory-limit.mjs';
import { nodeMachine } from '../src/platform/machine.ts';

const mib = 2 ** 20;

function limitWith(groups: string, files: Record<string, number | string>): number {
  using root = mkdtempDisposableSync(join(tmpdir(), 'tnatsd-groups-'));
  const write = (path: string, text: number | string): void => {
    mkdirSync(dirname(join(root.path, path)), { recursive: true });
    writeFileSync(join(root.path, path), `${text}\n`);
  };
  write('proc/self/cgroup', groups);
  for (const [path, value] of Object.entries(files)) write(`sys/fs/cgroup/${path}`, value);
  return memoryLimit(root.path);
}

test('the smallest limit of the control group and of its parents counts', () => {
  const unit = '0::/a.slice/b.service';
  const files = { 'a.slice/memory.max': 512 * mib, 'a.slice/b.service/memory.max': 'max' };
  assert.equal(limitWith(unit, files), 512 * mib);
  assert.equal(
    limitWith(unit, { ...files, 'a.slice/b.service/memory.high': 300 * mib }),
    300 * mib,
  );
  assert.equal(limitWith('0::/', { 'memory.max': 256 * mib }), 256 * mib);
});

test('version 1: the hard limit counts, also in a container that sees only its own group', () => {
  const groups = '5:cpu,cpuacct:/\n4:memory:/docker/abc\n0::/';
  const files = {
    'memory/memory.limit_in_bytes': 400 * mib,
    'memory/memory.soft_limit_in_bytes': 128 * mib,
  };
  assert.equal(limitWith(groups, files), 400 * mib);
});

test('without a limit, and without control groups, it is the memory of the machine', () => {
  assert.equal(limitWith('0::/', { 'memory.max': 'max' }), totalmem());
  assert.equal(limitWith('4:memory:/', { 'memory/memory.limit_in_bytes': 2 ** 63 }), totalmem());
  assert.equal(memoryLimit('/nowhere'), totalmem());
});

test('the server reads the limit again only after ten seconds', (t) => {
  let nowMs = 1e9;
  t.mock.method(performance, 'now', () => nowMs);
  const before = nodeMachine.memoryBytes();
  t.mock.method(os, 'totalmem', () => mib);
  assert.equal(nodeMachine.memoryBytes(), before);
  nowMs += 10_000;
  assert.equal(nodeMachine.memoryBytes(), mib);
});
