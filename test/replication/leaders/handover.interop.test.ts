/** A consumer with a waiting pull request changes its leader in a cluster with a nats-server. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { buildRelease, hasHistory } from '../../earlier-release.ts';
import { ProcessJsCluster } from '../harness/process-js-cluster.ts';
import { addConsumer, settled } from '../steps/peers-world.ts';

const kinds = ['tnatsd', 'tnatsd', 'nats-server'] as const;

test('a client is told to ask again when its consumer has moved to nats-server', async (t) => {
  const own = (index: number): string => `server_tags: [n${index + 1}]`;
  const cluster = await ProcessJsCluster.prepare(t, kinds, { own });
  await cluster.startAll();
  await cluster.ready();
  const client = await cluster.connect(cluster.node('n2'));
  await client.api('STREAM.CREATE.S', { name: 'S', placement: { tags: ['n1'] } });
  await addConsumer(client, 'S', { durable_name: 'P', ack_wait: 600e9 });
  await client.store('S', 'before');
  const responses = client.collect('pulled');
  client.publish('$JS.API.CONSUMER.MSG.NEXT.S.P', { batch: 3 }, {}, 'pulled');
  await cluster.until('the first message', () => responses.length === 1);

  await client.api('STREAM.UPDATE.S', { name: 'S', placement: { tags: ['n3'] } });
  await settled(cluster, 'S', ['n3']);
  await settled(cluster, 'S.P', ['n3']);
  await cluster.until('the status', () => responses.length > 1);
  assert.match(responses[1]!.header, /409 Leadership Change/);

  // At the end of the move, the only replica leaves its Raft group. It has no responders for that moment.
  const ack = await cluster.until('the stream', () => client.ask('S', 'after'));
  assert.equal(ack.seq, 2);
  const next = await cluster.until('the consumer', async () => (await client.fetch('S', 'P'))[0]);
  assert.equal(`${next.payload}`, 'after');
});

test('beside a nats-server, this version and the previous release hand a pull request to each other', {
  skip: !hasHistory,
}, async (t) => {
  const cluster = await ProcessJsCluster.prepare(t, kinds);
  cluster.node('n1').under = buildRelease();
  await cluster.startAll();
  await cluster.ready();
  const client = await cluster.connect(cluster.node('n2'));
  await client.api('STREAM.CREATE.S', { name: 'S', num_replicas: 3 });
  await addConsumer(client, 'S', { durable_name: 'P', ack_wait: 600e9 });
  const lead = (preferred: string) =>
    cluster.until(`${preferred} as the leader`, async () => {
      if ((await cluster.leaderOf('S', 'P')).name === preferred) return true;
      await client.tryApi('CONSUMER.LEADER.STEPDOWN.S.P', { placement: { preferred } });
      return false;
    });
  await lead('n1');
  await settled(cluster, 'S.P', ['n1', 'n2', 'n3']);
  const responses = client.collect('pulled');
  client.publish('$JS.API.CONSUMER.MSG.NEXT.S.P', { batch: 3, expires: 600e9 }, {}, 'pulled');
  for (const [i, leader] of ['n1', 'n2', 'n1'].entries()) {
    await lead(leader);
    await client.store('S', leader);
    await cluster.until('a response', () => responses.length > i);
    // A leader hands over no request while a delivery is not committed.
    await settled(cluster, 'S.P', ['n1', 'n2', 'n3']);
  }
  assert.deepEqual(
    responses.map(({ payload }) => `${payload}`),
    ['n1', 'n2', 'n1'],
  );
});
