/** A deletion gets its response also if the server that would send it has failed a moment ago. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SimJsCluster } from '../harness/sim-js-cluster.ts';
import type { SimJsNode } from '../harness/sim-js-node.ts';
import { addConsumer, addStream } from '../steps/meta-steps.ts';

const faults = {
  'has crashed': (_cluster: SimJsCluster, node: SimJsNode) => node.kill(),
  'is cut off': async (cluster: SimJsCluster, node: SimJsNode) => cluster.partition(node),
};

/** The stream S and its consumer C, which another server leads than the meta group. */
async function start(replicas: number) {
  const cluster = await SimJsCluster.start({ servers: replicas === 1 ? 3 : 4 });
  await addStream(cluster.client(), 'S', { num_replicas: replicas });
  await addConsumer(cluster.client(), 'S', 'C');
  const owner = await cluster.leaderOf('S');
  while ((await cluster.metaLeader()) === owner) {
    await cluster.client(owner, 'SYS').api('META.LEADER.STEPDOWN');
    await cluster.sleep(2000);
  }
  const client = await cluster.connect(cluster.others(owner)[0]);
  const responsesTo = async (subject: string): Promise<unknown[]> => {
    const all = await client.requestMany(`$JS.API.${subject}`, '', () => false, {
      timeoutMs: 2000,
    });
    return all.map(({ payload }) => JSON.parse(`${payload}`).success);
  };
  return { cluster, owner, client, responsesTo };
}

for (const replicas of [1, 3]) {
  for (const [fault, cause] of Object.entries(faults))
    for (const subject of ['STREAM.DELETE.S', 'CONSUMER.DELETE.S.C'])
      test(`${subject} with ${replicas} replicas succeeds when the leader ${fault}`, async () => {
        const { cluster, owner, responsesTo } = await start(replicas);
        await cause(cluster, owner);
        assert.deepEqual([...new Set(await responsesTo(subject))], [true]);
      });

  test(`a deletion with ${replicas} replicas has one response and one advisory if all servers run`, async () => {
    const { client, responsesTo } = await start(replicas);
    const advisories = client.collect('$JS.EVENT.ADVISORY.STREAM.DELETED.S');
    assert.deepEqual(await responsesTo('CONSUMER.DELETE.S.C'), [true]);
    assert.deepEqual(await responsesTo('STREAM.DELETE.S'), [true]);
    assert.equal(advisories.length, 1);
  });
}

test('the server removes the stream when it is back', async () => {
  const { cluster, owner, client, responsesTo } = await start(1);
  const advisories = client.collect('$JS.EVENT.ADVISORY.STREAM.DELETED.S');
  await owner.kill();
  assert.deepEqual(await responsesTo('STREAM.DELETE.S'), [true]);
  assert.equal(advisories.length, 1);
  await owner.start();
  await cluster.sleep(10_000);
  assert.equal(owner.jetstream!.account('A')!.streams.size, 0);
});
