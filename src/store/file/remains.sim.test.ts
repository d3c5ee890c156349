/** An erasure either has its full effect or reports the error, and is completed later in spite of errors and crashes. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SimRandom } from '../../platform/sim/sim-random.ts';
import { isCompressedBlock } from '../format/block-compression.ts';
import type { StreamStore } from '../stream-store.ts';
import { Rig } from '../test-support/overlap/rigs.ts';
import { plainConfig } from '../test-support/plain-config.ts';
import { withSizes } from '../test-support/shrink-sizes.ts';
import { into, msg, RecordingListener } from '../test-support/store-testing.ts';
import { decompressBlock } from '../test-support/whole-blocks.ts';

const sizes = { blockBytes: 1500, indexedBytesMin: 1 };
const kinds = {
  'a plain block': { compression: 'none', size: 100 },
  'a compressed block': { compression: 's2', size: 100 },
  'a compressed block with no other message': { compression: 's2', size: 1400 },
} as const;
type Kind = (typeof kinds)[keyof typeof kinds];

/** Message 2 is the secret one. */
async function filled({ compression, size }: Kind) {
  const rig = new Rig('file', { ...plainConfig, compression }, new SimRandom(2));
  const until = <T>(work: Promise<T>): Promise<T> => rig.platform.time.runUntil(work);
  const open = (): Promise<StreamStore> => until(rig.open(new RecordingListener()));
  const store = await open();
  for (let n = 1; n <= 14; n++)
    store.stage(msg(n === 2 ? 'secret' : 'plain', `${n === 2 ? 'secret' : n}`.padEnd(size)));
  await until(store.settled());
  await until(rig.compact());
  await rig.platform.time.run(1000);
  assert.equal(filesWithSecret(rig).length, 2);
  return { rig, store, until, open, ...rig.platform };
}

function filesWithSecret({ platform: { disk } }: Rig): string[] {
  return disk.filesBelow('/js/A').filter((name) => {
    const bytes = disk.readFileSync(name);
    const isPacked = name.endsWith('.blk') && isCompressedBlock(bytes);
    return (
      name.endsWith('.new') ||
      (/\/\d+\./.test(name) && (isPacked ? decompressBlock(bytes, 1e6) : bytes).includes('secret'))
    );
  });
}

for (const [name, kind] of Object.entries(kinds)) {
  test(`the disk fails from each step of an erasure on, in ${name}`, () =>
    withSizes(sizes, async () => {
      let reported = 0;
      for (let step = 0, isReached = true; isReached; step++) {
        const { rig, store, until, disk, time } = await filled(kind);
        let steps = 0;
        disk.check = (_operation, path) => {
          if (path.includes('/msgs') && steps++ >= step)
            throw Object.assign(new Error('EIO'), { code: 'EIO' });
        };
        store.stageRemove(2, 'delete', true);
        const error = await until(
          store.settled().then(
            () => store.erasureError?.(2),
            (thrown) => thrown,
          ),
        );
        isReached = steps > step;
        disk.check = () => {};
        if (error !== undefined) reported++;
        else assert.deepEqual(filesWithSecret(rig), [], `at the response, step ${step}`);
        await time.run(5000);
        const isRefused = error !== undefined && store.read(2, into) !== 'none';
        if (!isRefused) assert.deepEqual(filesWithSecret(rig), [], `step ${step}`);
        await until(rig.close());
        assert.equal(rig.files.hasJournal, false);
      }
      assert.ok(reported > 1);
    }));

  test(`the power fails at each step of an erasure, in ${name}`, () =>
    withSizes(sizes, async () => {
      for (let step = 0, isConfirmed = false; !isConfirmed; step++) {
        const { rig, store, open, disk, time } = await filled(kind);
        let isDone = false;
        store.stageRemove(2, 'delete', true);
        store.settled().then(
          () => (isDone = true),
          () => {},
        );
        for (let n = 0; n < step; n++) await time.step(time.monotonicMs() + 100);
        isConfirmed = isDone;
        rig.kill();
        disk.crash();
        const { msgs } = (await open()).state();
        if (isConfirmed || msgs !== 14)
          assert.deepEqual([msgs, filesWithSecret(rig)], [13, []], `step ${step}`);
      }
    }));
}

test('a message in the last block of a full disk is erased when there is room again', (t) =>
  withSizes(sizes, async () => {
    const { rig, store, until, disk, time } = await filled(kinds['a plain block']);
    store.stageRemove(2, 'delete', true);
    const sequence = store.stage(msg('plain', 'secret'));
    await time.run(1000);
    disk.fail('write', 'ENOSPC', { path: '.new', times: 1e9 });
    const full = t.mock.getter(rig['committer'], 'refusal', () => new Error('ENOSPC'));
    store.stageRemove(sequence, 'delete', true);
    await until(store.settled());
    assert.match(String(store.erasureError?.(sequence)), /ENOSPC/);
    disk.clearFaults();
    full.mock.restore();
    await time.run(10_000);
    assert.deepEqual(filesWithSecret(rig), []);
  }));
