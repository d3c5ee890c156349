import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { jetstreamManager } from '@nats-io/jetstream';
import { connectAsync } from 'mqtt';
import type { Documents, TrailPoint } from '../../src/monitor/dashboard/documents.ts';
import { startTestServer } from '../../src/testing.ts';
import { freePort } from '../free-port.ts';
import { patienceMs, until } from '../patience.ts';
import { makesManual, openTab } from './browser.ts';
import { makeManualPictures } from './manual-pictures.ts';
import { Shop } from './shop.ts';

const shop = new Shop();
before(async () => {
  await (await shop.start()).openForBusiness();
});
after(() => shop.close());

/** Picture, address, and what must be there. */
const views: [string, string, RegExp][] = [
  [
    'overview',
    'overview',
    /Streams 2 Consumers 3 .*Client messages\/s in [1-9]\S* out [1-9].*Disk syncs\/s [1-9].*Memory [\d.]+ MiB.* invoices ORDERS (SHOP )?idle \S+ [\d -]+:/,
  ],
  ['connections', 'connections', /checkout (SHOP \/ admin 127.0.0.1:\d+ )?[1-9]/],
  ['closed', 'connections?state=closed', /nightly-report .*Client Closed/],
  [
    'listeners',
    'subjects?subject=orders.eu.1',
    /Delivered ORDERS Stream SHOP orders.> \S+ \S+ fraud-check Client SHOP orders.eu.\* checkers \S+ \S+ Subscribed.* prices [1-9]/,
  ],
  ['streams', 'streams', /ORDERS (SHOP orders.> )?[\d,]+ [\d.]+ .iB [1-9]/],
  [
    'consumers',
    'consumers',
    /invoices ORDERS (SHOP )?idle [1-9]\S* [\d -]+:\d\d:\d\d .*ledger PAYMENTS (SHOP )?active .*s \d+ 3 [1-9]/,
  ],
  ['stream', 'streams?account=SHOP&stream=PAYMENTS', /Storage memory .* of 64 MiB .* Stored\/s/],
  ['stream-consumers', 'streams?account=SHOP&stream=PAYMENTS&tab=consumers', /ledger PAYMENTS/],
  ['single', 'servers', /no routes, gateways or leaf nodes/],
  ['login', 'streams?tab=messages&stream=ORDERS', /Log in with/],
];

const screens = {
  light: {},
  'phone-dark': {
    viewport: { width: 375, height: 720 },
    isMobile: true,
    hasTouch: true,
    colorScheme: 'dark',
  },
} as const;

for (const [screen, options] of Object.entries(screens)) {
  test(`every view of a busy server, and axe finds nothing: ${screen}`, async (t) => {
    const tab = await openTab(t, shop.url, options);
    const look = async (name: string, wanted: RegExp) => {
      await tab.sees(wanted);
      await tab.audit();
      await tab.picture(`${name}-${screen}`);
    };
    for (const [name, address, wanted] of views) {
      await tab.go(address);
      await look(name, wanted);
    }
    await tab.logIn('streams?tab=messages&stream=ORDERS', 'admin');
    await look('data', /Stream ORDERS .*"currency":"EUR"/);
    await tab.turnTo('Consumers');
    await look('manage', /invoices ORDERS .* Manage consumers .* invoices/);
    await tab.press('Edit');
    await look('dialog', /ORDERS/);
    await tab.answer('Cancel');
    await tab.choose('Messages');
    await tab.submit('Subscribe', { 'Subscribe to': 'payments.>' });
    await tab.sees(/Received payments.card [1-9]/);
    await tab.press('Freeze');
    await look('messages', /"currency":"EUR"/);
  });
}

test('plots have the time before the tab was opened, and follow the chosen theme', async (t) => {
  const tab = await openTab(t, `${shop.url}/`);
  await tab.press('Freeze');
  const columnsOfLine = (red: number) =>
    tab.page.evaluate<number>(`(() => {
    const canvas = document.querySelector('canvas') ?? document.createElement('canvas');
    const { data, width } = canvas.getContext('2d').getImageData(0, 0, canvas.width, canvas.height);
    const columns = new Set();
    for (let i = 0; i < data.length; i += 4) if (Math.abs(data[i] - ${red}) < 3 && data[i + 2] < 99 && data[i + 3] > 150) columns.add((i / 4) % width);
    return columns.size;
  })()`);
  await until(
    () => columnsOfLine(0xd9),
    (columns) => columns > 20,
  );
  await tab.press('Dark');
  await until(
    () => columnsOfLine(0xf2),
    (columns) => columns > 20,
  );
  await tab.page.reload();
  await tab.sees('Light', 'header');
  await tab.sees('Memory');
  await tab.picture('overview-dark');
});

test('one page has all of a stream, and its plots begin before it was opened', async (t) => {
  const tab = await openTab(t, shop.url);
  const client = await shop.connect('import');
  const { streams, consumers } = await jetstreamManager(client);
  const recorded = async (query: string): Promise<TrailPoint[]> =>
    ((await (await fetch(`${shop.url}/trail?account=SHOP&${query}`)).json()) as Documents['trail'])
      .points;
  await streams.add({ name: 'RETURNS' });
  await consumers.add('RETURNS', { durable_name: 'refunds', ack_policy: 'explicit' });
  for (let i = 0; i < 7; i++) await client.request('RETURNS', '', { timeout: patienceMs });
  await until(
    () => recorded('stream=RETURNS'),
    (points) => points.some(({ lag }) => lag === 7),
  );
  await streams.purge('RETURNS');
  await tab.go('consumers?account=SHOP&stream=RETURNS&consumer=refunds');
  await tab.sees('Progress Lag 0');
  await tab.page.reload();
  await tab.page.getByLabel('Waiting messages: at most 7').waitFor();
  await tab.press('RETURNS');
  await tab.page.getByLabel('Largest lag of a consumer: at most 7').waitFor();
  await tab.turnTo('Configuration');
  await tab.submit('Log in', { User: 'admin', Password: 'secret' });
  await tab.sees(/Stream RETURNS .* "retention": "limits"/);
  await tab.audit();
  await tab.turnTo('Messages');
  await tab.sees('Stored messages');
  await tab.go('streams?tab=messages&stream=ORDERS&seq=3');
  await tab.sees(/Stream ORDERS .* Summary Messages Consumers Configuration .* Actions 3 orders/);
  await tab.sees(/^Streams$/, 'header [aria-current]');
  await streams.delete('RETURNS');
});

test('the keyboard alone leads through the tree to a subscriber', async (t) => {
  const tab = await openTab(t, shop.url);
  const focused = () => tab.page.evaluate<string>('document.activeElement.textContent');
  for (const name of ['Subjects', 'orders', 'orders.eu', 'orders.eu.*', 'fraud-check']) {
    await tab.page.getByText(name, { exact: true }).waitFor();
    if (name === 'orders.eu.*') await tab.picture('subjects');
    await until(
      () => tab.page.keyboard.press('Tab').then(focused),
      (text) => text === name,
    );
    await tab.page.keyboard.press('Enter');
  }
  await tab.sees(/Name fraud-check .* Pending 0 B .* orders.us.\* checkers/);
  await tab.audit();
  await tab.picture('connection');
});

test('a client of MQTT is known by its id', async (t) => {
  const address = `127.0.0.1:${await freePort()}`;
  const { server, close } = await startTestServer({
    http: -1,
    jetstream: true,
    config: `mqtt { listen: "${address}" }`,
  });
  t.after(close);
  const device = await connectAsync(`mqtt://${address}`, {
    clientId: 'boiler',
    reconnectPeriod: 0,
  });
  await device.subscribeAsync('house/+');
  const tab = await openTab(t, `${server.monitoringUrl}/ui`);
  await tab.press('Connections');
  await tab.sees('boiler mqtt');
  await tab.go('subjects?subject=house.cellar');
  await tab.press('boiler');
  await tab.sees(/MQTT client boiler .* house\.\*/);
  await device.endAsync();
});

test('offline it keeps what it has and says so; after a restart it goes on, still logged in', async (t) => {
  const tab = await openTab(t, shop.url);
  await tab.logIn('messages', 'admin');
  await tab.submit('Subscribe', { 'Subscribe to': 'again' });
  await shop.kill();
  await tab.sees(
    /Offline The server does not respond. The data shown is from .* connection was lost/,
  );
  await tab.submit('Publish', { 'Publish to': 'again', Payload: 'too early' });
  await tab.sees('connection was lost', 'form');
  await shop.start();
  await tab.sees(/The server was restarted at(?!.*connection was lost.*Subscribe to)/);
  await tab.submit('Publish', { Payload: 'back' });
  await tab.sees(/1 received .* again back/);
  await tab.press('Streams');
  await tab.sees('ORDERS');
  await tab.page.context().setOffline(true);
  await tab.sees(/Offline .* ORDERS/);
  await tab.audit();
  await tab.picture('offline');
  assert.match(await tab.page.title(), /^Offline · shop-1/);
});

if (makesManual) test('the pictures of the manual', makeManualPictures);
