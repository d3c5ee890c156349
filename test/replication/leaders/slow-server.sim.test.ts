/** A server that is much slower than the others gives up its leaders. In simulated time. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SimJsCluster } from '../harness/sim-js-cluster.ts';
import type { SimJsNode } from '../harness/sim-js-node.ts';
import { metaOf, streamOf } from '../meta/reconcile-world.ts';
import { addConsumer } from '../steps/meta-steps.ts';
import { create, lead } from '../steps/stream-works.ts';

const names = ['A', 'B', 'C'];

async function start() {
  const cluster = await SimJsCluster.start();
  const slow = await cluster.metaLeader();
  for (const name of names) {
    await create(cluster.client(), name);
    await addConsumer(await lead(cluster, name, slow), name, 'W');
  }
  const groupsOf = (node: SimJsNode) => [
    metaOf(node).group,
    ...names
      .map((name) => streamOf(node, name)!)
      .flatMap((stream) => [stream.replica!.group, stream.consumers.get('W')!.replica!.group]),
  ];
  const client = cluster.client(cluster.others(slow)[0]);
  /** Publishes to each stream a few times a second. */
  const work = async (ms: number): Promise<void> => {
    for (const endMs = cluster.time.nowMs() + ms; cluster.time.nowMs() < endMs;) {
      for (const name of names) client.publish(`${name}.x`);
      await cluster.sleep(400);
    }
  };
  await cluster.sleep(1000);
  return {
    cluster,
    slow,
    client,
    work,
    ledBy: (node: SimJsNode) => groupsOf(node).filter(({ leads }) => leads).length,
    terms: () => groupsOf(slow).map(({ core }) => core.term),
  };
}

const stalling =
  (stallMs: number, runMs: number) =>
  (cluster: SimJsCluster, { address }: SimJsNode): (() => void) => {
    let isOver = false;
    const stall = (): void => {
      if (isOver) return;
      cluster.platform.network.occupy(address, stallMs);
      cluster.time.after(stallMs + runMs, stall);
    };
    stall();
    return () => void (isOver = true);
  };

/** Each returns what ends it. */
const troubles = {
  processor: stalling(1300, 5),
  'processor that runs in bursts': stalling(700, 100),
  disk(_cluster: SimJsCluster, { disk }: SimJsNode): () => void {
    disk.costMs = { read: 0, sync: 600 };
    return () => void (disk.costMs = { read: 0, sync: 0 });
  },
};

for (const [what, trouble] of Object.entries(troubles)) {
  test(`a server with a slow ${what} gives up its leaders, and may lead again when it has recovered`, async () => {
    const { cluster, slow, client, work, ledBy, terms } = await start();
    assert.equal(ledBy(slow), 7);
    const end = trouble(cluster, slow);
    await work(40_000);
    assert.equal(ledBy(slow), 0);
    assert.equal(slow.log.filter((line) => line.includes('transfers its leaders')).length, 1);
    for (const name of names) {
      const beganMs = cluster.time.nowMs();
      await client.store(`${name}.x`);
      assert.ok(cluster.time.nowMs() - beganMs < 10);
      assert.ok(
        cluster.nodes.some(
          (node) => streamOf(node, name)!.leads && streamOf(node, name)!.consumers.get('W')!.leads,
        ),
      );
    }
    const settled = terms();
    await work(30_000);
    end();
    await work(20_000);
    assert.deepEqual(terms(), settled);
    await lead(cluster, 'A', slow);
    await work(5000);
    assert.equal(ledBy(slow), 1);
  });

  test(`no leader changes when every ${what} is slow, or one is slow for a few seconds`, async () => {
    const { cluster, slow, work, terms } = await start();
    const before = terms();
    const end = trouble(cluster, slow);
    await work(4000);
    end();
    await work(20_000);
    const ends: (() => void)[] = [];
    for (const node of [slow, ...cluster.others(slow)]) {
      ends.push(trouble(cluster, node));
      await work(800);
    }
    await work(60_000);
    for (const one of ends) one();
    await work(20_000);
    assert.deepEqual(terms(), before);
  });
}
