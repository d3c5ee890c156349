/** Real processes beside nats-server, which lets its clients use most internal subjects. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { encodeRemove } from '../../../src/jetstream/replication/stream/stream-op.ts';
import { freePort } from '../../free-port.ts';
import type { JsClient } from '../../replication/harness/js-client.ts';
import { ProcessJsCluster } from '../../replication/harness/process-js-cluster.ts';
import { lead } from '../../replication/steps/stream-works.ts';
import { closedSubjects, subjectsOf } from './samples.ts';
import { accountsWith, trafficSettings } from './sim-hub.ts';

const slowly = { timeoutMs: 30_000 };
const create = (client: JsClient, name: string, config: object) =>
  client.api(`STREAM.CREATE.${name}`, { name, ...config }, slowly);

for (const traffic of trafficSettings) {
  test(`cluster_traffic ${traffic}: clients of a nats-server, as a member and as a leaf node`, async (t) => {
    const kinds = ['tnatsd', 'tnatsd', 'nats-server', 'nats-server'] as const;
    const cluster = await ProcessJsCluster.prepare(t, kinds, { accounts: accountsWith(traffic) });
    const [ours, second, member, edge] = ['n1', 'n2', 'n3', 'n4'].map((name) => cluster.node(name));
    const listen = `127.0.0.1:${await freePort()}`;
    for (const node of cluster.nodes)
      node.config = node.config.replace(`,"nats://127.0.0.1:${edge!.ports.route}"`, '');
    ours!.config += `leafnodes { listen: "${listen}" }`;
    edge!.config = `leafnodes { remotes: [{ url: "nats://a:a@${listen}" }] }`;
    await Promise.all([ours!.start(), second!.start(), member!.start()]);
    await cluster.ready();
    const client = cluster.client(ours);
    const { cluster: group } = await create(client, 'S', { num_replicas: 3 });
    await create(client, 'OWN', { num_replicas: 3, allow_direct: true });
    await client.store('S', 'kept', slowly);
    await client.store(
      'OWN',
      encodeRemove('S', { sequence: 1, erase: false, isAsked: false }),
      slowly,
    );
    await lead(cluster, 'S', ours!);
    await lead(cluster, 'OWN', member!);

    await t.test('a member is not made to propose', async () => {
      const forger = cluster.client(member);
      const deliver_subject = `$NRG.P.${group.raft_group}`;
      for (let i = 0; i < 20; i++)
        forger.publish('$JS.API.DIRECT.GET.OWN', { seq: 1 }, {}, deliver_subject);
      await forger.tryApi('CONSUMER.CREATE.OWN', {
        stream_name: 'OWN',
        config: { deliver_subject, num_replicas: 3 },
      });
      await cluster.sleep(1000);
      assert.equal(await client.store('S', 'more', slowly), 2);
      assert.equal((await client.api('STREAM.INFO.S')).state.messages, 2);
    });

    await t.test(
      'a leaf node passes on only what is open to leaf nodes, and stays connected',
      async () => {
        await edge!.start();
        const heard = new Set<string>();
        const spy = cluster.client(second);
        for (const subject of [...closedSubjects, 'last'])
          spy.subscribe(subject, () => heard.add(subject));
        const forger = cluster.client(edge);
        const sendLast = async (): Promise<boolean> => {
          forger.publish('last');
          await forger.flush();
          return heard.has('last');
        };
        await cluster.until('the interest of the hub', sendLast);
        for (const subject of subjectsOf('raft', 'members', 'nobody')) {
          forger.publish(subject);
          forger.publish('S', '', {}, subject);
        }
        const [open = ''] = subjectsOf('leafNodes');
        forger.publish('S', '', {}, open);
        await cluster.until('the open subject', () => heard.has(open));
        assert.deepEqual([...heard], ['last', open]);
        assert.doesNotMatch(edge!.log.join('\n'), /Leafnode connection closed/);
      },
    );
  });
}

test('a dead letter waits while a nats-server leads its target', async (t) => {
  const cluster = await ProcessJsCluster.start(t, ['tnatsd', 'tnatsd', 'nats-server'], {
    own: (index) => `server_tags: [n${index + 1}]`,
  });
  const [ours, second, theirs] = [cluster.node('n1'), cluster.node('n2'), cluster.node('n3')];
  const client = cluster.client(ours);
  await create(client, 'DLQ', { subjects: ['_DLQ.>'], num_replicas: 3 });
  await create(client, 'JOBS', { retention: 'workqueue', placement: { tags: ['n1'] } });
  const config = {
    durable_name: 'work',
    ack_policy: 'explicit',
    metadata: { 'tnatsd.dead_letter': 'all' },
  };
  await client.api('CONSUMER.CREATE.JOBS.work', { stream_name: 'JOBS', config }, slowly);
  await lead(cluster, 'DLQ', theirs);
  const forger = cluster.client(theirs);
  const read = forger.collect('_DLQ.>');
  await client.store('JOBS', 'poison', slowly);
  client.publish((await client.fetch('JOBS', 'work', 1, 20_000))[0]!.reply, '+TERM');
  await cluster.until('the warning', () =>
    ours.log.some((line) => line.includes('its leader is a nats-server')),
  );
  const counts = () =>
    Promise.all(
      ['JOBS', 'DLQ'].map(
        async (name) => (await client.tryApi(`STREAM.INFO.${name}`))?.state?.messages,
      ),
    );
  assert.deepEqual(await counts(), [1, 0]);
  await lead(cluster, 'DLQ', second);
  await cluster.until('the letter', async () => (await counts()).join() === '0,1');
  assert.deepEqual(read, []);
});
