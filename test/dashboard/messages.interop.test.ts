import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Kvm } from '@nats-io/kv';
import { headers } from '@nats-io/transport-node';
import mqtt, { type IClientOptions } from 'mqtt';
import { pause, until } from '../patience.ts';
import { inspect, markup, Workshop } from './workshop.ts';

const shop = new Workshop();
const list = '[aria-label="Stored messages"]';

test('JSON is formatted, and a message is published again, changed or byte for byte', async (t) => {
  await shop.jsm.streams.add({ name: 'AGAIN', subjects: ['again.*'], num_replicas: 3 });
  const json = `{"id":12345678901234567890,"note":"${markup}","items":[1,2]}`;
  const own = headers();
  own.set('Nats-Msg-Id', 'once');
  own.set('Trace', 'abc');
  await shop.store('again.json', json, own);
  const binary = Buffer.alloc(200_000, 'ff00fe', 'hex');
  await shop.store('again.binary', binary);
  const tab = await shop.open(t, 'streams?tab=messages&stream=AGAIN');
  await tab.press('again.json');
  const payload = await tab.page.locator('dialog pre').last().textContent();
  assert.ok(payload?.startsWith(`{\n  "id": 12345678901234567890,\n  "note": "${markup}",\n`));
  await inspect(tab, 'message');
  await tab.press('Raw');
  await tab.page.context().grantPermissions(['clipboard-read', 'clipboard-write']);
  await tab.press('Copy');
  await tab.sees('Copied', 'dialog');
  assert.equal(await tab.page.evaluate('navigator.clipboard.readText()'), json);
  await tab.press('Publish again', tab.page.locator('dialog'));
  await inspect(tab, 'publish-again');
  await tab.answer('Publish');
  const copy = await shop.stored('AGAIN', 3);
  assert.deepEqual([copy.string(), copy.header.keys()], [json, ['Trace']]);
  await tab.press('Publish again', tab.row('again.binary'));
  await tab.answer('Publish', { 'To subject': 'again.copy' });
  assert.ok(binary.equals((await shop.stored('AGAIN', 4)).data));
  await shop.jsm.streams.update('AGAIN', { max_msgs: 4, discard: 'new' });
  await tab.press('Publish again', tab.row('again.json'));
  await tab.answer('Publish', {}, /AGAIN refused the message: maximum messages/);
  const heard = shop.client.subscribe('elsewhere', { max: 1 });
  await shop.client.flush();
  await tab.answer(
    'Publish',
    { 'To subject': 'elsewhere', 'New payload': 'mended' },
    /No stream will acknowledge it/,
  );
  await tab.answer('Continue');
  for await (const msg of heard) assert.equal(msg.string(), 'mended');
});

test('a time, a sequence and a link lead to their message; a consumer is reset to each', async (t) => {
  await shop.jsm.streams.add({ name: 'TIMES', subjects: ['times.*'], num_replicas: 3 });
  for (let i = 1; i <= 40; i++) await shop.store('times.x', `event-${i}`).then(() => pause(2));
  const time = (await shop.stored('TIMES', 12)).timestamp;
  await shop.jsm.consumers.add('TIMES', { durable_name: 'c', ack_policy: 'explicit' });
  const consumer = await shop.jsm.jetstream().consumers.get('TIMES', 'c');
  const tab = await shop.open(t, 'streams?tab=messages&stream=TIMES&seq=7');
  await tab.answer('Close');
  await tab.sees(/Actions 7 .* 26 times.x/, list);
  await tab.submit('Show', { 'From time': time });
  await tab.sees('Actions 12 ', list);
  await tab.submit('Show', { 'From time': '1h ago' });
  await tab.sees('Actions 1 ', list);
  await tab.submit('Show', { 'From time': '2200-01-01' });
  await tab.sees('No messages were stored since 2200-01-01');
  await tab.submit('Show', { 'From time': '', 'From sequence': '33' });
  await tab.sees('Actions 33 ', list);
  await tab.turnTo('Consumers');
  for (const [fields, seq] of [
    [{ 'From sequence': '30' }, 30],
    [{ 'From time': time }, 12],
    [{}, 12],
  ] as const) {
    await tab.press('Reset');
    const dialog = tab.page.locator('dialog');
    for (const [label, text] of Object.entries(fields)) await dialog.getByLabel(label).fill(text);
    await tab.answer('Reset');
    const msg = await consumer.next();
    assert.deepEqual([msg?.seq, msg?.redelivered], [seq, false]);
  }
});

test('a search by subject and text shows its progress, halts at its bound, and can be stopped', async (t) => {
  await shop.jsm.streams.add({ name: 'HAY', subjects: ['hay.*'], storage: 'memory' });
  const needles = new Map([
    [5, 'a Needle'],
    [6, `${'.'.repeat(70_000)}needle`],
    [10_020, 'last needle'],
  ]);
  for (let i = 1; i < 10_050; i++) {
    const subject = i % 1000 === 5 ? 'hay.rare' : 'hay.common';
    if (i % 1000 === 0) await shop.store(subject, 'straw');
    else shop.client.publish(subject, needles.get(i) ?? 'straw');
  }
  await shop.store('hay.common');
  const tab = await shop.open(t, 'streams?tab=messages&stream=HAY');
  await tab.submit('Show', { Subject: 'hay.rare', Text: 'NEEDLE' });
  await tab.sees(/ 1 found in 11 messages, up to sequence 10,050 of 10,050 .*a Needle/);
  // As on a slow link, so that there is time to stop it.
  await tab.page.evaluate(`const { send } = WebSocket.prototype;
    window.hurry = () => void (WebSocket.prototype.send = send);
    void (WebSocket.prototype.send = function (data) { setTimeout(() => send.call(this, data), 50); })`);
  await tab.submit('Show', { Subject: '' });
  await tab.sees(/2 found in [\d,]+ messages, up to sequence [\d,]+ of 10,050 Stop/);
  await tab.press('Stop');
  await tab.sees(/2 found in (\d,)?\d+ messages.* Continue search/);
  const stopped = await tab.text('[role=status]');
  await pause(500);
  assert.equal(await tab.text('[role=status]'), stopped);
  await tab.page.evaluate('hurry()');
  const startMs = Date.now();
  await tab.press('Show');
  await tab.page
    .getByText('2 found in 10,000 messages, up to sequence 10,000')
    .waitFor({ timeout: 120_000 });
  t.diagnostic(`10,000 messages were searched in ${Date.now() - startMs} ms`);
  await inspect(tab, 'search');
  await tab.press('Continue search');
  await tab.sees(/3 found in 10,050 messages.* a Needle .* 10020 hay.common last needle/);
});

test('forms take durations and sizes as people write them, and leave the rest as it is', async (t) => {
  const tab = await shop.open(t, 'data');
  await tab.press('New stream');
  const fields = {
    Name: 'FORM',
    Subjects: 'form.a, form.b',
    'Size limit': '1.5 MB',
    'Message limit': '5k',
  };
  await tab.answer('Create', { ...fields, 'Keep for': '7' }, /Keep for: "7" is not a duration/);
  await tab.page.getByLabel('Replicas').selectOption('3');
  await tab.answer('Create', { 'Keep for': '1 year' });
  const config = async () => (await shop.jsm.streams.info('FORM')).config;
  const { max_age, max_bytes, max_msgs, num_replicas } = await config();
  assert.deepEqual(
    [max_age, max_bytes, max_msgs, num_replicas],
    [365 * 86_400e9, 1_572_864, 5000, 3],
  );
  await shop.jsm.streams.update('FORM', { description: `${markup}\nsecond`, compression: 's2' });
  const before = await config();
  await tab.press('FORM');
  await tab.press('Edit');
  assert.equal(await tab.page.getByLabel('Keep for').inputValue(), '365d');
  await inspect(tab, 'stream-form');
  await tab.answer('Save', { 'Keep for': '1m 30s', 'Size limit': '' });
  assert.deepEqual(await config(), {
    ...before,
    max_age: 90e9,
    duplicate_window: 90e9,
    max_bytes: -1,
  });
  await tab.turnTo('Consumers');
  await tab.press('New consumer');
  await inspect(tab, 'consumer-form');
  await tab.answer('Create', {
    Name: 'c',
    Filter: 'form.a form.b',
    'Or start at': '3',
    'Ack wait': '2 min',
  });
  const consumer = async () => (await shop.jsm.consumers.info('FORM', 'c')).config;
  const made = await consumer();
  assert.deepEqual(
    [made.filter_subjects, made.opt_start_seq, made.ack_wait, made.ack_policy],
    [['form.a', 'form.b'], 3, 120e9, 'explicit'],
  );
  await shop.jsm.streams.add({ name: 'FORM_DLQ', subjects: ['_DLQ.FORM.>'] });
  await tab.press('Edit', tab.row('form.a, form.b'));
  await tab.page.getByLabel('Dead letters').selectOption('all');
  await tab.answer(
    'Save',
    {
      Backoff: '1s, 1m 30s',
      'Max deliveries': '5',
      'Max unacknowledged': 'unlimited',
    },
    /replaces the ack wait: 1s, not 2m/,
  );
  await tab.answer('Continue');
  const { backoff, max_deliver, max_ack_pending, metadata } = await consumer();
  assert.deepEqual(
    [backoff, max_deliver, max_ack_pending, metadata?.['tnatsd.dead_letter']],
    [[1e9, 90e9], 5, -1, 'all'],
  );
});

test('a key has its history, is watched, and gets an old value back', async (t) => {
  const bucket = await new Kvm(shop.client).create('flags', { history: 10, replicas: 3 });
  for (const [key, value] of [
    ['mode', 'slow'],
    ['other', 'x'],
    ['mode', markup],
  ] as const)
    await bucket.put(key, value);
  const tab = await shop.open(t, 'streams?tab=messages&stream=KV_flags');
  await tab.press('History', tab.row('mode'));
  await tab.sees(/Actions 3 <img[^>]*> \d+ B \S+ 1 slow \d B \S+ Restore Close$/, 'dialog');
  await bucket.delete('mode');
  await tab.sees(/Actions 4 deleted .* 3 <img/, 'dialog');
  await inspect(tab, 'history');
  await tab.press('Restore', tab.page.locator('dialog tr', { hasText: 'slow' }));
  await tab.answer('Restore');
  assert.equal((await bucket.get('mode'))?.string(), 'slow');
  await tab.page.getByLabel('Watch').check();
  for (const value of ['first', 'second']) {
    await bucket.put('fresh', value);
    await tab.sees(`fresh ${value}`, '[aria-label=Keys]');
  }
  assert.equal((await shop.jsm.streams.info('KV_flags')).state.consumer_count, 0);
});

test('MQTT devices are listed by their client ids, with sessions and retained topics', async (t) => {
  const device = async (server: number, clientId: string, options: IClientOptions = {}) => {
    const login = { clientId, username: 'admin', password: 'secret', clean: false };
    const client = await mqtt.connectAsync(shop.cluster.servers[server]!.mqttUrl!, {
      ...login,
      ...options,
    });
    t.after(() => client.endAsync(true));
    return client;
  };
  const boiler = await device(1, 'boiler');
  await boiler.subscribeAsync(['house/+/set', 'all/#'], { qos: 1 });
  const properties = { sessionExpiryInterval: 7200 };
  const valve = await device(2, 'valve', { protocolVersion: 5, properties });
  await valve.subscribeAsync('house/valve/set', { qos: 1 });
  await valve.subscribeAsync('$share/pool/jobs', { qos: 0 });
  await valve.endAsync();
  const sensor = await device(0, markup, { clean: true });
  await device(1, 'quiet');
  await device(0, 'stranger', { username: 'other' });
  for (const topic of ['house/valve/set', '/Living Room/v1.2//t'])
    await sensor.publishAsync(topic, '21.5', { qos: 1, retain: true });
  // Clients may not publish below `$MQTT.sess.`, but they may change its stream.
  await shop.jsm.streams.update('$MQTT_sess', {
    subjects: ['$MQTT.sess.>', 'planted'],
    subject_transform: { src: 'planted', dest: '$MQTT.sess.forged' },
  });
  await shop.store(
    'planted',
    '{"id":"odd","subs":7,"cons":{"a":{"durable_name":"a b"}},"v5":{"subs":[null]}}',
  );
  const tab = await shop.open(t, 'data');
  await tab.press('MQTT');
  await tab.sees(`${markup} connected clean`);
  await tab.sees(
    /boiler connected kept house\/\+\/set, all\/# 0 0 odd .*quiet offline or on another server/,
  );
  await tab.sees(
    /valve offline since \S+ kept for 2h 0m house\/valve\/set, \$share\/pool\/jobs 1 0/,
  );
  await tab.sees(/Retained topics .*\/Living Room\/v1\.2\/\/t 21.5 .* house\/valve\/set 21.5/);
  assert.doesNotMatch(await tab.text(), /stranger/);
  await inspect(tab, 'mqtt');
  await tab.page.getByLabel('Search devices').fill('BOIL');
  await until(
    () => tab.text('[aria-label=Devices]'),
    (text) => !text.includes('valve'),
  );
  await tab.press('boiler');
  await tab.sees('QoS house/+/set 1 all/# 1', 'dialog');
  await tab.answer('Close');
  await tab.go('streams?tab=messages&stream=$MQTT_msgs');
  await tab.turnTo('Consumers');
  await tab.sees(/\w{8}_\w+ ?valve/, '[aria-label="Manage consumers"]');
});

test('there is a sign while messages load', async (t) => {
  await shop.jsm.streams.add({ name: 'EMPTY' });
  const tab = await shop.open(t, 'streams?tab=messages&stream=EMPTY');
  await tab.sees('No messages were found.');
  await tab.page.evaluate('void (WebSocket.prototype.send = () => {})');
  await tab.press('Oldest');
  await tab.sees('Loading…', '[role=status]');
});

test('a stream whose server is down says so in its row', async (t) => {
  const lost = shop.cluster.servers[2]!;
  for (let i = 0; ; i++) {
    const { cluster } = await shop.jsm.streams.add({ name: `LOST${i}` });
    if (cluster?.leader === lost.server.name) break;
  }
  await shop.jsm.streams.add({ name: 'KEPT', num_replicas: 3 });
  const tab = await shop.open(t, 'messages');
  await lost.stop();
  await tab.press('Data');
  await tab.sees(/LOST\d+ unavailable \w/);
  await tab.press('Refresh');
  await tab.sees(/KEPT KEPT file/);
  await inspect(tab, 'unavailable');
});
