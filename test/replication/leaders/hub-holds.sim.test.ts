/** A stream in a cluster of leaf nodes changes its leader, and the applications are at the hub. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { OrderChannel } from '../../../src/cluster/holds/order-channel.ts';
import { encodePeerInfo } from '../../../src/wire/peer-info.ts';
import { Patches } from '../../sim/replication/patches.ts';
import type { Received } from '../harness/js-client.ts';
import { SimJsCluster } from '../harness/sim-js-cluster.ts';
import type { SimJsNode } from '../harness/sim-js-node.ts';
import { formWithHub, type HubOptions } from '../harness/with-hub.ts';
import { stallHandover } from '../steps/stall-handover.ts';
import { create, lead, messagesOf } from '../steps/stream-works.ts';

const countsOf = (node: SimJsNode) => node.program!.server.deliverer.holds!.counts;
const shown = (all: Received[]) => all.map(({ payload }) => `${payload}`);

async function scene(options: Partial<HubOptions> = {}, more: string[] = []) {
  const cluster = new SimJsCluster();
  const members = [...cluster.nodes];
  const hub = await formWithHub(cluster, { servers: 3, domain: 'edge', ...options });
  const admin = cluster.client(members[0]);
  const { cluster: group } = await create(admin, 'S', { subjects: ['S.>', '$KV.S.>', ...more] });
  const leader = cluster.node(group.leader);
  const client = await cluster.connect(hub.at(-1));
  await cluster.sleep(100);
  const stall = () => stallHandover(cluster, leader);
  const stored = async () => (await messagesOf(admin, 'S')).map(({ data }) => atob(data));
  return { cluster, members, hub, leader, client, stall, stored };
}

for (const options of [{}, { servers: 1 }, { isDialling: true }, { domain: '' }]) {
  test(`messages and requests wait at the hub, and everybody gets them once: ${JSON.stringify(options)}`, async () => {
    const { cluster, members, hub, client, stall, stored } = await scene(options);
    const collect = (node: SimJsNode, subject: string) => cluster.client(node).collect(subject);
    const plain = [hub[0]!, ...members].map((node) => collect(node, 'S.*'));
    const groups = [
      members.map((node) => collect(node, 'S.* inside')),
      [hub[0]!, members[1]!].map((node) => collect(node, 'S.* both')),
    ];
    const other = collect(members[0]!, 'other');
    await cluster.sleep(100);
    const goOn = await stall();
    client.publish('S.a', '1');
    client.publish('other', 'x');
    const responses = [
      client.store('S.b', '2'),
      client.store('$KV.S.key', '3'),
      client.api('STREAM.INFO.S'),
    ];
    await cluster.sleep(300);
    assert.deepEqual([shown(plain[0]!), shown(other)], [['1', '2'], ['x']]);
    await goOn();
    await Promise.all(responses);
    assert.deepEqual(await stored(), ['1', '2', '3']);
    for (const one of plain) assert.deepEqual(shown(one), ['1', '2']);
    for (const group of groups) assert.deepEqual(shown(group.flat()).sort(), ['1', '2']);
  });
}

test('the hub does not hold what comes from the leaf nodes themselves', async () => {
  const { cluster, members, hub, stall, stored } = await scene();
  const heard = cluster.client(hub[0]).collect('S.*');
  const goOn = await stall();
  for (const node of members) cluster.client(node).publish('S.a', node.name);
  await cluster.sleep(100);
  await goOn();
  assert.deepEqual((await stored()).sort(), ['n1', 'n2', 'n3']);
  assert.equal(heard.length, 3);
});

test('after four seconds the hub refuses a request, and counts and logs a dropped message', async () => {
  const { cluster, hub, client, stall } = await scene();
  await stall();
  client.publish('S.a', '1');
  const response = await client.request('S.a', '2', { timeoutMs: 6000 });
  await cluster.sleep(100);
  assert.match(response!.header, /503/);
  assert.deepEqual(countsOf(hub[2]!), { held: 2, refused: 1, dropped: 1 });
  assert.match(hub[2]!.log.join('\n'), /leaf node cluster "C" had no leader .* 1 messages/);
});

test('a leaf node can have only those subjects held that it receives', async () => {
  const { cluster, hub, leader, client } = await scene();
  const [link] = leader.program!.server.links.leafConnections();
  for (const [key, subjects] of [
    ['a', ['secret', '>', 'S..', 'S.a $TNATSD.MARK.x']],
    ['b', ['S.a']],
  ] as const) {
    link!.sendUtf8(encodePeerInfo({ tnatsd_orders: { hold: { key, stored: subjects }, id: key } }));
    await cluster.sleep(100);
    client.publish('secret', '1');
    client.publish('S.a', '2');
    await cluster.sleep(100);
    assert.equal(countsOf(hub[2]!).held, key === 'a' ? 0 : 1);
  }
});

test('nothing is held if one server of the hub would not know the marks', async (t) => {
  const patches = new Patches();
  t.after(() => patches.undo());
  patches.around(
    OrderChannel,
    'listen',
    (one, listen) => one['host'].serverName === 'n4' || listen(),
  );
  const { cluster, members, hub, client } = await scene();
  // The leader asks its own server of the hub, which has to be one that knows the marks.
  await lead(cluster, 'S', members[1]!);
  await stallHandover(cluster, members[1]!);
  client.publish('S.a', '1');
  await cluster.sleep(100);
  assert.equal(countsOf(hub[2]!).held, 0);
  const log = hub.flatMap((node) => node.log).join('\n');
  assert.match(
    log,
    /do not wait for a change of leader .* "C", because the server "n4" cannot hold/,
  );
});

test('the hub holds all subjects of a stream that has more than fit into one line', async () => {
  const more = Array.from({ length: 1000 }, (_, i) => `${'long'.repeat(20)}.${i}`);
  const { cluster, hub, client, stall, stored } = await scene({}, more);
  const goOn = await stall();
  for (const i of [0, 500, 999]) client.publish(more[i]!, `${i}`);
  const info = client.api('STREAM.INFO.S');
  await cluster.sleep(100);
  assert.equal(countsOf(hub[2]!).held, 4);
  await goOn();
  await info;
  assert.deepEqual(await stored(), ['0', '500', '999']);
});

test('past its limit of subjects the hub warns once, and holds again afterwards', async () => {
  const { cluster, hub, leader, client } = await scene({ servers: 1 });
  const [link] = leader.program!.server.links.leafConnections();
  const tell = (orders: object) => link!.sendUtf8(encodePeerInfo({ tnatsd_orders: orders }));
  const heldAfter = async (key: string, lines: number) => {
    for (let i = 0; i < lines; i++) tell({ hold: { key, stored: Array(2000).fill('S.a') } });
    tell({ hold: { key, stored: [] }, id: key });
    await cluster.sleep(500);
    client.publish('S.a', '1');
    await cluster.sleep(100);
    return countsOf(hub[0]!).held;
  };
  assert.deepEqual([await heldAfter('a', 40), await heldAfter('b', 40)], [0, 0]);
  assert.equal(hub[0]!.log.filter((line) => /too many subjects/.test(line)).length, 1);
  assert.equal(await heldAfter('c', 1), 1);
});

test('a hub that has fallen silent delays only the first handover', async () => {
  const { cluster, members, hub } = await scene();
  const admin = cluster.client(members[0]);
  cluster.partition(...hub);
  const tookMs: number[] = [];
  for (let i = 0; i < 8; i++) {
    const beganMs = cluster.time.nowMs();
    await admin.api('STREAM.LEADER.STEPDOWN.S');
    await admin.store('S.a');
    tookMs.push(cluster.time.nowMs() - beganMs);
  }
  assert.ok(tookMs.filter((ms) => ms > 400).length <= members.length, `${tookMs}`);
});

test('a server in lame duck mode keeps its connection to the hub until its watchers have moved', async () => {
  const { cluster, members, hub, client } = await scene();
  const config = { name: 'W', ack_policy: 'explicit', mem_storage: true, num_replicas: 1 };
  // The first server has a client, and would not begin its shutdown before the move has ended.
  const home = await cluster.until('a consumer on a server without clients', async () => {
    await client.tryApi('CONSUMER.DELETE.S.W');
    const created = await client.api('CONSUMER.CREATE.S.W', { stream_name: 'S', config });
    return members.slice(1).find(({ name }) => name === created.cluster.leader);
  });
  const watcher = cluster.client(hub[members.indexOf(home)]);
  const got = watcher.collect('inbox');
  watcher.publish('$JS.API.CONSUMER.MSG.NEXT.S.W', { batch: 10, expires: 60e9 }, {}, 'inbox');
  await cluster.sleep(100);
  Object.assign(home.program!.server.options, { lameDuckGracePeriodNs: 1_000_000n });
  home.program!.lameDuck();
  await cluster.sleep(5000);
  await watcher.store('S.a', '1');
  await cluster.sleep(200);
  assert.deepEqual(shown(got), ['1']);
  const steps = home.log.flatMap((line) => /is moving|Leafnode connection closed/.exec(line) ?? []);
  assert.deepEqual(steps, ['is moving', 'Leafnode connection closed']);
});
