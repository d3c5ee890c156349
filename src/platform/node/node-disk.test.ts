import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { test } from 'node:test';
import { fileErrorText } from '../../base/error-text.ts';
import type { FileHandle } from '../disk.ts';
import { nodeDisk } from './node-disk.ts';

test('the error of a read names the file', { skip: process.platform === 'win32' }, async (t) => {
  const path = tmpdir();
  const handle = await nodeDisk.open(path, 'r');
  t.after(() => handle.close());
  await assert.rejects(handle.read(Buffer.alloc(1), 0, 1, 0), {
    code: 'EISDIR',
    path,
    message: `EISDIR: illegal operation on a directory, read '${path}'`,
  });
});

test('the errors of writes and syncs name the file only to operators', {
  skip: process.platform !== 'linux',
}, async (t) => {
  const path = '/dev/full';
  const handle = await nodeDisk.open(path, 'r+');
  t.after(() => handle.close());
  const bytes = Buffer.alloc(1);
  const named = (error: Error) => {
    assert.doesNotMatch(error.message, /full'/, 'clients get this text');
    assert.match(fileErrorText(error), /^E[A-Z]+: .* '\/dev\/full'$/);
    return true;
  };
  await assert.rejects(handle.write(bytes, 0, 1, 0), named);
  await assert.rejects(handle.writev([bytes, bytes], 0), named);
  assert.throws(() => handle.writeNow?.(bytes, 0), named);
  await assert.rejects(handle.datasync(), named);
  await assert.rejects(handle.sync(), named);
  await assert.rejects(handle.truncate(0), named);
});

test('many files at once are written, synced and read by the threads for files', async (t) => {
  const folder = mkdtempSync(`${tmpdir()}/node-disk-`);
  t.after(() => rmSync(folder, { recursive: true }));
  const bytes = Buffer.from([...Array(256).keys()]);
  let inLine = 0;
  const use = async (_: unknown, i: number) => {
    const handle = await nodeDisk.open(`${folder}/${i}`, 'w+');
    const read = Buffer.alloc(300);
    assert.equal(await handle.write(bytes, i, 256 - i, 1), 256 - i);
    assert.equal(await handle.read(read, 3, 290, 0), 257 - i);
    assert.deepEqual(read.subarray(4, 260 - i), bytes.subarray(i));
    const synced = handle.datasyncInLine!()?.then(() => inLine++);
    // The descriptor stays open for the sync.
    await Promise.all([handle.close(), handle.close(), synced]);
    await assert.rejects(handle.write(bytes, 0, 1, 0), { code: 'EBADF' });
    await assert.rejects(nodeDisk.open(`${folder}/missing`, 'r'), { code: 'ENOENT' });
  };
  while (inLine < 200) await Promise.all(Array.from({ length: 100 }, use));
});

test('the thread for the journal writes a note only after a write that has succeeded', async (t) => {
  const folder = mkdtempSync(`${tmpdir()}/node-disk-`);
  const journal = await nodeDisk.open(`${folder}/journal`, 'w');
  const witness = await nodeDisk.open(`${folder}/witness`, 'w');
  const readOnly = await nodeDisk.open(`${folder}/witness`, 'r');
  t.after(async () => {
    for (const handle of [journal, witness, readOnly]) await handle.close();
    rmSync(folder, { recursive: true });
  });
  const content = (name: string) => [...nodeDisk.readFileSync(`${folder}/${name}`)];
  const write = (to: FileHandle, byte: number, { descriptor }: FileHandle) =>
    to.writeAndNote!([Buffer.of(byte), Buffer.of(255)], 1, {
      descriptor: descriptor!,
      bytes: Buffer.of(byte),
    });

  let first: Promise<void> | undefined;
  while ((first = write(journal, 200, witness)) === undefined) await journal.size();
  // A second store of this process does not wait behind the first one.
  assert.equal(write(journal, 1, witness), undefined);
  await first;
  assert.deepEqual([content('journal'), content('witness')], [[0, 200, 255], [200]]);

  await assert.rejects(write(readOnly, 201, witness)!, { path: `${folder}/witness` });
  await write(journal, 202, readOnly);
  assert.deepEqual([content('journal'), content('witness')], [[0, 202, 255], [200]]);
});
