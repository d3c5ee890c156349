/** Publishing, uploading and searching do what the page says, and no more or less. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Kvm } from '@nats-io/kv';
import { Objm } from '@nats-io/obj';
import { until } from '../patience.ts';
import { openTab, type Tab } from './browser.ts';
import { inspect, Workshop } from './workshop.ts';

const shop = new Workshop();
const list = '[aria-label="Stored messages"]';

const sequencesOn = async (tab: Tab): Promise<number[]> =>
  (await tab.page.locator(`${list} td:first-child`).allInnerTexts()).map(Number);

const lists = (tab: Tab, sequences: number[]) =>
  until(
    () => sequencesOn(tab),
    (shown) => shown.join() === sequences.join(),
  );

const range = (first: number, last: number, step = 1): number[] =>
  Array.from({ length: (last - first) / step + 1 }, (_, i) => first + i * step);

test('Publish reports what the stream has answered', async (t) => {
  await shop.jsm.streams.add({ name: 'SMALL', subjects: ['small.*'], max_msgs: 2, discard: 'new' });
  const tab = await shop.open(t, 'messages');
  await tab.submit('Publish', { 'Publish to': 'small.*' });
  await tab.sees('"small.*" has a wildcard');
  await tab.submit('Publish', { 'Publish to': 'small.a', Headers: 'Nats-Msg-Id: 1' });
  await tab.sees('Accepted by SMALL as message 1');
  await tab.press('Publish');
  await tab.sees('SMALL dropped it as a duplicate of message 1');
  await tab.submit('Publish', { 'Publish to': 'unstored', Headers: '' });
  await tab.sees('Sent at');
  await tab.go('streams?stream=SMALL');
  await tab.ask('Publish');
  await inspect(tab, 'publish');
  await tab.answer('Publish', { 'Publish to': 'other' }, /SMALL does not store other/);
  await tab.answer('Publish', { 'Publish to': 'small.b', Payload: 'second' });
  assert.equal((await shop.stored('SMALL', 2)).string(), 'second');
  await tab.go('messages');
  await tab.submit('Publish', { 'Publish to': 'small.c' });
  await tab.sees('SMALL refused the message: maximum messages');
  assert.doesNotMatch(await tab.text(), /Sent/);
});

test('an upload shows its progress, and neither Cancel nor a reload leaves chunks for good', async (t) => {
  const store = await new Objm(shop.client).create('large');
  const buffer = Buffer.alloc(8 * 2 ** 20, 'large');
  const tab = await shop.open(t, 'streams?tab=messages&stream=OBJ_large');
  async function begin(): Promise<void> {
    await tab.ask('Upload');
    await tab.chooseFile('large.bin', buffer);
    // Only the first three chunks are read until the test lets it go on.
    await tab.page.evaluate(`{ const { arrayBuffer } = Blob.prototype;
      const gate = new Promise((resolve) => (window.goOn = resolve));
      let reads = 0;
      Blob.prototype.arrayBuffer = async function () { if (++reads === 5) await gate; return arrayBuffer.call(this); }; 0 }`);
    await tab.answer('Upload', {}, /384 KiB of 8 MiB/);
  }
  const isEmpty = () => until(async () => (await shop.messagesIn('OBJ_large')) === 0);
  await begin();
  await inspect(tab, 'upload');
  await tab.answer('Cancel');
  await tab.page.evaluate('goOn()');
  await isEmpty();
  assert.equal((await shop.jsm.streams.info('OBJ_large')).state.last_seq, 5);

  await begin();
  await tab.page.reload();
  await tab.sees(/large.bin .* unfinished upload/);
  assert.deepEqual([await store.list(), await shop.messagesIn('OBJ_large')], [[], 4]);
  await tab.ask('Delete', tab.row('large.bin'));
  await tab.answer('Delete');
  await isEmpty();

  // Another client stores the name first.
  await begin();
  await store.putBlob({ name: 'large.bin' }, Buffer.from('theirs'));
  await tab.page.evaluate('goOn()');
  await tab.sees('This object was changed in the meantime', 'dialog');
  assert.equal(Buffer.from((await store.getBlob('large.bin'))!).toString(), 'theirs');
  assert.equal(await shop.messagesIn('OBJ_large'), 2);
});

test('a search keeps its hits, is in the address, and pages backwards by subject', async (t) => {
  await shop.jsm.streams.add({ name: 'FIND', subjects: ['find.*'], storage: 'memory' });
  const subjectOf = (seq: number) => (seq <= 100 || seq === 900 ? 'find.early' : 'find.late');
  await shop.storeMany(1000, subjectOf, (seq) => (seq <= 250 && seq % 10 === 0 ? 'Needle' : 'hay'));
  const tab = await shop.open(t, 'streams?tab=messages&stream=FIND');
  await tab.submit('Show', { Text: ' needle ' });
  await lists(tab, range(10, 200, 10));
  await tab.press('Continue search');
  await tab.sees('25 found in 1,000 messages, up to sequence 1,000 of 1,000');
  await lists(tab, range(10, 250, 10));
  await tab.ask('Delete', tab.row('Needle'));
  await tab.answer('Delete');
  await lists(tab, range(20, 250, 10));
  assert.match(tab.page.url(), /&text=needle$/);
  await tab.page.reload();
  await lists(tab, range(20, 210, 10));
  await tab.press('Newest');
  await lists(tab, range(60, 250, 10));
  await tab.press('Continue search');
  await lists(tab, range(20, 250, 10));

  await tab.submit('Show', { Subject: 'find.early', Text: '' });
  await tab.sees('Actions 1 find.early', list);
  await tab.press('Newest');
  await lists(tab, [...range(82, 100), 900]);
  await tab.press('Older');
  await lists(tab, range(62, 81));
  await tab.press('Newer');
  await lists(tab, [...range(82, 100), 900]);
  await tab.page.goBack();
  await lists(tab, range(20, 210, 10));
});

test('the link of a message opens it, or says that it is gone', async (t) => {
  await shop.jsm.streams.add({ name: 'LINKS', subjects: ['links.*'] });
  await shop.storeMany(3, (seq) => `links.${seq}`);
  const tab = await shop.open(t, 'streams?tab=messages&stream=LINKS');
  await tab.press('links.2');
  const link = await tab.page.getByText('Link to this message').getAttribute('href');
  await tab.go(link!.slice(1));
  await tab.page.reload();
  await tab.sees('Subject links.2 Sequence 2', 'dialog[open]');
  await shop.jsm.streams.deleteMessage('LINKS', 2);
  await tab.page.reload();
  await tab.sees('Message 2 was deleted.');
  await tab.go('streams?stream=LINKS&tab=messages&seq=9');
  await tab.sees('Message 9 does not exist yet.');
});

test('on a phone, the buttons of keys, objects, messages and consumers are on the screen', async (t) => {
  const long = 'a-long-name-that-fills-the-whole-width-of-a-phone';
  await (await new Kvm(shop.client).create('phone')).put(long, long);
  await (await new Objm(shop.client).create('phone')).putBlob({ name: long }, Buffer.from(long));
  await shop.jsm.streams.add({ name: 'PHONE', subjects: [long] });
  await shop.jsm.consumers.add('PHONE', { durable_name: long, filter_subject: long });
  await shop.store(long, long);
  const tab = await openTab(t, shop.url, { viewport: { width: 375, height: 720 } });
  await tab.logIn('data', 'admin');
  for (const [address, label] of [
    ['streams?tab=messages&stream=KV_phone', 'Keys'],
    ['streams?tab=messages&stream=OBJ_phone', 'Objects'],
    ['streams?tab=messages&stream=PHONE', 'Stored messages'],
    ['streams?stream=PHONE&tab=consumers', 'Manage consumers'],
  ] as const) {
    await tab.go(address);
    await tab.sees('Delete', `[aria-label="${label}"]`);
    for (const button of await tab.page.locator(`[aria-label="${label}"] td button`).all()) {
      const { x, width } = (await button.boundingBox())!;
      assert.ok(x >= 0 && x + width <= 375, `${label}: ${await button.textContent()} is at ${x}`);
    }
    await inspect(tab, `phone-${label}`);
  }
});

test('with a lost server, neither Publish nor the list of servers says that all is well', async (t) => {
  const lost = shop.cluster.servers[2]!;
  let count = 0;
  await until(
    () => shop.jsm.streams.add({ name: `SINGLE${++count}` }),
    ({ cluster }) => cluster?.leader === lost.server.name,
  );
  const tab = await shop.open(t, 'messages');
  await lost.stop();
  await tab.submit('Publish', { 'Publish to': `SINGLE${count}` });
  await tab.sees('It is not known whether a stream will store this message');
  assert.doesNotMatch(await tab.text(), /Sent/);
  await tab.press('Servers');
  await until(
    () => tab.row(`${lost.server.name}offline`).locator('td').nth(2).textContent(),
    (text) => /not checked/.test(text ?? ''),
  );
});
