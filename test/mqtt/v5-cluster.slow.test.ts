/** MQTT 5 across the servers of a cluster. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { startMqttCluster } from './harness/cluster.ts';
import { type Hello, kept, lineOf } from './harness/packets.ts';
import { userLine } from './harness/scenarios.ts';
import { as } from './harness/world.ts';

const will = (payload: string) => ({
  topic: 'will',
  payload,
  qos: 1 as const,
  properties: { willDelayInterval: 2 },
});

const limited = userLine(
  'limited',
  'permissions { publish: "p.ok", subscribe: { allow: "p.*", deny: "p.no" } }',
);
const accounts = `accounts { A { jetstream: enabled, users: [${userLine('a')}, ${limited}] } }\nno_auth_user: a`;

test('MQTT 5 in a cluster', { concurrency: true }, async (t) => {
  const {
    cluster,
    ports,
    connect: connectAny,
    devices,
  } = await startMqttCluster(t, ['tnatsd', 'tnatsd', 'tnatsd'], '', { accounts });
  const connect = (index: number, hello: Hello = {}) => connectAny(index, { ...hello, version: 5 });
  await Promise.all([
    t.test(
      'permissions hold for what comes over routes, and let the deliveries through',
      async () => {
        const devices = await Promise.all(
          [0, 1, 2].map(async (index) => (await connect(index, as('limited'))).subscribe('p/+', 2)),
        );
        await (await connect(1)).publish('p/no', 'x', 1);
        await devices[0]!.publish('p/ok', 'x', 2);
        for (const device of devices) await device.getsOnly('p/ok=x q2');
      },
    ),
    t.test('a takeover brings options and unacknowledged messages to the new server', async () => {
      const first = await (await connect(0, kept('moving'))).subscribe(
        't',
        1,
        {},
        { subscriptionIdentifier: 3 },
      );
      await (await connect(2)).publish('t', 'x', 1, { properties: { responseTopic: 'r' } });
      await first.next('publish');
      const second = await connect(1, kept('moving'));
      assert.equal(await first.end(), 'disconnect 0x8e, closed');
      const message = await second.message();
      assert.deepEqual(
        [lineOf(message), message.properties],
        ['t=x q1 dup', { subscriptionIdentifier: 3, responseTopic: 'r' }],
      );
    }),
    t.test('a delayed will is sent once, and not after a reconnect elsewhere', async () => {
      const watcher = await (await connect(2)).subscribe('will', 1);
      await (await connect(0, { ...kept('back', 2), will: will('cancelled') })).drop();
      const back = await (await connect(1, kept('back'))).subscribe('will', 1);
      await (await connect(0, { ...kept('gone', 2), will: will('gone') })).drop();
      for (const device of [watcher, back]) await device.getsOnly('will=gone q1');
      assert.equal((await connect(1, kept('gone'))).connack.sessionPresent, false);
    }),
    t.test('a shared subscription lasts while it has a member on any server', async () => {
      const join = async (index: number) => (await connect(index)).subscribe('$share/g/job', 1);
      const [leaving, staying, publisher] = [await join(0), await join(1), await connect(2)];
      await leaving.unsubscribe('$share/g/job');
      for (const text of 'abcd') await publisher.publish('job', text, 1);
      assert.deepEqual((await staying.messages(4)).map(({ payload }) => `${payload}`).sort(), [
        ...'abcd',
      ]);
    }),
  ]);
  await t.test('lame duck mode names another server', async () => {
    const device = await connect(0);
    for (const other of devices.filter((one) => one !== device)) await other.drop();
    cluster.nodes[0]!.target!.signal('SIGUSR2');
    assert.match(
      (await device.next('disconnect')).properties.serverReference,
      new RegExp(`^127\\.0\\.0\\.1(:${ports[1]}|:${ports[2]})?( |$)`),
    );
  });
});
