/** Who may use a client id that has a session. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SimJsCluster } from '../replication/harness/sim-js-cluster.ts';
import { type Hello, kept } from './harness/packets.ts';
import { isClosed, SimDevices, withMqtt } from './harness/sim-devices.ts';

const user = (name: string, ...subjects: string[]): string => {
  const list = JSON.stringify([...subjects, 'all']);
  return `{ user: ${name}, password: x, permissions: { publish: ${list}, subscribe: ${list} } }`;
};
const users = [
  '{ user: a, password: a }',
  user('seven', 'd7.>'),
  user('twin', 'd7.>'),
  user('wider', 'd7.>', 'more'),
  user('eight', 'd8.>'),
  ...['all', 'more'].map(
    (name) =>
      `{ user: keys-${name}, password: x, permissions: { buckets: { state: write }, subscribe: [all, "${name}.>"] } }`,
  ),
];
const accounts = `accounts {
  A { jetstream: enabled, users: [${users}] }
  SYS { users: [{ user: sys, password: sys }] }
}
system_account: SYS
no_auth_user: a`;
const by = (username: string, hello: Hello): Hello => ({ ...hello, username, password: 'x' });
const notAuthorized = 0x87;

for (const form of ['alone', 'start'] as const) {
  test(`a device cannot take or delete the session of a user with other rights (${form})`, async (t) => {
    const cluster = await SimJsCluster[form]({ ...withMqtt, accounts });
    const devices = new SimDevices(cluster);
    const [home, other] = [cluster.nodes[0]!, cluster.nodes.at(-1)!];
    const admin = await devices.connect(home);
    const visit = async (hello: Hello): Promise<number> => {
      const device = await devices.connect(other, hello);
      device.send({ cmd: 'disconnect' });
      await cluster.sleep(1500);
      return device.heard('connack')[0]!.code;
    };
    const refuses = async (clientId: string): Promise<void> => {
      for (const hello of [kept(clientId), { clientId }])
        assert.equal(await visit(by('eight', hello)), notAuthorized);
    };
    const away = async (hello: Hello, filter: string): Promise<void> => {
      const device = await devices.connect(home, hello);
      await devices.hears(device.subscribe(filter, 1), 'suback');
      device.send({ cmd: 'disconnect' });
      await cluster.sleep(100);
    };

    await t.test('its queue stays, also for a changed login', async () => {
      await away(by('seven', kept('queue')), 'd7/in');
      admin.publish('d7/in', 'open', 1);
      await refuses('queue');
      const back = await devices.connect(other, by('wider', kept('queue')));
      await devices.hears(back, 'publish');
    });

    await t.test('a connection stays, with or without filters', async () => {
      for (const hello of [kept('silent'), { clientId: 'clean' }]) {
        const device = await devices.connect(home, by('seven', hello));
        await refuses(hello.clientId!);
        assert.equal(isClosed(device), false);
        assert.deepEqual([await visit(by('twin', hello)), isClosed(device)], [0, true]);
        assert.equal(await visit(by('eight', hello)), 0, 'nothing is left to protect');
      }
    });

    await t.test('a common filter opens neither a will nor an unreleased message', async () => {
      const will = { topic: 'd7/state', payload: 'gone' };
      const device = await devices.connect(home, by('seven', { clientId: 'will', will }));
      await devices.hears(device.subscribe('all'), 'suback');
      await refuses('will');
      const payer = await devices.connect(home, by('seven', kept('payer')));
      payer.subscribe('all').publish('d7/pay', '1', 2);
      await devices.hears(payer, 'pubrec');
      payer.send({ cmd: 'disconnect' });
      await refuses('payer');
    });

    await t.test('a right on a bucket counts for a will and an unreleased message', async () => {
      const will = { topic: '$KV/state/d7', payload: 'gone' };
      const device = await devices.connect(home, by('keys-all', { ...kept('keys'), will }));
      device.subscribe('all').publish('$KV/state/d7', 'here', 2);
      await devices.hears(device, 'pubrec');
      await refuses('keys');
      assert.equal(await visit(by('keys-more', kept('keys'))), 0);
    });

    await t.test(
      'an id is free for the user of that name, and after a clean start without permissions',
      async () => {
        for (const clientId of ['seven', 'taken']) await away(by('eight', kept(clientId)), 'd8/in');
        assert.equal(await visit(by('seven', kept('taken'))), notAuthorized);
        await visit({ clientId: 'taken' });
        for (const id of ['seven', 'taken']) assert.equal(await visit(by('seven', kept(id))), 0);
      },
    );
  });
}
