import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { after, before, test } from 'node:test';
import { type JetStreamManager, jetstreamManager } from '@nats-io/jetstream';
import {
  createAccount,
  createOperator,
  encodeAccount,
  encodeOperator,
  encodeUser,
  fmtCreds,
} from '@nats-io/jwt';
import { Kvm } from '@nats-io/kv';
import { Objm } from '@nats-io/obj';
import { headers, type NatsConnection } from '@nats-io/transport-node';
import { startTestServer } from '../../src/testing.ts';
import { patienceMs, until } from '../patience.ts';
import { openTab } from './browser.ts';
import { keyUser, Shop } from './shop.ts';

/* What the page does is checked with the official client, and the other way round. */

const shop = new Shop();
let client: NatsConnection;
let jsm: JetStreamManager;
before(async () => {
  client = await (await shop.start()).connect('test');
  jsm = await jetstreamManager(client);
});
after(() => shop.close());

const ask = (subject: string, payload = '') =>
  client.request(subject, payload, { timeout: patienceMs });
const messagesIn = async (stream: string) => (await jsm.streams.info(stream)).state.messages;

test('a user has their own permissions and account, and credentials are not stored', async (t) => {
  await jsm.streams.add({ name: 'KEPT' });
  await ask('KEPT', 'confidential');
  const tab = await openTab(t, shop.url);
  await tab.go('data');
  await tab.submit('Log in', { User: 'reader', Password: 'wrong' });
  await tab.sees('Authorization Violation');
  await tab.logIn('data', 'reader');
  await tab.submit('Open', { 'Open by name': 'KEPT' });
  await tab.sees('confidential');
  await tab.press('Purge');
  await tab.answer('Purge', {}, /Permissions Violation for Publish/);
  await tab.page.keyboard.press('Escape');
  await tab.press('Messages');
  await tab.submit('Subscribe', { 'Subscribe to': 'KEPT' });
  await tab.submit('Publish', { 'Publish to': 'KEPT' });
  await tab.sees(/Violation for Subscription to "KEPT".*Violation for Publish to "KEPT"/);
  assert.equal(await messagesIn('KEPT'), 1);
  const stored =
    'JSON.stringify([localStorage, sessionStorage, document.cookie, history.state, location.href])';
  assert.doesNotMatch(await tab.page.evaluate<string>(stored), /secret|reader/);
  await tab.press('Log out');
  await tab.logIn('streams?tab=messages&account=SHOP&stream=KEPT', 'other');
  await tab.sees('is for the account SHOP, but you are logged in to OTHER');
});

test('with an NKey: a request with headers, and a subscription that gives up in a flood', async (t) => {
  client.subscribe('echo', {
    callback: (_, msg) => void msg.respond(`${msg.headers?.get('To')} ${msg.string()}`),
  });
  const tab = await openTab(t, shop.url);
  await tab.go('messages');
  await tab.page.getByLabel('Log in with').selectOption('NKey');
  await tab.submit('Log in', { Seed: Buffer.from(keyUser.getSeed()).toString() });
  await tab.submit('Subscribe', { 'Subscribe to': 'flood.*' });
  await tab.page.getByLabel('Wait for a reply').check();
  await tab.submit('Publish', { 'Publish to': 'echo two' });
  await tab.sees('"echo two" is not a valid subject');
  await tab.submit('Publish', { 'Publish to': 'echo', Headers: 'To: you', Payload: 'grüße' });
  await tab.sees(/Reply after .* you grüße/, 'dialog');
  await tab.answer('Close');
  // However slow the machine is, all of it comes within one second of the page.
  await tab.page.evaluate('void (performance.now = () => 0)');
  for (let i = 0; i < 30_000; i++) client.publish(`flood.${i}`);
  await tab.sees(
    /10,001 received .*stopped because it received more than .*\(all others\) \S+ 9,001/,
  );
  assert.equal(await tab.page.getByLabel('Received messages').locator('tbody tr').count(), 50);
});

test('a credentials file and a bearer JWT log in to the server of an operator; nothing does not', async (t) => {
  const [operator, account] = [createOperator(), createAccount()];
  const limits = { conn: -1, subs: -1, data: -1, payload: -1 };
  const config = `operator: "${await encodeOperator('O', operator)}", resolver: MEMORY
    resolver_preload { ${account.getPublicKey()}: "${await encodeAccount('A', account, { limits }, { signer: operator })}" }
    websocket { listen: "127.0.0.1:-1", no_tls: true }`;
  const { server, close } = await startTestServer({ http: -1, config });
  t.after(close);
  const tab = await openTab(t, `${server.monitoringUrl}/ui`);
  const method = tab.page.getByLabel('Log in with');
  await tab.go('messages');
  await method.selectOption('No credentials (the server does not require a login)');
  await tab.press('Log in');
  await tab.sees('Authorization Violation');
  await method.selectOption('Credentials file');
  const buffer = Buffer.from(fmtCreds(await encodeUser('U', keyUser, account), keyUser));
  await tab.page
    .locator('[type=file]')
    .setInputFiles({ name: 'u.creds', mimeType: 'text/plain', buffer });
  await tab.press('Log in');
  await tab.press('Log out');
  await method.selectOption('Bearer JWT');
  const JWT = await encodeUser('U', keyUser, account, { bearer_token: true });
  await tab.submit('Log in', {
    JWT,
    'WebSocket address': server.monitoringUrl.replace('http', 'ws'),
  });
  await tab.sees(/No connection to ws:.* Check the address/);
  await tab.submit('Log in', { 'WebSocket address': server.websocketUrl });
  await tab.sees('Subscribe to');
});

test('a stream is created, browsed, edited, purged and deleted, each after a question', async (t) => {
  const tab = await openTab(t, shop.url);
  await tab.logIn('data', 'admin');
  await tab.press('New stream');
  await tab.answer('Create', { Name: 'a.b', Subjects: 'log.*' }, /"a.b" is not a valid name/);
  await tab.answer('Create', { Name: 'LOG' });
  await Promise.all(Array.from({ length: 45 }, (_, i) => ask(`log.${i % 3}`, `line-${i + 1}`)));
  await tab.press('LOG');
  await tab.sees(/Actions 26 log.1 line-26 .* line-45/);
  await tab.press('Older');
  await tab.sees('Actions 6 log.2');
  await tab.submit('Show', { Subject: 'log.1', 'From sequence': '39' });
  await tab.sees(/Actions 41 log.1 [^l]*line-41 [^l]*Publish again ?Delete 44 /);
  await tab.press('Delete', tab.row('line-41'));
  await tab.answer('Delete');
  assert.equal(await jsm.streams.getMessage('LOG', { seq: 41 }), null);
  await tab.press('Edit');
  await tab.press('Edit all as JSON');
  const config = await tab.page.getByLabel('Configuration').inputValue();
  await tab.answer('Save', { Configuration: '{' }, /is not valid JSON/);
  await tab.answer('Save', {
    Configuration: config.replace('"max_msgs": -1', '"max_msgs": 9223372036854775807'),
  });
  assert.match((await ask('$JS.API.STREAM.INFO.LOG')).string(), /"max_msgs":9223372036854775807/);
  await tab.press('Delete');
  await tab.sees('Delete the stream LOG?', 'dialog');
  await tab.page.keyboard.press('Enter');
  await tab.press('Purge');
  await tab.answer('Purge', { 'Only this subject': 'log.0' }, /removes 15 messages on log.0/);
  await tab.answer('Continue');
  assert.equal(await messagesIn('LOG'), 29);
  await tab.press('Delete');
  await tab.answer('Delete');
  await assert.rejects(messagesIn('LOG'), /stream not found/);
});

test('a consumer is created, paused, resumed, edited and deleted', async (t) => {
  await jsm.streams.add({ name: 'JOBS', subjects: ['jobs.>'] });
  const info = () => jsm.consumers.info('JOBS', 'worker');
  const tab = await openTab(t, shop.url);
  await tab.logIn('streams?tab=messages&account=SHOP&stream=JOBS', 'admin');
  const managed = tab.page.locator('[aria-label="Manage consumers"] tr', { hasText: 'worker' });
  await tab.turnTo('Consumers');
  await tab.press('New consumer');
  await tab.answer('Create', { Name: 'worker', Filter: 'jobs.*' });
  for (const verb of ['Pause', 'Resume']) {
    await tab.press(verb);
    await tab.answer(verb);
    assert.equal((await info()).paused === true, verb === 'Pause');
  }
  await tab.press('Edit', managed);
  await tab.answer('Save', { Filter: 'jobs.urgent' });
  assert.equal((await info()).config.filter_subject, 'jobs.urgent');
  await tab.press('Delete', managed);
  await tab.answer('Delete');
  await assert.rejects(info(), /consumer not found/);
});

test('keys are created, edited, deleted and purged, but not over the change of somebody else', async (t) => {
  const tab = await openTab(t, shop.url);
  await tab.logIn('data?kind=bucket', 'admin');
  await tab.press('New bucket');
  await tab.answer('Create', { Name: 'settings' });
  await tab.press('settings');
  await tab.press('New key');
  await tab.answer('Create', { Key: 'ui.color', Value: 'red' });
  const bucket = await new Kvm(client).open('settings');
  assert.equal((await bucket.get('ui.color'))?.string(), 'red');
  await tab.ask('Edit', tab.row('ui.color'));
  await bucket.put('ui.color', 'green');
  await tab.answer('Save', { Value: 'blue' }, /key was changed in the meantime/);
  await tab.answer('Cancel');
  await tab.press('Refresh');
  await tab.sees('green', '[aria-label=Keys]');
  await tab.audit();
  await tab.picture('keys');
  for (const [label, verb, operation, revision] of [
    ['Edit', 'Save', 'PUT', 3],
    ['Delete', 'Delete', 'DEL', 4],
    ['Purge', 'Purge', 'PURGE', 5],
  ] as const) {
    await tab.press(label, tab.row('ui.color'));
    await tab.answer(verb);
    await tab.sees(` ${revision} History`, '[aria-label=Keys]');
    assert.equal((await bucket.get('ui.color'))?.operation, operation);
  }
});

test('objects are uploaded, downloaded and deleted', async (t) => {
  const buffer = Buffer.alloc(300_000, '00ff80c3a4fe01', 'hex');
  const tab = await openTab(t, shop.url);
  await tab.logIn('data?kind=object+store', 'admin');
  await tab.press('New object store');
  await tab.answer('Create', { Name: 'files' });
  const store = await new Objm(client).open('files');
  await store.putBlob({ name: 'theirs?ü.bin' }, buffer);
  await tab.press('files');
  await tab.press('Upload');
  await tab.chooseFile('ours.bin', buffer);
  await tab.answer('Upload');
  assert.ok(buffer.equals((await store.getBlob('ours.bin'))!));
  await tab.sees('ours.bin 293 KiB');
  await tab.audit();
  await tab.press('Download', tab.row('theirs?ü.bin'));
  const [download] = await Promise.all([tab.page.waitForEvent('download'), tab.answer('Download')]);
  assert.ok(buffer.equals(readFileSync(await download.path())));
  await tab.press('Delete', tab.row('theirs?ü.bin'));
  await tab.answer('Delete');
  assert.deepEqual(
    (await store.list()).map(({ name }) => name),
    ['ours.bin'],
  );
  assert.equal(await messagesIn('OBJ_files'), 5);
  await ask('$O.files.M.eA==', '{"nuid":">","size":1}');
  await tab.press('Refresh');
  await tab.sees(/ x 0 B .* malformed/);
});

test('hostile names, subjects, headers and payloads stay text, in their place', async (t) => {
  const markup = '<img src=x onerror=alert(1)>\u202eevil';
  const name = '<img&onerror=alert(1)"#?\u202eevil';
  const subject = `${name}.${'w'.repeat(3950)}`;
  await shop.connect(markup, `${subject} <script>`, '__proto__.constructor');
  await (await shop.connect(markup)).close();
  await jsm.streams.add({ name, subjects: [subject] });
  const consumer = JSON.stringify({ stream_name: name, config: { durable_name: name } });
  await ask(`$JS.API.CONSUMER.CREATE.${name}.${name}`, consumer);
  const hostile = headers();
  hostile.set('<b>', markup);
  client.publish(subject, markup, { headers: hostile });
  client.publish(subject, Buffer.from([0xff, 0, 0x3c]));
  await until(
    () => messagesIn(name),
    (count) => count === 2,
  );
  await (await new Objm(client).create('hostile')).putBlob(
    { name: '<img src=x>' },
    Buffer.from('x'),
  );
  const tab = await openTab(t, shop.url);
  const isText = async (wanted: string, selector?: string) => {
    await tab.sees(wanted.replaceAll('\u202e', '\\u{202e}'), selector);
    assert.equal(await tab.page.locator('#app :is(img, script)').count(), 0);
    assert.ok(!(await tab.text('#app')).includes('\u202e'));
    await tab.fits();
  };
  await tab.logIn('data', 'admin');
  const places = {
    data: name,
    'streams?tab=messages&stream=OBJ_hostile': '<img src=x>',
    consumers: `${name} ${name}`,
    'connections?state=closed': markup,
    subjects: '__proto__',
    connections: markup,
    [`subjects?subject=${encodeURIComponent(subject)}`]: 'w… <script>',
    streams: `${name} SHOP`,
  };
  for (const [address, wanted] of Object.entries(places)) {
    await tab.go(address);
    await isText(wanted);
  }
  await tab.row('evil').getByRole('link').click();
  await tab.page.locator('summary').click();
  await isText(subject);
  await tab.turnTo('Messages');
  await isText('ff 00 3c');
  await tab.picture('hostile');
  await tab.row('src=x').getByRole('button').first().click();
  await isText(`<b>: ${markup} ${markup}`, 'dialog');
});
