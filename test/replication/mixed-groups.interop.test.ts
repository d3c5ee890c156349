/** What a replica of tnatsd does under a leader that is a nats-server. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ProcessJsCluster, type ProcessJsNode } from './harness/process-js-cluster.ts';
import { addConsumer, addStream } from './meta-steps.ts';
import { messagesOn } from './soak/judge-soak.ts';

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
