import { test } from 'node:test';
import { MockS3 } from '../offload/mock-s3.ts';
import { metadata, OffloadServer } from '../offload/offload-server.ts';
import { openTab } from './browser.ts';

test('the page of a stream shows its local and offloaded bytes, and a failing bucket', async (t) => {
  const s3 = await MockS3.start(t);
  const server = await OffloadServer.start(t, s3.url);
  await server.ask('STREAM.CREATE.LOGS', { name: 'LOGS', metadata });
  await server.fill('LOGS', 500);
  await server.untilOffloaded('LOGS', 8e6);
  const tab = await openTab(t, `http://127.0.0.1:${server.httpPort}/ui`);
  await tab.press('Streams');
  await tab.press('LOGS');
  await tab.sees(/On disk 1\.\d+ MiB Offloaded [78][\d.]* MiB · 0 B not uploaded yet/);
  s3.denied.add('ListBucket');
  await tab.sees(/offload fails .*AccessDenied/);
});
