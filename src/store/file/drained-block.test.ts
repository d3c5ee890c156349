import assert from 'node:assert/strict';
import { test } from 'node:test';
import { plainConfig } from '../test-support/plain-config.ts';
import { withSizes } from '../test-support/shrink-sizes.ts';
import { contentOf, StoreWorld, write } from '../test-support/store-world.ts';

test('a last block that loses all its messages keeps its tombstones for an older block', () =>
  withSizes({ drainedBlockBytes: 100 }, () => {
    const world = new StoreWorld();
    return world.now(async () => {
      await world.start();
      const store = await world.stream('S');
      await store.updateConfig({ ...plainConfig, retention: 'workqueue' });
      // The fifth message begins the second block.
      await write(store, 'one', 'two', 'three', 'four', 'five');
      for (const sequence of [2, 5]) {
        assert.ok(store.stageRemove(sequence, 'ack'));
        // Waiting with `settled` would stage something more, and then the block stays anyway.
        await world.sleep(200);
      }
      await world.restart('killed');
      const reopened = await world.stream('S');
      assert.equal(await contentOf(reopened), 'one three four');
      assert.equal(reopened.state().lastSequence, 5);
    });
  }));
