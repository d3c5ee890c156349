/** A SUBSCRIBE with many filters, or many retained messages: how much of the work is done in one turn. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { retainedPerPiece } from '../../../src/mqtt/inbound/publisher.ts';
import { Router } from '../../../src/mqtt/inbound/router.ts';
import { MqttSubscriptions } from '../../../src/mqtt/outbound/mqtt-subscriptions.ts';
import { SubjectTree } from '../../../src/mqtt/stored/subject-tree.ts';
import { countCalls } from '../count-calls.ts';
import { LoneServer, opened } from './lone-server.ts';
import { TimedDevice } from './timed-device.ts';

async function retaining(count: number) {
  const server = await LoneServer.start(opened('mqtt'));
  const device = await TimedDevice.connect(server);
  for (let i = 0; i < count; i++) device.publish(`r/${i}/v`, 'x', 0, { retain: true });
  device.publish('r/last/n0', 'found', 1, { retain: true });
  await server.runUntil(() => device.heard('puback').length > 0);
  return { server, device, time: server.cluster.platform.time };
}

const payloadsOf = (device: TimedDevice) => device.heard().map(({ payload }) => `${payload}`);

test('many filters are opened and looked up in pieces', async (t) => {
  const { server, device, time } = await retaining(10);
  const opens = countCalls(t, time, MqttSubscriptions, 'open');
  const walks = countCalls(t, time, SubjectTree, 'matching');
  const subscriptions = Array.from({ length: 3000 }, (_, i) => ({
    topic: `r/+/n${2999 - i}`,
    qos: 0 as const,
  }));
  device.send({ cmd: 'subscribe', messageId: 9999, subscriptions });
  await server.run(1000);
  assert.deepEqual(device.heard('suback')[0]?.granted, Array(3000).fill(0));
  assert.deepEqual(payloadsOf(device), ['found']);
  assert.ok(opens.most <= 1024, `${opens.most} opened in one turn`);
  assert.deepEqual(walks, { all: 3000, most: 16 });
});

test('a filter that few retained messages match pauses among the others', async (t) => {
  const { server, device, time } = await retaining(7000);
  const { matching } = SubjectTree.prototype;
  const turns = t.mock.method(time, 'turn');
  let turnsOfWalk = 0;
  t.mock.method(SubjectTree.prototype, 'matching', function* (this: SubjectTree, filter: string) {
    const before = turns.mock.callCount();
    yield* matching.call(this, filter);
    turnsOfWalk = turns.mock.callCount() - before;
  });
  device.subscribe('r/+/n0');
  await server.run(1000);
  assert.deepEqual(payloadsOf(device), ['found']);
  assert.ok(turnsOfWalk >= 3, `${turnsOfWalk} turns`);
});

test('a burst of retained messages is taken in pieces, and in its order', async (t) => {
  const { server, device, time } = await retaining(0);
  server.cluster.platform.network.link.chunked = false;
  const retained = countCalls(t, time, Router, 'retain');
  for (let i = 0; i < 2000; i++) device.publish('r/same', `${i}`, 1, { retain: true });
  await server.runUntil(() => device.heard('puback').length === 2001);
  assert.ok(retained.most <= 2 * retainedPerPiece, `${retained.most} in one turn`);
  device.subscribe('r/same');
  await server.run(1000);
  assert.deepEqual(payloadsOf(device), ['1999']);
});
