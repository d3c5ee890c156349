import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { test } from 'node:test';
import { builtRoot } from '../platform/test-support/built-root.ts';
import { journalDirectoryName } from '../store/commit/open-committer.ts';

test('tnatsd store fold tells what it did', (t) => {
  const folder = mkdtempSync(join(tmpdir(), 'tnatsd-fold-'));
  t.after(() => rmSync(folder, { recursive: true, force: true }));
  const program = join(builtRoot, 'bin/tnatsd.cjs');
  const run = (...args: string[]) =>
    spawnSync(process.execPath, [program, 'store', ...args], { encoding: 'utf8' });
  assert.match(run('fold', '-sd', folder).stderr, /no such directory/);
  mkdirSync(join(folder, 'jetstream'));
  assert.equal(run('fold', '-sd', folder).stdout, 'There is no journal.\n');
  assert.match(run('--help').stdout, /^Usage: tnatsd store fold/);
  assert.equal(run('other').status, 2);
  assert.match(run('list', `-sd=${folder}/a=b`).stderr, /no such directory: .*a=b/);
  assert.match(run('fold').stderr, /specify the store directory with -sd <dir>/);
  assert.match(run('fold', 'more', '-sd', 'x').stderr, /fold takes no arguments/);
  assert.match(run('delete', '-sd', 'x').stderr, /delete takes entries/);
  assert.match(run('detach', 'A', '-sd', 'x').stderr, /detach takes an account and a stream/);
});

test('tnatsd store lists, restores and deletes what is in quarantine', (t) => {
  const folder = mkdtempSync(join(tmpdir(), 'tnatsd-quarantine-'));
  t.after(() => rmSync(folder, { recursive: true, force: true }));
  const put = (path: string, text: string): void => {
    mkdirSync(dirname(join(folder, path)), { recursive: true });
    writeFileSync(join(folder, path), text);
  };
  const textOf = (path: string): string => readFileSync(join(folder, 'jetstream', path), 'utf8');
  const run = (command: string, ...args: string[]): string => {
    const words = [join(builtRoot, 'bin/tnatsd.cjs'), 'store', command, '-sd', folder, ...args];
    const { status, stdout, stderr } = spawnSync(process.execPath, words, { encoding: 'utf8' });
    return status === 0 ? stdout : `failed: ${stderr}`;
  };
  const listed = (): string[][] =>
    run('list')
      .trim()
      .split('\n')
      .slice(1)
      .map((line) => line.split(/ {2,}/));
  const [damaged, stream, raft] = ['A/streams/D', 'strays/1/A/streams/S', 'strays/1/SYS/_js_/G'];
  const consumer = 'strays/2/A/streams/S/obs/C';
  assert.match(run('list'), /^failed: .*no such directory/);
  for (const path of [
    `${damaged}/1.blk`,
    `${stream}/meta.inf`,
    `${raft}/msgs/1.blk`,
    `${consumer}/meta.inf`,
  ])
    put(`jetstream.quarantine/${path}`, 'kept');
  mkdirSync(join(folder, 'jetstream'));
  assert.deepEqual(listed(), [
    ['damaged', '4 B', damaged],
    ['stream', '4 B', stream],
    ['raft', '4 B', raft],
    ['consumer', '4 B', consumer],
  ]);

  assert.match(run('restore', raft), /^failed: .*only streams and consumers/);
  assert.match(run('restore', consumer), /^failed: .*the consumer's stream S is not in the store/);
  put('jetstream/A/streams/S/meta.inf', 'empty');
  assert.match(run('restore', stream), /^failed: .*exists: use --replace/);
  mkdirSync(join(folder, 'jetstream', journalDirectoryName));
  assert.match(run('restore', '--replace', stream), /^failed: .*store fold/);
  rmSync(join(folder, 'jetstream', journalDirectoryName), { recursive: true });
  const [, replaced] = /^Restored to .*\n.* in quarantine as (.+)\n/.exec(
    run('restore', '--replace', stream),
  )!;
  assert.ok(run('list').includes(`  ${replaced}\n`));
  assert.match(run('restore', consumer), /^Restored to .*\n$/);
  for (const id of [stream, consumer]) assert.match(run('restore', id), /^An earlier command has/);
  assert.match(run('restore', 'strays/3/A/streams/S'), /^failed: .*not in quarantine/);
  put('jetstream/A/streams/KV_B/meta.inf', 'bucket');
  assert.match(run('detach', 'A', 'B'), /^Stream 'A > KV_B' now belongs to no cluster/);
  assert.deepEqual(
    ['meta.inf', 'obs/C/meta.inf', 'owner.tnatsd'].map((name) => textOf(`A/streams/S/${name}`)),
    ['kept', 'kept', '{\t"checksum":\t"3ef15f79","detached":true}'],
  );

  for (const outside of ['../jetstream', 'strays', ''])
    assert.match(run('delete', outside), /^failed: .*not in quarantine/);
  assert.match(run('detach', 'A', 'T'), /^failed: .*no such stream/);
  const left = listed();
  assert.deepEqual(
    left.map(([kind]) => kind),
    ['damaged', 'raft', 'stream'],
  );
  run('delete', ...left.map(([, , id]) => id!));
  assert.equal(run('list'), 'Nothing is in quarantine.\n');
  assert.deepEqual(readdirSync(join(folder, 'jetstream.quarantine')), []);
});
