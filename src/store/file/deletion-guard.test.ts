/** Each case plants a bug that would destroy messages. It must be reported, and a restart must find all of them. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SequenceSet } from '../format/sequence-set.ts';
import type { RecordingListener } from '../test-support/store-testing.ts';
import { contentOf, StoreWorld, write } from '../test-support/store-world.ts';
import type { StoreAssembly } from './assemble-store.ts';
import type { Block } from './block.ts';

type Sabotage = (parts: StoreAssembly, second: Block) => unknown;

const sabotages: Record<string, Sabotage> = {
  'the blocks that stay have all messages of the stream': ({ life }, block) => {
    block.removeThrough(block.lastSequence, block.msgs, block.bytes);
    life.onEmptied(block);
  },
  'a deleted block has no message of the stream': ({ core, life }, block) => {
    core.msgs -= block.msgs;
    block.msgs = 0;
    life.onEmptied(block);
  },
  'a deleted block has left the stream': ({ core, remover }, block) =>
    remover.add(core.newBlock(block.number, 0)),
  'a block has a sequence for each of its messages': ({ maintenance }, block) => {
    (block.deleted = new SequenceSet()).add(block.firstSequence + 1);
    return assert.rejects(maintenance.rewrite(block));
  },
  'a rewritten block keeps all its messages': ({ maintenance }, block) => {
    const compaction = maintenance['compaction'];
    const keeps = compaction['keeps'].bind(compaction);
    let count = 0;
    compaction['keeps'] = (...record) => ++count !== 2 && keeps(...record);
    return assert.rejects(maintenance.rewrite(block));
  },
};

for (const [rule, sabotage] of Object.entries(sabotages)) {
  for (const end of ['well', 'killed'] as const) {
    test(`a failed assertion keeps the block: ${rule} (${end})`, () => {
      const world = new StoreWorld();
      return world.now(async () => {
        const texts = 'a b c d e f g h i j'.split(' ');
        await world.start();
        const store = await world.stream('S');
        await write(store, ...texts);
        const parts = store['parts'];
        await sabotage(parts, parts.core.blocks[1]!);
        await parts.gone.beforeGap();
        await write(store, 'k');
        await parts.remover.idle();
        if (end === 'well') await store.close();
        await world.restart(end);
        assert.equal(await contentOf(await world.stream('S')), `${texts.join(' ')} k`);
        const { damage } = parts.core.listener as RecordingListener;
        assert.deepEqual(
          damage.map(({ what }) => what.split('.')[0]),
          [`assertion failed: ${rule}`],
        );
      });
    });
  }
}
