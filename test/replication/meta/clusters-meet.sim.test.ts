/** Two clusters with streams of their own get a route between them. One history of the meta group wins. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { nameHash } from '../../../src/base/name-hash.ts';
import { clusterOf } from '../../../src/jetstream/meta/cluster-of.ts';
import { findingsOf } from '../../dashboard/sim-findings.ts';
import { SimJsCluster } from '../harness/sim-js-cluster.ts';
import type { SimJsNode } from '../harness/sim-js-node.ts';
import { create } from '../steps/stream-works.ts';
import { metaOf, streamOf } from './reconcile-world.ts';

function listRoutes(node: SimJsNode, to: readonly SimJsNode[]): void {
  const routes = JSON.stringify(to.map(({ address }) => `nats://${address}:6222`));
  node.config = node.config.replace(/^routes: .*/m, `routes: ${routes}`);
}

/** Each side has a stream named BOTH. The second has `more` streams than the first. */
async function meet(seed: number, more: number, replicas = 1) {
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
      await create(client, name, { num_replicas: replicas, allow_direct: true });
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

/** If both sides have elected in the same term, Raft sees no conflict, and the other side goes on following the log. */
async function meetUnnoticedByRaft(replicas: number): Promise<SimJsCluster> {
  for (let seed = 1; seed <= 10; seed++) {
    const { cluster } = await meet(seed, 0, replicas);
    if (cluster.nodes.every((node) => metaOf(node).group.core.conflict === undefined))
      return cluster;
  }
  assert.fail('the logs conflict with every seed');
}

for (const replicas of [1, 3]) {
  test(`R${replicas}: only the leader's history is healthy and serves a shared name, until the others join it`, async () => {
    const cluster = await meetUnnoticedByRaft(replicas);
    const sideOf = (node: SimJsNode): number => Math.floor(cluster.nodes.indexOf(node) / 3);
    const unhealthy = (): SimJsNode[] =>
      cluster.nodes.filter((node) => clusterOf(node.jetstream!)!.peers.status.metaError);
    const leader = cluster.nodes.find((node) => metaOf(node).leads)!;
    const losers = cluster.nodes.filter((node) => sideOf(node) !== sideOf(leader));
    for (const node of cluster.nodes) {
      const response = await cluster.client(node).request('$JS.API.DIRECT.GET.BOTH.BOTH.x');
      assert.equal(String(response?.payload), `the message of BOTH on side ${sideOf(leader)}`);
    }
    assert.deepEqual(
      unhealthy().map(({ name }) => name),
      losers.map(({ name }) => name),
    );
    const client = cluster.client(leader);
    const names = cluster.nodes.map((_, at) => `NEW${at}`);
    for (const name of names) {
      await create(client, name, { num_replicas: 1 });
      await client.store(`${name}.x`);
    }
    assert.ok(losers.some((node) => names.some((name) => streamOf(node, name))));
    for (const node of losers) {
      await node.stop();
      for (const path of node.disk.filesBelow('/data'))
        if (path.includes('/_js_/_meta_/')) await cluster.time.drive(node.disk.unlink(path));
      await node.start();
      await cluster.sleep(20_000);
    }
    assert.equal(unhealthy().length, 0);
    for (const name of names)
      assert.equal((await client.api(`STREAM.INFO.${name}`)).state.messages, 1, name);
  });
}
