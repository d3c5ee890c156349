import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { nodeDisk } from '../node/node-disk.ts';
import { diskOfProcess } from './disk-of-process.ts';
import { TestDirectory } from './test-directory.ts';

test('a kill while a real file is being closed does not close it a second time', async (t) => {
  const directory = new TestDirectory();
  t.after(() => directory.remove());
  const { disk, kill, operations, closeFiles } = diskOfProcess(nodeDisk);
  const file = await disk.open(join(directory.path, 'file'), 'w');
  void file.close();
  // A second close would reject, and nobody would handle that.
  kill();
  while (operations.open > 0) await setImmediate();
  await assert.doesNotReject(closeFiles);
});
