/** Who has to be there for a meta leader, and what a cluster says while it waits. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SimJsCluster } from '../harness/sim-js-cluster.ts';
import type { SimJsNode } from '../harness/sim-js-node.ts';
import { addStream } from '../steps/meta-steps.ts';
import { slowCluster } from '../steps/super-cluster.ts';
import { healthOf, metaOf } from './reconcile-world.ts';

function withoutJetStream(node: SimJsNode): void {
  node.config = node.config.replace(/^jetstream \{[^}]*\}/m, '');
}

async function assertLed(cluster: SimJsCluster, voters: readonly SimJsNode[]): Promise<void> {
  const isWhole = (node: SimJsNode): boolean => {
    const { leader, members } = metaOf(node).group.core;
    return (
      leader !== '' && members.size === voters.length && members.peers.length === voters.length
    );
  };
  await cluster.until('a leader', () => voters.every(isWhole), 10_000);
  await cluster.sleep(2000);
  await addStream(cluster.client(voters[0]), 'S');
}

const waitOf = ({ log }: SimJsNode): string =>
  log.findLast((line) => line.includes('is waiting for a meta leader')) ?? '';

test('servers without JetStream do not keep a new cluster from electing', async () => {
  const cluster = new SimJsCluster({ servers: 5 });
  cluster.nodes.slice(3).forEach(withoutJetStream);
  await cluster.startAll();
  await assertLed(cluster, cluster.nodes.slice(0, 3));
});

test('nor does a cluster without JetStream behind a gateway', async () => {
  const cluster = new SimJsCluster({ servers: 5 });
  const urls = (name: string, port: number): string =>
    JSON.stringify(
      (name === 'EAST' ? [1, 2, 3] : [4, 5]).map((at) => `nats://10.0.0.${at}:${port}`),
    );
  const gateways = ['EAST', 'WEST'].map((name) => `{ name: ${name}, urls: ${urls(name, 7222)} }`);
  for (const [index, node] of cluster.nodes.entries()) {
    const name = index < 3 ? 'EAST' : 'WEST';
    node.config = node.config
      .replace('name: C', `name: ${name}`)
      .replace(/^routes: .*/m, `routes: ${urls(name, 6222)}`);
    node.config += `gateway { name: ${name}, listen: "${node.address}:7222", gateways: [${gateways.join()}] }`;
    if (name === 'WEST') withoutJetStream(node);
  }
  await cluster.startAll();
  await assertLed(cluster, cluster.nodes.slice(0, 3));
});

test('a new cluster waits for a server that has not answered, and says so', async () => {
  const cluster = new SimJsCluster({ servers: 5 });
  const [n1, , , n4, n5] = cluster.nodes as [SimJsNode, SimJsNode, SimJsNode, SimJsNode, SimJsNode];
  [n4, n5].forEach(withoutJetStream);
  await Promise.all(cluster.others(n5).map((node) => node.start()));
  await cluster.sleep(30_000);
  const reason =
    'JetStream cluster is waiting for a meta leader: a new cluster needs the votes of all 5 servers; ' +
    'with JetStream: n1, n2, n3; without JetStream: n4; not seen yet: 1 of cluster C; no route to: 10.0.0.5:6222';
  assert.equal(waitOf(n1), `[WRN] ${reason}`);
  assert.equal(
    await healthOf(cluster, n1),
    `JetStream has not established contact with a meta leader\n${reason}`,
  );
  await n5.start();
  await assertLed(cluster, cluster.nodes.slice(0, 3));
});

test('a new cluster elects when an address that nobody has is taken out of its routes', async () => {
  const cluster = new SimJsCluster({ servers: 4 });
  const three = cluster.nodes.slice(0, 3);
  await Promise.all(three.map((node) => node.start()));
  await cluster.sleep(10_000);
  for (const node of three) {
    await node.stop();
    node.config = node.config.replace(',"nats://10.0.0.4:6222"', '');
    await node.start();
  }
  await assertLed(cluster, three);
});

test('a server of an old cluster says which members it lacks, and keeps their number', async () => {
  const cluster = await SimJsCluster.start();
  const [n1, n2, n3] = cluster.nodes as [SimJsNode, SimJsNode, SimJsNode];
  for (const node of cluster.nodes) await node.stop();
  [n2, n3].forEach(withoutJetStream);
  await cluster.startAll();
  await cluster.sleep(15_000);
  assert.match(
    waitOf(n1),
    /needs 2 of the 3 servers .*online: n1; missing, by peer id: \w{8}, \w{8}$/,
  );
  assert.equal(metaOf(n1).group.core.members.size, 3);
});

test('in a rescue the vote of a server with an empty disk counts for one that has a log', async () => {
  const cluster = await SimJsCluster.start();
  const [n1, n2, n3] = cluster.nodes as [SimJsNode, SimJsNode, SimJsNode];
  await addStream(cluster.client(), 'S');
  for (const node of [n1, n2, n3]) await node.stop();
  for (const node of [n2, n3]) await node.wipe();
  await Promise.all([n1.start(), n2.start()]);
  await cluster.sleep(30_000);
  assert.equal(metaOf(n1).group.hadLeader, false);
  cluster.client(n1, 'SYS').publish('$JS.API.META.RESCUE', '{"quorum_needed":2}');
  await cluster.until('a leader', () => metaOf(n1).leads, 20_000);
  await cluster.until('the assignment', () => metaOf(n2).applied.stream('A', 'S'));
});

test('as many new servers as the cluster has join it at once, and do not elect one of them', async () => {
  for (let seed = 1; seed <= 4; seed++) {
    const cluster = await SimJsCluster.start({ seed });
    while (cluster.nodes.length < 6) cluster.add();
    await cluster.startAll();
    await assertLed(cluster, cluster.nodes);
  }
});

test('a new cluster admits all its servers without waiting for heartbeats', async () => {
  const cluster = slowCluster({ servers: 7 });
  await cluster.startAll();
  const { core } = metaOf(await cluster.metaLeader()).group;
  await cluster.sleep(800);
  assert.equal(core.members.peers.length, 7);
});

test('a new cluster that lists only some of its servers elects one leader', async () => {
  for (let seed = 1; seed <= 3; seed++) {
    const cluster = new SimJsCluster({ seed });
    while (cluster.nodes.length < 9) cluster.add();
    await cluster.startAll();
    await assertLed(cluster, cluster.nodes);
  }
});

function listRoutes(node: SimJsNode, hosts: readonly string[]): void {
  const routes = JSON.stringify(hosts.map((host) => `nats://${host}:6222`));
  node.config = node.config.replace(/^routes: .*/m, `routes: ${routes}`);
}

/** The first half of the servers cannot reach the second at first. */
async function assertLedOnlyTogether(cluster: SimJsCluster): Promise<void> {
  const { nodes } = cluster;
  cluster.partition(...nodes.slice(0, nodes.length / 2));
  await cluster.startAll();
  await cluster.sleep(30_000);
  assert.equal(nodes.filter((node) => metaOf(node).group.hadLeader).length, 0);
  cluster.heal();
  await cluster.sleep(20_000);
  await assertLed(cluster, nodes);
}

for (const [what, hosts] of [
  ['addresses', ['10.0.0.1', '10.0.0.4']],
  ['DNS names', ['one', 'four']],
] as const) {
  test(`other servers do not stand in for the listed ones: ${what}`, async () => {
    const cluster = new SimJsCluster({ servers: 6 });
    for (const node of cluster.nodes) {
      node.dns = { one: ['10.0.0.1'], four: ['10.0.0.4'] };
      listRoutes(node, hosts);
    }
    await assertLedOnlyTogether(cluster);
  });
}

test('a DNS name stands for as many servers as it has addresses', async () => {
  const cluster = new SimJsCluster({ servers: 4 });
  for (const node of cluster.nodes) {
    node.dns = { all: cluster.nodes.map(({ address }) => address) };
    listRoutes(node, ['all']);
  }
  await assertLedOnlyTogether(cluster);
});

test('a new cluster elects although no server can reach its own public address', async () => {
  const cluster = new SimJsCluster();
  for (const node of cluster.nodes) {
    const ways = cluster.nodes.map((to) => [to.name, [to === node ? '10.0.0.99' : to.address]]);
    node.dns = Object.fromEntries(ways);
    listRoutes(node, ['n1', 'n2', 'n3']);
  }
  await cluster.startAll();
  await assertLed(cluster, cluster.nodes);
});

test('the servers of one cluster do not stand in for those behind a gateway', async () => {
  const cluster = new SimJsCluster({ servers: 6 });
  const seeds = { EAST: '10.0.0.1', WEST: '10.0.0.4' };
  const gateways = Object.entries(seeds).map(
    ([name, host]) => `{ name: ${name}, url: "nats://${host}:7222" }`,
  );
  for (const [index, node] of cluster.nodes.entries()) {
    const name = index < 3 ? 'EAST' : 'WEST';
    listRoutes(node, [seeds[name]]);
    node.config = node.config.replace('name: C', `name: ${name}`);
    node.config += `gateway { name: ${name}, listen: "${node.address}:7222", gateways: [${gateways.join()}] }`;
  }
  await assertLedOnlyTogether(cluster);
});
