/** What the streams of MQTT keep for devices with denials or rights. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SimDevices, withMqtt } from '../mqtt/harness/sim-devices.ts';
import { SimJsCluster } from '../replication/harness/sim-js-cluster.ts';
import { accountsWith, User } from './world.ts';

async function start(rules: string) {
  const cluster = await SimJsCluster.alone({ ...withMqtt, accounts: accountsWith({ d1: rules }) });
  const [devices, node] = [new SimDevices(cluster), cluster.nodes[0]!];
  const connect = (name: string, clientId = name) =>
    devices.connect(node, { username: name, password: name, clientId });
  /** Returns the payloads so far. */
  const listen = async (name: string, filter: string, clientId?: string) => {
    const device = await connect(name, clientId);
    await devices.hears(device.subscribe(filter, 1), 'suback');
    await cluster.sleep(500);
    return () => device.heard('publish').map(({ payload }) => String(payload));
  };
  return { cluster, node, connect, listen, admin: new User(cluster, 'a') };
}

/** Makes the server send an audit advisory that names `hr.pay`. */
async function listSubjects(admin: User): Promise<void> {
  await admin.api('STREAM.CREATE.HR', { name: 'HR', subjects: ['hr.>'] });
  await admin.store('hr.pay');
  await admin.api('STREAM.INFO.HR', { subjects_filter: '>' });
}

const audits = '$JS.EVENT.ADVISORY.API';
const isTelling = (text: string): boolean => text.includes('hr.pay');

test('an advisory that is republished into the stream of MQTT does not reach a device', async () => {
  const { admin, cluster, listen } = await start('subscribe: { deny: "hr.>" }');
  const got = await listen('d1', 'audit');
  const stored = admin.collect('$MQTT.msgs.audit');
  const republish = { src: audits, dest: '$MQTT.msgs.audit' };
  await admin.api('STREAM.CREATE.AUDIT', { name: 'AUDIT', subjects: [audits], republish });
  await listSubjects(admin);
  await cluster.sleep(1000);
  assert.ok(stored.some(({ payload }) => isTelling(String(payload))));
  assert.deepEqual(got().filter(isTelling), []);
});

for (const filter of ['audit', '$share/g/audit']) {
  test(`an advisory with a denied subject and QoS 1 is withheld from ${filter}`, async () => {
    const { admin, cluster, connect, listen } = await start('subscribe: { deny: "hr.>" }');
    const [bridge, seen] = [await connect('a', 'bridge'), admin.collect(audits)];
    await listSubjects(admin);
    await cluster.sleep(100);
    const texts = seen.map(({ payload }) => String(payload));
    const [telling, harmless] = [texts.find(isTelling)!, texts.find((one) => !isTelling(one))!];
    const [restricted, free] = [await listen('d1', filter), await listen('a', filter)];
    for (let i = 0; i < 8; i++) bridge.publish('audit', telling, 1);
    await cluster.sleep(1000);
    assert.deepEqual([restricted().length, free().length], [0, 8]);
    for (let i = 0; i < 16; i++) bridge.publish('audit', harmless, 1);
    await cluster.sleep(1000);
    assert.deepEqual(new Set(restricted()), new Set([harmless]));
  });
}

test('a retained advisory with a denied subject is withheld', async () => {
  const { admin, cluster, connect, listen } = await start('subscribe: { deny: "hr.>" }');
  const [bridge, seen] = [await connect('a', 'bridge'), admin.collect(audits)];
  await listSubjects(admin);
  await cluster.sleep(100);
  const telling = seen.map(({ payload }) => String(payload)).find(isTelling)!;
  for (const [topic, payload] of Object.entries({ 'audit/1': telling, 'audit/2': 'PLAIN' }))
    bridge.send({ cmd: 'publish', topic, payload, qos: 0, dup: false, retain: true });
  await cluster.sleep(500);
  assert.deepEqual((await listen('d1', 'audit/+'))(), ['PLAIN']);
  assert.equal((await listen('a', 'audit/+'))().length, 2);
});
