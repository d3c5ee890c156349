import assert from 'node:assert/strict';
import { test } from 'node:test';
import { storeSizes } from '../../store/sizes.ts';
import { withSizes } from '../../store/test-support/shrink-sizes.ts';
import { ApiWorld, storeDirectory } from '../test-support/api-world.ts';

const scale = 512;
const sizes = Object.fromEntries(
  (['blockBytes', 'deadBytes', 'deadBytesBehind', 'compactBytesMin'] as const).map((name) => [
    name,
    storeSizes[name] / scale,
  ]),
);
const count = 1000;

for (const origin of [{ mirror: { name: 'O' } }, { sources: [{ name: 'O' }] }])
  test(`a stream with ${Object.keys(origin)} waits while its compaction is behind`, () =>
    withSizes(sizes, () =>
      new ApiWorld().run(async (world) => {
        const { disk } = world.platform;
        const rename = disk.rename.bind(disk);
        let isHanging = true;
        disk.rename = async (from, to) => {
          while (isHanging && to.endsWith('.blk')) await world.sleep(100);
          return rename(from, to);
        };
        const folder = `${storeDirectory}/A/streams/COPY/msgs`;
        const assertBound = async (): Promise<void> => {
          const blocks = disk.namesSync(folder).filter((name) => name.endsWith('.blk'));
          const bytes = blocks.reduce(
            (sum, name) => sum + disk.readFileSync(`${folder}/${name}`).length,
            0,
          );
          const live = world.account.streams.get('COPY')!.store.state().bytes;
          assert.ok(bytes <= 3 * live + (64 << 20) / scale, `${bytes} bytes for ${live}`);
        };
        await world.ask('STREAM.CREATE.O', { name: 'O', subjects: ['o.*'] });
        await world.ask('STREAM.CREATE.COPY', { name: 'COPY', max_msgs_per_subject: 1, ...origin });
        // Each block keeps a small message, so only compaction frees it.
        for (let i = 1; i <= count; i++)
          await (i % 10 === 0 ? world.publish(`o.${i}`) : world.publish('o.hot', 'x'.repeat(1000)));
        await world.sleep(30_000);
        await assertBound();
        // It has received all messages, but its values are old.
        const { mirror } = world.account.streams.get('COPY')!;
        if ('mirror' in origin) assert.equal(mirror!.servesOrigin, false);

        isHanging = false;
        await world.sleep(30_000);
        const { state } = await world.ask('STREAM.INFO.COPY');
        assert.deepEqual([state?.last_seq, state?.messages], [count, count / 10 + 1]);
        if ('mirror' in origin) assert.equal(mirror!.servesOrigin, true);
        await assertBound();
      }),
    ));
