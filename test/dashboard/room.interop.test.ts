/** What must stay in sight in Chromium, however many findings there are. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { until } from '../patience.ts';
import { openTab } from './browser.ts';
import { Workshop } from './workshop.ts';

const shop = new Workshop('monitor_cluster: true, stalled_after: 1s');

test('without clients the overview shows no subscriptions and no messages of clients', async (t) => {
  const tab = await openTab(t, `${shop.cluster.servers[1]!.server.monitoringUrl}/ui`);
  await tab.sees(
    /Connections 0 Subscriptions 0 and [1-9]\d* of servers .* Client messages\/s in 0 out 0 .* All messages\/s in [1-9]/,
  );
});

test('on a phone the menu and the findings leave room on the first screen', async (t) => {
  await shop.jsm.streams.add({ name: 'ORDERS', num_replicas: 3 });
  await shop.store('ORDERS');
  for (let i = 0; i < 5; i++)
    await shop.jsm.consumers.add('ORDERS', { durable_name: `c${i}`, ack_policy: 'explicit' });
  const viewport = { width: 375, height: 667 };
  const tab = await openTab(t, shop.url, { viewport });
  await tab.sees(/no client is pulling.* All 5 findings/, '.health');
  const { y, height } = (await tab.page.locator('.health').boundingBox())!;
  assert.ok(y + height < (viewport.height * 2) / 3, `${y + height}`);
  const headerHeight = async () => (await tab.page.locator('header').boundingBox())!.height;
  assert.ok((await headerHeight()) < 60);
  await tab.audit();
  await tab.press('Menu');
  await tab.sees(/Overview Findings .* Data/, 'header');
  await tab.audit();
  await tab.press('Overview');
  await until(headerHeight, (folded) => folded < 60);
  await tab.page.setViewportSize({ width: 1360, height: 720 });
  await tab.sees(/(no client is pulling.*){5}/, '.health');
  assert.doesNotMatch(await tab.text('.health'), /All 5 findings/);
});

test('long names are cut before lag and replicas leave the screen, and rows are equally high', async (t) => {
  const name = 'WAREHOUSE_INVENTORY_ADJUSTMENTS_EUROPE_WEST';
  const subjects = ['warehouse.inventory.adjustments.europe.west.>', 'warehouse.counts.europe.>'];
  await shop.jsm.streams.add({ name, subjects, num_replicas: 3, max_bytes: 2 ** 26 });
  await shop.jsm.consumers.add(name, { durable_name: `${name}_AUDIT`, ack_policy: 'explicit' });
  await shop.store('warehouse.counts.europe.lyon');
  const tab = await openTab(t, shop.url, { viewport: { width: 1360, height: 720 } });
  for (const view of ['Streams', 'Consumers']) {
    await tab.press(view);
    await tab.sees(/WAREHOUSE.* leader/, `section[aria-label=${view}]`);
    const { hidden, heights } = await tab.page.evaluate<{ hidden: number; heights: number[] }>(`({
      hidden: document.querySelector('.scrolls').scrollWidth - document.querySelector('.scrolls').clientWidth,
      heights: [...document.querySelectorAll('tbody tr')].map((row) => row.getBoundingClientRect().height),
    })`);
    await tab.picture(`long-${view.toLowerCase()}`);
    assert.equal(hidden, 0, view);
    assert.ok(Math.max(...heights) - Math.min(...heights) <= 1, `${view}: ${heights}`);
  }
});
