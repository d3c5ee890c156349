/** What MQTT does as time passes. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { kept, lineOf } from '../../mqtt/harness/packets.ts';
import { connect, deviceHello } from './greetings.ts';
import { elsewhere, LoneServer, opened, ports } from './lone-server.ts';
import { TimedDevice } from './timed-device.ts';
import { TimedPeer } from './timed-peer.ts';

async function storedIn(server: LoneServer, stream: string): Promise<number> {
  const asking = `SUB r 1\r\nPUB $JS.API.STREAM.INFO.$MQTT_${stream} r 0\r\n\r\n`;
  const client = server.dial().send(connect(), asking);
  await server.runUntil(() => client.text.includes('"messages"'));
  return Number(/"messages":(\d+)/.exec(client.text)![1]);
}

for (const qos of [1, 2] as const) {
  test(`a job of QoS ${qos} goes to one member, however long it waits`, async () => {
    const server = await LoneServer.start(opened('mqtt'));
    const hello = { properties: { receiveMaximum: 1 } };
    const workers = [
      await TimedDevice.connect(server, hello),
      await TimedDevice.connect(server, hello),
    ];
    const boss = await TimedDevice.connect(server);
    for (const worker of workers) worker.subscribe('$share/g/jobs', qos);
    await server.run(1000);
    const jobs = [...'abcdefghijkl'];
    const ids = jobs.map((job) => boss.publish('jobs', job, qos));
    await server.run(1000);
    for (const messageId of qos === 2 ? ids : []) boss.send({ cmd: 'pubrel', messageId });
    // Each job takes longer than `ack_wait`.
    for (const _ of jobs) {
      await server.run(40_000);
      for (const worker of workers) {
        const { messageId } = worker.heard().at(-1)!;
        worker.send({ cmd: qos === 1 ? 'puback' : 'pubrec', messageId });
        await server.run(1000);
        if (qos === 2) worker.send({ cmd: 'pubcomp', messageId });
      }
    }
    await server.run(100_000);
    const done = workers.flatMap((worker) => worker.heard().map(({ payload }) => `${payload}`));
    assert.deepEqual(done.sort(), jobs);
    assert.equal(await storedIn(server, 'msgs'), 0);
  });
}

test('expired messages leave the store although nobody asks for them, also after a restart', async () => {
  const server = await LoneServer.start(opened('mqtt'));
  const away = (await TimedDevice.connect(server, kept('away', 9999))).subscribe('+', 1);
  await server.run(1000);
  away.send({ cmd: 'disconnect' });
  const sensor = await TimedDevice.connect(server);
  for (const [topic, messageExpiryInterval] of Object.entries({ a: 10, b: 100, c: undefined }))
    sensor.publish(topic, 'x', 1, {
      retain: true,
      properties: messageExpiryInterval && { messageExpiryInterval },
    });
  const counts = async (ms: number) => {
    await server.run(ms);
    return [await storedIn(server, 'msgs'), await storedIn(server, 'rmsgs')];
  };
  assert.deepEqual(
    [await counts(9000), await counts(4000)],
    [
      [3, 3],
      [2, 2],
    ],
  );
  await server.cluster.stop(server.node);
  await server.cluster.start(server.node);
  assert.deepEqual(
    [await counts(60_000), await counts(40_000)],
    [
      [2, 2],
      [1, 1],
    ],
  );
});

test('a device that acknowledges nothing is closed when its queue is above the limit', async () => {
  const server = await LoneServer.start(
    opened('mqtt', 'max_queued_messages: 5, max_ack_pending: 1'),
  );
  const [stuck, slow] = [
    await TimedDevice.connect(server, kept('stuck')),
    await TimedDevice.connect(server),
  ];
  for (const device of [stuck, slow]) device.subscribe('t', 1);
  await server.run(1000);
  for (let i = 0; i < 12; i++) slow.publish('t', `${i}`, 1);
  for (let i = 0; i < 12; i++) {
    await server.run(20_000);
    slow.send({ cmd: 'puback', messageId: slow.heard()[i]!.messageId });
  }
  assert.deepEqual([stuck.peer.closedMs !== undefined, slow.peer.end], [true, 'open']);
  assert.equal(await storedIn(server, 'msgs'), 5);
});

test('the topics below $SYS/broker come at once, and again when they change', async () => {
  const limited =
    '{ user: limited, password: x, permissions { subscribe: { deny: "$SYS.broker.clients.>" } } }';
  const users = `authorization { users: [{ user: timed, password: exactly }, ${limited}] }`;
  const server = await LoneServer.start(users, opened('mqtt'));
  (await TimedDevice.connect(server, kept('away'))).send({ cmd: 'disconnect' });
  const [watcher, all] = [await TimedDevice.connect(server), await TimedDevice.connect(server)];
  const guest = await TimedDevice.connect(server, { username: 'limited', password: 'x' });
  for (const device of [watcher, guest]) device.subscribe('$SYS/#');
  all.subscribe('#');
  const valuesOf = (device: TimedDevice, name: string) =>
    device
      .heard()
      .filter(({ topic }) => topic === `$SYS/broker/${name}`)
      .map((one) => lineOf(one).split('=')[1]);
  await server.run(1000);
  await TimedDevice.connect(server);
  await server.run(30_000);
  assert.deepEqual(valuesOf(watcher, 'clients/connected'), ['3 q0 retain', '4 q0']);
  assert.deepEqual(valuesOf(watcher, 'clients/total'), ['4 q0 retain', '5 q0']);
  assert.equal(valuesOf(watcher, 'retained messages/count')[0], '0 q0 retain');
  assert.equal(valuesOf(guest, 'uptime').length, 4);
  const load = valuesOf(watcher, 'load/connections/1min').map((line) => Number.parseFloat(line!));
  assert.ok(load[0]! > 3.9 && load[1]! > load[0]! && load[3]! < load[1]!, `${load}`);
  assert.deepEqual([valuesOf(guest, 'clients/connected'), all.heard()], [[], []]);
});

/** The last value of a topic below `$SYS/broker/`, after the next update. */
async function brokerValue(server: LoneServer, watcher: TimedDevice, name: string) {
  await server.run(11_000);
  const last = watcher.heard().findLast(({ topic }) => topic === `$SYS/broker/${name}`);
  return last && Number.parseInt(lineOf(last).split('=')[1]!, 10);
}

test('$SYS/broker/clients/expired counts sessions whose time has run out, and no others that end', async () => {
  const server = await LoneServer.start(opened('mqtt'));
  const watcher = (await TimedDevice.connect(server)).subscribe('$SYS/#');
  const expired = () => brokerValue(server, watcher, 'clients/expired');
  for (const hello of [{}, kept('short', 15), kept('long', 30), kept('back', 15), kept('anew', 15)])
    (await TimedDevice.connect(server, hello)).send({ cmd: 'disconnect' });
  assert.equal(await expired(), 0);
  await TimedDevice.connect(server, kept('back', 15));
  await TimedDevice.connect(server, { clientId: 'anew' });
  assert.equal(await expired(), 1);
  await server.run(10_000);
  assert.equal(await expired(), 2);
  await TimedDevice.connect(server, kept('short', 15));
  assert.equal(await expired(), 2);
});

test('a session is counted as expired also if its device is back before it was removed', async () => {
  const server = await LoneServer.start(opened('mqtt'));
  const watcher = (await TimedDevice.connect(server)).subscribe('$SYS/#');
  (await TimedDevice.connect(server, kept('late', 600))).send({ cmd: 'disconnect' });
  await server.run(1000);
  // The timer that would remove it does not follow the wall clock.
  server.cluster.platform.time.jumpWallClock(700_000);
  await TimedDevice.connect(server, kept('late', 600));
  assert.equal(await brokerValue(server, watcher, 'clients/expired'), 1);
});

test('$SYS/broker/shared_subscriptions/count has one for each shared filter of a connected device', async () => {
  const server = await LoneServer.start(opened('mqtt'));
  const watcher = (await TimedDevice.connect(server)).subscribe('$SYS/#');
  const shared = () => brokerValue(server, watcher, 'shared_subscriptions/count');
  assert.equal(await shared(), 0);
  const [one, two] = [await TimedDevice.connect(server), await TimedDevice.connect(server)];
  one.subscribe('$share/g/jobs/#', 1).subscribe('$share/h/jobs').subscribe('jobs', 1);
  two.subscribe('$share/g/jobs/#').subscribe('$share/g/jobs/#', 1);
  assert.equal(await shared(), 3);
  one.send({ cmd: 'unsubscribe', messageId: 9, unsubscriptions: ['$share/h/jobs'] });
  assert.equal(await shared(), 2);
  two.send({ cmd: 'disconnect' });
  assert.equal(await shared(), 1);
});

test('while JetStream has no leader a device gets no CONNACK, so that it tries again', async () => {
  const cluster = `server_name: lone\n${opened('route', `routes: ["nats://${elsewhere}:6222"]`)}`;
  const server = await LoneServer.start(cluster, opened('mqtt'));
  const devices = [4, 5].map((version) => server.dial('mqtt').send(deviceHello({ version })));
  await server.run(30_000);
  for (const { text, closedMs } of devices)
    assert.deepEqual([text, closedMs !== undefined], ['', true]);
});

test('over a slow link retained messages come many to a round trip, and PINGREQ does not wait for them', async () => {
  const hub = 'jetstream { store_dir: "/store", domain: hub }, mqtt { port: 1883 }';
  const server = await LoneServer.start(hub, opened('leafnode'));
  const { cluster } = server;
  const { network } = cluster.platform;
  const sensors = await TimedDevice.connect(server);
  for (let i = 0; i < 3000; i++) sensors.publish(`state/${i}`, 'on', 0, { retain: true });
  await server.run(5000);
  network.link = { ...network.link, latencyMs: 250 };
  const remote = `leafnodes { remotes: [{ url: "nats://${server.node.address}:${ports.leafnode}" }] }`;
  const leaf = cluster.add('leaf', `${remote}\nmqtt { port: 1883, js_domain: hub }`);
  await cluster.start(leaf);
  await server.run(10_000);
  const panel = new TimedDevice(
    new TimedPeer(cluster, network.dial(elsewhere, { address: leaf.address, port: ports.mqtt })),
  );
  await server.run(20_000);
  panel.subscribe('state/#').send({ cmd: 'pingreq' });
  await server.runUntil(() => panel.heard('pingresp').length > 0);
  assert.ok(panel.heard().length < 3000, 'PINGRESP came last');
  await server.run(3000);
  assert.equal(panel.heard().length, 3000);
});
