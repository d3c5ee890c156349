import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Clock } from '../clock.ts';
import type { Disk } from '../disk.ts';
import { DiskWatch } from './disk-watch.ts';

async function watched() {
  const time = { ms: 1000 };
  const failSyncs: (() => void)[] = [];
  const file = {
    writev: async () => 1,
    writeNow: () => 1,
    datasync: () => new Promise((_, reject) => failSyncs.push(reject)),
  };
  const disk = { openDurable: async () => file } as unknown as Disk;
  const watch = new DiskWatch(disk, { monotonicMs: () => time.ms } as Clock);
  return { time, failSyncs, watch, handle: await watch.disk.openDurable!('file') };
}

test('a disk hangs while its oldest sync lasts too long, and a pause of the process does not count', async () => {
  const { time, failSyncs, watch, handle } = await watched();
  const sync = handle.datasync();
  time.ms += 60_000;
  assert.equal(watch.tick(6000), false);
  void handle.datasync();
  assert.equal(watch.tick(6000), true);
  failSyncs[0]!();
  await assert.rejects(sync);
  assert.equal(watch.tick(1), false);
});

test('the main thread syncs only within a rapid series', async () => {
  const { time, handle } = await watched();
  const blockingOf100 = async (gapMs: number): Promise<number> => {
    let count = 0;
    for (let n = 0; n < 100; n++) {
      time.ms += gapMs;
      if (handle.writeNow!(Buffer.of(1), 0) === 1) count++;
      else await handle.writev([], 0);
    }
    return count;
  };
  assert.equal(await blockingOf100(1), 84);
  assert.equal(await blockingOf100(10), 0);
});
