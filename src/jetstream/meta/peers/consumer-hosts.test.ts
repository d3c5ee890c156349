import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ConsumerAssignment, StreamAssignment } from '../group/assignment.ts';
import type { Planner } from '../place/place-group.ts';
import { regroupConsumer } from './regroup.ts';
import { replaceInConsumer } from './replace-peers.ts';

/** The stream runs on a, b and c, and was to move to three servers that have been removed from the cluster. */
const stream = {
  kind: 'stream',
  config: { num_replicas: 3, retention: 'limits' },
  group: { name: 'S', peers: ['a', 'b', 'c'], desired: { peers: ['x', 'y', 'z'], move: true } },
} as unknown as StreamAssignment;
const consumer = {
  kind: 'consumer',
  config: { durable_name: 'C', num_replicas: 1 },
  group: { name: 'C', peers: ['a'], store: 'file' },
} as unknown as ConsumerAssignment;
const planner: Planner = {
  members: ['a', 'b', 'c'],
  clusterName: 'C',
  random: { below: (n) => n - 1 },
  uniqueTag: '',
  maxHaAssets: 0,
  peer: () => undefined,
  isOnline: (id) => planner.members.includes(id),
  isCaughtUp: () => true,
  loadOf: () => ({ streams: 0, ha: 0, leaders: 0, file: 0, memory: 0 }),
  consumersOf: () => [consumer],
  newId: () => 'id',
  now: () => '2026-01-01T00:00:00Z',
};

test('a consumer is scaled up on the servers of its stream if the targets of a move were removed', () => {
  const config = { ...consumer.config, num_replicas: 3 };
  const { desired } = regroupConsumer(planner, stream, consumer, config);
  assert.deepEqual(desired?.peers.toSorted(), ['a', 'b', 'c']);
});

test('a peer of that consumer is replaced by one of those servers too', () => {
  const replaced = replaceInConsumer(planner, stream, consumer, 'a', 'evacuate');
  assert.match(replaced?.group.desired?.peers.join() ?? '', /^[bc]$/);
});
