import assert from 'node:assert/strict';
import { once } from 'node:events';
import { test } from 'node:test';
import { connect } from '@nats-io/transport-node';
import mqtt from 'mqtt';
import { natsTest } from '../../src/testing.ts';

const options = { jetstream: true, mqtt: { port: -1 } };
const nextMessage = async (client: mqtt.MqttClient) =>
  (await once(client as never, 'message')).slice(0, 2).join(' ');

test(
  'mqtt: devices and NATS clients hear each other',
  natsTest(async ({ url, mqttUrl, server }) => {
    assert.equal(mqttUrl, `mqtt://127.0.0.1:${server.ports.mqtt}`);
    const nats = await connect({ servers: url, reconnect: false });
    nats.subscribe('sensors.*', { callback: (_, msg) => nats.publish('display.1', msg.data) });
    await nats.flush();
    const device = await mqtt.connectAsync(mqttUrl, { reconnectPeriod: 0 });
    await device.subscribeAsync('display/+');
    device.publish('sensors/1', '21.5');
    assert.equal(await nextMessage(device), 'display/1 21.5');
  }, options),
);

test(
  'mqtt: a test server keeps its port and its sessions over a restart',
  natsTest(async ({ mqttUrl = '', restart }) => {
    const session = { clientId: 'kept', clean: false, reconnectPeriod: 0 };
    const before = await mqtt.connectAsync(mqttUrl, session);
    await before.subscribeAsync('orders/#', { qos: 2 });
    await restart();
    const shop = await mqtt.connectAsync(mqttUrl, { reconnectPeriod: 0 });
    await shop.publishAsync('orders/1', 'tea', { qos: 2 });
    assert.equal(await nextMessage(mqtt.connect(mqttUrl, session)), 'orders/1 tea');
  }, options),
);
