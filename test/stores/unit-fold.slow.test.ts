import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { builtRoot } from '../../src/platform/test-support/built-root.ts';
import { temporaryFolder } from '../conformance/spawned-server.ts';
import { tnatsd, visit } from './visit.ts';

const configs = {
  'tnatsd.service': 'jetstream { key: k }',
  'tnatsd@.service': 'jetstream { key: k, store_dir: $STORE_DIR }',
};

for (const [unit, config] of Object.entries(configs)) {
  test(`${unit} folds the journal after a crash`, async (t) => {
    const folder = temporaryFolder(t);
    const store = join(folder, config.includes('store_dir') ? '0' : 'nats');
    writeFileSync(join(folder, 'nats-server.conf'), config);
    const text = readFileSync(join(builtRoot, 'deploy', unit), 'utf8').replaceAll(
      '/etc/nats',
      folder,
    );
    const args = /^ExecStopPost=\S+ (.*)/m.exec(text)![1]!.split(' ');
    const env = { ...process.env, TMPDIR: folder, STORE_DIR: `"${store}"` };
    const stopPost = (): string =>
      execFileSync(process.execPath, [join(builtRoot, 'bin/tnatsd.cjs'), ...args], {
        env,
      }).toString();
    assert.match(stopPost(), /There is no journal/);
    await visit(
      { command: tnatsd, store, jetstream: 'key: k' },
      (client) => client.api('STREAM.CREATE.S', { name: 'S' }),
      'SIGKILL',
    );
    assert.match(stopPost(), /The journal was applied/);
    assert.ok(!existsSync(join(store, 'jetstream/.tnatsd')));
  });
}
