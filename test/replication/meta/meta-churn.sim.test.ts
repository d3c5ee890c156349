/** Random changes of a few names while servers fail: in the end every server runs exactly what is assigned to it. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { firstSeed, times } from '../../../src/base/test-support/seeds.ts';
import { consumerConfigOf } from '../../../src/jetstream/config/decode-config.ts';
import { clusterOf } from '../../../src/jetstream/meta/cluster-of.ts';
import { isReplicated, labelOf } from '../../../src/jetstream/meta/group/assignment.ts';
import { namesIn } from '../../../src/platform/files/read-if-there.ts';
import { SimJsCluster } from '../harness/sim-js-cluster.ts';
import type { SimJsNode } from '../harness/sim-js-node.ts';

async function churn(cluster: SimJsCluster, steps: number): Promise<void> {
  const random = cluster.platform.random.fork('churn');
  const pick = <T>(...all: T[]): T => all[random.below(all.length)]!;
  for (let step = 0; step < steps; step++) {
    const [name, consumer] = [pick('S', 'T'), pick('C', 'D')];
    const stream = {
      name,
      num_replicas: pick(1, 3, 3),
      retention: name === 'S' ? 'limits' : 'interest',
      max_msgs: step + 1,
    };
    const wish = {
      stream_name: name,
      config: { durable_name: consumer, ack_policy: 'explicit', description: String(step) },
    };
    const client = cluster.client(pick(...cluster.running));
    const [subject, body] = pick<[string, object?]>(
      [`STREAM.CREATE.${name}`, stream],
      [`STREAM.CREATE.${name}`, stream],
      [`STREAM.UPDATE.${name}`, stream],
      [`STREAM.DELETE.${name}`],
      [`CONSUMER.CREATE.${name}.${consumer}`, wish],
      [`CONSUMER.CREATE.${name}.${consumer}`, wish],
      [`CONSUMER.DELETE.${name}.${consumer}`],
    );
    client.publish(name, 'x');
    await client.tryApi(subject, body, { timeoutMs: pick(3, 30, 1000) });
    client.close();
    if (random.below(10) > 0) continue;
    if (cluster.running.length < 3) await cluster.startAll();
    else await pick(...cluster.nodes)[pick('stop', 'kill', 'powerCut' as const)]();
  }
  await cluster.startAll();
}

async function compare(cluster: SimJsCluster, node: SimJsNode): Promise<void> {
  const { meta, assets, self, js } = clusterOf(node.jetstream)!;
  const assigned = [...meta.applied.all()].filter(({ group }) => group.peers.includes(self));
  const streams = [...js.account('A')!.streams.values()];
  assert.deepEqual(
    streams
      .flatMap(({ name, consumers }) => [
        `A > ${name}`,
        ...[...consumers].map((one) => `A > ${name} > ${one.name}`),
      ])
      .sort(),
    assigned.map(labelOf).sort(),
  );
  for (const one of assigned) {
    const { consumer, stream, replica, leads } = assets.of(one)!;
    assert.equal(one.group.desired, undefined, labelOf(one));
    assert.deepEqual(consumer ? consumerConfigOf(consumer.config) : stream.config, one.config);
    assert.ok(isReplicated(one.group) ? replica?.group.isCurrent : leads, labelOf(one));
  }
  const groups = assigned.filter(({ group }) => isReplicated(group)).map(({ group }) => group.name);
  const folders = await cluster.time.drive(namesIn(node.disk, '/data/jetstream/SYS/_js_'));
  assert.deepEqual(folders.sort(), ['_meta_', ...groups].sort());
  assert.deepEqual(
    node.log.filter((line) => /could not|has stopped applying|API request on|offline/.test(line)),
    [],
  );
}

for (let seed = firstSeed; seed < firstSeed + times; seed++) {
  test(`servers end with what is assigned to them, seed ${seed}`, async () => {
    const cluster = await SimJsCluster.start({ seed });
    await churn(cluster, 120);
    await cluster.sleep(25_000);
    for (const node of cluster.nodes) await compare(cluster, node);
  });
}
