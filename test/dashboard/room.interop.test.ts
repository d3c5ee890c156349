/** What must stay in sight in Chromium, however many findings there are. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { openTab } from './browser.ts';
import { Workshop } from './workshop.ts';

const shop = new Workshop('monitor_cluster: true, stalled_after: 1s');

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
  await tab.audit();
  await tab.page.setViewportSize({ width: 1360, height: 720 });
  await tab.sees(/(no client is pulling.*){5}/, '.health');
  assert.doesNotMatch(await tab.text('.health'), /All 5 findings/);
});
