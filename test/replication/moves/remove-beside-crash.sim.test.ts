/** A running replica is removed at the moment when another one crashes, and the third has fallen behind. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { firstSeed as seed } from '../../../src/base/test-support/seeds.ts';
import { SimJsCluster } from '../harness/sim-js-cluster.ts';
import { assertWhole, filled, serversOf, settled } from '../steps/peers-world.ts';

const removals = {
  stream: ['STREAM.PEER.REMOVE.S', undefined],
  cluster: ['SERVER.REMOVE', 'SYS'],
} as const;

for (const storage of ['memory', 'file']) {
  for (const [from, [subject, account]] of Object.entries(removals)) {
    test(`a ${storage} stream loses nothing when a server is removed from the ${from} just after another has crashed`, async () => {
      const cluster = await SimJsCluster.start({ seed, servers: 5 });
      await filled(cluster.client(), { name: 'S', storage, num_replicas: 3 });
      const { leader, replicas } = (await settled(cluster, 'S', 3)).cluster;
      const crashing = cluster.node(leader);
      const [removed, behind] = [cluster.node(replicas[0].name), cluster.node(replicas[1].name)];
      const spare = cluster.others(crashing).find((node) => node !== removed && node !== behind)!;
      const placement = { preferred: spare.name };
      await cluster.client(spare, 'SYS').tryApi('META.LEADER.STEPDOWN', { placement });
      await cluster.metaLeader();

      cluster.block(crashing, behind);
      const client = cluster.client(spare);
      assert.equal(await client.store('S', 'on two servers'), 11);
      await crashing.kill();
      // A server is only removed from the cluster once its data has moved.
      const removal = cluster.client(spare, account).tryApi(subject, { peer: removed.name });
      await cluster.sleep(15_000);
      await removal;
      cluster.heal();
      await crashing.start();

      await cluster.until('the end of the move', async () => {
        return !serversOf(await settled(cluster, 'S', 3)).includes(removed.name);
      });
      assert.equal(await client.store('S', 'next'), 12);
      const { message } = await client.api('STREAM.MSG.GET.S', { seq: 11 });
      assert.equal(atob(message.data), 'on two servers');
      assert.equal((await settled(cluster, 'S.C', 3)).ack_floor.stream_seq, 4);
    });
  }
}

test('a server is removed although its memory stream has no other server to move to', async () => {
  const cluster = await SimJsCluster.start({ seed, servers: 3 });
  await filled(cluster.client(), { name: 'S', storage: 'memory', num_replicas: 3 });
  const metaLeader = await cluster.metaLeader();
  const [removed, other] = cluster.others(metaLeader);
  await cluster.client(metaLeader, 'SYS').api('SERVER.REMOVE', { peer: removed!.name });
  await assertWhole(cluster, 'S', [metaLeader.name, other!.name]);
});
