/** A push consumer gets another subject while many messages await their acknowledgement. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { RedeliveryQueue } from '../../src/jetstream/consumer/state/redelivery-queue.ts';
import { ApiWorld } from '../../src/jetstream/test-support/api-world.ts';
import { countCalls } from './count-calls.ts';

const total = 20_000;

test('they are queued in pieces, and all come again before a new message', (t) =>
  new ApiWorld().run(async (world) => {
    const { client } = world;
    const setSubject = (deliver_subject: string) =>
      world.ask('CONSUMER.CREATE.S.c', {
        stream_name: 'S',
        config: { durable_name: 'c', ack_policy: 'explicit', max_ack_pending: -1, deliver_subject },
      });
    await world.ask('STREAM.CREATE.S', { name: 'S', subjects: ['s'], storage: 'memory' });
    for (let n = 1; n < total; n++) client.publish('s', Buffer.from(`${n}`));
    await world.publish('s', `${total}`);
    const old = client.subscribe('old', () => {});
    await setSubject('old');
    await world.sleep(1000);
    client.unsubscribe(old);
    await world.sleep(100);
    await world.publish('s', `${total + 1}`);
    const got: number[] = [];
    client.subscribe('new', (_subject, _reply, _header, body) => void got.push(Number(`${body}`)));
    const queued = countCalls(t, world.platform.time, RedeliveryQueue, 'add');
    await setSubject('new');
    await world.sleep(1000);
    assert.deepEqual([got.length, got.findIndex((n, i) => n !== i + 1)], [total + 1, -1]);
    assert.ok(queued.all === total && queued.most <= 2 * 4096, JSON.stringify(queued));
  }));
