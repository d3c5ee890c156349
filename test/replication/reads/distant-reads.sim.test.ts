/** Direct gets from a hub or another cluster all get a response while a replica leaves. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SimJsCluster } from '../harness/sim-js-cluster.ts';
import type { SimJsNode } from '../harness/sim-js-node.ts';
import { formWithHub } from '../harness/with-hub.ts';
import { serversOf } from '../steps/peers-world.ts';
import { create } from '../steps/stream-works.ts';

/** Another cluster connects to each of the first `count` servers. */
async function formWithGateways(cluster: SimJsCluster, count: number): Promise<SimJsNode[]> {
  for (const node of cluster.nodes)
    node.config += `gateway { name: C, listen: "${node.address}:7222" }\n`;
  await cluster.form();
  await cluster.ready();
  const others = cluster.nodes.slice(0, count).map(({ address }, at) => {
    const far = cluster.add();
    far.config = `${far.config.slice(0, far.config.indexOf('jetstream {\n'))}
      gateway { name: D${at}, listen: "${far.address}:7222", gateways: [{ name: C, url: "nats://${address}:7222" }] }`;
    return far;
  });
  await cluster.startAll();
  await cluster.sleep(3000);
  return others;
}

async function move(cluster: SimJsCluster, server: string): Promise<void> {
  const [admin, system] = [
    cluster.client(cluster.node('n1')),
    cluster.client(cluster.node('n1'), 'SYS'),
  ];
  await system.api('ACCOUNT.STREAM.MOVE.A.S', { server });
  await cluster.until('the move ends', async () => {
    const info = await admin.api('STREAM.INFO.S');
    return !info.cluster.desired && !serversOf(info).includes(server);
  });
  await cluster.sleep(100);
}

const changes = {
  moves: move,
  stops: (cluster: SimJsCluster, server: string) => cluster.node(server).stop(),
};
const hubOf = (servers: number) => (cluster: SimJsCluster) =>
  formWithHub(cluster, { servers, domain: '' });
const gatewaysTo = (count: number) => (cluster: SimJsCluster) => formWithGateways(cluster, count);

for (const [place, form, change] of [
  ['a single hub', hubOf(1), 'moves'],
  ['a single hub', hubOf(1), 'stops'],
  ['a cluster of hubs', hubOf(4), 'moves'],
  ['a cluster of hubs', hubOf(4), 'stops'],
  ['other clusters', gatewaysTo(4), 'moves'],
  ['a cluster whose gateway stays connected', gatewaysTo(1), 'stops'],
] as const) {
  test(`no direct get from ${place} is lost when a replica ${change}`, async () => {
    const cluster = new SimJsCluster({ servers: 4, seed: 4 });
    const readers = (await form(cluster)).map((node) => cluster.client(node));
    const admin = cluster.client(cluster.node('n1'));
    const info = await create(admin, 'S', { allow_direct: true });
    await admin.store('S.a', '1');
    const responses = readers.map((reader, at) => reader.collect(`inbox${at}`));
    // A follower takes direct gets only after it has caught up.
    await cluster.sleep(5000);
    cluster.platform.network.link.jitterMs = 5;
    const follower = serversOf(info).find((name) => name !== 'n1' && name !== info.cluster.leader)!;
    let hasLeft = false;
    const left = changes[change](cluster, follower).finally(() => {
      hasLeft = true;
    });
    let asked = 0;
    for (; !hasLeft; asked++) {
      for (const [at, reader] of readers.entries())
        reader.publish('$JS.API.DIRECT.GET.S.S.a', '', {}, `inbox${at}`);
      await cluster.sleep(0.25);
    }
    await left;
    await cluster.sleep(2000);
    for (const all of responses)
      assert.deepEqual(
        all.map(({ payload }) => `${payload}`),
        Array(asked).fill('1'),
      );
  });
}
