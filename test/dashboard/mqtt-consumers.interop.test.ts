/** The list of consumers in Chromium: those of MQTT do not crowd it. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import mqtt from 'mqtt';
import { until } from '../patience.ts';
import { openTab } from './browser.ts';
import { inspect, Workshop } from './workshop.ts';

const shop = new Workshop('monitor_cluster: true, stalled_after: 1s');
const list = 'section[aria-label=Consumers]';

test('MQTT consumers are hidden and counted, unless they are asked for or have a finding', async (t) => {
  await shop.jsm.streams.add({ name: 'ORDERS' });
  await shop.jsm.consumers.add('ORDERS', { durable_name: 'invoices', ack_policy: 'explicit' });
  const login = { clientId: 'boiler', username: 'admin', password: 'secret', reconnectPeriod: 0 };
  const device = await mqtt.connectAsync(shop.cluster.servers[0]!.mqttUrl!, login);
  t.after(() => device.endAsync(true));
  await device.subscribeAsync('house/+', { qos: 1 });
  const consumersOf = (stream: string) => shop.jsm.consumers.list(stream).next();
  const [queue] = await consumersOf('$MQTT_msgs');
  // The other servers add their readers of retained messages in their own time.
  const hidden = async (): Promise<string> => {
    const all = await Promise.all(
      ['msgs', 'out', 'rmsgs'].map((one) => consumersOf(`$MQTT_${one}`)),
    );
    return `${all.flat().length} MQTT consumers are hidden.`;
  };

  const tab = await openTab(t, shop.url);
  await tab.sees('invoices', '[aria-label="Largest lag"]');
  await tab.press('Consumers');
  await until(
    () => Promise.all([tab.text(), hidden()]),
    ([text, wanted]) => text.includes(` ${wanted}`),
  );
  await tab.sees('invoices ORDERS', list);
  assert.doesNotMatch(await tab.text(list), /\$MQTT_/);
  await inspect(tab, 'consumers-mqtt-hidden');
  await tab.fill({ 'Search consumers': '$MQTT_msgs' });
  await tab.sees('1 MQTT consumer is hidden.');
  await tab.fill({ 'Search consumers': '' });
  await tab.page.getByLabel('MQTT consumers').check();
  await tab.sees('boiler device $MQTT_msgs', list);
  assert.doesNotMatch(await tab.text(), /hidden/);

  await tab.press('Overview');
  await tab.sees('invoices', '[aria-label="Largest lag"]');
  assert.doesNotMatch(await tab.text('[aria-label="Largest lag"]'), /\$MQTT_/);
  await tab.go('streams?account=SHOP&stream=$MQTT_msgs&tab=consumers');
  await tab.sees('boiler device $MQTT_msgs', list);

  await shop.jsm.consumers.pause('$MQTT_msgs', queue!.name, new Date(Date.now() + 3_600_000));
  await device.publishAsync('house/hall', 'warm', { qos: 1 });
  await tab.go('consumers');
  await tab.sees(/boiler device \$MQTT_msgs SHOP paused/i, list);
  await tab.press('boiler', tab.page.locator(list));
  await tab.sees(/Problems found .* is paused for another/);
  await shop.jsm.consumers.resume('$MQTT_msgs', queue!.name);
});
