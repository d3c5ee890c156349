import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ApiWorld } from '../../src/jetstream/test-support/api-world.ts';

test('a stream that cannot write its last messages keeps nothing else from closing', () =>
  new ApiWorld(3).run(async (world) => {
    for (const name of ['S1', 'S2']) {
      await world.ask(`STREAM.CREATE.${name}`, { name, subjects: [name] });
      await world.publish(name);
    }
    const { disk } = world.platform;
    disk.fail('write', 'EIO', { path: '.journal', times: 1 });
    world.client.publish('S1', Buffer.from('lost'));
    await world.js.close();
    await world.start();
    for (const name of ['S1', 'S2']) {
      const { state } = await world.ask(`STREAM.INFO.${name}`);
      assert.equal(state?.messages, 1, name);
    }
  }));
