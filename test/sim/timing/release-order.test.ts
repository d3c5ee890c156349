/** Clients take a message with QoS 2 at its PUBREL, so PUBRELs keep their order when a failing server loses a message on the way. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Releases } from '../../../src/mqtt/outbound/releases.ts';
import { JsClient } from '../../../src/mqtt/stored/js-client.ts';
import { JsError } from '../../../src/mqtt/stored/js-error.ts';
import { kept } from '../../mqtt/harness/packets.ts';
import { LoneServer, opened } from './lone-server.ts';
import { TimedDevice } from './timed-device.ts';

const idsOf = (device: TimedDevice, cmd?: 'pubrel') =>
  device.heard(cmd).map(({ messageId }) => messageId);

/** The device has got three messages, and has answered none. */
async function start() {
  const server = await LoneServer.start(opened('mqtt'));
  const device = (await TimedDevice.connect(server, kept('device', 9999))).subscribe('t', 2);
  const sensor = await TimedDevice.connect(server);
  await server.run(1000);
  const published = [...'abc'].map((payload) => sensor.publish('t', payload, 2));
  await server.run(1000);
  for (const messageId of published) sensor.send({ cmd: 'pubrel', messageId });
  await server.run(1000);
  const ids = idsOf(device);
  assert.equal(ids.length, 3);
  const answer = async (to: TimedDevice, cmd: 'pubrec' | 'pubcomp') => {
    for (const messageId of ids) {
      to.send({ cmd, messageId });
      await server.run(200);
    }
  };
  return { server, device, ids, answer };
}

test('no PUBREL passes one whose mark was lost on its way to the stream', async (t) => {
  const { server, device, ids, answer } = await start();
  let timeOut = (_: Error): void => {};
  const lost = new Promise<number>((_, reject) => (timeOut = reject));
  t.mock.method(JsClient.prototype, 'put', () => lost, { times: 1 });
  await answer(device, 'pubrec');
  timeOut(new JsError('no response'));
  await server.run(1000);
  assert.deepEqual(idsOf(device, 'pubrel'), []);

  const again = await TimedDevice.connect(server, kept('device', 9999));
  await server.run(1000);
  assert.deepEqual(idsOf(again), ids);
  await answer(again, 'pubrec');
  assert.deepEqual(idsOf(again, 'pubrel'), ids);
});

test('no PUBREL passes one whose mark was lost on its way from the stream, and none comes twice', async (t) => {
  const { server, device, ids, answer } = await start();
  t.mock.method(Releases.prototype, 'deliver', () => {}, { times: 1 });
  await answer(device, 'pubrec');
  assert.deepEqual(idsOf(device, 'pubrel'), ids);
  await answer(device, 'pubcomp');
  await server.run(40_000);
  assert.deepEqual([idsOf(device), idsOf(device, 'pubrel')], [ids, ids]);
});

test('no PUBREL passes one whose mark lost both its confirmation and its delivery', async (t) => {
  const { server, device, ids, answer } = await start();
  const { put } = JsClient.prototype;
  let confirmFirst = (): void => {};
  let timeOut = (_: Error): void => {};
  // The second and third marks are sent together, because the first one is confirmed late.
  const delays = [
    new Promise<void>((resolve) => (confirmFirst = resolve)),
    new Promise<void>((_, reject) => (timeOut = reject)),
  ];
  function putLate(this: JsClient, ...args: Parameters<typeof put>) {
    return Promise.all([put.apply(this, args), delays.shift()]).then(([sequence]) => sequence);
  }
  t.mock.method(JsClient.prototype, 'put', putLate, { times: 2 });
  await answer(device, 'pubrec');
  t.mock.method(Releases.prototype, 'deliver', () => {}, { times: 1 });
  confirmFirst();
  await server.run(1000);
  timeOut(new JsError('no response'));
  await server.run(1000);
  assert.deepEqual(idsOf(device, 'pubrel'), ids.slice(0, 1));

  const again = await TimedDevice.connect(server, kept('device', 9999));
  await server.run(1000);
  assert.deepEqual(idsOf(again, 'pubrel'), ids);
});
