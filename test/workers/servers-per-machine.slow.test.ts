/** The second way of docs/CORES.md, on real processes: two servers on each of three machines. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ProcessJsCluster } from '../replication/harness/process-js-cluster.ts';

const machineOf = (name: string): number => (Number(name.slice(1)) - 1) % 3;

test('with unique_tag, every stream survives the loss of a machine with two servers', async (t) => {
  const cluster = await ProcessJsCluster.prepare(t, Array(6).fill('tnatsd'), {
    jetstream: 'unique_tag: "machine:"',
    own: (index) => `server_tags: ["machine:${index % 3}"]`,
  });
  await cluster.startAll();
  await cluster.routed();
  await cluster.metaLeader();
  const client = cluster.client(cluster.node('n2'));
  const briefly = { timeoutMs: 2000 };
  const streams = Array.from({ length: 8 }, (_, i) => `S${i}`);
  const used = new Set<string>();
  for (const name of streams) {
    await cluster.until(name, async () => {
      const info = await client.tryApi(`STREAM.CREATE.${name}`, { name, num_replicas: 3 }, briefly);
      return info?.config;
    });
    await cluster.leaderOf(name);
    await client.store(name, 'before');
    const { leader, replicas } = (await client.api(`STREAM.INFO.${name}`)).cluster;
    const members: string[] = [
      leader,
      ...replicas.map((replica: { name: string }) => replica.name),
    ];
    assert.deepEqual(members.map(machineOf).sort(), [0, 1, 2]);
    for (const member of members) used.add(member);
  }
  assert.equal(used.size, 6);

  await Promise.all([cluster.node('n1').kill(), cluster.node('n4').kill()]);
  for (const name of streams) {
    await cluster.leaderOf(name);
    assert.equal(await client.store(name, 'after'), 2);
  }
});
