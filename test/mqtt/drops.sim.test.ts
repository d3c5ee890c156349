/** When the server drops a message that a device has no refusal for, and what the operator reads about it. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { generate } from 'mqtt-packet';
import { streams } from '../../src/mqtt/stored/names.ts';
import { Operator } from '../advice/operator.ts';
import { encodeHello, kept } from './harness/packets.ts';
import { SimDevices, withMqtt } from './harness/sim-devices.ts';

const accountsWith = (jetstream: string, user = ''): string => `accounts {
  A { jetstream: ${jetstream}, users: [{ user: a, password: a }, ${user}] }
  SYS { users: [{ user: sys, password: sys }] }
}
system_account: SYS
no_auth_user: a`;

test('a queue loses nothing while the store has space, and then only as much as it must', async () => {
  const accounts = accountsWith('{ max_file: 100000000 }');
  const operator = await Operator.ofServer({ ...withMqtt, accounts });
  const { cluster, client } = operator;
  const devices = new SimDevices(cluster);
  const backend = await devices.connect(operator.node(), kept('backend'));
  await devices.hears(backend.subscribe('t', 1), 'suback');
  backend.send({ cmd: 'disconnect' });
  for (let count = 0; count < 120_000; count++) {
    client.publish('$MQTT.msgs.t', 'x');
    if (count % 5000 === 0) await cluster.sleep(50);
  }
  const meter = await devices.connect(operator.node());
  const stateAfterMore = async () => {
    for (let count = 0; count < 1000; count++) meter.publish('t', 'x', 1);
    await cluster.sleep(10_000);
    return (await devices.api(`STREAM.INFO.${streams.messages}`)).state;
  };
  const { messages, bytes } = await stateAfterMore();
  assert.equal(messages, 121_000);
  const limit = Math.round(bytes * 1.05);
  await operator.reload('100000000', `${limit}`);
  const after = await stateAfterMore();
  assert.equal(after.last_seq, 122_000);
  assert.equal(Math.round((100 * after.bytes) / limit), 90);
  const { cause } = await operator.reads('mqtt_drops_messages', /give the store more space/);
  assert.match(cause, /because the store is nearly full, .* for the client "backend"/);
});

test('the space of a queue is what server and account leave to each replica', async () => {
  for (const [ofServer, ofAccount] of [
    [3e6, -1],
    [1e9, 9e6],
  ]) {
    const accounts = accountsWith(`{ max_file: ${ofAccount} }`);
    const operator = await Operator.ofCluster({
      accounts,
      jetstream: `max_file_store: ${ofServer}`,
    });
    await operator.addStream('S');
    await operator.client.store('S', 'x'.repeat(1e6));
    await operator.cluster.sleep(5000);
    const { usage, streams } = operator.node().jetstream!.accounts.get('A')!;
    assert.equal(Math.round(usage.capacity(streams.get('S')!.config) / 1e4), 200);
    for (const size of [1e6, 8e5]) await operator.client.store('S', 'x'.repeat(size));
    if (ofAccount !== -1) await operator.reads('account_near_limit', /^Raise/);
  }
});

test('denied messages are reported, unless the device is told', async () => {
  const user = '{ user: meter, password: x, permissions: { publish: "meter.>" } }';
  const operator = await Operator.ofServer({
    ...withMqtt,
    accounts: accountsWith('enabled', user),
  });
  const devices = new SimDevices(operator.cluster);
  const login = { username: 'meter', password: 'x' };
  const will = { topic: 'meters/state', payload: 'gone' };
  const told = await devices.connect(operator.node(), { ...login, will });
  told.publish('meters/1', 'x', 1);
  await devices.hears(told, 'puback');
  await operator.seesNoFinding();
  told.publish('meters/1', 'x', 0);
  await operator.cluster.sleep(100);
  told.peer.stream.destroy();
  await operator.cluster.sleep(100);
  const old = devices.dialPeer(operator.node());
  old.send(encodeHello({ ...login, clientId: 'old', version: 4 }));
  for (const qos of [0, 1, 2] as const) {
    const packet = { topic: 'meters/2', payload: 'x', qos, dup: false, retain: false };
    old.send(generate({ cmd: 'publish', messageId: 1 + qos, ...packet }));
  }
  await operator.cluster.sleep(15_000);
  const { cause } = await operator.reads('mqtt_drops_messages', /^Allow the user/);
  assert.match(cause, /dropped 5 MQTT messages .* from the client "old" to "meters\.2"/);
});
