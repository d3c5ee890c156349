/** The wills of devices whose server crashes, stalls or is cut off. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Router } from '../../src/mqtt/inbound/router.ts';
import { SimJsCluster, type SimJsClusterOptions } from '../replication/harness/sim-js-cluster.ts';
import type { SimJsNode } from '../replication/harness/sim-js-node.ts';
import { formWithHub } from '../replication/harness/with-hub.ts';
import type { TimedDevice } from '../sim/timing/timed-device.ts';
import { type Hello, kept } from './harness/packets.ts';
import { isClosed, SimDevices, withMqtt } from './harness/sim-devices.ts';

const withWill = (clientId: string, properties = {}): Hello => ({
  clientId,
  will: { topic: `status/${clientId}`, payload: 'offline', qos: 1, retain: true, properties },
});
const lasting = (id: string, properties = {}): Hello => ({
  ...kept(id),
  ...withWill(id, properties),
});

async function start(options: SimJsClusterOptions = {}) {
  const cluster = await SimJsCluster.start({ ...withMqtt, ...options });
  const devices = new SimDevices(cluster);
  const [n1, n2, n3] = cluster.nodes as [SimJsNode, SimJsNode, SimJsNode];
  for (const node of cluster.nodes) (await devices.connect(node)).send({ cmd: 'disconnect' });
  const saysOnline = async (device: TimedDevice, id: string): Promise<void> => {
    device.publish(`status/${id}`, 'online', 1, { retain: true });
    await devices.hears(device, 'puback');
  };
  return { cluster, devices, n1, n2, n3, saysOnline, heard: await devices.watch(n3) };
}

for (const seed of [1, 2]) {
  test(`another server publishes the wills of a crashed one, once (seed ${seed})`, async () => {
    const { cluster, devices, n1, n2, n3, heard } = await start({ seed });
    const inB = await devices.watch(n3, 'B');
    const reader = await devices.connect(n2);
    await devices.hears(reader.subscribe('status/door', 1), 'suback');
    await devices.connect(n1, lasting('door', { messageExpiryInterval: 30 }));
    await devices.hears((await devices.connect(n1, withWill('clean'))).subscribe('t', 1), 'suback');
    await devices.connect(n1, { ...withWill('other'), username: 'b', password: 'b' });
    await devices.connect(n2, withWill('stays'));
    await cluster.sleep(40_000);
    assert.deepEqual(heard(), []);
    await n1.kill();
    await cluster.until('the wills', () => heard().length === 2 && inB().length === 1, 25_000);
    assert.equal(await devices.retained('door'), 'offline');
    await devices.hears(reader, 'publish');
    assert.ok(reader.heard()[0]!.properties!.messageExpiryInterval! > 20);
    await n1.start();
    await cluster.sleep(30_000);
    assert.deepEqual(heard().sort(), ['clean offline', 'door offline']);
    assert.deepEqual(inB(), ['other offline']);
    const { consumers } = await devices.api('CONSUMER.NAMES.$MQTT_msgs');
    assert.equal(consumers.length, 1, 'the clean session has ended');
  });
}

test('a single server publishes its wills after a power cut, and not those that were withdrawn', async () => {
  const cluster = await SimJsCluster.alone(withMqtt);
  const devices = new SimDevices(cluster);
  const node = cluster.node('n1');
  await devices.connect(node, lasting('door'));
  await devices.connect(node, withWill('clean'));
  const polite = [
    await devices.connect(node, lasting('a')),
    await devices.connect(node, withWill('b')),
  ];
  node.disk.latencyMs = 50;
  for (const device of polite) device.send({ cmd: 'disconnect' });
  await cluster.until('the ends', () => polite.every(isClosed), 5000, 1);
  node.powerCut();
  await node.start();
  await cluster.sleep(2000);
  const heard = await devices.watch(node);
  await cluster.sleep(10_000);
  assert.deepEqual(heard().sort(), ['clean offline', 'door offline']);
  node.powerCut();
  await node.start();
  const later = await devices.watch(node);
  await cluster.sleep(10_000);
  assert.deepEqual([later(), await devices.retained('door')], [[], 'offline']);
});

test('no crash brings out a will that was withdrawn, published or replaced', async () => {
  const { cluster, devices, n1, heard } = await start();
  (await devices.connect(n1, lasting('dropped'))).peer.stream.destroy();
  await devices.connect(n1, lasting('replaced'));
  await devices.connect(n1, kept('replaced'));
  const polite = (await devices.connect(n1, lasting('polite'))).send({ cmd: 'disconnect' });
  await cluster.until('the end', () => isClosed(polite), 5000, 1);
  await n1.kill();
  await cluster.sleep(40_000);
  assert.deepEqual(heard().sort(), ['dropped offline', 'replaced offline']);
});

test('a device that reconnects right after DISCONNECT takes nothing over', async () => {
  const { devices, n1, heard } = await start();
  let device = await devices.connect(n1, lasting('door'));
  n1.disk.latencyMs = 50;
  for (let round = 0; round < 3; round++) {
    device.send({ cmd: 'disconnect' });
    device = await devices.connect(n1, lasting('door'));
  }
  assert.deepEqual([heard(), n1.log.filter((line) => line.includes('Replacing'))], [[], []]);
});

test('the will comes before the CONNACK of a device that is back, and never after it', async () => {
  const { cluster, devices, n1, n2, heard, saysOnline } = await start();
  const ids = Array.from({ length: 16 }, (_, index) => `d${index}x`);
  for (const id of ids) await devices.connect(n1, lasting(id));
  await n1.kill();
  for (const id of ids) {
    await saysOnline(await devices.connect(n2, lasting(id)), id);
    await cluster.sleep(1000);
  }
  await n1.start();
  await cluster.sleep(30_000);
  for (const id of ids) {
    const own = heard().filter((line) => line.startsWith(id));
    assert.deepEqual(
      [...own, await devices.retained(id)],
      [`${id} offline`, `${id} online`, 'online'],
    );
  }
});

test('a will delay counts after a crash, and ends with the session', async () => {
  const { cluster, devices, n1, n2, heard } = await start();
  const delay = { willDelayInterval: 60 };
  await devices.connect(n1, lasting('late', delay));
  await devices.connect(n1, lasting('back', delay));
  await devices.connect(n1, { ...kept('short', 20), ...withWill('short', delay) });
  await n1.kill();
  await cluster.sleep(19_000);
  assert.deepEqual(heard(), []);
  await cluster.sleep(35_000);
  assert.deepEqual(heard(), ['short offline']);
  await devices.connect(n2, kept('back'));
  await cluster.sleep(60_000);
  assert.deepEqual(heard(), ['short offline', 'late offline']);
});

test('a short pause, and an outage of JetStream, publish no will', async () => {
  const { cluster, devices, n1, n2, heard } = await start();
  const device = await devices.connect(n1, lasting('door'));
  await cluster.sleep(10_000);
  n1.pause();
  await cluster.sleep(6000);
  n1.resume();
  await cluster.sleep(10_000);
  for (const node of [n1, n2]) cluster.partition(node);
  await cluster.sleep(30_000);
  cluster.heal();
  await cluster.sleep(30_000);
  assert.deepEqual([heard(), isClosed(device)], [[], false]);
});

for (const fault of ['paused', 'cut off', 'cut off from its routes']) {
  test(`a server that was ${fault} closes the devices whose wills are out, and adds no stale will`, async () => {
    const { cluster, devices, n1, n2, heard, saysOnline } = await start();
    const stays = await devices.connect(n1, lasting('stays'));
    const moves = await devices.connect(n1, lasting('moves'));
    const plain = await devices.connect(n1);
    if (fault === 'paused') n1.pause();
    else cluster.partition(n1);
    if (fault.endsWith('routes')) cluster.cut(n1);
    moves.peer.stream.destroy();
    await saysOnline(await devices.connect(n2, lasting('moves')), 'moves');
    await cluster.until('the will', () => heard().includes('stays offline'), 30_000);
    n1.resume();
    cluster.heal();
    await cluster.until('the close', () => isClosed(stays), 30_000);
    await saysOnline(await devices.connect(n1, lasting('stays')), 'stays');
    await cluster.sleep(30_000);
    for (const id of ['stays', 'moves']) {
      const own = heard().filter((line) => line.startsWith(id));
      assert.deepEqual(
        [...own, await devices.retained(id)],
        [`${id} offline`, `${id} online`, 'online'],
      );
    }
    assert.equal(isClosed(plain), false);
    await n1.kill();
    await cluster.until('the next will', () => heard().at(-1) === 'stays offline', 30_000);
  });
}

test('a will whose connection ends while JetStream is away is stored when it is back', async () => {
  const { cluster, devices, n1, n2, n3 } = await start();
  const device = await devices.connect(n1, withWill('door'));
  await Promise.all([n2.kill(), n3.kill()]);
  device.peer.stream.destroy();
  await cluster.sleep(30_000);
  await cluster.startAll();
  await cluster.until('the will', async () => (await devices.retained('door')) === 'offline');
});

test('a will is not lost when its publisher crashes too', async (t) => {
  const { cluster, devices, n1 } = await start();
  await devices.connect(n1, lasting('door'));
  const stuck = t.mock.method(Router.prototype, 'publishStoredWill', () => new Promise(() => {}));
  await n1.kill();
  await cluster.until('a publisher', () => stuck.mock.callCount() > 0);
  for (const node of cluster.nodes) node.powerCut();
  stuck.mock.restore();
  await cluster.startAll();
  await cluster.until('the will', async () => (await devices.retained('door')) === 'offline');
});

test('a publisher that stalls does not overwrite what the device has retained meanwhile', async (t) => {
  const { cluster, devices, n1, heard, saysOnline } = await start();
  await devices.connect(n1, lasting('door'));
  const { publishStoredWill } = Router.prototype;
  let goOn: (() => void) | undefined;
  t.mock.method(
    Router.prototype,
    'publishStoredWill',
    async function (this: Router, ...given: Parameters<typeof publishStoredWill>) {
      if (goOn === undefined) await new Promise<void>((resolve) => (goOn = resolve));
      await publishStoredWill.apply(this, given);
    },
  );
  await n1.kill();
  await cluster.until('a publisher', () => goOn !== undefined);
  await n1.start();
  await saysOnline(await devices.connect(n1, lasting('door')), 'door');
  goOn!();
  await cluster.sleep(20_000);
  assert.deepEqual(
    [...heard(), await devices.retained('door')],
    ['door offline', 'door online', 'online'],
  );
});

test('a stored will follows the permissions of its device, and the mappings of its account', async () => {
  const accounts = (denied: string): string => `accounts {
    A { jetstream: enabled, mappings: { status.old: status.new }, users: [{ user: a, password: a },
      { user: d, password: d, permissions: { publish: { deny: [status.never, status.${denied}] } } }] }
    SYS { users: [{ user: sys, password: sys }] }
  }, system_account: SYS`;
  const { cluster, devices, n1, heard } = await start({ accounts: accounts('granted') });
  for (const id of ['never', 'granted', 'revoked', 'old'])
    await devices.connect(n1, { ...lasting(id), username: 'd', password: 'd' });
  n1.config = n1.config.replace('status.granted', 'status.revoked');
  await n1.reload();
  await cluster.sleep(100);
  await n1.kill();
  await cluster.sleep(30_000);
  assert.deepEqual(heard().sort(), ['granted offline', 'new offline']);
});

test('a full store, which takes no renewal of a lease, publishes no will', async () => {
  const accounts = `accounts {
    A { jetstream: { max_file: 1MB }, users: [{ user: a, password: a }] }
    SYS { users: [{ user: sys, password: sys }] }
  }, system_account: SYS`;
  const { cluster, devices, n1, n2, heard } = await start({ accounts });
  const device = await devices.connect(n1, withWill('door'));
  await cluster.sleep(5000);
  for (const node of cluster.nodes) {
    node.config = node.config.replace('max_file: 1MB', 'max_file: 10');
    await node.reload();
  }
  await cluster.sleep(40_000);
  assert.ok(n1.log.some((line) => line.includes('unable to renew the lease')));
  await devices.connect(n2, withWill('late'));
  assert.deepEqual([heard(), isClosed(device)], [[], false]);
});

test('the servers of a JetStream publish the wills of a server behind a leaf node connection', async () => {
  const cluster = new SimJsCluster(withMqtt);
  const devices = new SimDevices(cluster);
  const [far] = (await formWithHub(cluster, { servers: 1, domain: 'site' })) as [SimJsNode];
  await far.stop();
  far.config += 'mqtt { port: 1883 }';
  await far.start();
  await cluster.sleep(5000);
  const [here, there] = [await devices.watch(cluster.node('n1')), await devices.watch(far)];
  const dropped = await devices.connect(far, lasting('dropped'));
  const stays = await devices.connect(far, lasting('stays'));
  cluster.partition(far);
  cluster.cut(far);
  await cluster.sleep(100);
  dropped.peer.stream.destroy();
  await cluster.sleep(2000);
  assert.deepEqual(there(), ['dropped offline'], 'its own subscribers do not wait for the link');
  await cluster.until('the wills', () => here().length === 2, 30_000);
  cluster.heal();
  await cluster.until('the close', () => isClosed(stays));
  await cluster.sleep(20_000);
  assert.deepEqual(here().sort(), ['dropped offline', 'stays offline']);
});

test('only servers with wills have a lease', async () => {
  const { cluster, devices, n1, n2 } = await start();
  const leases = async () => (await devices.subjects()).filter((one) => one.includes('.lease.'));
  assert.deepEqual(await leases(), []);
  const device = await devices.connect(n1, withWill('a'));
  await devices.connect(n2, withWill('b'));
  assert.equal((await leases()).length, 2);
  device.send({ cmd: 'disconnect' });
  await n2.kill();
  await n2.start();
  await cluster.sleep(80_000);
  assert.deepEqual(await devices.subjects(), []);
});

test('the wills of 2,000 devices come once each', async () => {
  const { cluster, devices, n1, heard } = await start();
  const all = Array.from({ length: 2000 }, (_, index) => devices.dial(n1, withWill(`d${index}x`)));
  await cluster.until('all CONNACKs', () => all.every((one) => one.heard('connack').length > 0));
  await n1.kill();
  await cluster.until('all wills', () => heard().length >= all.length, 60_000, 500);
  await cluster.sleep(20_000);
  assert.deepEqual([heard().length, new Set(heard()).size], [2000, 2000]);
  assert.deepEqual(await devices.subjects(), []);
});
