import assert from 'node:assert/strict';
import { test } from 'node:test';
import { startNode } from '../cluster/leaf-servers.ts';
import { freePort } from '../free-port.ts';
import { links, tryAcross, tryJetStream } from './across.ts';
import { Api, block, jetStream } from './api.ts';

for (const link of links)
  test(`HTTP works through a ${link} and an import`, (t) => tryAcross(t, link, 'tnatsd'));

test('a message is pulled on one server of a cluster and acknowledged on another', async (t) => {
  const ports = [await freePort(), await freePort(), await freePort()];
  const routes = JSON.stringify(ports.map((port) => `nats://127.0.0.1:${port}`));
  const apis: Api[] = [];
  for (const port of ports) {
    const cluster = `cluster { name: C, listen: "127.0.0.1:${port}", routes: ${routes} }`;
    const text = `server_name: s${port}\n${block()}${jetStream}${cluster}`;
    apis.push(Api.of(await startNode(t, 'tnatsd', text)));
  }
  await tryJetStream(t, apis[0]!, apis[1]!, 3);
  const news = JSON.stringify({ name: 'N', retention: 'interest', num_replicas: 3 });
  assert.match(
    await apis[0]!.text('POST /nats/subjects/$JS.API.STREAM.CREATE.N?timeout=60000', news),
    /"created"/,
  );
  const events = await apis[1]!.events(t, '/js/streams/N/events');
  await apis[0]!.text('POST /js/publish/N', 'news');
  assert.deepEqual(await events.texts(1), ['news']);
});
