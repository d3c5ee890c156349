/** Buffers that go out together, on a disk that takes only a part of most writes. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { simPlatform } from '../../platform/sim/sim.ts';
import { writeParts } from './write-all.ts';

const target = { buffer: Buffer.alloc(128), headroom: 0, capacity: 64 };

test('parts lie one behind the other, however much a write takes', async () => {
  for (let seed = 1; seed <= 40; seed++) {
    const { disk, time, random } = simPlatform(seed, target);
    disk.shortWrites = 0.7;
    const parts = Array.from({ length: random.between(1, 600) }, (_, i) =>
      Buffer.alloc(random.between(1, seed % 2 === 0 ? 500 : 10), `${i} `),
    );
    await time.runUntil(
      (async () => {
        const handle = await disk.open('/file', 'w+');
        await writeParts(handle, parts, 3);
        const expected = Buffer.concat([Buffer.alloc(3), ...parts]);
        assert.deepEqual(await disk.readFile('/file'), expected);
      })(),
    );
  }
});
