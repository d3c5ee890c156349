/** A message with QoS 2 arrives once, wherever a crash interrupts its release, and however long the crash lasts. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { streams } from '../../src/mqtt/stored/names.ts';
import { SimJsCluster } from '../replication/harness/sim-js-cluster.ts';
import type { SimJsNode } from '../replication/harness/sim-js-node.ts';
import { lead, messagesOf } from '../replication/steps/stream-works.ts';
import type { TimedDevice } from '../sim/timing/timed-device.ts';
import { kept } from './harness/packets.ts';
import { isClosed, SimDevices, withMqtt } from './harness/sim-devices.ts';

const longMs = 150_000;
const payloads = [...'abcdef'];

/** The shop has messages that wait for their PUBRELs, and the till has a session for them. */
async function prepare(cluster: SimJsCluster, home: (devices: SimDevices) => Promise<SimJsNode>) {
  const devices = new SimDevices(cluster);
  const till = await devices.connect(cluster.node('n1'), kept('till'));
  await devices.hears(till.subscribe('status/pay', 1), 'suback');
  till.send({ cmd: 'disconnect' });
  const node = await home(devices);
  const shop = await devices.connect(node, kept('shop'));
  const ids = payloads.map((payload) => shop.publish('status/pay', payload, 2));
  await cluster.until('the PUBRECs', () => shop.heard('pubrec').length === ids.length);
  const release = async (device: TimedDevice, these: number[]): Promise<void> => {
    for (const messageId of these) {
      device.send({ cmd: 'pubrel', messageId });
      await cluster.sleep(4);
    }
  };
  const got: string[] = [];
  /** The till takes what waits, so that the stream has no copy any more. */
  const empty = async (): Promise<string[]> => {
    const back = await devices.connect(cluster.running[0]!, kept('till'));
    await cluster.sleep(3000);
    for (const { messageId, payload } of back.heard()) {
      got.push(`${payload}`);
      back.send({ cmd: 'puback', messageId });
    }
    await cluster.sleep(1000);
    back.send({ cmd: 'disconnect' });
    return got;
  };
  /** It is closed while a stream has no leader, and then connects again. */
  const resume = async (before = shop, begun = ids): Promise<void> => {
    const done = new Set(before.heard('pubcomp').map(({ messageId }) => messageId));
    const open = begun.filter((id) => !done.has(id));
    const back = await devices.connect(cluster.running[0]!, kept('shop'));
    await release(back, open);
    const isDone = () => back.heard('pubcomp').length === open.length;
    await cluster.until('the PUBCOMPs', () => isDone() || isClosed(back));
    await cluster.sleep(500);
    if (!isDone()) await resume(back, open);
  };
  const keptCount = async (): Promise<number> =>
    (await devices.api(`STREAM.INFO.${streams.unreleased}`)).state.messages;
  for (const { disk } of cluster.nodes) disk.costMs = { read: 0, sync: 10 };
  return { devices, node, shop, begin: () => release(shop, ids), empty, resume, keptCount };
}

const asHeard = payloads.map((payload) => `pay ${payload}`);

for (const crash of ['kill', 'powerCut'] as const) {
  test(`a single server releases each message once, after a long outage (${crash})`, async () => {
    for (const delayMs of [0, 5, 10, 15, 20]) {
      const cluster = await SimJsCluster.alone(withMqtt);
      const one = await prepare(cluster, async () => cluster.node('n1'));
      const { devices, node } = one;
      await devices.api('STREAM.CREATE.S', { name: 'S', subjects: ['status.>'] });
      const before = await devices.watch(node);
      await one.begin();
      await cluster.sleep(delayMs);
      await node[crash]();
      await cluster.sleep(longMs);
      await node.start();
      const after = await devices.watch(node);
      if (delayMs % 10 === 0) {
        await one.empty();
        await cluster.sleep(longMs);
      }
      await one.resume();
      assert.deepEqual(await one.empty(), payloads, `the session, ${delayMs} ms`);
      const { state } = await devices.api('STREAM.INFO.S');
      assert.equal(state.messages, payloads.length, `the stream, ${delayMs} ms`);
      const heard = [...before(), ...after()];
      assert.deepEqual(heard, [...new Set(heard)], `the subscriber, ${delayMs} ms`);
      assert.equal(await one.keptCount(), 0);
    }
  });
}

const victims = {
  "the device's server": (node: SimJsNode) => [node],
  'two servers': (node: SimJsNode, cluster: SimJsCluster) => [node, cluster.others(node)[0]!],
  'all servers': (_: SimJsNode, cluster: SimJsCluster) => cluster.nodes,
};

for (const [who, choose] of Object.entries(victims)) {
  test(`a cluster releases each message once, after a long outage of ${who}`, async () => {
    const cluster = await SimJsCluster.start(withMqtt);
    const one = await prepare(cluster, async () => cluster.node('n2'));
    const heard = await one.devices.watch(cluster.node('n3'));
    await one.begin();
    const down = choose(one.node, cluster);
    for (const node of down) node.powerCut();
    await cluster.sleep(longMs);
    await cluster.startAll();
    await cluster.ready();
    if (down.length === 1) await one.empty();
    await one.resume();
    assert.deepEqual(await one.empty(), payloads);
    if (down.length === 1) assert.deepEqual(heard(), asHeard);
    await cluster.sleep(70_000);
    assert.equal(await one.keptCount(), 0);
  });
}

for (const stream of [streams.messages, streams.unreleased]) {
  test(`a NATS subscriber gets each message once when the leader of ${stream} crashes`, async () => {
    const cluster = await SimJsCluster.start(withMqtt);
    const one = await prepare(
      cluster,
      async () => cluster.others(await cluster.leaderOf(stream))[0]!,
    );
    const leader = await cluster.leaderOf(stream);
    const heard = await one.devices.watch(one.node);
    await one.begin();
    leader.powerCut();
    const isOver = () => isClosed(one.shop) || one.shop.heard('pubcomp').length === payloads.length;
    await cluster.until('the end of the releases', isOver, 60_000);
    await one.resume();
    assert.deepEqual([heard(), await one.empty()], [asHeard, payloads]);
  });
}

test('a stream of a cluster stores each message once when the record of its release is lost', async () => {
  const cluster = await SimJsCluster.start(withMqtt);
  const one = await prepare(cluster, async () => cluster.node('n2'));
  await one.devices.api('STREAM.CREATE.S', { name: 'S', subjects: ['status.>'], num_replicas: 3 });
  await lead(cluster, streams.unreleased, cluster.node('n3'));
  await lead(cluster, streams.messages, cluster.node('n1'));
  const client = await lead(cluster, 'S', cluster.node('n1'));
  const heard = client.collect('status.pay');
  await client.flush();
  cluster.block(one.node, cluster.node('n3'));
  await one.begin();
  await cluster.until('the deliveries', () => heard.length === payloads.length, 60_000, 1);
  await cluster.sleep(50);
  cluster.cut(one.node);
  one.node.powerCut();
  cluster.heal();
  await cluster.sleep(20_000);
  assert.ok((await one.keptCount()) >= payloads.length, 'the removals were lost');
  await one.resume();
  const stored = async () => (await messagesOf(client, 'S')).map(({ data }) => atob(data));
  assert.equal(heard.length, 2 * payloads.length, 'each release was repeated');
  assert.deepEqual(await stored(), payloads);

  // A program that passes on the headers does not repeat the message.
  const headers = { 'Nats-Msg-Id': /Nats-Msg-Id:(.*)\r/.exec(heard[0]!.header)![1]! };
  await client.store('status.paid', 'x', { headers });
  await client.store('status.paid', 'y', { headers: { ...headers, 'Nats-Expected-Stream': 'S' } });
  assert.deepEqual(await stored(), [...payloads, 'x', 'y']);
});
