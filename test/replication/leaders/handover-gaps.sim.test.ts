/** Handovers that coincide with something else. test/sim/replication/operation-pairs.sim.test.ts has all pairs of operations. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { handoverLimits } from '../../../src/jetstream/replication/driver/raft-groups.ts';
import { Patches } from '../../sim/replication/patches.ts';
import type { JsClient, Json } from '../harness/js-client.ts';
import { SimJsCluster } from '../harness/sim-js-cluster.ts';
import { addConsumer, settled } from '../steps/peers-world.ts';
import { slowDown } from '../steps/slow-link.ts';
import { create, lead, messagesOf, update } from '../steps/stream-works.ts';

const stepDown = 'STREAM.LEADER.STEPDOWN.S';
const patiently = { timeoutMs: 10_000 };
const numbers = (count: number): number[] => Array.from({ length: count }, (_, at) => at);
const stored = async (client: JsClient, stream: string): Promise<number[]> =>
  (await messagesOf(client, stream)).map(({ data }) => Number(atob(data)));

/** Publishes numbers, every other one as a request. The function ends that, and checks that S has them all. */
function publishing(cluster: SimJsCluster, client: JsClient, apartMs: number) {
  const acks: Promise<Json>[] = [];
  let count = 0;
  const timer = cluster.platform.time.every(apartMs, () => {
    if (count % 2 === 0) client.publish('S.a', `${count++}`);
    else acks.push(client.ask('S.a', `${count++}`, patiently));
  });
  return async (): Promise<number[]> => {
    timer.clear();
    await cluster.sleep(8000);
    assert.equal((await Promise.all(acks)).filter((ack) => !ack?.seq).length, 0);
    assert.deepEqual(await stored(cluster.client(), 'S'), numbers(count));
    return numbers(count);
  };
}

for (const [from, to] of [
  [1, 3],
  [3, 1],
]) {
  test(`step-downs at any moment of scaling from ${from} to ${to} interrupt nobody`, async () => {
    const cluster = await SimJsCluster.start();
    const client = cluster.client();
    await create(client, 'S');
    const check = publishing(cluster, client, 100);
    for (const afterMs of [0, 15, 30, 60, 90, 130]) {
      await update(client, { num_replicas: from });
      await settled(cluster, 'S', from!);
      await update(client, { num_replicas: to });
      await cluster.sleep(afterMs);
      assert.ok(await client.tryApi(stepDown));
      await settled(cluster, 'S', to!);
    }
    await check();
  });
}

test('a step-down does not pick a new replica that has still to fetch the messages', async () => {
  const cluster = await SimJsCluster.start();
  const client = cluster.client();
  await create(client, 'S', { num_replicas: 1 });
  for (const _ of numbers(10)) await client.store('S.old', 'x'.repeat(200_000));
  for (const node of cluster.nodes) node.disk.latencyMs = 30;
  for (const stream of cluster.platform.network.streams)
    stream.link = { ...stream.link, bytesPerMs: 500, latencyMs: 20 };
  const acks: Promise<Json>[] = [];
  const timer = cluster.platform.time.every(100, () => {
    acks.push(client.ask('S.a', '', { timeoutMs: 20_000 }));
  });
  await update(client, { num_replicas: 3 });
  await cluster.sleep(100);
  assert.ok(await client.tryApi(stepDown, undefined, patiently));
  await settled(cluster, 'S', 3);
  timer.clear();
  assert.equal((await cluster.time.drive(Promise.all(acks))).filter((ack) => !ack?.seq).length, 0);
});

test('a step-down is refused while no other replica can lead, and the leader stays', async () => {
  const cluster = await SimJsCluster.start();
  await create(cluster.client(), 'S');
  const leader = await cluster.leaderOf('S');
  const client = await cluster.connect(leader);
  for (const node of cluster.others(leader)) node.pause();
  const { error } = await client.tryApi(stepDown);
  assert.match(error.description, /no other replica is ready to lead/);
  for (const node of cluster.others(leader)) node.resume();
  assert.equal(await client.store('S.a', '', { timeoutMs: 500 }), 1);
});

for (const [latencyMs, outcome] of [
  [700, /^success$/],
  [900, /n2 did not respond within 1.5 seconds/],
] as const) {
  test(`a step-down loses nothing of a server that is ${latencyMs} ms away`, async () => {
    const cluster = await SimJsCluster.start();
    await create(cluster.client(), 'S');
    const operator = await lead(cluster, 'S', cluster.node('n3'));
    const far = await cluster.connect(cluster.node('n2'));
    slowDown(cluster, cluster.node('n2'), latencyMs);
    const check = publishing(cluster, far, 50);
    await cluster.sleep(3000);
    const response = await operator.tryApi(stepDown, { placement: { preferred: 'n1' } }, patiently);
    assert.match(response.error?.description ?? 'success', outcome);
    await cluster.sleep(3000);
    await check();
    assert.equal(
      (await operator.api('STREAM.INFO.S')).cluster.leader,
      response.error ? 'n3' : 'n1',
    );
  });
}

test('a server that stops waits for the messages of a slow one', async () => {
  const cluster = await SimJsCluster.start({
    servers: 4,
    own: (at) => (at === 1 ? '' : 'server_tags: [near]'),
  });
  await create(cluster.client(), 'S', { placement: { tags: ['near'] } });
  await lead(cluster, 'S', cluster.node('n3'));
  const far = await cluster.connect(cluster.node('n2'));
  slowDown(cluster, cluster.node('n2'), 700);
  const check = publishing(cluster, far, 50);
  await cluster.sleep(3000);
  await cluster.node('n3').stop();
  await check();
});

test('a server that cannot wait for a very slow one counts the messages that come too late', async () => {
  const cluster = await SimJsCluster.start({
    servers: 4,
    own: (at) => (at === 1 ? '' : 'server_tags: [near]'),
  });
  const leader = cluster.node('n3');
  await create(cluster.client(), 'S', { placement: { tags: ['near'] } });
  await lead(cluster, 'S', leader);
  const far = await cluster.connect(cluster.node('n2'));
  const { counts } = leader.program!.server.deliverer.holds!;
  slowDown(cluster, cluster.node('n2'), 2000);
  let sent = 0;
  const timer = cluster.platform.time.every(50, () => far.publish('S.a', `${sent++}`));
  await cluster.sleep(3000);
  await leader.stop();
  timer.clear();
  await cluster.sleep(15_000);
  const kept = await stored(cluster.client(cluster.node('n1')), 'S');
  assert.ok(counts.dropped > 0);
  assert.equal(kept.length + counts.dropped, sent);
  const [, logged] = /> S' dropped (?:at least )?(\d+) messages/.exec(leader.log.join('\n')) ?? [];
  assert.equal(Number(logged), counts.dropped);
});

test('the old leader counts the messages that a frozen server still sends to it', async () => {
  const cluster = await SimJsCluster.start();
  const [frozen, leader] = [cluster.node('n2'), cluster.node('n3')];
  await create(cluster.client(), 'S');
  const operator = await lead(cluster, 'S', leader);
  const client = await cluster.connect(frozen);
  frozen.pause();
  for (const at of numbers(10)) client.publish('S.a', `${at}`);
  await cluster.sleep(2000);
  await operator.api(stepDown, { placement: { preferred: 'n1' } }, patiently);
  await cluster.sleep(500);
  frozen.resume();
  await cluster.sleep(3000);
  const { dropped } = leader.program!.server.deliverer.holds!.counts;
  assert.deepEqual([await stored(operator, 'S'), dropped], [[], 10]);
  assert.match(leader.log.join('\n'), /> S' dropped 10 messages/);
});

test('republished messages keep their order when both streams change their leaders', async () => {
  const cluster = await SimJsCluster.start();
  cluster.platform.network.link.jitterMs = 2;
  const client = cluster.client();
  await create(client, 'S', { republish: { src: 'S.a', dest: 'AUDIT.a' } });
  await create(client, 'AUDIT');
  for (const node of cluster.nodes) node.costs = { readMs: 0, syncMs: 2, turnMs: 0 };
  slowDown(cluster, cluster.node('n2'), 5);
  const check = publishing(cluster, client, 2);
  for (const round of numbers(16)) {
    const first = client.api('STREAM.LEADER.STEPDOWN.AUDIT');
    await cluster.sleep(round);
    await Promise.all([first, client.api(stepDown)]);
    await cluster.sleep(60);
  }
  const all = await check();
  assert.deepEqual(await stored(client, 'AUDIT'), all);
});

test('each request for a consumer gets one response while a server enters lame duck mode', async () => {
  const cluster = await SimJsCluster.start();
  for (const node of cluster.nodes) node.costs = { readMs: 0, syncMs: 5, turnMs: 0 };
  const client = cluster.client();
  await create(client, 'S');
  const created = client.collect('$JS.EVENT.ADVISORY.CONSUMER.CREATED.>');
  for (const node of cluster.nodes.slice(1)) {
    const responses = [];
    for (const at of numbers(20)) {
      responses.push(addConsumer(client, 'S', { durable_name: `${node.name}_${at}` }));
      if (at === 14) node.program!.server.enterLameDuck();
      await cluster.sleep(4);
    }
    await cluster.time.drive(Promise.all(responses));
    await node.stop();
    await node.start();
    await settled(cluster, 'S', 3);
    await cluster.sleep(2000);
  }
  assert.equal(created.length, 40);
});

test('many step-downs at once take turns', async (t) => {
  const patches = new Patches();
  t.after(() => patches.undo());
  patches.assign(handoverLimits, { atOnce: 2 });
  const cluster = await SimJsCluster.start();
  const client = cluster.client();
  await create(client, 'S');
  for (const at of numbers(30)) await addConsumer(client, 'S', { durable_name: `C${at}` });
  const { holds } = cluster.node('n1').program!.server.deliverer;
  let most = 0;
  cluster.platform.time.every(0.5, () => {
    most = Math.max(most, (holds as Json).table.holds.size);
  });
  await Promise.all(numbers(30).map((at) => client.api(`CONSUMER.LEADER.STEPDOWN.S.C${at}`)));
  assert.ok(most > 0 && most <= 15, `${most} holds at once`);
});
