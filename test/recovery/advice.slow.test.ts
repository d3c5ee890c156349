/** An operator follows what the log and the doctor say about a deleted stream, and gets its messages back. */
import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { Rig } from './recovery-rig.ts';

const jetstream = 'keep_deleted: 1h';
const restored = /Restored A > S with 3 messages.*exit 0$/s;

async function withDeletedStream(rig: Rig): Promise<void> {
  await rig.client.api('STREAM.DELETE.S');
  await rig.untilLogged(/To get it back, run: tnatsd restore S/);
}

describe('advice', { concurrency: 3 }, () => {
  test('the doctor advises to restore a declared stream that was deleted', async (t) => {
    const rig = await Rig.start(t, { servers: 1, jetstream });
    const node = rig.nodes[0]!;
    await rig.fill(3);
    node.config = node.config.replace('jetstream: enabled', 'jetstream { streams: [{ name: S }] }');
    await node.reload();
    await withDeletedStream(rig);
    const doctor = () => rig.spawn(`doctor http://127.0.0.1:${node.ports.http}`).output;
    const command = await rig.cluster.until(
      'the advice',
      async () =>
        /was deleted\.\s+To get its messages back, run tnatsd (restore S),/.exec(
          await doctor(),
        )?.[1],
      60_000,
      1000,
    );
    await rig.run(command, restored);
    await rig.assertDelivers(2, 3);
    assert.doesNotMatch(await doctor(), /declared/);
  });

  for (const servers of [1, 3]) {
    test(`prev_key is called needed for as long as a kept stream needs it: ${servers}`, async (t) => {
      const rig = await Rig.start(t, { servers, jetstream: `${jetstream}\nkey: first` });
      const logWith = async (keys: string): Promise<string> => {
        await rig.restart('stop', () => {
          for (const node of rig.nodes) {
            node.config = node.config.replace(/\bkey: \w+(, prev_key: \w+)?/, keys);
            node.log.length = 0;
          }
        });
        return rig.nodes.flatMap(({ log }) => log).join('\n');
      };
      await rig.fill(3);
      await withDeletedStream(rig);
      const rotated = await logWith('key: second, prev_key: first');
      assert.match(rotated, /keep 'prev_key' while you may want to restore stream 'A > S'/);
      assert.doesNotMatch(rotated, /'prev_key' is no longer needed/);
      await rig.run('restore S', restored);
      assert.match(await logWith('key: second, prev_key: first'), /'prev_key' is no longer needed/);
      await logWith('key: second');
      await rig.assertDelivers(2, 3);
    });
  }
});
