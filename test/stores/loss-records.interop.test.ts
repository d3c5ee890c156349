/** The stores of 0.9.0 get `progress.tnatsd`, `losses.tnatsd`, the creation mark and the records of a source, and can go back. */
import assert from 'node:assert/strict';
import { existsSync, readFileSync, rmSync } from 'node:fs';
import { test } from 'node:test';
import { buildRelease, hasHistory, releaseWithoutLossRecords } from '../earlier-release.ts';
import { ProcessJsCluster, type ProcessJsNode } from '../replication/harness/process-js-cluster.ts';
import { untilStored } from '../replication/links/hub-stories.ts';

type Cluster = ProcessJsCluster;

const fileOf = ({ storeDir }: ProcessJsNode, path: string): string =>
  `${storeDir}/jetstream/${path}`;

async function restartAll(cluster: Cluster, under: string[], between = (): void => {}) {
  await Promise.all(cluster.nodes.map((node) => node.kill()));
  between();
  for (const node of cluster.nodes) node.under = under;
  await cluster.startAll();
  await cluster.routed();
  await cluster.metaLeader();
}

/** The findings of all servers about missing files and possible losses. */
async function lossesOf({ nodes }: Cluster): Promise<string[]> {
  const found = new Set<string>();
  for (const { ports } of nodes) {
    const response = await fetch(`http://127.0.0.1:${ports.http}/findings`);
    const { findings } = (await response.json()) as {
      findings: { kind: string; stream?: string }[];
    };
    for (const { kind, stream } of findings)
      if (kind === 'possible_loss' || kind === 'stream_missing') found.add(`${kind} ${stream}`);
  }
  return [...found].sort();
}

test('the stores of 0.9.0 get the records about losses', { skip: !hasHistory }, async (t) => {
  const asRelease = buildRelease(releaseWithoutLossRecords);
  const prepare = async (t: Parameters<typeof ProcessJsCluster.prepare>[0], servers: number) => {
    const kinds = Array.from({ length: servers }, () => 'tnatsd' as const);
    const own = (index: number) => `server_tags: [n${index + 1}]`;
    const cluster = await ProcessJsCluster.prepare(t, kinds, { own });
    for (const node of cluster.nodes) node.under = asRelease;
    await cluster.startAll();
    await cluster.ready();
    return cluster;
  };
  const create = (cluster: Cluster, name: string, config: object) =>
    cluster.until(name, async () => {
      return (await cluster.client().tryApi(`STREAM.CREATE.${name}`, { name, ...config }))?.config;
    });
  let count = 0;
  const store = (cluster: Cluster, name: string) =>
    untilStored(cluster, cluster.client(), name, `message ${++count}`);
  const onFirst = { placement: { tags: ['n1'] } };

  await t.test(
    'the upgrade and the way back look like no loss, and a real one is found',
    async (t) => {
      const cluster = await prepare(t, 3);
      const n1 = cluster.node('n1');
      const streams = { ALL: { num_replicas: 3 }, OLD: onFirst, KEPT: onFirst };
      const config = { durable_name: 'C', ack_policy: 'explicit' };
      for (const [name, more] of Object.entries(streams)) await create(cluster, name, more);
      await cluster.client().api('CONSUMER.CREATE.KEPT.C', { stream_name: 'KEPT', config });
      const assertStores = async (sequence: number): Promise<void> => {
        for (const name of Object.keys(streams)) assert.equal(await store(cluster, name), sequence);
      };
      await assertStores(1);
      assert.ok(!existsSync(fileOf(n1, 'SYS/progress.tnatsd')));

      for (const node of cluster.nodes) {
        await node.kill();
        node.under = [];
        await node.start();
        await cluster.until(`${node.name} is healthy`, async () => !(await node.healthError()));
      }
      await assertStores(2);
      await create(cluster, 'NEW', onFirst);
      await store(cluster, 'NEW');
      await cluster.until('the file', () => existsSync(fileOf(n1, 'SYS/progress.tnatsd')));
      // 0.9.0 does not update that file, and passes over the creation mark in the log.
      await restartAll(cluster, asRelease);
      await assertStores(3);
      await restartAll(cluster, []);
      await assertStores(4);
      assert.equal(await store(cluster, 'NEW'), 2);
      assert.deepEqual(await lossesOf(cluster), []);

      await cluster.sleep(3000);
      for (const node of cluster.nodes.toReversed()) await node.stop();
      await restartAll(cluster, [], () => {
        for (const path of ['OLD', 'KEPT/obs/C'])
          rmSync(fileOf(n1, `A/streams/${path}`), { recursive: true });
      });
      const both = 'possible_loss KEPT,stream_missing OLD';
      await cluster.until(both, async () => `${await lossesOf(cluster)}` === both);
      await cluster.until('the file', () => existsSync(fileOf(n1, 'SYS/losses.tnatsd')));
      await restartAll(cluster, asRelease);
      assert.equal(await store(cluster, 'KEPT'), 5);
      await restartAll(cluster, []);
      assert.ok((await lossesOf(cluster)).includes('possible_loss KEPT'));
    },
  );

  await t.test(
    'a source keeps its position, and one without a position gets a start',
    async (t) => {
      const cluster = await prepare(t, 3);
      const copies = { ONE: onFirst, THREE: { num_replicas: 3 } };
      const untilCopied = async (lastSequence: number): Promise<void> => {
        for (const name of Object.keys(copies)) {
          const last = async () =>
            (await cluster.client().tryApi(`STREAM.INFO.${name}`))?.state?.last_seq;
          await cluster.until(
            `${name} has ${lastSequence}`,
            async () => (await last()) >= lastSequence,
          );
          assert.equal(await last(), lastSequence);
        }
      };
      for (const name of ['READ', 'IDLE']) await create(cluster, name, { num_replicas: 3 });
      const sources = [{ name: 'READ' }, { name: 'IDLE' }];
      for (const [name, more] of Object.entries(copies))
        await create(cluster, name, { ...more, sources });
      await store(cluster, 'READ');
      await untilCopied(1);

      await restartAll(cluster, []);
      await store(cluster, 'READ');
      await untilCopied(2);
      for (const node of cluster.nodes) await node.stop();
      const saved = readFileSync(fileOf(cluster.node('n1'), 'A/streams/ONE/sources.db'), 'latin1');
      assert.match(saved, /IDLE > > tnatsd\.start/);
      assert.doesNotMatch(saved, /READ > > tnatsd\.start/);

      await restartAll(cluster, asRelease);
      await store(cluster, 'READ');
      await untilCopied(3);
      await restartAll(cluster, []);
      await store(cluster, 'IDLE');
      await untilCopied(4);
    },
  );

  await t.test('a source remembers how far it had copied a lost origin', async (t) => {
    const cluster = await prepare(t, 3);
    const copies = { ONE: onFirst, THREE: { num_replicas: 3 } };
    const origin = { num_replicas: 3, subjects: ['S.*'] };
    /** Resolves with the subjects of each copy, once it has this new message. */
    const publish = async (subject: string): Promise<string[]> => {
      await store(cluster, subject);
      const lists = [];
      for (const name of Object.keys(copies)) {
        const subjects = await cluster.until(`${name} has ${subject}`, async () => {
          const request = { subjects_filter: '>' };
          const info = await cluster.client().tryApi(`STREAM.INFO.${name}`, request);
          return info?.state?.subjects?.[subject] && info.state.subjects;
        });
        lists.push(JSON.stringify(Object.entries(subjects).sort()));
      }
      return lists;
    };
    await create(cluster, 'S', origin);
    for (const [name, more] of Object.entries(copies))
      await create(cluster, name, { ...more, sources: [{ name: 'S' }] });
    await publish('S.a');
    const { message } = await cluster.client().api('STREAM.MSG.GET.ONE', { seq: 1 });
    const header = Buffer.from(message.hdrs, 'base64').toString();
    const identity = /Nats-Stream-Source: S 1 > > S\.a (\S+)/.exec(header)![1];

    await restartAll(cluster, []);
    await publish('S.b');
    await cluster.client().api('STREAM.DELETE.S');
    await create(cluster, 'S', origin);
    await publish('S.c');
    for (const node of cluster.nodes) await node.stop();
    const saved = readFileSync(fileOf(cluster.node('n1'), 'A/streams/ONE/sources.db'), 'latin1');
    assert.match(saved, /S > > tnatsd\.former/);

    // 0.9.0 keeps the record without knowing it, also when it writes the file and its snapshots again.
    await restartAll(cluster, asRelease);
    await publish('S.d');
    for (const node of cluster.nodes) await node.stop();
    await restartAll(cluster, []);
    await publish('S.e');
    for (const [subject, sequence] of Object.entries({ 'S.copied': 2, 'S.missed': 3 })) {
      const headers = { 'Tnatsd-Restored': `1 ${sequence} ${identity}` };
      await cluster.client().store(subject, '', { headers });
    }
    const all = JSON.stringify([...'abcdef', 'missed'].map((token) => [`S.${token}`, 1]));
    assert.deepEqual(await publish('S.f'), [all, all]);
  });
});
