/** Each kind of object is changed from outside while its page or dialog is open, and then each of its buttons is used. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { type TestContext, test } from 'node:test';
import { Kvm } from '@nats-io/kv';
import { Objm } from '@nats-io/obj';
import { until } from '../patience.ts';
import type { Tab } from './browser.ts';
import { inspect, Workshop } from './workshop.ts';

const shop = new Workshop();
const list = '[aria-label="Stored messages"]';
const managed = '[aria-label="Manage consumers"]';

const configOf = async (stream: string) => (await shop.jsm.streams.info(stream)).config;

/** The page shows the state of this moment until the test ends. */
async function openFrozen(t: TestContext, address: string, wanted: string | RegExp): Promise<Tab> {
  const tab = await shop.open(t, address);
  await tab.sees(wanted);
  await tab.press('Freeze');
  return tab;
}

test('Edit changes only the edited fields of a stream, shows conflicts, and says what it removes', async (t) => {
  await shop.jsm.streams.add({ name: 'EDIT', subjects: ['edit.a'], max_msgs: 10, num_replicas: 3 });
  const tab = await openFrozen(t, 'streams?tab=messages&stream=EDIT', 'Messages 0');
  await shop.jsm.streams.update('EDIT', { max_msgs: 1000 });
  await tab.ask('Edit');
  assert.equal(await tab.page.getByLabel('Message limit').inputValue(), '1000');
  await shop.jsm.streams.update('EDIT', { max_msgs: 100_000, subjects: ['edit.a', 'edit.b'] });
  await shop.storeMany(500, () => 'edit.b');
  const before = await configOf('EDIT');
  await tab.answer('Save', { Description: 'orders' });
  assert.deepEqual(await configOf('EDIT'), { ...before, description: 'orders' });
  assert.equal(await shop.messagesIn('EDIT'), 500);

  await tab.ask('Edit');
  await shop.jsm.streams.update('EDIT', { max_msgs: 2000 });
  await tab.answer('Save', { 'Message limit': '400' }, /Message limit is now 2000/);
  await inspect(tab, 'conflict');
  await tab.answer('Continue', {}, /removes about 100 of 500 messages/);
  // The user has accepted a much smaller loss.
  await shop.storeMany(500, () => 'edit.a');
  await tab.answer('Continue', {}, /removes about 600 of 1,000 messages/);
  assert.equal(await shop.messagesIn('EDIT'), 1000);
  await tab.answer('Continue');
  assert.equal(await shop.messagesIn('EDIT'), 400);
});

test('each lower limit says how many messages it removes, and Cancel removes none', async (t) => {
  await shop.jsm.streams.add({ name: 'LIMITS', subjects: ['limits.*'] });
  await shop.storeMany(
    100,
    (i) => `limits.${i % 4}`,
    () => 'x'.repeat(62),
  );
  const tab = await shop.open(t, 'streams?tab=messages&stream=LIMITS');
  for (const [fields, loss] of [
    [{ 'Limit per subject': '20' }, 20],
    [{ 'Size limit': '7500' }, 25],
    [{ 'Keep for': '100ms' }, 100],
  ] as const) {
    await tab.ask('Edit');
    await tab.answer('Save', fields, new RegExp(`removes about ${loss} of 100 messages`));
    await tab.answer('Cancel');
  }
  assert.equal(await shop.messagesIn('LIMITS'), 100);
  await tab.ask('Edit');
  await tab.answer('Save', { 'Keep for': '1h', 'Message limit': '100' });
  assert.equal((await configOf('LIMITS')).max_age, 3600e9);
});

test('Edit all as JSON keeps what was typed, and the metadata of others', async (t) => {
  await shop.jsm.streams.add({ name: 'JSON', metadata: { team: 'a' } });
  const tab = await shop.open(t, 'streams?tab=messages&stream=JSON');
  await tab.ask('Edit');
  await tab.answer('Edit all as JSON', { 'Keep for': 'long' }, /"long" is not a duration/);
  await tab.submit('Edit all as JSON', { 'Keep for': '', Description: 'typed' });
  const text = await tab.page.getByLabel('Configuration').inputValue();
  await shop.jsm.streams.update('JSON', { max_msgs: 7, metadata: { team: 'a', tier: 'gold' } });
  await tab.answer('Save', { Configuration: text.replace('"team": "a"', '"team": "b"') });
  const { description, max_msgs, metadata } = await configOf('JSON');
  assert.deepEqual(
    [description, max_msgs, metadata?.team, metadata?.tier],
    ['typed', 7, 'b', 'gold'],
  );
});

test('paging, searching, Purge and Delete use the present counts', async (t) => {
  await shop.jsm.streams.add({ name: 'GROWS', subjects: ['grows.*'], num_replicas: 3 });
  const tab = await openFrozen(t, 'streams?tab=messages&stream=GROWS', 'No messages were found.');
  await shop.storeMany(500, (i) => `grows.${i % 2}`);
  await tab.press('Newest');
  await tab.sees(/Actions 481 grows.* 500 grows/, list);
  await tab.ask('Purge');
  await tab.sees('all messages (500)', 'dialog');
  await shop.storeMany(30, () => 'grows.late');
  await tab.answer('Purge');
  assert.equal(await shop.messagesIn('GROWS'), 30);
  await tab.submit('Show', { Text: 'none' });
  await tab.sees('0 found in 30 messages, up to sequence 530 of 530');
  await tab.ask('Delete');
  await tab.sees('Its 30 messages and 0 consumers', 'dialog');
  await shop.store('grows.late');
  await tab.answer('Delete', {}, /It now has 31 messages/);
  await tab.answer('Continue');
  await assert.rejects(configOf('GROWS'), /stream not found/);
});

test('a stream that was created again is not taken for the one in the dialog', async (t) => {
  const create = async () => {
    await shop.jsm.streams.add({ name: 'TWIN' });
    await shop.store('TWIN', 'only');
  };
  await create();
  const tab = await shop.open(t, 'streams?tab=messages&stream=TWIN');
  for (const [label, verb, refusal] of [
    ['Publish', 'Publish', /TWIN was deleted and created again/],
    ['Edit', 'Save', /TWIN was deleted and created again/],
    ['Purge', 'Purge', /TWIN was deleted and created again/],
    ['Delete', 'Delete', /TWIN was deleted and created again/],
    ['Publish again', 'Publish', /no longer stored/],
    ['Delete', 'Delete', /no longer stored/],
  ] as const) {
    await tab.sees('only', list);
    await tab.ask(label, refusal.test('no longer stored') ? tab.row('only') : tab.page);
    await shop.jsm.streams.delete('TWIN');
    await create();
    await tab.answer(verb, {}, refusal);
    await tab.answer('Cancel');
    assert.equal(await shop.messagesIn('TWIN'), 1);
  }
});

test('a consumer is followed, and its buttons act on its present state', async (t) => {
  const { streams, consumers } = shop.jsm;
  await streams.add({ name: 'WORK', subjects: ['work.*'], retention: 'interest', num_replicas: 3 });
  const create = () => consumers.add('WORK', { durable_name: 'c', ack_policy: 'explicit' });
  const info = () => consumers.info('WORK', 'c');
  await create();
  const tab = await shop.open(t, 'streams?stream=WORK&tab=consumers');
  const ask = (label: string) => tab.ask(label, tab.page.locator(managed));
  await tab.sees('Pause', managed);
  await shop.storeMany(50, () => 'work.a');
  await consumers.pause('WORK', 'c', new Date(Date.now() + 3_600_000));
  await tab.sees(/c WORK SHOP paused 50 .* Manage consumers .* Filter Actions c ?paused until/);
  await ask('Resume');
  await tab.answer('Resume');
  assert.ok(!(await info()).paused);
  await ask('Pause');
  await consumers.pause('WORK', 'c', new Date('2200-01-01T12:00Z'));
  await tab.answer('Pause', {}, /In the meantime, the consumer was paused until 2200/);
  await tab.answer('Cancel');

  await ask('Edit');
  await consumers.update('WORK', 'c', { max_deliver: 7, ack_wait: 90e9 });
  await tab.answer('Save', { Description: 'mails' });
  const { description, max_deliver, ack_wait } = (await info()).config;
  assert.deepEqual([description, max_deliver, ack_wait], ['mails', 7, 90e9]);
  await ask('Edit');
  await tab.answer('Save', { Filter: 'work.b' }, /removes up to 50 messages/);
  await tab.answer('Cancel');
  await ask('Reset');
  await tab.answer('Reset', { 'From sequence': '11' }, /removes up to 10 messages/);
  await tab.answer('Continue');
  assert.equal((await info()).num_pending, 40);

  await ask('Delete');
  await tab.sees('has 40 messages waiting', 'dialog');
  await consumers.delete('WORK', 'c');
  await create();
  await tab.answer('Delete', {}, /c was deleted and created again/);
  await tab.answer('Cancel');
  await tab.go('consumers?account=SHOP&stream=WORK&consumer=c');
  await tab.sees('Pause');
  await shop.store('work.a');
  await consumers.pause('WORK', 'c', new Date(Date.now() + 3_600_000));
  await tab.sees('Resume');
  await tab.ask('Delete');
  await tab.answer('Delete', {}, /interest retention, so this permanently removes up to \d+ mess/);
  await tab.answer('Continue');
  await assert.rejects(info(), /consumer not found/);
});

test('the buttons of a key show its present value, and never replace an unseen one', async (t) => {
  const bucket = await new Kvm(shop.client).create('flags', { history: 64 });
  await bucket.put('mode', 'first');
  const tab = await openFrozen(t, 'streams?tab=messages&stream=KV_flags', 'mode first');
  await bucket.put('mode', 'second');
  await tab.ask('Edit', tab.row('mode'));
  assert.equal(await tab.page.getByLabel('Value').inputValue(), 'second');
  await tab.answer('Save', { Value: 'third' });
  for (const [label, verb] of [
    ['Edit', 'Save'],
    ['Delete', 'Delete'],
    ['Purge', 'Purge'],
  ] as const) {
    await tab.ask(label, tab.row('mode'));
    await bucket.put('mode', `before ${label}`);
    await tab.answer(verb, {}, /key was changed in the meantime/);
    await tab.answer('Cancel');
  }
  await tab.press('History');
  await tab.ask('Restore', tab.page.locator('dialog tr', { hasText: 'first' }));
  await bucket.put('mode', 'last');
  await tab.answer('Restore', {}, /key was changed in the meantime/);
  await tab.answer('Cancel');
  await tab.ask('Delete', tab.row('mode'));
  await tab.sees('Its present value, at revision 7: last', 'dialog');
  await tab.answer('Delete');

  await tab.ask('New key');
  await bucket.put('taken', 'theirs');
  await tab.answer('Create', { Key: 'taken', Value: 'again' }, /already exists/);
  await tab.answer('Create', { Key: 'mode' });
  assert.equal((await bucket.get('mode'))?.string(), 'again');
  await tab.ask('Purge');
  await tab.answer('Purge', { 'Only this key': 'other' }, /no messages on \$KV.flags.other/);
  await tab.answer('Purge', { 'Only this key': 'mode' }, /removes 9 messages on \$KV.flags.mode/);
  await tab.answer('Continue');
  assert.deepEqual([await bucket.get('mode'), await shop.messagesIn('KV_flags')], [null, 1]);

  await tab.ask('Edit');
  await bucket.put('taken', 'newer');
  await tab.page.getByLabel('History').selectOption('1');
  await tab.answer('Save', {}, /removes about 1 of 2 messages/);
});

test('the buttons of an object act on its present version', async (t) => {
  const store = await new Objm(shop.client).create('files');
  const put = (text: string, name = 'a.txt') => store.putBlob({ name }, Buffer.from(text));
  await put('old');
  const tab = await openFrozen(t, 'streams?tab=messages&stream=OBJ_files', 'a.txt 3 B');
  await put('newer');
  await tab.ask('Download');
  await tab.sees('It has 5 B', 'dialog');
  const [file] = await Promise.all([tab.page.waitForEvent('download'), tab.answer('Download')]);
  assert.equal(readFileSync(await file.path(), 'utf8'), 'newer');
  await tab.ask('Delete', tab.row('a.txt'));
  await put('newest');
  await tab.answer('Delete', {}, /object was changed in the meantime/);
  await tab.answer('Cancel');
  await tab.ask('Upload');
  await tab.chooseFile('b.txt', Buffer.from('ours'));
  await put('theirs', 'b.txt');
  await tab.answer('Upload', {}, /b.txt already exists/);
  await tab.answer('Cancel');
  await tab.ask('Delete', tab.row('a.txt'));
  await tab.answer('Delete');
  assert.equal(Buffer.from((await store.getBlob('b.txt'))!).toString(), 'theirs');
  assert.equal(await shop.messagesIn('OBJ_files'), 3);
});

test('New stream and New consumer do not replace what was created meanwhile', async (t) => {
  const tab = await shop.open(t, 'data');
  await tab.choose('Streams');
  await tab.ask('New stream');
  await shop.jsm.streams.add({ name: 'RACE', max_msgs: 5 });
  await tab.answer('Create', { Name: 'RACE' }, /already in use/);
  await tab.go('streams?stream=RACE&tab=consumers');
  await tab.ask('New consumer');
  await shop.jsm.consumers.add('RACE', { durable_name: 'c', ack_policy: 'all' });
  await tab.answer('Create', { Name: 'c' }, /already exists/);
  await tab.page.getByLabel('Deliver', { exact: true }).selectOption('last_per_subject');
  await tab.answer('Create', { Name: 'latest' });
  const { config } = await shop.jsm.consumers.info('RACE', 'latest');
  assert.deepEqual([config.deliver_policy, config.filter_subject], ['last_per_subject', '>']);
});

test('Publish again asks first if the stream no longer takes the subject', async (t) => {
  await shop.jsm.streams.add({ name: 'FORMER', subjects: ['moved'] });
  await shop.store('moved', 'once');
  const tab = await openFrozen(t, 'streams?tab=messages&stream=FORMER', 'once');
  await tab.ask('Publish again');
  await shop.jsm.streams.update('FORMER', { subjects: ['former'] });
  await tab.answer('Publish', {}, /FORMER does not acknowledge .* No stream will/);
  await shop.jsm.streams.add({ name: 'HEIR', subjects: ['moved'] });
  await tab.answer('Continue', {}, /HEIR will store it/);
  assert.equal(await shop.messagesIn('HEIR'), 0);
  await tab.answer('Continue');
  assert.deepEqual([await shop.messagesIn('FORMER'), await shop.messagesIn('HEIR')], [1, 1]);
});

test('Purge of a subject counts only the messages that it removes', async (t) => {
  await shop.jsm.streams.add({ name: 'PART', subjects: ['part.*'] });
  await shop.storeMany(5, () => 'part.a');
  const tab = await shop.open(t, 'streams?tab=messages&stream=PART');
  await tab.ask('Purge');
  await shop.storeMany(6, (n) => (n % 2 ? 'part.a' : 'part.b'));
  await tab.answer('Purge', { 'Only this subject': 'part.b' }, /Nothing was removed/);
  await tab.answer('Purge', { 'Only this subject': 'part.a' }, /removes 5 messages .* are kept/);
  await tab.answer('Continue');
  assert.equal(await shop.messagesIn('PART'), 6);
});

test('a consumer gives up no messages unannounced, and is paused by the clock of the server', async (t) => {
  const { streams, consumers } = shop.jsm;
  await streams.add({ name: 'IDLE', retention: 'interest' });
  await consumers.add('IDLE', { durable_name: 'c', ack_policy: 'explicit' });
  await shop.storeMany(5, () => 'IDLE');
  const tab = await shop.open(t, 'streams?stream=IDLE&tab=consumers');
  const ask = (label: string) => tab.ask(label, tab.page.locator(managed));
  await ask('Edit');
  await tab.answer('Save', { 'Delete when idle for': '1s' }, /removes up to 5 messages/);
  await tab.answer('Cancel');
  await ask('Reset');
  await tab.answer('Reset', { 'From sequence': '500' }, /To skip all of its messages, enter 6/);
  await tab.answer('Cancel');
  await ask('Pause');
  await tab.page.evaluate('{ const now = Date.now; Date.now = () => now() - 7_200_000; }');
  await tab.answer('Pause');
  const { paused, num_pending } = await consumers.info('IDLE', 'c');
  assert.deepEqual([paused, num_pending], [true, 5]);
});

test('the mirror of a bucket lists its keys, and has no button that changes its origin', async (t) => {
  const kvm = new Kvm(shop.client);
  const origin = await kvm.create('origin');
  await origin.put('mode', 'first');
  await kvm.create('copy', { mirror: { name: 'origin' } });
  await until(async () => (await shop.messagesIn('KV_copy')) === 1);
  const tab = await shop.open(t, 'streams?tab=messages&stream=KV_copy');
  await tab.sees('mode first', '[aria-label=Keys]');
  assert.doesNotMatch(await tab.text(), /New key|History/);

  await tab.go('streams?tab=messages&stream=KV_origin');
  await tab.sees('History');
  await origin.delete('mode');
  await tab.ask('Edit', tab.row('mode'));
  await tab.sees('The key is marked as deleted', 'dialog');
});
