import assert from 'node:assert/strict';
import { test } from 'node:test';
import { firstSeed, times } from '../../../src/base/test-support/seeds.ts';
import { clusterOf } from '../../../src/jetstream/meta/cluster-of.ts';
import { SimJsCluster } from '../harness/sim-js-cluster.ts';
import { addConsumer, assertWhole, filled, settled, underLoad } from '../steps/peers-world.ts';

/** Nothing waits for the change before it. The clients' server stays up. */
async function changeAtRandom(cluster: SimJsCluster, done: string[]): Promise<void> {
  const random = cluster.platform.random.fork('changes');
  const client = cluster.client();
  const system = cluster.client(undefined, 'SYS');
  for (let step = 0; step < 25; step++) {
    const peer = `n${1 + random.below(4)}`;
    const requests = [
      [client, 'STREAM.UPDATE.S', { name: 'S', num_replicas: 1 + random.below(4) }],
      [client, 'STREAM.UPDATE.S', { name: 'S', num_replicas: 1 + random.below(3) }],
      [client, 'STREAM.CANCEL_MOVE.S', {}],
      [client, 'STREAM.PEER.EVACUATE.S', { peer }],
      [client, 'STREAM.PEER.REMOVE.S', { peer }],
      [client, 'CONSUMER.PEER.EVACUATE.S.ONE', { peer }],
      [client, 'STREAM.LEADER.STEPDOWN.S', {}],
      [system, 'ACCOUNT.STREAM.MOVE.A.S', {}],
      [system, 'META.LEADER.STEPDOWN', {}],
    ] as const;
    const [asking, subject, body] = requests[random.below(requests.length + 1)] ?? [];
    const atMs = Math.round(cluster.time.nowMs());
    if (asking !== undefined && subject !== undefined) {
      const answer = await asking.tryApi(subject, body, { timeoutMs: 500 });
      if (!answer?.error) done.push(`${atMs} ${subject} ${JSON.stringify(body)}`);
    } else if (peer !== 'n1') {
      done.push(`${atMs} power cut of ${peer}`);
      cluster.node(peer).powerCut();
      await cluster.startAll();
      await cluster.metaLeader();
    }
    await cluster.sleep(random.below(2 ** (4 + random.below(8))));
  }
}

for (let seed = firstSeed; seed < firstSeed + times; seed++) {
  test(`changes of peers that overtake each other end, and lose nothing (seed ${seed})`, async () => {
    const cluster = await SimJsCluster.start({ seed, servers: 4 });
    const client = cluster.client();
    await filled(client, { name: 'S', num_replicas: 3 });
    await addConsumer(client, 'S', { durable_name: 'ONE', num_replicas: 1 });
    for (const message of await client.fetch('S', 'ONE', 2)) await client.ack(message);
    assert.equal((await settled(cluster, 'S.ONE', 1)).ack_floor.stream_seq, 2);
    const check = underLoad(cluster, 'S', 150);
    const done: string[] = [];
    await changeAtRandom(cluster, done);
    const { applied } = clusterOf((await cluster.metaLeader()).jetstream)!.meta;
    try {
      await assertWhole(cluster, 'S', applied.stream('A', 'S')!.config.num_replicas);
      assert.equal((await settled(cluster, 'S.ONE', 1)).ack_floor.stream_seq, 2);
      await check();
    } catch (error) {
      const groups = [...applied.all()].map(({ group }) => JSON.stringify(group));
      const members = cluster.nodes.flatMap(({ name, jetstream }) =>
        [...clusterOf(jetstream)!.groups.all.values()].slice(1).map(({ name: group, core }) => {
          const { role, term, lastIndex, commitIndex, isJoining, isInDoubt, isObserver } = core;
          return `${name} ${group} ${JSON.stringify({ role, term, lastIndex, commit: commitIndex, isJoining, isInDoubt, isObserver })} ${core.members.peers.join()}`;
        }),
      );
      throw new Error([...done, ...groups, ...members, (error as Error).message].join('\n'), {
        cause: error,
      });
    }
  });
}
