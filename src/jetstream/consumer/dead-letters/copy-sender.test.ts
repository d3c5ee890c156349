import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { StreamMembership } from '../../stream/stream-context.ts';
import { ConsumerWorld } from '../../test-support/consumer-world.ts';
import { CopySender } from './copy-sender.ts';

/** The stream has message 1, and the sender is asked for a copy of message 2. No stream takes dead letters. */
async function askedForMissing(isReplica: boolean) {
  const world = new ConsumerWorld();
  const stream = await world.openStream();
  await world.store('a');
  const consumer = await world.consumer();
  const events: string[] = [];
  const replica = isReplica ? ({} as StreamMembership) : undefined;
  const { host, account, name, retention } = consumer;
  const view = {
    host,
    account,
    name,
    retention,
    stream: Object.create(stream, { replica: { value: replica } }),
  };
  const sender = new CopySender(view, {
    onEnded: (sequence, how) => events.push(`${sequence} ended: ${how}`),
    onFailed: (sequence, error) => events.push(`${sequence} failed: ${error}`),
  });
  sender.add(2, { reason: 'term', deliveries: 1, detail: '', resets: 0 });
  await world.settle(10);
  return { world, events };
}

test('a message that the replica on this server does not have yet is not taken for gone', async () => {
  const { world, events } = await askedForMissing(true);
  assert.deepEqual(events.splice(0), [
    '2 failed: the stream replica on this server does not have the message yet',
  ]);
  await world.store('b');
  await world.settle(1000);
  // This time the message was read, and only the target is missing.
  assert.match(events.join('\n'), /^2 failed: no stream responds on \S+$/);
});

test('a message that a stream without replicas does not have is gone', async () => {
  const { events } = await askedForMissing(false);
  assert.deepEqual(events, ['2 ended: gone']);
});
