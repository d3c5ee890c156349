import assert from 'node:assert/strict';
import { test } from 'node:test';
import { clusterOf } from '../../../src/jetstream/meta/cluster-of.ts';
import { SimJsCluster } from '../harness/sim-js-cluster.ts';
import { metaOf } from './reconcile-world.ts';

test('an elected meta leader names itself after its takeover, and keeps the requests until then', async () => {
  const cluster = await SimJsCluster.start();
  const old = await cluster.metaLeader();
  const others = cluster.others(old);
  const clients = [await cluster.connect(others[0]), await cluster.connect(others[1])];
  for (const { disk } of others) disk.latencyMs = 20;
  // After a crash, the servers would hold requests anyway, because they see the route close.
  cluster.partition(old);
  const elected = await cluster.until(
    'an election',
    () => others.find((node) => metaOf(node).group.core.role === 'leader'),
    20_000,
    1,
  );
  const named = (): unknown =>
    (clusterOf(elected.jetstream)!.peers.status.buildMeta() as { leader?: string }).leader;
  // Its first commit needs the other server.
  const follower = cluster.others(old, elected)[0]!;
  follower.pause();
  const client = clients[others.indexOf(elected)]!;
  const responses = client.collect('response');
  client.publish('$JS.API.STREAM.CREATE.S', { name: 'S' }, {}, 'response');
  await cluster.sleep(200);
  assert.equal(named(), undefined);
  follower.resume();
  await cluster.sleep(3000);
  assert.equal(named(), elected.name);
  assert.deepEqual(
    responses.map(({ payload }) => JSON.parse(`${payload}`).config?.name),
    ['S'],
  );
});
