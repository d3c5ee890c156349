/** Thousands of watches of the JavaScript client on real processes: 20,000 with WHOLE=1. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Kvm } from '@nats-io/kv';
import { connect } from '@nats-io/transport-node';
import { mapConcurrently } from '../../src/base/concurrently.ts';
import { ProcessJsCluster } from '../replication/harness/process-js-cluster.ts';
import { monitor, serversOf } from '../replication/steps/peers-world.ts';

const watchers = process.env.WHOLE ? 20_000 : 2000;
const keys = Array.from({ length: 200 }, (_, i) => `k${i}`);
const megabytesMax = 800;

test('thousands of watchers survive the crash of their server together', async (t) => {
  const hooks: (() => unknown)[] = [];
  t.after(() => Promise.all(hooks.map((hook) => hook())));
  const cluster = await ProcessJsCluster.start(t, ['tnatsd', 'tnatsd', 'tnatsd', 'tnatsd']);
  const config = { subjects: ['$KV.W.>'], max_msgs_per_subject: 1 };
  const admin = cluster.client();
  const info = await admin.api('STREAM.CREATE.KV_W', { name: 'KV_W', num_replicas: 3, ...config });
  admin.close();
  const outside = cluster.nodes.find(({ name }) => !serversOf(info).includes(name))!;
  const nc = await connect({ servers: outside.url });
  hooks.push(() => nc.close());
  const bucket = await new Kvm(nc).open('W');
  const seen = new Map<string, number>();
  const change = async (value: string): Promise<void> => {
    for (const key of keys)
      await cluster.until('a put', () => bucket.put(key, value).catch(() => 0));
    await cluster.until(`all watchers see ${value}`, () => seen.get(value) === watchers, 150_000);
  };

  let beganMs = performance.now();
  await mapConcurrently([...Array(watchers).keys()], 100, async (i) => {
    const watch = await bucket.watch({ key: keys[i % keys.length]! });
    hooks.push(() => watch.stop());
    void (async () => {
      for await (const entry of watch)
        seen.set(entry.string(), (seen.get(entry.string()) ?? 0) + 1);
    })();
  });
  t.diagnostic(`started in ${Math.round(performance.now() - beganMs)} ms`);
  await change('before');
  await cluster.sleep(500);

  // The other servers have not heard of these deliveries yet, so their clients all replace their consumers.
  const leader = await cluster.leaderOf('KV_W');
  await Promise.all(keys.map((key) => bucket.put(key, 'during')));
  await cluster.until('most have it', () => (seen.get('during') ?? 0) > watchers / 2, 60_000, 5);
  beganMs = performance.now();
  await leader.kill();
  await change('after');
  t.diagnostic(`all saw a change ${Math.round(performance.now() - beganMs)} ms after the kill`);
  assert.equal(seen.get('before'), watchers);
  for (const node of cluster.running) {
    const megabytes = Math.round((await monitor(cluster, node, 'VARZ')).mem / 1e6);
    t.diagnostic(`${node.name} has ${megabytes} MB`);
    assert.ok(megabytes < megabytesMax, `${node.name} has ${megabytes} MB`);
  }
});
