/** Which message ids a stream still knows after a restart, and where it has them from. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { BlockReads } from '../../store/file/block-reads.ts';
import { ApiWorld } from '../test-support/api-world.ts';

const file = '/store/A/streams/S/msgids.db';
const one = 'Nats-Msg-Id: one';
const two = 'Nats-Msg-Id: two';

async function fill(world: ApiWorld): Promise<void> {
  await world.ask('STREAM.CREATE.S', { name: 'S', subjects: ['s.*'] });
  await world.publish('s.a', 'x', one);
  await world.publish('s.a', 'x', two);
  await world.publish('s.a');
  // No message tells of the first id any more.
  await world.ask('STREAM.MSG.DELETE.S', { seq: 1, no_erase: true });
}

test('after a clean stop ids come from a file, and no message is read for them', () =>
  new ApiWorld().run(async (world) => {
    await fill(world);
    await world.restart();
    assert.equal((await world.publish('s.a', 'x', one)).duplicate, true);
    assert.equal((await world.publish('s.a', 'x', two)).seq, 2);
  }));

test('the id of an erased message finds duplicates until the stop, and is not written', () =>
  new ApiWorld().run(async (world) => {
    await fill(world);
    await world.ask('STREAM.MSG.DELETE.S', { seq: 2 });
    assert.equal((await world.publish('s.a', 'x', two)).duplicate, true);
    await world.restart();
    assert.ok(!world.platform.disk.readFileSync(file).includes('two'));
    assert.equal((await world.publish('s.a', 'x', one)).duplicate, true);
  }));

test('what came after the file was written is read from messages', () =>
  new ApiWorld().run(async (world) => {
    await fill(world);
    await world.restart();
    await world.publish('s.a', 'x', 'Nats-Msg-Id: three');
    await world.crash();
    assert.equal((await world.publish('s.a', 'x', 'Nats-Msg-Id: three')).duplicate, true);
    assert.equal((await world.publish('s.a', 'x', two)).duplicate, true);
  }));

test('a damaged file is passed over', () =>
  new ApiWorld().run(async (world) => {
    await fill(world);
    await world.js.close();
    const { disk } = world.platform;
    disk.flipBit(file, 8 * disk.readFileSync(file).indexOf('one'));
    await world.start();
    assert.equal((await world.publish('s.a', 'x', two)).duplicate, true);
    assert.equal((await world.publish('s.a', 'x', one)).seq, 4);
  }));

test('after a crash only messages from the first one with an id on are read again', (t) =>
  new ApiWorld().run(async (world) => {
    await world.ask('STREAM.CREATE.S', { name: 'S', subjects: ['s.*'] });
    for (let i = 0; i < 50; i++) await world.publish('s.a', 'x', i % 2 ? 'Other: 1' : undefined);
    await world.publish('s.a', 'x', `Other: 1\r\n${one}`);
    await world.publish('s.a');
    const reads = t.mock.method(BlockReads.prototype, 'readNext');
    await world.crash();
    assert.equal(reads.mock.callCount(), 2);
    assert.equal((await world.publish('s.a', 'x', one)).seq, 51);
  }));
