/** Orders for publishers between this version and the previous release, in a cluster of leaf nodes and its hub that are half upgraded. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { buildRelease, hasHistory } from '../../earlier-release.ts';
import { freePort } from '../../free-port.ts';
import { ProcessJsCluster } from '../harness/process-js-cluster.ts';

test('clients of a hub notice no handover while half of the servers run the previous release', {
  skip: !hasHistory,
}, async (t) => {
  const leafPorts = [await freePort(), await freePort()];
  const remote = (at: number) => `{ url: "nats://a:a@127.0.0.1:${leafPorts[at % 2]}", account: A }`;
  const edge = await ProcessJsCluster.prepare(t, ['tnatsd', 'tnatsd', 'tnatsd'], {
    jetstream: 'domain: edge',
    own: (at) => `leafnodes { remotes: [${remote(at)}] }`,
  });
  const hub = await ProcessJsCluster.prepare(t, ['tnatsd', 'tnatsd'], {
    own: (at) => `leafnodes { listen: "127.0.0.1:${leafPorts[at]}", no_advertise: true }`,
  });
  for (const node of hub.nodes)
    node.config = node.config
      .replace(/^jetstream \{[^}]*\}/m, '')
      .replaceAll('jetstream: enabled, ', '')
      .replace('name: C', 'name: HUB');
  // The old leaf node n1 has a new hub, the new n2 an old one, and the new n3 a new one.
  const old = buildRelease();
  for (const node of [edge.node('n1'), hub.node('n2')]) node.under = old;
  await hub.startAll();
  await hub.routed();
  await edge.startAll();
  await edge.ready();
  const admin = await edge.connect(edge.node('n3'));
  await admin.api('STREAM.CREATE.S', { name: 'S', subjects: ['S.>'], num_replicas: 3 });
  const clients = await Promise.all(hub.nodes.map((node) => hub.connect(node)));
  for (const client of clients) await hub.until('the stream', () => client.ask('S.first', ''));

  let isOver = false;
  const sequences: number[] = [];
  const publishing = Promise.all(
    clients.map(async (client) => {
      while (!isOver) sequences.push(await client.store('S.a'));
    }),
  );
  const handingOver = async (): Promise<void> => {
    for (const preferred of ['n1', 'n2', 'n3', 'n1', 'n3', 'n2', 'n1']) {
      await edge.until(`${preferred} as the leader`, async () => {
        await admin.tryApi('STREAM.LEADER.STEPDOWN.S', { placement: { preferred } });
        return (await admin.api('STREAM.INFO.S')).cluster.leader === preferred;
      });
      const before = sequences.length;
      await edge.until('more messages', () => sequences.length > before + 10);
    }
  };
  await Promise.all([publishing, handingOver().finally(() => (isOver = true))]);
  const { state } = await admin.api('STREAM.INFO.S', { subjects_filter: 'S.a' });
  assert.deepEqual(
    [state.subjects['S.a'], new Set(sequences).size],
    [sequences.length, sequences.length],
  );
});
