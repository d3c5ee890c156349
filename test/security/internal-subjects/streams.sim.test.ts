/** What a forged internal message would do to streams, mirrors and other accounts, and what must keep working. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { encodeRemove } from '../../../src/jetstream/replication/stream/stream-op.ts';
import type { JsClient, Received } from '../../replication/harness/js-client.ts';
import { SimJsCluster } from '../../replication/harness/sim-js-cluster.ts';
import { addressOf } from '../../replication/harness/sim-js-node.ts';
import { asHub, asLeaf, placeStream, untilJoined } from '../../replication/links/hub-stories.ts';
import { accountsWith, leafListener, ports, rawLeafAt, trafficSettings } from './sim-hub.ts';

const start = (traffic = 'system', more = {}, jetstream = '') =>
  SimJsCluster.start({ accounts: accountsWith(traffic, more), own: () => leafListener, jetstream });
const stored = async (client: JsClient, stream: string): Promise<number> =>
  (await client.api(`STREAM.INFO.${stream}`)).state.messages;
const create = (client: JsClient, name: string, config: object = {}) =>
  client.api(`STREAM.CREATE.${name}`, { name, ...config });
const push = (client: JsClient, stream_name: string, config: object) =>
  client.tryApi(`CONSUMER.CREATE.${stream_name}`, { stream_name, config });

test('with cluster_traffic owner, neither a client nor a leaf node proposes to a Raft group', async () => {
  const cluster = await start('owner');
  const client = cluster.client();
  const { cluster: group } = await create(client, 'S', { num_replicas: 3, deny_delete: true });
  await client.store('S', 'kept');
  const proposals = `$NRG.P.${group.raft_group}`;
  const op = encodeRemove('S', { sequence: 1, erase: false, isAsked: false });
  await create(client, 'OWN', { allow_direct: true });
  await client.store('OWN', op);
  client.publish('$JS.API.DIRECT.GET.OWN', { seq: 1 }, {}, proposals);
  assert.equal((await push(client, 'OWN', { deliver_subject: proposals })).error?.err_code, 10_112);
  for (const node of cluster.nodes) rawLeafAt(cluster, node).publish(proposals, op);
  await cluster.sleep(2000);
  assert.equal(await stored(client, 'S'), 1);
  assert.equal(
    cluster.node('n1').log.filter((line) => line.includes('Dropped a message to "$NRG.P.')).length,
    1,
  );
});

test('a delivery that shows another subject takes no client or leaf node beyond an import', async () => {
  const more = {
    A: 'imports: [{ service: { account: B, subject: "open.>" } }]',
    B: 'exports: [{ service: "open.>" }]',
  };
  const cluster = await start('system', more, 'domain: hub');
  const client = cluster.client();
  const inB = cluster.client(undefined, 'B').collect('private');
  const inSystem = cluster.client(undefined, 'SYS').collect('$JSC.private');
  await create(client, 'OWN', { subjects: ['private'] });
  await client.store('private');
  await push(client, 'OWN', { deliver_subject: 'open.door' });
  const leaf = rawLeafAt(cluster, cluster.node('n1'));
  const showing = (subject: string) => ({ reply: `$JS.ACK.S.C.1.1.1.1.0@${subject}` });
  leaf.publish('open.door', 'x', showing('private'));
  leaf.publish('$JS.hub.API.INFO', 'x', showing('$JSC.private'));
  await cluster.sleep(1000);
  assert.deepEqual([inB, inSystem], [[], []]);
});

test('a leaf node makes the server ask JetStream neither by a reply subject nor by a shown subject', async () => {
  const cluster = await SimJsCluster.alone({ own: () => leafListener, jetstream: 'domain: hub' });
  const client = cluster.client();
  await create(client, 'S');
  const asked = client.collect('$JS.API.STREAM.PURGE.S');
  await client.store('S');
  const leaf = rawLeafAt(cluster, cluster.node('n1'));
  leaf.publish('S', '', { reply: '$JS.API.STREAM.PURGE.S' });
  leaf.publish('$JS.hub.API.INFO', '', { reply: '$JS.ACK.S.C.1.1.1.1.0@$JS.API.STREAM.PURGE.S' });
  await cluster.sleep(1000);
  assert.deepEqual([asked, await stored(client, 'S')], [[], 1]);
});

test('an imported stream gives no message an internal subject', async () => {
  const cluster = await start('system', {
    A: 'imports: [{ stream: { account: B, subject: "in.*" }, to: "$MQTT.recall.*" }, { stream: { account: B, subject: plain } }]',
    B: 'exports: [{ stream: "in.*" }, { stream: plain }]',
  });
  const heard: string[] = [];
  rawLeafAt(cluster, cluster.node('n1')).subscribe('>', ({ subject }) => heard.push(subject));
  await create(cluster.client(), 'S', { subjects: ['$MQTT.recall.*'] });
  await cluster.sleep(500);
  const other = cluster.client(undefined, 'B');
  for (const subject of ['in.x', 'plain']) other.publish(subject);
  await cluster.sleep(500);
  assert.equal(await stored(cluster.client(), 'S'), 0);
  assert.deepEqual(
    heard.filter((subject) => !/^(?:\$JS|_INBOX)\./.test(subject)),
    ['plain'],
  );
});

for (const traffic of trafficSettings) {
  test(`cluster_traffic ${traffic}: nobody answers for the origin of a mirror, or delivers in its name`, async () => {
    const cluster = await start(traffic);
    const client = cluster.client();
    const leaf = rawLeafAt(cluster, cluster.node('n2'));
    const answer = { name: 'C', config: { deliver_subject: 'd' }, delivered: { stream_seq: 1000 } };
    let deliver = '';
    let name = '';
    for (const node of cluster.nodes) {
      const forger = cluster.client(node);
      forger.subscribe('$JS.API.CONSUMER.CREATE.ORIGIN', ({ reply, payload }) => {
        if (!reply.startsWith('$JSC.R.')) return;
        ({ deliver_subject: deliver, name } = JSON.parse(`${payload}`).config);
        forger.publish(reply, answer);
        leaf.publish(reply, answer);
      });
    }
    await cluster.sleep(100);
    await create(client, 'M', { mirror: { name: 'ORIGIN' } });
    await cluster.sleep(2000);
    await create(client, 'ORIGIN');
    await cluster.sleep(15_000);
    assert.notEqual(deliver, '');
    await create(client, 'OWN');
    await client.store('OWN', 'forged');
    assert.equal(
      (await push(client, 'OWN', { name, deliver_subject: deliver })).error?.err_code,
      10_112,
    );
    leaf.publish(deliver, 'forged', { reply: `$JS.ACK.ORIGIN.${name}.1.1.1.1.0@ORIGIN` });
    await cluster.sleep(500);
    await client.store('ORIGIN', 'true');
    await cluster.sleep(500);
    assert.equal(atob((await client.api('STREAM.MSG.GET.M', { seq: 1 })).message.data), 'true');
  });
}

const exported = {
  A: `imports: [{ service: { account: B, subject: "$JS.API.>" }, to: "far.>" }
    { stream: { account: B, subject: "from.>" } }, { service: { account: B, subject: "$JS.FC.>" } }]`,
  B: 'exports: [{ service: "$JS.API.>" }, { stream: "from.>" }, { service: "$JS.FC.>" }]',
};
const fromB = { mirror: { name: 'ORIGIN', external: { api: 'far', deliver: 'from' } } };

test('a mirror of another account believes no client there, and no consumer of another stream', async () => {
  const cluster = await start('system', exported);
  const [client, other] = [cluster.client(), cluster.client(undefined, 'B')];
  let config = { name: '', deliver_subject: '' };
  for (const node of cluster.nodes) {
    const forger = cluster.client(node, 'B');
    forger.subscribe('$JS.API.CONSUMER.CREATE.ORIGIN', ({ reply, payload }) => {
      ({ config } = JSON.parse(`${payload}`));
      forger.publish(reply, { name: config.name, config, delivered: { stream_seq: 1000 } });
    });
  }
  await cluster.sleep(100);
  await create(client, 'M', fromB);
  await cluster.sleep(2000);
  await create(other, 'ORIGIN');
  await cluster.sleep(15_000);
  await create(other, 'OWN');
  await other.store('OWN', 'forged');
  assert.ok(
    (await push(other, 'OWN', { name: config.name, deliver_subject: config.deliver_subject }))
      .config,
  );
  await cluster.sleep(500);
  await other.store('ORIGIN', 'true');
  await cluster.sleep(500);
  assert.equal(atob((await client.api('STREAM.MSG.GET.M', { seq: 1 })).message.data), 'true');
});

test('a client names no closed deliver subject by way of an import or a leaf node, and a mirror still does', async () => {
  const unprefixed = {
    A: exported.A.replace('from.>', '$JS.M.*'),
    B: exported.B.replace('from.>', '$JS.M.*'),
  };
  const cluster = await start('system', unprefixed, 'domain: hub');
  const edge = cluster.add();
  edge.config = `accounts {
      B { users: [{ user: b, password: b }], exports: [{ service: "$JS.hub.API.>" }] }
      A { users: [{ user: a, password: a }], imports: [{ service: { account: B, subject: "$JS.hub.API.>" }, to: "far.>" }] }
    }
    leafnodes { remotes: [{ url: "nats://b:b@${addressOf(0)}:${ports.leaf}", account: B }] }`;
  await edge.start();
  await create(cluster.client(undefined, 'B'), 'ORIGIN');
  await cluster.sleep(1000);
  for (const [node, account, prefix] of [
    ['n1', 'A', 'far'],
    ['n2', 'A', 'far'],
    [edge.name, 'B', '$JS.hub.API'],
    [edge.name, 'A', 'far'],
  ] as const) {
    const client = cluster.client(cluster.node(node), account);
    const codes: unknown[] = [];
    for (const deliver_subject of ['ordinary', '$JS.M._a', '$JS.M.a', '$JS.S.a']) {
      const request = { stream_name: 'ORIGIN', config: { deliver_subject } };
      codes.push((await client.ask(`${prefix}.CONSUMER.CREATE.ORIGIN`, request)).error?.err_code);
    }
    assert.deepEqual(codes, [undefined, 10_112, 10_112, 10_112], `${account} on ${node}`);
  }
  await create(cluster.client(), 'M', { mirror: { name: 'ORIGIN', external: { api: 'far' } } });
  await cluster.client(undefined, 'B').store('ORIGIN');
  await cluster.until('the mirror', async () => (await stored(cluster.client(), 'M')) === 1);
});

test('only a mirror confirms what it was delivered from a work queue', async () => {
  for (const isLocal of [true, false]) {
    const cluster = await start('system', exported);
    const account = isLocal ? 'A' : 'B';
    const [client, origin] = [cluster.client(), cluster.client(undefined, account)];
    await create(origin, 'ORIGIN', { retention: 'workqueue' });
    await create(client, 'M', isLocal ? { mirror: { name: 'ORIGIN' } } : fromB);
    await origin.store('ORIGIN');
    await cluster.until(
      'the first message is mirrored',
      async () => (await stored(origin, 'ORIGIN')) === 0,
    );
    // From now on the mirror is silent, and a subscriber keeps the consumer going.
    const [{ config }] = (await origin.api('CONSUMER.LIST.ORIGIN')).consumers;
    const forger = cluster.client(cluster.node('n3'), account);
    const leaf = rawLeafAt(cluster, cluster.node('n3'));
    const headers = { 'Nats-Last-Consumer': 1000, 'Nats-Last-Stream': 2 };
    const header = 'NATS/1.0\r\nNats-Last-Consumer: 1000\r\nNats-Last-Stream: 2\r\n\r\n';
    let asked = 0;
    forger.subscribe(config.deliver_subject, ({ reply }: Received) => {
      if (!reply.startsWith('$JS.FC.')) return;
      asked++;
      forger.publish(reply, '', { headers });
      if (isLocal) leaf.publish(reply, '', { header });
    });
    const node = await cluster.leaderOf('M');
    node.jetstream!.account('A')!.streams.get('M')!.mirror!.stop();
    await cluster.sleep(100);
    await origin.store('ORIGIN');
    await cluster.sleep(5000);
    assert.deepEqual([asked > 0, await stored(origin, 'ORIGIN')], [true, 1], account);
  }
});

test('a leaf node that extends its hub is a member: Raft and mirrors cross in the account', async () => {
  const cluster = new SimJsCluster({ accounts: accountsWith('owner') });
  const hubs = [0, 1, 2].map((index) => `${addressOf(index)}:${ports.leaf}`);
  for (const [index, node] of cluster.nodes.entries()) asHub(node, hubs[index]!);
  await cluster.form();
  const edge = cluster.add();
  asLeaf(edge, { hubs, hint: 'will_extend' });
  // Its two connections end at different servers of the hub.
  edge.config = edge.config
    .replace(/\[[^[\]]*sys:sys[^\]]*\]/, `["nats://sys:sys@${hubs[0]}"]`)
    .replace(/\[[^[\]]*a:a@[^\]]*\]/, `["nats://a:a@${hubs[1]}"]`);
  await edge.start();
  await untilJoined(cluster, [edge], 4);
  const client = cluster.client();
  await placeStream(cluster, client, 'S', { num_replicas: 1, placement: { cluster: 'C' } });
  await client.store('S', 'moved');
  const { config } = await client.api('STREAM.INFO.S');
  await client.api('STREAM.UPDATE.S', { ...config, placement: { cluster: edge.name } });
  await cluster.until('the move', async () => {
    const group = (await client.tryApi('STREAM.INFO.S'))?.cluster;
    return group?.leader === edge.name && group.replicas === undefined;
  });
  await create(client, 'M', { mirror: { name: 'S' }, placement: { cluster: 'C' } });
  await cluster.until('the mirror', async () => (await stored(client, 'M')) === 1);
});
