/** Servers of both kinds in one cluster: each carries out the other's changes of peers, and they tell the same. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Json } from '../harness/js-client.ts';
import { ProcessJsCluster, type ProcessJsNode } from '../harness/process-js-cluster.ts';
import { assertWhole, filled, monitor, tagged } from '../steps/peers-world.ts';

/** Ours, and what is left out at one moment and there at another. */
const uncompared =
  /^(durability|last_duration|lag|inflight|voted_for|last_seen|last_active|last_replicated_index)$/;

/** Keys in their order, with the types of their values. */
function shapeOf(value: Json, path = ''): string[] {
  if (value === null || typeof value !== 'object') return [`${path}: ${typeof value}`];
  if (Array.isArray(value) || path.endsWith('.peers'))
    return shapeOf(Object.values(value)[0], `${path}[]`);
  return Object.entries(value).flatMap(([key, one]) =>
    uncompared.test(key) ? [] : shapeOf(one, `${path}.${key}`),
  );
}

const get = ({ ports }: ProcessJsNode, path: string) =>
  fetch(`http://127.0.0.1:${ports.http}${path}`);

const pages = [
  '/jsz?acc=A&consumers=1&config=1&raft=1',
  '/jsz?acc=A&streams=1&stream-leader-only=1',
  '/raftz',
  '/raftz?acc=A',
  '/raftz?group=none',
  '/healthz?account=A&stream=S&consumer=C',
  '/healthz?account=A&stream=S&consumer=D&details=1',
  '/healthz?account=B',
];

const refused = {
  A: [
    ['STREAM.PEER.REMOVE.S', '', '{"peer":1}', '{"peer":"n9"}', '{"peer":"n1"}'],
    ['STREAM.PEER.EVACUATE.NONE', '{"x":1}', '{"peer":"n1"}'],
    ['CONSUMER.PEER.REMOVE.S.C', '{"peer":"n9"}', '{"peer":"n1"}'],
    ['CONSUMER.PEER.EVACUATE.S.NONE', '{"peer":"n1"}'],
    ['STREAM.CANCEL_MOVE.S', ''],
    ['STREAM.LEADER.STEPDOWN.S', '{"placement":1}', '{"placement":{"tags":["none"]}}'],
    ['CONSUMER.LEADER.STEPDOWN.S.C', '{"placement":{"preferred":"n9"}}'],
    [
      'STREAM.CREATE.X',
      '{"name":"X","num_replicas":5}',
      '{"name":"X","placement":{"tags":["odd","!odd"]}}',
    ],
  ],
  SYS: [
    ['SERVER.REMOVE', '', '{"peer":"n9"}', '{"peer_id":1}'],
    ['SERVER.EVACUATE', '', '{"peer":"n1","peer_id":"none"}'],
    ['ACCOUNT.STREAM.MOVE.A.S', '', '{}', '{"server":"n9"}'],
    ['ACCOUNT.STREAM.MOVE.NONE.S', '{}'],
    ['ACCOUNT.STREAM.CANCEL_MOVE.A.S', ''],
    ['META.LEADER.STEPDOWN', '{"placement":{"cluster":"none"}}'],
  ],
} as const;

async function documentsOf(cluster: ProcessJsCluster, node: ProcessJsNode): Promise<string[]> {
  const lines = shapeOf((await monitor(cluster, node, 'STATSZ')).jetstream, 'STATSZ');
  lines.push(...shapeOf((await monitor(cluster, node, 'VARZ')).jetstream, 'VARZ'));
  for (const page of pages) {
    const answer = await get(node, page);
    lines.push(...shapeOf(await answer.json(), `${page} ${answer.status} `));
  }
  return lines;
}

async function refusalsOf(cluster: ProcessJsCluster): Promise<string[]> {
  const lines = [];
  for (const [account, requests] of Object.entries(refused)) {
    const client = cluster.client(undefined, account);
    for (const [subject, ...bodies] of requests) {
      for (const body of bodies)
        lines.push(`${subject} ${body} ${JSON.stringify(await client.tryApi(subject, body))}`);
    }
  }
  return lines;
}

test('peers in a cluster with nats-server', async (t) => {
  const cluster = await ProcessJsCluster.start(
    t,
    ['tnatsd', 'nats-server', 'tnatsd', 'nats-server'],
    { ...tagged, jetstream: 'max_mem: 64M, max_file: 1G' },
  );
  const [ours, theirs] = [cluster.node('n1'), cluster.node('n2')];
  const client = cluster.client();
  const system = cluster.client(undefined, 'SYS');
  const groups = {
    'META.LEADER.STEPDOWN': () => cluster.metaLeader(),
    'STREAM.LEADER.STEPDOWN.S': () => cluster.leaderOf('S'),
    'CONSUMER.LEADER.STEPDOWN.S.C': () => cluster.leaderOf('S', 'C'),
  };
  const letLead = async (node: ProcessJsNode): Promise<void> => {
    for (const [subject, leader] of Object.entries(groups)) {
      await cluster.until(`${node.name} after ${subject}`, async () => {
        if ((await leader()) === node) return true;
        await (subject.startsWith('META') ? system : client).tryApi(subject, {
          placement: { preferred: node.name },
        });
        return false;
      });
    }
  };
  await filled(client, { name: 'S', num_replicas: 4 });

  await t.test('monitoring, advisories and refusals are the same', async () => {
    await letLead(cluster.node('n3'));
    const told: string[][] = [];
    for (const [leader, follower] of [
      [ours, 'n3'],
      [theirs, 'n4'],
    ] as const) {
      const advisories = [
        'DOMAIN.LEADER_ELECTED',
        'STREAM.LEADER_ELECTED.S',
        'CONSUMER.LEADER_ELECTED.S.C',
      ].map((one) => system.collect(`$JS.EVENT.ADVISORY.${one}`));
      await letLead(leader);
      told.push([
        ...(await refusalsOf(cluster)),
        ...(await documentsOf(cluster, leader)),
        ...(await documentsOf(cluster, cluster.node(follower))).map((line) => `follower ${line}`),
        ...advisories.flatMap((all) => shapeOf(JSON.parse(all.at(-1)!.payload.toString()))),
      ]);
    }
    const own = told.map((lines, at) => lines.filter((line) => !told[1 - at]!.includes(line)));
    assert.deepEqual(own, [[], []]);
    assert.deepEqual(told[0], told[1]);
    const metrics = await (await get(ours, '/metrics')).text();
    assert.match(
      metrics,
      /jetstream_stream_raft_members\{.*cluster="C".*meta_leader="n2".*stream_leader="n2",is_stream_leader="false"\} 4/,
    );
  });

  for (const leader of [ours, theirs]) {
    await t.test(`streams are scaled and moved with ${leader.kind} as meta leader`, async () => {
      await letLead(leader);
      const changes = [
        ['odd', 'even'],
        ['even', 'odd'],
      ].map(async ([from, to]) => {
        const name = `${leader.name}-${from}`;
        await filled(client, { name, placement: { tags: [from] } });
        for (const [num_replicas, tag] of [[2, from], [2, to], [4], [1]] as const) {
          await client.api(`STREAM.UPDATE.${name}`, {
            name,
            num_replicas,
            placement: tag && { tags: [tag] },
          });
          await assertWhole(cluster, name, num_replicas);
        }
      });
      await Promise.all(changes);
    });
  }
});
