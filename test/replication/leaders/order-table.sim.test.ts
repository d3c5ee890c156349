/** Plays the table of orders in src/cluster/holds/README.md over each kind of link. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { projectRoot } from '../../../src/base/test-support/project-root.ts';
import { HoldExchange } from '../../../src/cluster/holds/hold-exchange.ts';
import { LeafBorder } from '../../../src/cluster/holds/leaf-border.ts';
import type { Sender } from '../../../src/cluster/holds/order-channel.ts';
import { decodeOrders } from '../../../src/cluster/holds/orders.ts';
import { accountsWith, leafListener, ports } from '../../security/internal-subjects/sim-hub.ts';
import { Patches } from '../../sim/replication/patches.ts';
import { SimJsCluster } from '../harness/sim-js-cluster.ts';
import type { SimJsNode } from '../harness/sim-js-node.ts';
import { formWithHub } from '../harness/with-hub.ts';
import { metaOf } from '../meta/reconcile-world.ts';
import { stallHandover } from '../steps/stall-handover.ts';
import { create, lead, messagesOf } from '../steps/stream-works.ts';
import { superCluster } from '../steps/super-cluster.ts';

const kinds = ['route', 'gateway', 'leaf'] as const;
const page = readFileSync(join(projectRoot, 'src/cluster/holds/README.md'), 'utf8');
const rows = [...page.matchAll(/^\| `(\w+)` \|.*\| (yes|no) \| (yes|no) \| (yes|no) \|$/gm)];
const listed = rows.flatMap(([, order, ...crosses]) =>
  kinds.filter((_, i) => crosses[i] === 'yes').map((kind) => `${order} over ${kind}`),
);

/** Collects the orders that arrive at any server, in the form of `listed`. */
function watchOrders(t: TestContext): Set<string> {
  const seen = new Set<string>();
  const patches = new Patches();
  const note = (kind: string, orders: object): void => {
    for (const [order, value] of Object.entries(orders))
      if (order !== 'id' && value !== undefined && value.length !== 0)
        seen.add(`${order} over ${kind}`);
  };
  t.after(() => patches.undo());
  patches.around(HoldExchange, 'process', (one, process, orders, from: Sender) => {
    if (from.server !== one['host'].serverName) note(from.isDistant ? 'gateway' : 'route', orders);
    return process();
  });
  patches.around(LeafBorder, 'process', (_, process, _from, orders) => {
    note('leaf', orders);
    return process();
  });
  return seen;
}

const accountA =
  'accounts { A { users: [{ user: a, password: a }] }, SYS {} }, system_account: SYS';

/** Adds a cluster of one server without JetStream. */
async function behindGateway(cluster: SimJsCluster, name: string, near: SimJsNode[], more: string) {
  for (const node of near) {
    await node.stop();
    node.config += `\ngateway { name: ${name}, listen: "${node.address}:7222" }\n`;
  }
  for (const node of near) await node.start();
  const far = cluster.add();
  const gateways = `[{ name: ${name}, url: "nats://${near[0]!.address}:7222" }]`;
  far.config = `${more}\ngateway { name: FAR, listen: "${far.address}:7222", gateways: ${gateways} }`;
  await far.start();
  await cluster.sleep(15_000);
  return far;
}

async function formed(cluster: SimJsCluster): Promise<SimJsNode[]> {
  for (const node of cluster.nodes) node.config += `${leafListener}\n`;
  await cluster.form();
  await cluster.ready();
  return [...cluster.nodes];
}

const hubOf = (cluster: SimJsCluster, isDialling = false) =>
  formWithHub(cluster, { servers: 4, domain: 'edge', isDialling });

/** Each starts the servers, and returns that of the publisher. The stream will be led by n1. */
const ways: Record<string, (cluster: SimJsCluster) => Promise<SimJsNode>> = {
  'a route': async (cluster) => (await formed(cluster))[1]!,
  'a gateway': async (cluster) =>
    behindGateway(cluster, 'C', await formed(cluster), accountsWith('system')),
  'a leaf node connection to a hub': async (cluster) => {
    const [, { address }] = (await formed(cluster)) as [SimJsNode, SimJsNode];
    const leaf = cluster.add();
    const remote = `{ url: "nats://a:a@${address}:${ports.leaf}", account: A }`;
    leaf.config = `${accountA}\nleafnodes { remotes: [${remote}] }`;
    await leaf.start();
    await cluster.sleep(1000);
    return leaf;
  },
  'a leaf node connection from a hub': async (cluster) => (await hubOf(cluster))[0]!,
  'a leaf node connection that the hub has dialled': async (cluster) =>
    (await hubOf(cluster, true))[0]!,
  'a route of a hub': async (cluster) => (await hubOf(cluster))[3]!,
  'a gateway of a hub': async (cluster) => {
    const hub = await hubOf(cluster);
    for (const node of hub) node.config = node.config.replace(/^accounts .*/, accountA);
    return behindGateway(cluster, 'HUB', hub, accountA);
  },
};

async function play(way: (cluster: SimJsCluster) => Promise<SimJsNode>): Promise<void> {
  const accounts = accountsWith('system');
  const cluster = new SimJsCluster({ accounts, jetstream: 'max_buffered_msgs: 400' });
  const members = [...cluster.nodes];
  const home = await way(cluster);
  const [admin, publisher] = [cluster.client(members[0]), cluster.client(home)];
  await create(admin, 'S');
  await lead(cluster, 'S', members[0]!);
  await cluster.sleep(500);

  // Wait: what is published during a handover is stored once, and in order.
  const goOn = await stallHandover(cluster, members[0]!);
  publisher.publish('S.a', '1');
  const stored = publisher.store('S.a', '2');
  await cluster.sleep(600);
  await goOn();
  await stored;
  assert.deepEqual(
    (await messagesOf(admin, 'S')).map(({ data }) => atob(data)),
    ['1', '2'],
  );

  // Slow down: five times as many messages as the stream can buffer.
  for (const { disk } of members) disk.costMs = { read: 0, sync: 700 };
  for (let round = 0; round < 200; round++) {
    for (let i = 0; i < 10; i++) publisher.publish('S.a', 'x'.repeat(1000));
    await cluster.sleep(20);
  }
  await cluster.sleep(30_000);
  assert.equal((await admin.api('STREAM.INFO.S')).state.messages, 2002);
}

async function crashOfLeader(): Promise<void> {
  const cluster = await SimJsCluster.start();
  await create(cluster.client(), 'S');
  const leader = await cluster.leaderOf('S');
  const [home, other] = cluster.others(leader);
  const client = await cluster.connect(home);
  // The election has to take long enough for the hold to be reviewed.
  other!.disk.costMs = { read: 0, sync: 300 };
  await leader.kill();
  await cluster.sleep(10);
  assert.equal(await client.store('S.a'), 1);
}

async function handoverBetweenClusters(): Promise<void> {
  const cluster = superCluster({});
  await cluster.startAll();
  await cluster.metaLeader();
  await cluster.sleep(3000);
  const { group } = metaOf(await cluster.metaLeader());
  const drain = group.drain!;
  group.drain = (...args) =>
    drain(...args).then(() => new Promise((resolve) => cluster.time.after(600, resolve as never)));
  void group.stepDown();
  await cluster.sleep(300);
  await Promise.all(cluster.nodes.map((node) => cluster.client(node).api('STREAM.NAMES')));
}

test('the table has every order', () => {
  const orders = Object.keys(decodeOrders({})).filter((name) => name !== 'id');
  assert.deepEqual(rows.map(([, order]) => order).sort(), orders.sort());
});

test('publishers wait and slow down over each kind of link, with the orders of the table', async (t) => {
  const seen = watchOrders(t);
  for (const [name, way] of Object.entries(ways)) await t.test(`over ${name}`, () => play(way));
  await t.test('after a crash', crashOfLeader);
  await t.test('when the next leader may be in another cluster', handoverBetweenClusters);
  assert.deepEqual([...seen].sort(), listed.sort());
});
