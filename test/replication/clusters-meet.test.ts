/** Two clusters with streams of their own get a route between them. One history of the meta group wins. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { nameHash } from '../../src/base/name-hash.ts';
import { findingsOf } from '../dashboard/sim-findings.ts';
import { SimJsCluster } from './harness/sim-js-cluster.ts';
import type { SimJsNode } from './harness/sim-js-node.ts';
import { metaOf, streamOf } from './reconcile-world.ts';
import { create } from './stream-works.ts';

function listRoutes(node: SimJsNode, to: readonly SimJsNode[]): void {
  const routes = JSON.stringify(to.map(({ address }) => `nats://${address}:6222`));
  node.config = node.config.replace(/^routes: .*/m, `routes: ${routes}`);
}

/** Each side has a stream named BOTH. The second has `more` streams than the first. */
async function meet(seed: number, more: number) {
  const cluster = new SimJsCluster({ servers: 6, seed });
  const sides = [cluster.nodes.slice(0, 3), cluster.nodes.slice(3)];
  for (const side of sides) for (const node of side) listRoutes(node, side);
  await cluster.startAll();
  await cluster.sleep(10_000);
  const streams = [];
  for (const [at, side] of sides.entries()) {
    const client = cluster.client(side[0]);
    const own = Array.from({ length: 1 + at * more }, (_, i) => `S${at}_${i}`);
    for (const name of ['BOTH', ...own]) {
      await create(client, name, { num_replicas: 1 });
      const payload = `the message of ${name} on side ${at}`;
      await client.store(`${name}.x`, payload);
      streams.push({ name, payload, holder: side.find((node) => streamOf(node, name))! });
    }
  }
  for (const node of cluster.nodes) {
    listRoutes(node, cluster.nodes);
    await node.reload();
  }
  await cluster.sleep(60_000);
  return { cluster, streams };
}

for (const more of [0, 2, 40]) {
  for (const seed of [1, 2, 3]) {
    test(`a finding names each stream that is set aside, and its data stays: ${more} more, seed ${seed}`, async () => {
      const { cluster, streams } = await meet(seed, more);
      const leader = await cluster.until('a leader', () =>
        cluster.nodes.find((node) => metaOf(node).leads),
      );
      const aside = [];
      for (const one of streams) {
        const known = metaOf(leader).applied.stream('A', one.name);
        const isKnown = known?.group.peers.includes(nameHash(one.holder.name)) === true;
        const { findings } = await findingsOf(cluster, one.holder);
        const isNamed = findings.some(
          ({ kind, stream, server }) =>
            /^stream_(unknown|quarantined)$/.test(kind) &&
            stream === one.name &&
            server === one.holder.name,
        );
        assert.equal(isNamed, !isKnown, one.payload);
        if (!isKnown) aside.push(one);
      }
      assert.ok(aside.length > 0);
      await cluster.client(leader).tryApi('STREAM.DELETE.BOTH');
      await cluster.sleep(5000);
      for (const node of cluster.nodes) await node.stop();
      await cluster.startAll();
      await cluster.sleep(30_000);
      for (const {
        holder: { disk },
        payload,
      } of aside) {
        const blocks = disk
          .filesBelow('/data')
          .filter((path) => /^(?!.*deleted-).*\.blk$/.test(path));
        assert.ok(
          blocks.some((path) => disk.readFileSync(path).includes(payload)),
          payload,
        );
      }
    });
  }
}
