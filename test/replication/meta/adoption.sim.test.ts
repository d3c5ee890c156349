/** A single server becomes a member of a cluster, with its streams. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { sampleCount } from '../../../src/base/test-support/sample.ts';
import { clusterOf } from '../../../src/jetstream/meta/cluster-of.ts';
import type { JsClient } from '../harness/js-client.ts';
import { SimJsCluster } from '../harness/sim-js-cluster.ts';
import type { SimJsNode } from '../harness/sim-js-node.ts';
import { untilStored } from '../links/hub-stories.ts';
import { addConsumer, addStream } from '../steps/meta-steps.ts';
import { PromisedLoad } from '../steps/promised-load.ts';
import { folderOf } from './reconcile-world.ts';

/** n1 has run alone, and its streams are offered. Nothing runs. */
async function offered(fill: (client: JsClient) => Promise<void>, seed = 1) {
  const cluster = new SimJsCluster({ seed });
  const single = cluster.node('n1');
  const { config } = single;
  single.config = config.replace(/^cluster \{[^}]*\}/m, '');
  await single.start();
  await fill(cluster.client(single));
  await single.stop();
  single.config = config;
  await cluster.time.drive(folderOf(cluster, single).adopt(false));
  return { cluster, single };
}

const adoptionError = (node: SimJsNode): string | undefined =>
  clusterOf(node.jetstream)?.assets.adoptionError;

async function withJobs(client: JsClient, consumers = 1): Promise<void> {
  await addStream(client, 'JOBS', { retention: 'interest', num_replicas: 1 });
  for (let i = 0; i < consumers; i++) await addConsumer(client, 'JOBS', `C${i}`);
  for (const text of ['done', 'open']) await client.store('JOBS', text);
  await client.ack((await client.fetch('JOBS', 'C0'))[0]!);
}

test('streams and consumers of a single server become those of its cluster, and can be scaled', async () => {
  const { cluster, single } = await offered(withJobs);
  await cluster.startAll();
  assert.equal(await cluster.leaderOf('JOBS', 'C0'), single);
  const client = cluster.client(cluster.node('n2'));
  const { config } = await client.api('STREAM.INFO.JOBS');
  await client.api('STREAM.UPDATE.JOBS', { ...config, num_replicas: 3 });
  await cluster.sleep(10_000);
  await single.wipe();
  assert.equal(await untilStored(cluster, client, 'JOBS', 'new'), 3);
  await cluster.leaderOf('JOBS', 'C0');
  const texts = (await client.fetch('JOBS', 'C0', 3)).map(({ payload }) => payload.toString());
  assert.deepEqual(texts, ['open', 'new']);
});

test('an adoption that a crash interrupts loses no consumer and no message', async () => {
  for (let seed = 1; seed <= 6; seed += sampleCount(2, 1)) {
    const { cluster, single } = await offered((client) => withJobs(client, 150), seed);
    await cluster.startAll();
    const assigned = () => [...(clusterOf(single.jetstream)?.meta.applied.all() ?? [])].length;
    for (let ms = 0; assigned() <= (seed % 3) * 65; ms++) {
      assert.ok(ms < 20_000);
      await cluster.sleep(1);
    }
    for (const node of seed > 3 ? cluster.nodes : [single]) node.powerCut();
    await cluster.startAll();
    await cluster.leaderOf('JOBS', 'C149');
    const { state } = await cluster.client().api('STREAM.INFO.JOBS');
    assert.deepEqual([state.messages, state.consumer_count], [2, 150]);
    assert.deepEqual(await cluster.time.drive(folderOf(cluster, single).list()), []);
  }
});

test('an adoption under load loses nothing when the power fails at any of its steps', async () => {
  for (let isAdopted = false, ms = 0; !isAdopted; ms += 2) {
    const { cluster, single } = await offered(async (client) => {
      await addStream(client, 'S', { num_replicas: 1 });
      await addConsumer(client, 'S', 'C', { ack_wait: 2e9 });
      await client.store('S', 'of the single server');
    });
    const load = new PromisedLoad(cluster, 'S');
    load.stored.set('of the single server', 1);
    await cluster.startAll();
    await cluster.until('the offer', () => adoptionError(single), 20_000, 1);
    load.start([single], 1);
    await cluster.sleep(ms);
    isAdopted = load.done.size > 1;
    for (const node of ms % 4 === 0 ? cluster.nodes : [single]) node.powerCut();
    await load.stop();
    await cluster.form();
    await cluster.leaderOf('S', 'C');
    await load.check(cluster.client(single));
  }
});

test('a name or subject that the cluster has is refused, and the stream waits with its data', async () => {
  const { cluster, single } = await offered(async (client) => {
    for (const name of ['SAME', 'FREE', 'OVERLAPS']) {
      await addStream(client, name, { num_replicas: 1 });
      await client.store(name, 'of the single server');
    }
  });
  // The cluster is there before, with another disk in this server.
  const { disk } = single;
  await single.wipe();
  await cluster.form();
  await single.stop();
  const client = cluster.client(cluster.node('n2'));
  await cluster.metaLeader();
  await addStream(client, 'SAME', { num_replicas: 2 });
  await addStream(client, 'OTHER', { subjects: ['OVERLAPS'], num_replicas: 2 });
  single.disk = disk;
  await single.start();
  await cluster.sleep(10_000);
  const warnings = single.log.filter((line) => line.startsWith('[WRN]')).join('\n');
  assert.match(warnings, /'A > SAME': the cluster already has a different stream with this name/);
  assert.match(warnings, /'A > OVERLAPS': subjects overlap/);
  assert.match(adoptionError(single) ?? '', /has not been adopted/);
  const messages = async (name: string) =>
    (await client.tryApi(`STREAM.INFO.${name}`))?.state?.messages;
  assert.deepEqual([await messages('SAME'), await messages('FREE')], [0, 1]);

  await client.api('STREAM.DELETE.SAME');
  await client.api('STREAM.DELETE.OTHER');
  await cluster.until('the adoption', () => adoptionError(single) === undefined);
  assert.deepEqual([await messages('SAME'), await messages('OVERLAPS')], [1, 1]);
});

test('an adopted stream that is deleted while its server is away does not come back', async () => {
  const { cluster, single } = await offered(withJobs);
  await cluster.startAll();
  await cluster.leaderOf('JOBS', 'C0');
  await single.stop();
  await cluster.metaLeader();
  await cluster.client().api('STREAM.DELETE.JOBS');
  await single.start();
  await cluster.sleep(20_000);
  assert.equal((await cluster.client().api('STREAM.NAMES')).total, 0);
});
