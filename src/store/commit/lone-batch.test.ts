/** A small batch is synced on the main thread only if no other client is active. The simulated disk has no such writes. */
import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { nodePlatform } from '../../platform/node/node.ts';
import { StagedWrites } from '../raft/staged-writes.ts';
import { Journal } from './journal.ts';
import { openCommitter } from './open-committer.ts';

test('responses of other servers do not count as other clients', async (t) => {
  const directory = mkdtempSync(join(tmpdir(), 'tnatsd-lone-'));
  const { disk, clock, timers, scheduler } = nodePlatform();
  let reads = 0;
  const committer = await openCommitter({
    disk,
    clock,
    timers,
    directory,
    scheduler: { ...scheduler, reads: () => reads },
    mode: 'always',
    syncIntervalMs: 0,
  });
  t.after(() => committer.close().finally(() => rmSync(directory, { recursive: true })));
  const writes = new StagedWrites(committer, timers);
  const { mock } = t.mock.method(Journal.prototype, 'appendNow');
  const isAloneAfter = async (responsesOfEachRead: number[]) => {
    for (const responses of responsesOfEachRead) {
      reads++;
      for (let i = 0; i < responses; i++) committer.ignoreRead!();
    }
    mock.resetCalls();
    writes.add((batch) => batch.replace('file', Buffer.from('x')));
    await new Promise<void>((resolve) => writes.whenStored(resolve));
    return mock.callCount() === 1;
  };
  assert.equal(await isAloneAfter([0]), true);
  assert.equal(await isAloneAfter([1, 1, 0]), true);
  assert.equal(await isAloneAfter([1, 1, 0, 0]), false);
  assert.equal(await isAloneAfter([2, 0, 0]), false);
  assert.equal(await isAloneAfter([1]), false);
});
