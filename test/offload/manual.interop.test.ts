/** The local trial of the manual, on free ports and with the SeaweedFS that is installed already. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { temporaryFolder } from '../conformance/spawned-server.ts';
import { blocksOf, commandsOf, offloadPage, read } from '../documents/blocks.ts';
import { freePort } from '../free-port.ts';
import { portFlags, removeSockets, weed } from './seaweedfs.ts';

test(`the local trial of ${offloadPage}`, async (t) => {
  const folder = temporaryFolder(t);
  const port = await freePort();
  const clientPort = await freePort();
  const ports = await portFlags(port);
  t.after(() => removeSockets(ports));
  const onFreePort = (text: string): string =>
    text.replace(':8333', `:${port}`).replace(':4222', `:${clientPort}`);
  writeFileSync(join(folder, 'trial.conf'), onFreePort(blocksOf(offloadPage, 'conf')[0]!.text));
  symlinkSync(join(weed, '../..'), join(folder, 'seaweedfs'));

  const [install = '', ...commands] = commandsOf(offloadPage).map(({ text }) => text);
  const version = /seaweedfs=(\S+)$/.exec(install)?.[1];
  assert.ok(read('.ci/install').includes(`install_from_conda seaweedfs seaweedfs ${version}\n`));
  assert.match(commands[0]!, /^AWS_ACCESS_KEY_ID=\S+ AWS_SECRET_ACCESS_KEY=.* -ip.bind=127.0.0.1 /);
  const script = [
    'set -e',
    // SeaweedFS takes long to stop by itself.
    "trap 'kill -9 $(jobs -p); wait' EXIT",
    `tnatsd() { exec "${process.execPath}" "${join(__PROJECT_ROOT__, 'bin/tnatsd.cjs')}" "$@"; }`,
    'sleep() { for _ in $(seq 600); do grep -qs "Server is ready" tnatsd.log && return; command sleep 0.1; done; }',
    ...commands.map((line) => onFreePort(line).replace(' -s3 ', ` -s3 ${ports.join(' ')} `)),
    'for _ in $(seq 120); do [ "$(du -sm store/jetstream/*/ | cut -f1)" -lt 10 ] && echo "the store is small" && break; command sleep 1; done',
    'nats stream get LOGS 1 | grep -a Item',
  ].join('\n');
  const env = {
    PATH: `${join(__PROJECT_ROOT__, '.cache/go-bin')}:${process.env.PATH}`,
    NATS_URL: `127.0.0.1:${clientPort}`,
    HOME: folder,
    TMPDIR: folder,
  };
  const shell = spawn('bash', ['-c', script], { cwd: folder, env });
  let output = '';
  for (const stream of [shell.stdout, shell.stderr]) stream.on('data', (text) => (output += text));
  const [code] = await once(shell, 'close');
  assert.match(output, /the store is small\nItem: LOGS#1 /);
  assert.equal(code, 0, output);
});
