import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ApiWorld } from '../test-support/api-world.ts';
import { RetryPace } from './retry-pace.ts';

test('sources that are due at the same time ask in turns', (t) =>
  new ApiWorld().run(async (world) => {
    const sources = Array.from({ length: 20 }, (_, i) => ({ name: `O${i}` }));
    for (const { name } of sources) {
      await world.ask(`STREAM.CREATE.${name}`, { name, subjects: [name] });
      await world.publish(name);
    }
    const { time } = world.platform;
    t.mock.method(RetryPace.prototype, 'delayMs', () => 100);
    const turns = t.mock.method(time, 'turn');
    const askedInTurn: number[] = [];
    t.mock.method(RetryPace.prototype, 'asked', () => askedInTurn.push(turns.mock.callCount()));
    await world.ask('STREAM.CREATE.ALL', { name: 'ALL', sources });
    await world.sleep(1000);
    assert.equal((await world.ask('STREAM.INFO.ALL')).state?.messages, sources.length);
    assert.equal(new Set(askedInTurn).size, sources.length);
  }));
