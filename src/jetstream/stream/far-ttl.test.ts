import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ApiWorld } from '../test-support/api-world.ts';

test('a message that is to stay for centuries stays', () =>
  new ApiWorld().run(async (world) => {
    await world.ask('STREAM.CREATE.S', { name: 'S', subjects: ['s.*'], allow_msg_ttl: true });
    for (const ttl of ['99999999999', '9000000000', '2500000h', '1s']) {
      await world.publish('s.a', 'x', `Nats-TTL: ${ttl}`);
    }
    await world.sleep(5000);
    assert.equal((await world.ask('STREAM.INFO.S')).state?.messages, 3);
  }));
