import assert from 'node:assert/strict';
import { test } from 'node:test';
import { jetstreamManager } from '@nats-io/jetstream';
import { connect } from '@nats-io/transport-node';
import { startMonitoring } from '../../src/monitor/start-monitoring.ts';
import { startTestServer } from '../../src/testing.ts';
import { openTab } from './browser.ts';
import { crowdOf } from './crowd.ts';

test('50,000 connections are paged, sorted and searched, 50 rows at a time', async (t) => {
  const context = crowdOf(50_000);
  Object.defineProperty(context.open[41_233]!.outbound, 'pendingBytes', { value: 3 * 2 ** 20 });
  const monitor = await startMonitoring(context, { host: '127.0.0.1', port: -1 });
  t.after(() => monitor.close());
  const tab = await openTab(t, `${monitor.url}/ui`);
  await tab.sees(/Healthy .* Connections 50,000/);
  await tab.press('Connections');
  await tab.press('Last');
  await tab.sees(/device-50000 .* 49,951–50,000 of 50,000/);
  assert.equal(await tab.page.locator('tbody tr').count(), 50);
  await tab.press('Pending');
  await tab.sees(/^41234 device-41234 .* 3 MiB/, 'tbody tr:first-child');
  await tab.fill({ 'Search connections': 'DEVICE-333' });
  await tab.sees('1–50 of 111');
  await tab.press('device-3331');
  await tab.sees('devices.3331');
  await tab.page.goBack();
  await tab.sees('1–50 of 111');
  await tab.press('Subjects');
  await tab.press('devices');
  await tab.sees('1–50 of 50,000');
  context.missing = 'not ready <b>yet</b>';
  context.nowMs += 1000;
  await tab.press('Data');
  await tab.sees(
    /Unhealthy .* fails its health check: not ready <b>yet<\/b>\. .* no WebSocket port/,
  );
});

test('of 3,000 streams and consumers, the one that is behind comes first', async (t) => {
  const config = 'websocket { listen: "127.0.0.1:-1", no_tls: true }';
  const { server, url, close } = await startTestServer({
    jetstream: true,
    http: -1,
    config,
    authorization: { token: 'secret' },
  });
  const client = await connect({ servers: url, token: 'secret' });
  t.after(() => client.close().then(close));
  const jsm = await jetstreamManager(client, { timeout: 60_000 });
  await Promise.all(
    Array.from({ length: 3000 }, async (_, i) => {
      await jsm.streams.add({ name: `S${i}`, storage: 'memory' });
      await jsm.consumers.add(`S${i}`, { durable_name: `c${i}`, ack_policy: 'explicit' });
    }),
  );
  client.publish('S2345');
  const tab = await openTab(t, `${server.monitoringUrl}/ui`);
  await tab.press('Streams');
  await tab.sees(/Largest lag S2345 .* 1–50 of 3,000/);
  await tab.press('Consumers');
  await tab.sees(/Msgs\/s c2345 S2345 \$G idle 1 .* 1–50 of 3,000/);
  await tab.press('Data');
  await tab.page.getByLabel('Log in with').selectOption('Token');
  await tab.submit('Log in', { Token: 'secret' });
  await tab.press('Last');
  await tab.sees(/S999 S999 memory .* 2,951–3,000 of 3,000/);
});
