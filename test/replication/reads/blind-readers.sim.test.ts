/** A reader goes on, or its client is sent away, when its servers can hardly talk to each other. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { firstSeed as seed } from '../../../src/base/test-support/seeds.ts';
import { clusterOf } from '../../../src/jetstream/meta/cluster-of.ts';
import { hostedOn } from '../../sim/replication/reader-simulation.ts';
import { SimJsCluster } from '../harness/sim-js-cluster.ts';
import type { SimJsNode } from '../harness/sim-js-node.ts';
import { addConsumer } from '../steps/peers-world.ts';
import { OrderedReader } from './ordered-reader.ts';

async function start(num_replicas = 3) {
  const cluster = await SimJsCluster.start({ seed });
  await cluster.client().api('STREAM.CREATE.S', { name: 'S', subjects: ['S'], num_replicas });
  const leader = await cluster.leaderOf('S');
  const [near, third] = cluster.others(leader) as [SimJsNode, SimJsNode];
  const writer = cluster.client(third);
  await writer.store('S');
  await cluster.sleep(500);
  return { cluster, leader, near, third, writer };
}

for (const mode of ['push', 'pull'] as const) {
  for (const replicas of [1, 3]) {
    for (const link of ['is silent', 'is closed', 'only sends', 'only receives']) {
      test(`a ${mode} reader with ${replicas} replicas goes on or is sent away if the link from its server to the leader ${link}`, async () => {
        const { cluster, leader, near, third, writer } = await start(replicas);
        const one = await OrderedReader.start(cluster, near, { stream: 'S', id: 'R', mode });
        const other = await OrderedReader.start(cluster, third, { stream: 'S', id: 'O', mode });
        const plain = await cluster.connect(near);
        await cluster.sleep(1000);
        if (link !== 'only sends') cluster.block(near, leader);
        if (link !== 'only receives') cluster.block(leader, near);
        if (link === 'is closed') cluster.cut(near, [leader]);
        await cluster.sleep(4000);
        await writer.store('S');
        await cluster.sleep(5000);
        assert.deepEqual(
          [one.isConnected, other.isConnected, plain.isClosed],
          [false, true, false],
        );
        await one.reconnect(third);
        await cluster.sleep(2000);
        assert.deepEqual([...one.sequences, ...other.sequences], [1, 2, 1, 2]);
      });
    }
  }

  test(`the client of a ${mode} reader stays while the only replica hangs, and when it is back`, async () => {
    const { cluster, leader, near, writer } = await start(1);
    const one = await OrderedReader.start(cluster, near, { stream: 'S', id: 'R', mode });
    leader.pause();
    await cluster.sleep(15_000);
    leader.resume();
    await cluster.sleep(10_000);
    await writer.store('S');
    await cluster.sleep(500);
    assert.deepEqual([one.isConnected, one.sequences], [true, [1, 2]]);
  });
}

for (const how of ['stops', 'crashes']) {
  test(`a pull reader goes on if its host has given it up, and ${how} before it hears of a successor`, async () => {
    const { cluster, leader, near, third, writer } = await start();
    const one = await OrderedReader.start(cluster, near, { stream: 'S', id: 'R', mode: 'pull' });
    assert.deepEqual(hostedOn(near), ['R_1']);
    await cluster.sleep(100);
    await one.reconnect(leader);
    await cluster.sleep(2000);
    const { channel } = clusterOf(near.jetstream)!.readers.directory;
    const send = channel.send.bind(channel);
    let isHeld = false;
    channel.send = (record) => {
      send(record);
      isHeld ||= JSON.stringify(record).includes('"held"');
      if (isHeld) for (const node of [leader, third]) cluster.block(node, near);
    };
    if (how === 'stops') await near.stop();
    else {
      near.program!.lameDuck();
      await cluster.until('the host gives it up', () => isHeld);
      await cluster.sleep(100);
      await near.kill();
    }
    await writer.store('S');
    await cluster.sleep(5000);
    assert.deepEqual([isHeld, one.sequences, one.restarts], [true, [1, 2], 0]);
  });
}

for (const fault of ['its host', 'all servers']) {
  test(`a consumer that only looks ordered gets no old message again after a crash of ${fault}`, async () => {
    const { cluster, near, third, writer } = await start();
    const first = await cluster.connect(near);
    const before = first.collect('to');
    const like = { flow_control: true, idle_heartbeat: 5e9, max_deliver: 1, ack_policy: 'none' };
    const config = { ...like, name: 'door', deliver_subject: 'to', inactive_threshold: 300e9 };
    await addConsumer(first, 'S', config);
    for (let i = 0; i < 2; i++) {
      await cluster.sleep(3000);
      await writer.store('S');
    }
    await cluster.sleep(3000);
    await Promise.all((fault === 'its host' ? [near] : cluster.nodes).map((node) => node.kill()));
    await cluster.form();
    await cluster.leaderOf('S');
    const after = cluster.client(third).collect('to');
    await cluster.client().store('S');
    await cluster.sleep(3000);
    const sequences = [...before, ...after].flatMap(({ reply }) => reply.split('.').at(-4) ?? []);
    assert.deepEqual(sequences, ['1', '2', '3', '4']);
  });
}
