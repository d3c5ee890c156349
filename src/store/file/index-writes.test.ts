/** Many stores whose index.db is due at the same moment. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { storeSizes } from '../sizes.ts';
import { bench, msg, openBench, runUntil } from '../test-support/store-testing.ts';
import { indexWritesMax } from './index-writes.ts';
import { Maintenance } from './maintenance.ts';

test('only a few are written at a time, and all within seconds', async (t) => {
  const one = bench(1);
  const { platform } = one;
  const sleep = (ms: number) =>
    platform.time.runUntil(
      new Promise<void>((resolve) => platform.timers.after(ms, resolve)),
      2 * ms,
    );
  const open = (name: string) => {
    const path = `$G/streams/${name}`;
    return openBench({ ...one, parts: { ...one.parts, name, path, directory: `/js/${path}` } });
  };
  const names = Array.from({ length: 10 * indexWritesMax }, (_, i) => `S${i}`);
  const stores = await runUntil(platform, Promise.all(names.map(open)));
  await sleep(storeSizes.indexDelayMs);
  const { saveState } = Maintenance.prototype;
  let [running, most, written] = [0, 0, 0];
  t.mock.method(Maintenance.prototype, 'saveState', async function (this: Maintenance) {
    most = Math.max(most, ++running);
    await saveState.call(this);
    running--;
    written++;
  });
  for (const store of stores) store.stage(msg('a'));
  await sleep(5000);
  assert.deepEqual({ most, written }, { most: indexWritesMax, written: names.length });
});
