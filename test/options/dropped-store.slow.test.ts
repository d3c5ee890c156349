import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { builtRoot } from '../../src/platform/test-support/built-root.ts';
import { SpawnedServer, temporaryFolder } from '../conformance/spawned-server.ts';

test('a block that drops the directory or key of a store stops the start', async (t) => {
  const folder = temporaryFolder(t);
  const file = join(folder, 'n.conf');
  const env = { TMPDIR: temporaryFolder(t) };
  const configure = (more: string): void =>
    writeFileSync(
      file,
      `listen: "127.0.0.1:-1"\njetstream { store: "${folder}", ek: k, streams: [{ name: S }] }\n${more}`,
    );
  const start = async (more: string, expected: RegExp): Promise<void> => {
    configure(more);
    const server = SpawnedServer.start(t, ['-c', file], env);
    await server.logs(expected);
    server.signal('SIGINT');
    await server.exit;
  };
  const ready = /Server is ready/;
  const refused = /drops its store_dir, although .* holds a store/;
  writeFileSync(join(folder, 's.conf'), 'jetstream { streams: [{ name: T }] }');
  await start('include "s.conf"', ready);
  await start('', ready);
  await start('jetstream: enabled', refused);
  await start('include "s.conf"', refused);
  const args = [join(builtRoot, 'bin/tnatsd.cjs'), '-t', '-c', file];
  const check = spawnSync(process.execPath, args, { encoding: 'utf8' });
  assert.match(check.stderr, refused);
  assert.equal(check.status, 1);
  await start(`jetstream { store_dir: "${folder}" }`, /\[FTL\].* drops its key/);
  await start(`jetstream { store_dir: "${folder}", key: k }`, ready);
  await start(`jetstream { store_dir: "${folder}/other" }`, ready);
});
