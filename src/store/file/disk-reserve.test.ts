import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Disk } from '../../platform/disk.ts';
import { DiskReserve } from './disk-reserve.ts';

test('reserves that are written at once share their memory', async () => {
  const written: Buffer[] = [];
  const disk = {
    stat: async () => undefined,
    writeFile: async (_path: string, bytes: Buffer) => void written.push(bytes),
  } as unknown as Disk;
  const sizes = Array.from({ length: 50 }, (_, i) => 4_000_000 + i);
  await Promise.all(
    sizes.map((size) => new DiskReserve({ disk, directory: `/${size}` }).keep(size)),
  );
  assert.deepEqual(
    written.map(({ length }) => length),
    sizes,
  );
  assert.equal(new Set(written.map(({ buffer }) => buffer)).size, 1);
});
