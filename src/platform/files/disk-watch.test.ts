import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Disk } from '../disk.ts';
import { DiskWatch } from './disk-watch.ts';

test('a disk hangs while its oldest sync lasts too long', async () => {
  const failSyncs: (() => void)[] = [];
  const file = { datasync: () => new Promise((_, reject) => failSyncs.push(reject)) };
  const watch = new DiskWatch({ openDurable: async () => file } as unknown as Disk);
  const handle = await watch.disk.openDurable!('file');
  const sync = handle.datasync();
  assert.equal(watch.tick(6000), false);
  void handle.datasync();
  assert.equal(watch.tick(6000), true);
  failSyncs[0]!();
  await assert.rejects(sync);
  assert.equal(watch.tick(1), false);
});
