/** One tnatsd in the meta group of two nats-servers: as a member and as its leader. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { JsClient, Json } from '../harness/js-client.ts';
import { ProcessJsCluster, type ProcessJsNode } from '../harness/process-js-cluster.ts';
import { addConsumer, addStream, backUp, codeOf, restore } from '../steps/meta-steps.ts';

/** Requests that the meta leader answers itself. */
const requests: readonly (readonly [string, object?])[] = [
  ['STREAM.CREATE.n1', { name: 'n1', max_msgs: 1 }],
  ['STREAM.CREATE.X', { name: 'X', subjects: ['n1'] }],
  ['STREAM.CREATE.X', { name: 'X', num_replicas: 5 }],
  ['STREAM.UPDATE.X', { name: 'X' }],
  ['STREAM.UPDATE.n1', { name: 'n1', storage: 'memory' }],
  ['STREAM.RESTORE.n1', { config: { name: 'n1', storage: 'file' } }],
  ['STREAM.NAMES', { offset: 1 }],
  ['STREAM.NAMES', { offset: 9 }],
  ['STREAM.NAMES', { subject: 'none' }],
  ['STREAM.LIST', { offset: 9 }],
  ['CONSUMER.LIST.n1', { offset: 9 }],
  ['CONSUMER.NAMES.n1', { offset: 9 }],
  ['CONSUMER.CREATE.X', { stream_name: 'X', config: {} }],
  ['CONSUMER.CREATE.n1.C', { stream_name: 'n1', config: { durable_name: 'C' } }],
  ['CONSUMER.CREATE.n1.X', { stream_name: 'n1', config: { num_replicas: 3 } }],
  ['CONSUMER.CREATE.n1.X', { stream_name: 'n1', config: {}, action: 'update' }],
  ...['INFO', 'DELETE', 'PURGE', 'MSG.GET'].map((what) => [`STREAM.${what}.X`] as const),
  ...[
    'NAMES.X',
    'LIST.X',
    'NAMES.n1',
    'INFO.X.C',
    'INFO.n1.X',
    'DELETE.n1.X',
    'PAUSE.n1.X',
    'PAUSE.n1.C',
  ].map((what) => [`CONSUMER.${what}`] as const),
];

async function answersOf(client: JsClient): Promise<string[]> {
  const answers: string[] = [];
  for (const [subject, body] of requests)
    answers.push(`${subject} ${JSON.stringify(await client.tryApi(subject, body))}`);
  return answers;
}

/** The keys in their order. */
const formOf = (answer: Json): string =>
  JSON.stringify(answer, (_key, value) => (typeof value === 'object' ? value : typeof value));

test('a meta group of tnatsd and nats-server', async (t) => {
  const cluster = await ProcessJsCluster.start(t, ['tnatsd', 'nats-server', 'nats-server'], {
    own: (index) => `server_tags: [n${index + 1}]`,
  });
  const [ours, theirs, third] = cluster.nodes as [ProcessJsNode, ProcessJsNode, ProcessJsNode];
  const names = cluster.nodes.map(({ name }) => name);
  const client = cluster.client(third);
  const system = cluster.client(third, 'SYS');
  const lead = (node: ProcessJsNode) =>
    cluster.until(`${node.name} leads`, async () => {
      if ((await cluster.metaLeader()) === node) return true;
      await system.tryApi('META.LEADER.STEPDOWN', { placement: { preferred: node.name } });
      return false;
    });
  const store = (subject: string) =>
    cluster.until('an acknowledgement', async () => (await client.ask(subject, 'x'))?.seq);
  const answers: string[][] = [];

  for (const leader of [theirs, ours]) {
    await t.test(
      `${leader.kind} leads: all servers run what it assigns, and answer alike`,
      async () => {
        await lead(leader);
        const forms: string[][] = [];
        for (const name of names) {
          await client.tryApi(`STREAM.DELETE.${name}`);
          const config = { name, num_replicas: 1, placement: { tags: [name] } };
          const made = await addStream(client, name, config);
          assert.equal(made.cluster.leader, name);
          assert.equal(await store(name), 1);
          forms.push(
            [
              made,
              await addStream(client, name, config),
              await client.api(`STREAM.UPDATE.${name}`, { ...config, max_msgs: 9 }),
              await addConsumer(client, name, 'C'),
              await addConsumer(client, name, 'C', { description: 'ü' }),
              await client.api(`STREAM.INFO.${name}`),
              await client.api('STREAM.LIST', { subject: name }),
              await client.api(`CONSUMER.LIST.${name}`),
            ].map(formOf),
          );
          await addConsumer(client, name, 'UNUSED', { inactive_threshold: 1e8 });
        }
        assert.deepEqual(forms[0], forms[1]);
        await cluster.until('the usage of all', async () => {
          const { storage, consumers } = await client.api('INFO');
          return storage === 3 * 33 && consumers === 3;
        });
        answers.push(await answersOf(client));
        assert.deepEqual(answers.at(-1), answers[0]);
      },
    );

    await t.test(
      `${leader.kind} leads: a backup is restored on either kind, and on all`,
      async () => {
        for (const config of [
          { placement: { tags: ['n1'] } },
          { placement: { tags: ['n2'] } },
          { num_replicas: 3 },
        ]) {
          await addStream(client, 'B', { num_replicas: 1 });
          await addConsumer(client, 'B', 'C');
          await store('B');
          const backup = await backUp(cluster, client, 'B');
          await client.api('STREAM.DELETE.B');
          assert.equal(
            (await restore(cluster, client, { ...backup, config: { ...backup.config, ...config } }))
              .state.messages,
            1,
          );
          await cluster.leaderOf('B');
          await cluster.until('the message on all members', async () => {
            const members = config.num_replicas;
            // A nats-server tells its state only as a member of a group.
            if (members === undefined) return true;
            const states = await system.requestMany(
              '$JSC.SI.A.B',
              { state: true },
              (_, count) => count === members,
            );
            return (
              states.filter(({ payload }) => payload.includes('"messages":1,')).length === members
            );
          });
          await cluster.until('the message', async () => (await client.fetch('B', 'C')).length);
          await client.api('STREAM.DELETE.B');
        }
      },
    );
  }

  for (const [gone, leader] of [
    [ours, theirs],
    [theirs, ours],
  ] as const) {
    await t.test(
      `${gone.kind} is lost, and learns everything from a snapshot of ${leader.kind}`,
      async () => {
        await leader.stop();
        await leader.start();
        await lead(leader);
        await gone.wipe();
        await addConsumer(client, third.name, `without-${gone.name}`);
        await gone.start();
        await lead(gone);
        assert.deepEqual((await client.api('STREAM.NAMES')).streams, names);
        assert.ok(
          (await client.api('CONSUMER.NAMES.n3')).consumers.includes(`without-${gone.name}`),
        );
        if (gone === ours) {
          await cluster.until('the loss', async () =>
            (await client.tryApi('STREAM.INFO.n1'))?.error?.description.includes('are missing'),
          );
          await client.api('STREAM.RESTORE.n1', {
            tnatsd_recovery: { action: 'accept', server: 'n1' },
          });
        }
        await cluster.leaderOf(gone.name, 'C');
      },
    );
  }

  await t.test('each starts on the store of the other', async () => {
    for (const [node, kind] of [
      [ours, 'nats-server'],
      [theirs, 'tnatsd'],
    ] as const) {
      const sequence = await store(node.name);
      await node.stop();
      await node.start(kind);
      await lead(node);
      assert.equal(await store(node.name), sequence + 1);
      assert.equal(await codeOf(client, `CONSUMER.INFO.${node.name}.C`), 0);
    }
  });
});
