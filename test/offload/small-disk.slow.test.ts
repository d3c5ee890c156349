import { test } from 'node:test';
import { FaultProxy } from './fault-proxy.ts';
import { MockS3 } from './mock-s3.ts';
import { metadata, OffloadServer } from './offload-server.ts';

test('a publisher that is faster than the bucket is slowed down, and not refused', async (t) => {
  const proxy = await FaultProxy.start(t, (await MockS3.start(t)).url);
  const server = await OffloadServer.start(t, proxy.url);
  await server.stop();
  server.configure(proxy.url, {}, 'max_file_store: 70MB');
  await server.run();
  proxy.delayMs = 700;
  await server.ask('STREAM.CREATE.S', { name: 'S', metadata });
  await server.fill('S', 6000);
  proxy.delayMs = 0;
  await server.assertReplay('S', 6000);
});
