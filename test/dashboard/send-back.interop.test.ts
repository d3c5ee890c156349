import assert from 'node:assert/strict';
import { beforeEach, test } from 'node:test';
import type { StreamConfig } from '@nats-io/jetstream';
import { Kvm } from '@nats-io/kv';
import { headers, type MsgHdrs } from '@nats-io/transport-node';
import { until } from '../patience.ts';
import { inspect, markup, Workshop } from './workshop.ts';

const shop = new Workshop();
const addLetterStream = () =>
  shop.jsm.streams.add({
    name: 'DLQ',
    subjects: ['_DLQ.>'],
    num_replicas: 3,
    max_msg_size: 150_000,
  });
beforeEach(async () => {
  await addLetterStream();
  await shop.jsm.streams.purge('DLQ');
});

/** A stream on `<name>.*`, whose worker terminates these messages. */
async function fail(
  name: string,
  payloads: (string | Buffer)[],
  config: Partial<StreamConfig> = {},
  own?: MsgHdrs,
) {
  const letters = (await shop.messagesIn('DLQ')) + payloads.length;
  await shop.jsm.streams.add({ name, subjects: [`${name}.*`], num_replicas: 3, ...config });
  const metadata = { 'tnatsd.dead_letter': 'all' };
  await shop.jsm.consumers.add(name, { durable_name: 'work', ack_policy: 'explicit', metadata });
  const worker = await shop.jsm.jetstream().consumers.get(name, 'work');
  for (const payload of payloads) {
    await shop.store(`${name}.job`, payload, own);
    (await worker.next())!.term(markup);
  }
  await until(
    () => shop.messagesIn('DLQ'),
    (count) => count === letters,
  );
  return worker;
}

test('a letter goes back byte for byte, although a subscriber replies first', async (t) => {
  const payload = Buffer.alloc(100_000, 'ff00fe', 'hex');
  const own = headers();
  own.set('Nats-Msg-Id', 'once');
  own.set('Trace', 'grüße');
  const worker = await fail('ORDERS', [payload], { retention: 'workqueue' }, own);
  shop.client.subscribe('ORDERS.job', { callback: (_, msg) => void msg.respond('{"seq":1}') });
  const tab = await shop.open(t, 'streams?tab=messages&stream=DLQ');
  await tab.sees(`_DLQ.ORDERS.work.ORDERS.job term: ${markup}`);
  await tab.press('Send back');
  await inspect(tab, 'send-back');
  await tab.answer('Send back');
  const again = (await worker.next())!;
  assert.ok(payload.equals(again.data));
  assert.deepEqual(
    [
      again.headers?.get('Trace'),
      again.headers?.has('Dead-Letter-Reason'),
      await shop.messagesIn('DLQ'),
    ],
    ['grüße', false, 0],
  );
});

test('a letter stays while its stream refuses it, and is not sent twice if it cannot be removed', async (t) => {
  await fail('FULL', ['job'], { max_msgs: 1, discard: 'new' });
  shop.client.subscribe('FULL.job', { callback: (_, msg) => void msg.respond('{"seq":1}') });
  const counts = async () => [await shop.messagesIn('FULL'), await shop.messagesIn('DLQ')];
  const tab = await shop.open(t, 'streams?tab=messages&stream=DLQ', 'keeper');
  await tab.press('Send back');
  await tab.answer('Send back', {}, /FULL refused the message: maximum messages/);
  assert.deepEqual(await counts(), [1, 1]);
  await shop.jsm.streams.update('FULL', { max_msgs: 10 });
  await tab.answer(
    'Send back',
    {},
    /back to FULL, but the dead letter could not be deleted: Permissions Violation/,
  );
  assert.deepEqual(await counts(), [2, 1]);
  await tab.answer('Cancel');
  await tab.press('Log out');
  await tab.logIn('streams?tab=messages&stream=DLQ', 'admin');
  await tab.press('Send back');
  await tab.answer('Send back');
  assert.deepEqual(await counts(), [2, 0]);
});

test('all go back in their order, but for those that would be lost or lead elsewhere', async (t) => {
  await fail('UNWANTED', ['job'], { retention: 'interest' });
  await shop.jsm.consumers.delete('UNWANTED', 'work');
  const large = Buffer.alloc(200_000, 'large');
  await fail('GONE', [large]);
  await shop.jsm.streams.purge('GONE');
  const forged = headers();
  forged.set('Dead-Letter-Subject', '$JS.API.STREAM.DELETE.GONE');
  await shop.store('_DLQ.GONE.work.$JS.API.STREAM.DELETE.GONE', '', forged);
  const payloads = [...Array.from({ length: 24 }, (_, i) => `job-${i}`), large];
  const worker = await fail('MANY', payloads);
  const tab = await shop.open(t, 'streams?tab=messages&stream=DLQ');
  await tab.sees('job-23');
  await inspect(tab, 'dead-letters');
  await tab.press('Send all back');
  await tab.answer(
    'Send back',
    {},
    /25 sent back, 3 not sent .*Dead letter \d+: The consumer work no longer exists/,
  );
  await inspect(tab, 'send-all-back');
  for (const payload of payloads) assert.equal((await worker.next())?.string(), payload.toString());
  assert.deepEqual([await shop.messagesIn('DLQ'), await shop.messagesIn('GONE')], [3, 0]);
});

test('Send all back counts and sends what the search lists, and no letter that comes later', async (t) => {
  const worker = await fail('SOME', ['job-a', 'wanted-1', 'job-b', 'wanted-2', 'job-c']);
  const tab = await shop.open(t, 'streams?tab=messages&stream=DLQ');
  await tab.press('_DLQ.SOME.work.SOME.job');
  await tab.sees('Send back', 'dialog');
  assert.doesNotMatch(await tab.text('#app'), /Publish again/);
  await tab.answer('Close');
  await tab.submit('Show', { Text: 'wanted' });
  await tab.sees('2 found in 5 messages');
  await tab.ask('Send all back');
  await tab.sees(/sends back 2 dead letters.* Text wanted/, 'dialog');
  await shop.store('SOME.job', 'wanted-3');
  (await worker.next())!.term();
  await until(async () => (await shop.messagesIn('DLQ')) === 6);
  await tab.answer('Send back');
  for (const payload of ['wanted-1', 'wanted-2'])
    assert.equal((await worker.next())?.string(), payload);
  assert.deepEqual([await shop.messagesIn('SOME'), await shop.messagesIn('DLQ')], [8, 4]);
});

test('letters that fail again at once are sent back only once', async (t) => {
  const worker = await fail(
    'POISON',
    Array.from({ length: 30 }, () => 'poison'),
  );
  const consuming = await worker.consume({ callback: (msg) => msg.term() });
  t.after(() => consuming.close());
  const tab = await shop.open(t, 'streams?tab=messages&stream=DLQ');
  await tab.press('Send all back');
  await tab.press('Send back', tab.page.locator('dialog'));
  // Each letter takes four requests from the browser, so each has its own time limit.
  for (let sent = 1; sent <= 30; sent++)
    await until(
      () => shop.messagesIn('POISON'),
      (count) => count >= 30 + sent,
    );
  await tab.sees(/^$/, 'dialog[open]');
  await until(
    () => shop.messagesIn('DLQ'),
    (count) => count === 30,
  );
  assert.equal(await shop.messagesIn('POISON'), 60);
});

test('a letter that has taken the sequence of the one on the page is not removed', async (t) => {
  const remake = async (name: string) => {
    await shop.jsm.streams.delete('DLQ');
    await addLetterStream();
    await fail(name, ['job']);
  };
  await remake('EARLIER');
  const tab = await shop.open(t, 'streams?tab=messages&stream=DLQ');
  await tab.press('Send back');
  await remake('LATER');
  await tab.answer('Send back', {}, /no longer stored/);
  assert.equal(await shop.messagesIn('DLQ'), 1);
});

test('a letter from a bucket undoes no later change of its key', async (t) => {
  const bucket = await new Kvm(shop.client).create('prices', { history: 5 });
  const metadata = { 'tnatsd.dead_letter': 'all' };
  const config = { durable_name: 'work', ack_policy: 'explicit', metadata } as const;
  await shop.jsm.consumers.add('KV_prices', config);
  const worker = await shop.jsm.jetstream().consumers.get('KV_prices', 'work');
  for (const key of ['changed', 'purged', 'same']) {
    await bucket.put(key, 'old');
    (await worker.next())!.term();
  }
  await until(async () => (await shop.messagesIn('DLQ')) === 3);
  const tab = await shop.open(t, 'streams?tab=messages&stream=DLQ');
  await tab.ask('Send all back');
  await bucket.put('changed', 'new');
  await shop.jsm.streams.purge('KV_prices', { filter: '$KV.prices.purged' });
  await tab.answer('Send back', {}, /1 sent back, 2 not sent .*changed was changed since/);
  const [changed, purged, same] = await Promise.all(
    ['changed', 'purged', 'same'].map((key) => bucket.get(key)),
  );
  assert.deepEqual([changed?.string(), purged, same?.revision], ['new', null, 5]);
  assert.equal(await shop.messagesIn('DLQ'), 2);
});
