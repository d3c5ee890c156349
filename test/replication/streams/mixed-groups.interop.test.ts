/** What a replica of tnatsd does under a leader that is a nats-server. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ProcessJsCluster, type ProcessJsNode } from '../harness/process-js-cluster.ts';
import { untilStored } from '../links/hub-stories.ts';
import { messagesOn } from '../soak/judge-soak.ts';
import { addConsumer, addStream } from '../steps/meta-steps.ts';

async function lead(
  cluster: ProcessJsCluster,
  node: ProcessJsNode,
  stream: string,
  consumer = '',
): Promise<void> {
  const client = cluster.client();
  const subject = consumer
    ? `CONSUMER.LEADER.STEPDOWN.${stream}.${consumer}`
    : `STREAM.LEADER.STEPDOWN.${stream}`;
  await cluster.until(`${node.name} leads`, async () => {
    if ((await cluster.leaderOf(stream, consumer)) === node) return true;
    await client.tryApi(subject, { placement: { preferred: node.name } });
    await cluster.sleep(500);
    return false;
  });
}

test('under a nats-server, a replica follows interest and acknowledgements as the leader means them', async (t) => {
  const cluster = await ProcessJsCluster.start(t, ['nats-server', 'tnatsd', 'nats-server']);
  const [theirs, ours] = cluster.nodes as [ProcessJsNode, ProcessJsNode];
  const client = cluster.client();

  await t.test('it does not keep what no consumer wants', async () => {
    await addStream(client, 'NEWS', { retention: 'interest', subjects: ['wanted', 'unwanted'] });
    await addConsumer(client, 'NEWS', 'C', { filter_subject: 'wanted' });
    await lead(cluster, theirs, 'NEWS');
    for (const subject of ['unwanted', 'wanted', 'unwanted', 'unwanted', 'wanted'])
      await client.store(subject);
    await cluster.until(
      'two messages',
      async () => (await messagesOn(cluster, ours, 'NEWS')) === 2,
    );
    await cluster.sleep(3000);
    assert.equal(await messagesOn(cluster, ours, 'NEWS'), 2);
  });

  await t.test('nor when it takes over before it has removed them', async () => {
    for (let i = 0; i < 3; i++) await client.store('unwanted');
    await lead(cluster, ours, 'NEWS');
    await cluster.until(
      'two messages',
      async () => (await messagesOn(cluster, ours, 'NEWS')) === 2,
      10_000,
    );
  });

  for (const [from, to] of [
    [theirs, ours],
    [ours, theirs],
  ] as const) {
    await t.test(
      `a message that is deleted while pending acknowledges no earlier one: ${from.kind} leads`,
      async () => {
        const name = `ALL_${from.name}`;
        await addStream(client, name);
        await addConsumer(client, name, 'C', { ack_policy: 'all', ack_wait: 600e9 });
        await lead(cluster, from, name, 'C');
        for (let i = 0; i < 3; i++) await client.store(name);
        assert.equal((await client.fetch(name, 'C', 3, 10_000)).length, 3);
        await client.api(`STREAM.MSG.DELETE.${name}`, { seq: 2 });
        const pending = async () =>
          (await client.tryApi(`CONSUMER.INFO.${name}.C`))?.num_ack_pending;
        await cluster.until('its end', async () => (await pending()) === 2);
        await lead(cluster, to, name, 'C');
        assert.equal(await pending(), 2);
      },
    );
  }
});

for (const servers of [1, 3]) {
  test(`a work queue keeps a message that was given up, over restarts as either server: ${servers}`, async (t) => {
    const cluster = await ProcessJsCluster.prepare(t, Array(servers).fill('nats-server'));
    const { nodes } = cluster;
    if (servers === 1) nodes[0]!.config = nodes[0]!.config.replace(/^cluster \{[^}]*\}/m, '');
    await Promise.all(nodes.map((node) => node.start()));
    await cluster.ready();
    await addStream(cluster.client(), 'S', { retention: 'workqueue', num_replicas: servers });
    await addConsumer(cluster.client(), 'S', 'C', { max_deliver: 2, ack_wait: 3e8 });
    for (const [round, next] of (['tnatsd', 'tnatsd', 'nats-server'] as const).entries()) {
      const client = cluster.client();
      const take = () => cluster.until('a delivery', async () => (await client.fetch('S', 'C'))[0]);
      await untilStored(cluster, client, 'S', `poison ${round}`);
      await take();
      await take();
      assert.deepEqual(await client.fetch('S', 'C'), []);
      await untilStored(cluster, client, 'S', `good ${round}`);
      assert.ok(await client.ack(await take()));
      await Promise.all(nodes.map((node) => node.stop()));
      await Promise.all(nodes.map((node) => node.start(next)));
      await cluster.ready();
      if (servers > 1) await Promise.all([cluster.leaderOf('S'), cluster.leaderOf('S', 'C')]);
      await cluster.sleep(1500);
      assert.equal((await cluster.client().api('STREAM.INFO.S')).state.messages, round + 1, next);
    }
  });
}

test('beside nats-servers, a consumer with one replica begins at once with all messages', async (t) => {
  const cluster = await ProcessJsCluster.start(t, ['nats-server', 'tnatsd', 'nats-server']);
  const [theirs, ours] = cluster.nodes as [ProcessJsNode, ProcessJsNode];
  const client = cluster.client();
  await addStream(client, 'S');
  for (const leader of [theirs, ours]) {
    await lead(cluster, leader, 'S');
    await cluster.until('a consumer on tnatsd', async () => {
      const stored = await client.store('S');
      const body = { stream_name: 'S', config: { ack_policy: 'none' } };
      const info = await client.api('CONSUMER.CREATE.S', body);
      if (info.cluster.leader === ours.name) assert.equal(info.num_pending, stored);
      return info.cluster.leader === ours.name;
    });
  }
});
