import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { projectRoot } from '../../src/base/test-support/project-root.ts';
import { temporaryFolder } from '../conformance/spawned-server.ts';

test('the image opens the cluster port for --routes with a login, and for nothing else', (t) => {
  const folder = temporaryFolder(t);
  writeFileSync(join(folder, 'nats-server'), '#!/bin/sh\necho "$@"\n', { mode: 0o755 });
  const script = join(projectRoot, 'deploy/image/docker-entrypoint.sh');
  const env = { PATH: `${folder}:${process.env.PATH}` };
  const added = (command: string): string =>
    execFileSync('sh', [script, ...command.split(' ')], { env, encoding: 'utf8' })
      .replace(command, '')
      .trim();
  const opened = '--cluster nats://u:p@0.0.0.0:6222';
  assert.equal(added('--routes=nats-route://u:p@main:6222 -DV'), opened);
  assert.equal(added('-js --routes nats://u:p@a:6222,nats://v:q@b:6222'), opened);
  for (const command of [
    '-js',
    '--routes nats://main:6222',
    '--cluster nats://u:p@0.0.0.0:7000 --routes nats://u:p@main:7000',
    '-c own.conf --routes nats://u:p@main:6222',
  ])
    assert.equal(added(command), '', command);
});
