import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ProcessJsCluster } from '../harness/process-js-cluster.ts';
import { create, everyOp, everyOption, lead, sameEverywhere } from '../steps/stream-works.ts';

test('a stream has the same messages, sequences and times on tnatsd and on nats-server', async (t) => {
  const cluster = await ProcessJsCluster.start(t, ['nats-server', 'tnatsd', 'nats-server']);
  const [theirs, ours, third] = cluster.nodes;
  await create(cluster.client(), 'S', everyOption);
  const left: string[] = [];

  await t.test('whoever leads', async () => {
    for (const node of cluster.nodes) {
      left.push(...(await everyOp(await lead(cluster, 'S', node), 'S', node.name)));
    }
    assert.deepEqual(await sameEverywhere(cluster, 'S'), left);
  });

  await t.test(
    'a wrong Nats-Expected-Last-Msg-Id is refused by our leader, and stops no member',
    async () => {
      const client = await lead(cluster, 'S', ours!);
      const headers = { 'Nats-Expected-Last-Msg-Id': 'other' };
      await assert.rejects(client.store('S.x', '', { headers }), /10070/);
      left.push(`${await (await lead(cluster, 'S', third!)).store('S.x')} to.x`);
    },
  );

  await t.test('each opens the store of the other, and fills one that lost its disk', async () => {
    for (const [leader, kind, empty] of [
      [ours!, 'nats-server', theirs!],
      [third!, 'tnatsd', ours!],
    ] as const) {
      // The stop leaves a snapshot, so the messages have to be fetched.
      await leader.stop();
      await leader.start(kind);
      await cluster.metaLeader();
      const client = await lead(cluster, 'S', leader);
      await empty.stop();
      await empty.wipe();
      await empty.start(kind === 'tnatsd' ? 'nats-server' : 'tnatsd');
      await cluster.metaLeader();
      left.push(...(await everyOp(client, 'S', kind)));
      assert.deepEqual(await sameEverywhere(cluster, 'S'), left);
    }
  });
});
