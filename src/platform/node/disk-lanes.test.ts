/** A FIFO without a writer stands in for a disk that hangs: opening it blocks a thread. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { closeSync, mkdtempSync, openSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { test } from 'node:test';
import { replaceFile } from '../files/replace-file.ts';
import { lookUp } from '../sockets/look-up.ts';
import { within } from '../waits.ts';
import { nodeDisk } from './node-disk.ts';
import { nodeTimers } from './node-timers.ts';

test('a disk that hangs leaves threads for names, signatures and the JWTs of accounts', async (t) => {
  if (process.platform === 'win32') return t.skip('Windows has no FIFOs');
  const folder = mkdtempSync(`${tmpdir()}/tnatsd-`);
  const [fifo, jwt] = [`${folder}/fifo`, `${folder}/account.jwt`];
  execFileSync('mkfifo', [fifo]);
  const hanging = Array.from({ length: 300 }, () => nodeDisk.open(fifo, 'r'));
  t.after(async () => {
    const writer = openSync(fifo, 'r+');
    for (const handle of await Promise.all(hanging)) await handle.close();
    closeSync(writer);
    rmSync(folder, { recursive: true });
  });
  const logIn = async (): Promise<string> => {
    await lookUp('localhost');
    await crypto.subtle.generateKey('Ed25519', false, ['sign', 'verify']);
    await replaceFile(nodeDisk.forLogins!, jwt, Buffer.from('claims'), 0o600);
    return (await nodeDisk.forLogins!.readFile(jwt)).toString();
  };
  assert.equal(await within(nodeTimers, 20_000, logIn()), 'claims');
});

test('a call whose arguments Node refuses gives its thread back', async () => {
  const refused = Array.from({ length: 300 }, () =>
    assert.rejects(nodeDisk.unlink('no\0name'), { code: 'ERR_INVALID_ARG_VALUE' }),
  );
  const synced = Promise.all(refused).then(() => nodeDisk.syncDirectory(tmpdir()));
  assert.notEqual(await within(nodeTimers, 20_000, synced), undefined);
});
