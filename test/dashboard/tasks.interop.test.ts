/**
 * What people come for, each from the overview and in three clicks at most. The page itself counts them, also the one that
 * confirms. Typing is not counted, nor the login.
 */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { type TestContext, test } from 'node:test';
import { Kvm } from '@nats-io/kv';
import { Objm } from '@nats-io/obj';
import mqtt from 'mqtt';
import { until } from '../patience.ts';
import { openTab, type Tab } from './browser.ts';
import { inspect, Workshop } from './workshop.ts';

const clicksMax = 3;
const shop = new Workshop('monitor_cluster: true, stalled_after: 1s');
const links = '[aria-label="Browse and edit"]';

/** `steps` ends when the task is seen to be done. */
async function task(
  t: TestContext,
  tab: Tab,
  name: string,
  clicks: number,
  steps: () => Promise<void>,
) {
  await t.test(name, async () => {
    await tab.page.keyboard.press('Escape');
    await tab.go('');
    await tab.sees(/^Overview /);
    await tab.page.evaluate(`window.clicks = 0;
      void addEventListener('click', (window.count ??= (event) => event.isTrusted && clicks++), true)`);
    await steps();
    assert.equal(await tab.page.evaluate('clicks'), clicks);
    assert.ok(clicks <= clicksMax);
  });
}

const browse = (tab: Tab, name: string) => tab.press(name, tab.page.locator(links));

const showMqtt = (tab: Tab) => tab.page.getByLabel('MQTT consumers').check();

async function addDevice(t: TestContext, server: number, clientId: string) {
  const login = {
    clientId,
    username: 'admin',
    password: 'secret',
    clean: false,
    reconnectPeriod: 0,
  };
  const device = await mqtt.connectAsync(shop.cluster.servers[server]!.mqttUrl!, login);
  t.after(() => device.endAsync(true));
  await device.subscribeAsync('house/+', { qos: 2 });
  return device;
}

test('work with messages, keys and objects', async (t) => {
  await shop.jsm.streams.add({ name: 'ORDERS', subjects: ['orders.*'], num_replicas: 3 });
  await shop.jsm.consumers.add('ORDERS', { durable_name: 'invoices', ack_policy: 'explicit' });
  for (const region of ['eu', 'us']) await shop.store(`orders.${region}`, `{"to":"${region}"}`);
  const bucket = await new Kvm(shop.client).create('flags', { history: 5 });
  await bucket.put('mode', 'slow');
  await (await new Objm(shop.client).create('files')).putBlob({ name: 'a.txt' }, Buffer.from('A'));
  const tab = await shop.open(t, 'data');

  await task(t, tab, 'read a message', 2, async () => {
    await browse(tab, 'ORDERS');
    await tab.press('orders.us');
    await tab.sees('"to": "us"', 'dialog');
  });
  await task(t, tab, 'go to a time', 2, async () => {
    await browse(tab, 'ORDERS');
    await tab.submit('Show', { 'From time': (await shop.stored('ORDERS', 2)).timestamp });
    await tab.sees('Actions 2 orders.us');
  });
  await task(t, tab, 'publish a message again', 3, async () => {
    await browse(tab, 'ORDERS');
    await tab.press('Publish again', tab.row('orders.us'));
    await tab.answer('Publish');
    assert.equal((await shop.stored('ORDERS', 3)).string(), '{"to":"us"}');
  });
  await task(t, tab, 'reset a consumer', 3, async () => {
    await tab.press('invoices');
    await tab.press('Reset');
    await tab.page.locator('dialog').getByLabel('From sequence').fill('3');
    await tab.answer('Reset');
    assert.equal((await shop.jsm.consumers.info('ORDERS', 'invoices')).num_pending, 1);
  });
  await task(t, tab, 'read and edit a key', 3, async () => {
    await browse(tab, 'flags bucket');
    await tab.sees('mode slow', '[aria-label=Keys]');
    await tab.press('Edit', tab.row('mode'));
    await tab.answer('Save', { Value: 'fast' });
    assert.equal((await bucket.get('mode'))?.string(), 'fast');
  });
  await task(t, tab, 'see the history of a key, and watch it', 2, async () => {
    await browse(tab, 'flags bucket');
    await tab.press('History');
    await bucket.put('mode', 'off');
    await tab.sees(/3 off .* 2 fast .* 1 slow/, 'dialog');
  });
  await task(t, tab, 'download an object', 3, async () => {
    await browse(tab, 'files object store');
    await tab.press('Download');
    const [file] = await Promise.all([tab.page.waitForEvent('download'), tab.answer('Download')]);
    assert.equal(readFileSync(await file.path(), 'utf8'), 'A');
  });
  await task(t, tab, 'delete a message, which still asks first', 3, async () => {
    await browse(tab, 'ORDERS');
    await tab.press('Delete', tab.row('orders.eu'));
    await tab.sees('Delete message 1 of ORDERS?', 'dialog');
    assert.equal(await shop.messagesIn('ORDERS'), 3);
    await tab.answer('Delete');
    assert.equal(await shop.messagesIn('ORDERS'), 2);
  });
  await shop.jsm.consumers.delete('ORDERS', 'invoices');
});

test('consumers of MQTT have the client id, for those who may know it', async (t) => {
  await addDevice(t, 0, 'boiler');
  await (await addDevice(t, 1, 'valve')).endAsync();
  const tab = await openTab(t, shop.url);
  await tab.press('Consumers');
  // Everybody sees the ids of connected devices under Connections. Those of stored sessions are the account's.
  for (const user of ['', 'other']) {
    if (user) await tab.logIn('data', user).then(() => tab.press('Consumers'));
    await showMqtt(tab);
    await tab.sees('boiler device $MQTT_msgs');
    await tab.sees(/\w{8}_\w+ \$MQTT_msgs/);
    assert.doesNotMatch(await tab.text(), /valve/);
  }
  await tab.press('Log out');
  await tab.logIn('data', 'admin');
  await task(t, tab, 'see the devices', 1, async () => {
    await browse(tab, 'MQTT devices');
    await tab.sees(/boiler connected .* valve offline .* Retained topics/);
  });
  await task(t, tab, 'see the consumer of a device', 3, async () => {
    await tab.press('Consumers');
    await showMqtt(tab);
    for (const stream of ['msgs', 'out']) await tab.sees(`valve device $MQTT_${stream}`);
    assert.doesNotMatch(await tab.text(), /_\w{20}/);
    await inspect(tab, 'consumers-mqtt');
    await tab.press('valve');
    await tab.sees('MQTT device valve');
  });
});

test('of many streams the overview has the first, and finds the others', async (t) => {
  for (let i = 10; i < 22; i++) await shop.jsm.streams.add({ name: `A${i}`, storage: 'memory' });
  const tab = await openTab(t, shop.url);
  for (const user of ['', 'admin']) {
    if (user) await tab.logIn('data', user).then(() => tab.press('Overview'));
    await tab.sees(/^Browse and edit (MQTT devices )?A10 .* A20 (A21 )?and \d more$/, links);
    await inspect(tab, 'overview-many');
    await tab.fill({ 'Search data': 'FLA' });
    await tab.sees(/^Browse and edit flags bucket$/, links);
  }
  await tab.press('Log out');
  await tab.logIn('data', 'other');
  await tab.press('New stream');
  await tab.answer('Create', { Name: 'OWN', Subjects: 'own' });
  await tab.press('Overview');
  await tab.sees(/^Browse and edit OWN$/, links);
  for (let i = 10; i < 22; i++) await shop.jsm.streams.delete(`A${i}`);
});

test('find what is wrong', async (t) => {
  const lost = shop.cluster.servers[2]!;
  const name = lost.server.name;
  await shop.jsm.streams.add({ name: 'JOBS', subjects: ['jobs.*'], num_replicas: 3 });
  for (let i = 1; i <= 40; i++) await shop.store(`jobs.${i}`, `job-${i}`);
  const limits = { ack_policy: 'explicit', max_ack_pending: 2 } as const;
  await shop.jsm.consumers.add('JOBS', { durable_name: 'mailer', ...limits });
  const consumer = await shop.jsm.jetstream().consumers.get('JOBS', 'mailer');
  const messages = await consumer.consume({
    callback: (msg) => {
      if (msg.seq < 7) msg.ack();
    },
  });
  t.after(() => messages.stop());
  const tab = await shop.open(t, 'data');

  await task(t, tab, 'is all well?', 0, () =>
    tab.sees(/^Overview Needs attention .* mailer has been at its max_ack_pending of 2/),
  );
  await task(t, tab, 'which consumers lag?', 0, () =>
    tab.sees('mailer JOBS SHOP acks missing 32', '[aria-label="Largest lag"]'),
  );
  await task(t, tab, 'why does it lag?', 1, async () => {
    await tab.press('mailer');
    await tab.sees(/max_ack_pending of 2 .* Oldest unacked message 7, delivered .* Ack floor 6/);
  });
  await task(t, tab, 'read its oldest unacknowledged message', 2, async () => {
    await tab.press('mailer');
    await tab.press('message 7');
    await tab.sees('Actions 7 jobs.7 job-7 ', '[aria-label="Stored messages"]');
    await tab.sees(/Sequence 7 .* job-7/, 'dialog');
  });
  await t.test('a reload keeps the login, and leads back to that message', async () => {
    await tab.page.reload();
    await tab.sees('Actions 7 jobs.7 job-7 ', '[aria-label="Stored messages"]');
  });

  // Each goes to the server that has least.
  let count = 0;
  await until(
    () => shop.jsm.streams.add({ name: `SINGLE${++count}` }),
    ({ cluster }) => cluster?.leader === name,
  );
  await lost.stop();
  await task(t, tab, 'which server is down?', 0, () => tab.sees(`The server ${name} is offline`));
  await task(t, tab, 'what is down with it?', 2, async () => {
    await tab.press('Servers');
    await tab
      .row(`${name}offline`)
      .getByRole('link', { name: /stream/ })
      .click();
    await tab.sees(new RegExp(`Streams unavailable because ${name} is offline .* SINGLE`));
  });
});
