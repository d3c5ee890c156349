/** A stream that cannot keep up pauses its own publishers on any server, and never a connection between servers. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Brakes } from '../../../src/cluster/holds/brakes.ts';
import type { Connection } from '../../../src/connection/connection.ts';
import { accountsWith, leafListener, ports } from '../../security/internal-subjects/sim-hub.ts';
import { SimJsCluster } from '../harness/sim-js-cluster.ts';
import type { SimJsNode } from '../harness/sim-js-node.ts';
import { formWithHub } from '../harness/with-hub.ts';
import { create, lead } from '../steps/stream-works.ts';

async function leafAt(cluster: SimJsCluster, { address }: SimJsNode) {
  const leaf = cluster.add();
  const remote = `{ url: "nats://a:a@${address}:${ports.leaf}" }`;
  leaf.config = `authorization { user: a, password: a }\nleafnodes { remotes: [${remote}] }`;
  await leaf.start();
  await cluster.sleep(1000);
  return leaf;
}

type Home = (cluster: SimJsCluster, leader: SimJsNode) => SimJsNode | Promise<SimJsNode>;

const homes: Record<string, Home> = {
  'another server': (cluster, leader) => cluster.others(leader)[0]!,
  'a leaf node of its server': (cluster, leader) => leafAt(cluster, leader),
  'a leaf node of another server': (cluster, leader) => leafAt(cluster, cluster.others(leader)[0]!),
};

async function slowStream(replicas: number, syncMs = 300) {
  const accounts = `${accountsWith('system')}\n${leafListener}`;
  const cluster = await SimJsCluster.start({ accounts, jetstream: 'max_buffered_msgs: 400' });
  await create(cluster.client(), 'S', { num_replicas: replicas });
  const leader = await cluster.leaderOf('S');
  for (const { disk } of cluster.nodes) disk.costMs = { read: 0, sync: syncMs };
  return { cluster, leader };
}

for (const [where, homeOf] of Object.entries(homes))
  for (const replicas of [1, 3])
    test(`a flood from ${where} into a slow stream with ${replicas} replicas loses nothing, and delays nobody else`, async () => {
      const { cluster, leader } = await slowStream(replicas);
      const home = await homeOf(cluster, leader);
      const [publisher, caller, service] = [
        cluster.client(home),
        cluster.client(home),
        cluster.client(leader),
      ];
      service.subscribe('service', ({ reply }) => service.publish(reply, 'ok'));
      await cluster.sleep(100);
      let longestMs = 0;
      for (let round = 0; round < 200; round++) {
        for (let i = 0; i < 10; i++) publisher.publish('S.a', 'x');
        // It publishes little, so its other traffic goes on.
        if (round % 20 === 0) caller.publish('S.b', 'x');
        const beganMs = cluster.platform.clock.monotonicMs();
        assert.ok(await caller.request('service', ''));
        longestMs = Math.max(longestMs, cluster.platform.clock.monotonicMs() - beganMs);
        await cluster.sleep(20);
      }
      assert.ok(longestMs < 50, `a request has taken ${longestMs} ms`);
      await cluster.sleep(30_000);
      assert.equal((await service.api('STREAM.INFO.S')).state.messages, 2010);
    });

test('what a paused publisher has queued does not overrun the stream when the pause ends', async () => {
  const { cluster, leader } = await slowStream(1, 1500);
  const publisher = cluster.client(cluster.others(leader)[0]);
  for (let round = 0; round < 150; round++) {
    for (let i = 0; i < 10; i++) publisher.publish('S.a', 'x');
    await cluster.sleep(20);
  }
  await cluster.sleep(60_000);
  assert.equal((await publisher.api('STREAM.INFO.S')).state.messages, 1500);
});

test('a hub cannot pause the publishers of subjects that it does not receive', async () => {
  const { cluster, leader } = await slowStream(1);
  const client = cluster.client(await leafAt(cluster, leader));
  client.subscribe('probe', () => {});
  await cluster.sleep(100);
  const { sublist } = leader.program!.server.accounts.get('A')!;
  const probe = Buffer.from('probe');
  const { link } = sublist.matchUncached(probe, 0, probe.length).remotes[0]!.owner as Connection;
  const isPausedBy = async (subject: string): Promise<boolean> => {
    link!.brake!({ key: 'k', subjects: [subject] });
    await cluster.sleep(10);
    for (let i = 0; i < 2; i++) client.publish(subject.replace('>', 'a'), 'x'.repeat(70_000));
    await cluster.sleep(10);
    const beganMs = cluster.platform.clock.monotonicMs();
    await client.flush();
    return cluster.platform.clock.monotonicMs() - beganMs > 100;
  };
  assert.deepEqual([await isPausedBy('local'), await isPausedBy('S.>')], [false, true]);
});

/** The stream is in a cluster of leaf nodes. Only the first three servers of the hub have a connection to one. */
async function slowStreamBelowHub(leafnodes: string, leader = 0) {
  const cluster = new SimJsCluster({ jetstream: 'max_buffered_msgs: 400' });
  const members = [...cluster.nodes];
  const hub = await formWithHub(cluster, { servers: 4, domain: 'edge', leafnodes });
  const admin = cluster.client(members[0]);
  // The last subject does not fit into the first line of an order.
  const unused = Array.from({ length: 30 }, (_, i) => `${'long'.repeat(20)}.${i}`);
  await create(admin, 'S', { subjects: [...unused, 'S.>'] });
  await lead(cluster, 'S', members[leader]!);
  for (const { disk } of members) disk.costMs = { read: 0, sync: 700 };
  const flood = async (...homes: SimJsNode[]): Promise<number> => {
    const publishers = homes.map((home) => cluster.client(home));
    await cluster.sleep(100);
    for (let round = 0; round < 200; round++) {
      for (let i = 0; i < 10; i++) publishers[i % homes.length]!.publish('S.a', 'x'.repeat(1000));
      await cluster.sleep(20);
    }
    await cluster.sleep(30_000);
    return (await admin.api('STREAM.INFO.S')).state.messages;
  };
  return { cluster, members, hub, flood };
}

test('a hub pauses its clients for a stuck leaf node for 30 seconds, or longer if it trusts it', async () => {
  for (const [leafnodes, isTrusted] of [
    ['', false],
    ['allow_back_pressure: true', true],
  ] as const) {
    const { cluster, members, hub } = await slowStreamBelowHub(leafnodes);
    const [link] = members[0]!.program!.server.links.leafConnections();
    const order = () => link!.link!.brake!({ key: 'k', subjects: ['S.>'] });
    members[0]!.program!.server.timers.every(100, order);
    const arePaused = async (): Promise<boolean[]> => {
      const clients = [cluster.client(hub[0]), cluster.client(hub[3])];
      const areRead = clients.map(() => false);
      for (const [i, client] of clients.entries()) {
        for (let sent = 0; sent < 2; sent++) client.publish('S.a', 'x'.repeat(70_000));
        client.subscribe(`probe.${i}`, () => (areRead[i] = true));
        client.publish(`probe.${i}`, '');
      }
      await cluster.sleep(500);
      return areRead.map((isRead) => !isRead);
    };
    await cluster.sleep(25_000);
    assert.deepEqual(await arePaused(), [true, true]);
    await cluster.sleep(7000);
    assert.deepEqual(await arePaused(), [isTrusted, isTrusted]);
  }
});

test('a single leaf node pauses the clients of its hub that flood it, and no others', async () => {
  const cluster = new SimJsCluster({ servers: 1, jetstream: 'max_buffered_msgs: 400' });
  const [leaf, hub] = [cluster.node('n1'), cluster.add()];
  hub.config = `authorization { user: a, password: a }
${leafListener}`;
  leaf.config = leaf.config.replace(/^cluster \{[^}]*\}/m, '');
  leaf.config += `leafnodes { remotes: [{ url: "nats://a:a@${hub.address}:${ports.leaf}", account: A }] }`;
  await hub.start();
  await leaf.start();
  const [admin, publisher, other] = [
    cluster.client(leaf),
    cluster.client(hub),
    cluster.client(hub),
  ];
  await create(admin, 'S', { num_replicas: 1 });
  await cluster.sleep(1000);
  leaf.disk.costMs = { read: 0, sync: 700 };
  for (let round = 0; round < 200; round++) {
    for (let i = 0; i < 10; i++) publisher.publish('S.a', 'x'.repeat(1000));
    if (round % 20 === 0) other.publish('S.b', 'x');
    assert.ok(await other.request('nobody', '', { timeoutMs: 50 }));
    await cluster.sleep(20);
  }
  await cluster.sleep(30_000);
  assert.equal((await admin.api('STREAM.INFO.S')).state.messages, 2010);
});

test('with allow_back_pressure: false, a leaf node cannot pause the clients of its hub, even if it asks', async () => {
  const { members, hub, flood } = await slowStreamBelowHub('allow_back_pressure: false');
  for (const node of members)
    for (const leaf of node.program!.server.links.allLeafNodes()) leaf['sendBrakes']();
  assert.ok((await flood(hub[0]!)) < 2000);
  assert.match(members.flatMap(({ log }) => log).join('\n'), /refuses messages/);
});

for (const leader of [0, 2])
  test(`the orders end with the flood, also if both sides publish and subscribe: leader ${leader}`, async (t) => {
    const { cluster, members, hub, flood } = await slowStreamBelowHub('', leader);
    const clients = [...members, ...hub].map((node) => cluster.client(node));
    for (const client of clients) client.subscribe('S.>', () => {});
    assert.equal(await flood(hub[0]!, members[1]!), 2000);
    const applied = t.mock.method(Brakes.prototype, 'apply');
    for (const client of clients) client.publish('S.a', 'x');
    await cluster.sleep(2000);
    assert.equal(applied.mock.callCount(), 0);
  });
