/** Streams that write many times the size of a small real file system. Mounting it needs root on Linux. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { test } from 'node:test';
import { Rig } from './recovery-rig.ts';

const skip = spawnSync('unshare', ['--mount', 'true']).status !== 0;
const jetstream = 'max_file_store: 100MB';

for (const [servers, diskMiB, putMiB, valueBytes] of [
  [1, 96, 160, 4000],
  [3, 160, 200, 16_000],
] as const) {
  test(`a small, busy bucket with ${servers} replicas does not fill its disk`, {
    skip,
  }, async (t) => {
    const rig = await Rig.start(t, { servers, jetstream, disksMiB: Array(servers).fill(diskMiB) });
    const limits = { max_msgs_per_subject: 1, max_bytes: 10 << 20, num_replicas: servers };
    await rig.client.api('STREAM.CREATE.S', { name: 'S', subjects: ['k.>'], ...limits });
    await rig.info();
    const value = randomBytes(valueBytes);
    const count = Math.floor((putMiB * 2 ** 20) / valueBytes);
    // Every block gets a key that stays.
    const lastingEvery = Math.floor(2 ** 20 / valueBytes);
    let next = 0;
    const publish = async (): Promise<void> => {
      while (next < count) {
        const i = next++;
        const key = i % lastingEvery === 0 ? `k.order.${i}` : `k.device.${i % 50}`;
        await rig.client.store(key, value, { timeoutMs: 30_000 });
      }
    };
    await Promise.all(Array.from({ length: 100 }, publish));
    assert.equal((await rig.info()).state.messages, 50 + Math.ceil(count / lastingEvery));
  });
}
