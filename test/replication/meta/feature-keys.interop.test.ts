/** The keys under `tnatsd.` beside nats-server: on one store in turns, and in one cluster. */
import assert from 'node:assert/strict';
import { describe, type TestContext, test } from 'node:test';
import type { JsClient, Json } from '../harness/js-client.ts';
import { ProcessJsCluster, type ProcessJsNode } from '../harness/process-js-cluster.ts';
import { type Job, jobOf } from '../steps/jobs.ts';

const slowly = { timeoutMs: 30_000 };
const strong = { 'tnatsd.read_consistency': 'strong' };

function createStream(client: JsClient, name: string, config: object): Promise<Json> {
  return client.tryApi(`STREAM.CREATE.${name}`, { name, ...config }, slowly);
}

function createConsumer(client: JsClient, metadata: object, more: object = {}): Promise<Json> {
  const config = {
    durable_name: 'work',
    ack_policy: 'explicit',
    ack_wait: 600e9,
    metadata,
    ...more,
  };
  return client.tryApi('CONSUMER.CREATE.JOBS.work', { stream_name: 'JOBS', config }, slowly);
}

const fetch = async (client: JsClient, batch: number, expiresMs = 20_000): Promise<Job[]> =>
  (await client.fetch('JOBS', 'work', batch, expiresMs)).map(jobOf);

async function alone(t: TestContext): Promise<[ProcessJsCluster, ProcessJsNode]> {
  const cluster = await ProcessJsCluster.prepare(t, ['tnatsd']);
  const node = cluster.node('n1');
  node.config = node.config.replace(/^cluster \{[^}]*\}/m, '');
  return [cluster, node];
}

async function elect(
  cluster: ProcessJsCluster,
  node: ProcessJsNode,
  what: string,
  leaderOf: () => Promise<ProcessJsNode>,
): Promise<void> {
  const client = cluster.client(node, what.startsWith('META') ? 'SYS' : 'A');
  await cluster.until(`${node.name} leads`, async () => {
    if ((await leaderOf()) === node) return true;
    await client.tryApi(what, { placement: { preferred: node.name } });
    await cluster.sleep(500);
    return false;
  });
  client.close();
}

describe('beside nats-server', { concurrency: 3 }, () => {
  test('nats-server opens a store with held messages and dead letters, and loses none of them', async (t) => {
    const [cluster, node] = await alone(t);
    await node.start();
    let client = cluster.client();
    await createStream(client, 'DLQ', { subjects: ['_DLQ.>'], max_msgs: 1, discard: 'new' });
    await createStream(client, 'JOBS', {
      subjects: ['jobs.*'],
      retention: 'workqueue',
      metadata: strong,
    });
    await createConsumer(client, { 'tnatsd.order': 'subject', 'tnatsd.dead_letter': 'term' });
    for (const key of ['a', 'a', 'stored', 'waits']) await client.store(`jobs.${key}`, key, slowly);
    const [, stored, waits] = await fetch(client, 3);
    await client.request(stored!.reply, '+TERM', slowly);
    client.publish(waits!.reply, '+TERM');
    await cluster.until('the refusal', () =>
      node.log.some((line) => line.includes('cannot store the dead letter')),
    );
    await node.stop();
    await node.start('nats-server');
    client = cluster.client();
    const { message } = await client.api('STREAM.MSG.GET.DLQ', { seq: 1 });
    assert.deepEqual(
      [message.subject, atob(message.data)],
      ['_DLQ.JOBS.work.jobs.stored', 'stored'],
    );
    const { state, config } = await client.api('STREAM.INFO.JOBS');
    assert.deepEqual(
      [
        state.messages,
        config.metadata['tnatsd.read_consistency'],
        config.metadata['_nats.tnatsd.active'],
      ],
      [3, 'strong', undefined],
    );
    assert.equal((await client.api('CONSUMER.INFO.JOBS.work')).num_ack_pending, 3);
    const [held] = await fetch(client, 1);
    assert.deepEqual([held?.sequence, held?.deliveries], [2, 2]);
    assert.deepEqual(
      node.log.filter((line) => /\[ERR\]/.test(line)),
      [],
    );
  });

  test('a definition in which nats-server has stored a wrong key starts, with a warning', async (t) => {
    const [cluster, node] = await alone(t);
    await node.start('nats-server');
    await createStream(cluster.client(), 'JOBS', { metadata: { 'tnatsd.other': 'x' } });
    await createConsumer(cluster.client(), { 'tnatsd.order': 'by whim' });
    await node.stop();
    await node.start('tnatsd');
    const client = cluster.client();
    for (let i = 0; i < 2; i++) await client.store('JOBS', '', slowly);
    assert.equal((await fetch(client, 2)).length, 2);
    for (const warning of [
      /Stream .* no longer valid: metadata "tnatsd.other" is not supported/,
      /Consumer .* no longer valid: metadata tnatsd.order takes/,
    ])
      assert.ok(
        node.log.some((line) => warning.test(line)),
        String(warning),
      );
    assert.ok((await createConsumer(client, {})).config);
  });

  test('a nats-server member that has been down since before the others started still counts as one', async (t) => {
    const cluster = await ProcessJsCluster.start(t, ['tnatsd', 'tnatsd', 'nats-server']);
    const [first, second, theirs] = cluster.nodes as [ProcessJsNode, ProcessJsNode, ProcessJsNode];
    let client = cluster.client(first);
    await elect(cluster, theirs, 'META.LEADER.STEPDOWN', () => cluster.metaLeader());
    assert.ok(
      (await createStream(client, 'JOBS', { subjects: ['jobs.*'], num_replicas: 3 })).config,
    );
    assert.ok((await createConsumer(client, { 'tnatsd.order': 'subject' })).config);
    for (const key of ['a', 'a', 'b']) await client.store(`jobs.${key}`, key, slowly);
    // A member that has not received the log of a new group yet cannot help to elect its leader.
    await cluster.until('all replicas of the consumer are current', async () => {
      const { replicas = [] } = (await client.api('CONSUMER.INFO.JOBS.work')).cluster;
      return replicas.filter(({ current }: { current: boolean }) => current).length === 2;
    });
    for (const node of [theirs, second, first]) await node.stop();
    await Promise.all([first.start(), second.start()]);
    await cluster.leaderOf('JOBS');
    const leader = await cluster.leaderOf('JOBS', 'work');
    client = cluster.client(leader);
    assert.equal((await fetch(client, 1))[0]?.sequence, 1);
    assert.deepEqual(await fetch(client, 1, 1000), []);
    await cluster.until('the warning', () =>
      leader.log.some((line) => /until sequence 1 .* not known to support tnatsd.order/.test(line)),
    );
  });

  test('in a mixed group nothing is held, the leader warns, and a tnatsd meta leader refuses the keys', async (t) => {
    const cluster = await ProcessJsCluster.start(t, ['tnatsd', 'nats-server', 'nats-server']);
    const [ours, theirs] = cluster.nodes as [ProcessJsNode, ProcessJsNode];
    const client = cluster.client(ours);
    const stream = { subjects: ['jobs.*'], num_replicas: 3, metadata: strong };
    await elect(cluster, ours, 'META.LEADER.STEPDOWN', () => cluster.metaLeader());
    assert.match(
      (await createStream(client, 'JOBS', stream)).error?.description,
      /server n\d does not support tnatsd.read_consistency/,
    );
    await elect(cluster, theirs, 'META.LEADER.STEPDOWN', () => cluster.metaLeader());
    assert.ok((await createStream(client, 'JOBS', stream)).config);
    assert.ok((await createConsumer(client, { 'tnatsd.order': 'subject' })).config);
    await elect(cluster, ours, 'STREAM.LEADER.STEPDOWN.JOBS', () => cluster.leaderOf('JOBS'));
    await elect(cluster, ours, 'CONSUMER.LEADER.STEPDOWN.JOBS.work', () =>
      cluster.leaderOf('JOBS', 'work'),
    );
    for (const key of ['a', 'a', 'b']) await client.store(`jobs.${key}`, key, slowly);
    // Only members of nats-server can have answered its round.
    assert.equal(
      (await client.api('STREAM.MSG.GET.JOBS', { last_by_subj: 'jobs.a' })).message.seq,
      2,
    );
    const [first] = await fetch(client, 1);
    assert.deepEqual(await fetch(client, 1, 1000), []);
    client.publish(first!.reply, '+ACK');
    assert.deepEqual(
      (await fetch(client, 2)).map(({ sequence }) => sequence),
      [2, 3],
    );
    for (const feature of ['order', 'read_consistency'])
      await cluster.until('the warning', () =>
        ours.log.some((line) =>
          line.includes(`on a server that does not support tnatsd.${feature}`),
        ),
      );
    const { config } = await client.api('STREAM.INFO.JOBS');
    assert.equal(config.metadata['_nats.tnatsd.active'], undefined);
    await elect(cluster, theirs, 'CONSUMER.LEADER.STEPDOWN.JOBS.work', () =>
      cluster.leaderOf('JOBS', 'work'),
    );
    await client.store('jobs.a', '', slowly);
    assert.equal((await fetch(client, 1))[0]?.sequence, 4);
    assert.equal(
      (await client.api('CONSUMER.INFO.JOBS.work')).config.metadata['_nats.tnatsd.active'],
      undefined,
    );
  });
});
