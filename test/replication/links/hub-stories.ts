/** A hub of three servers, n1 to n3, and leaf nodes that share its system account: for simulated and real clusters. */

import assert from 'node:assert/strict';
import type { JsClient, Json } from '../harness/js-client.ts';
import type { JsCluster, JsNode } from '../harness/js-cluster.ts';
import { addConsumer, addStream } from '../steps/meta-steps.ts';

export interface LeafPlace {
  /** `host:port` of the hub's listeners. */
  readonly hubs: readonly string[];
  /** Of the leaf nodes' cluster; none for a leaf node alone. */
  readonly routes?: readonly string[];
  readonly hint?: string;
  /** More of the remote of account A. */
  readonly remote?: string;
}

export function asHub(node: JsNode, listen: string): void {
  node.config += `leafnodes { listen: "${listen}" }\n`;
}

export function asLeaf(node: JsNode, { hubs, routes, hint, remote = '' }: LeafPlace): void {
  const urls = (user: string) => JSON.stringify(hubs.map((hub) => `nats://${user}:${user}@${hub}`));
  const remotes = `{ urls: ${urls('sys')}, account: SYS }, { urls: ${urls('a')}, account: A, ${remote} }`;
  const listed = JSON.stringify(routes?.map((route) => `nats://${route}`));
  node.config = node.config
    .replace(/^cluster \{[^}]*\}/m, (block) =>
      routes
        ? block.replace('name: C', 'name: EDGE').replace(/routes: .*/, `routes: ${listed}`)
        : '',
    )
    .replace(/^jetstream \{/m, hint ? `$&\nextension_hint: ${hint}` : '$&')
    .concat(`leafnodes { reconnect: "100ms", remotes: [${remotes}] }\n`);
}

export async function metaOf(cluster: JsCluster, node: JsNode): Promise<Json> {
  const client = cluster.client(node, 'SYS');
  const answer = await client.ask('$SYS.REQ.SERVER.PING.JSZ', { server_name: node.name });
  client.close();
  return answer?.data?.meta_cluster;
}

/** All of them follow a leader of the hub, and are members. */
export async function untilJoined(
  cluster: JsCluster,
  leafs: readonly JsNode[],
  size: number,
): Promise<void> {
  for (const node of leafs) {
    await cluster.until(`${node.name} in the meta group of the hub`, async () => {
      const meta = await metaOf(cluster, node);
      return meta?.cluster_size === size && /^n[123]$/.test(meta.leader);
    });
  }
}

/** Placement needs to have heard of the servers. */
export async function placeStream(
  cluster: JsCluster,
  client: JsClient,
  name: string,
  config: object,
): Promise<Json> {
  return cluster.until(`stream ${name}`, async () => {
    const answer = await client.tryApi(
      `STREAM.CREATE.${name}`,
      { name, ...config },
      { timeoutMs: 2000 },
    );
    return answer?.config && answer;
  });
}

export async function untilStored(
  cluster: JsCluster,
  client: JsClient,
  subject: string,
  id: string,
): Promise<number> {
  const options = { headers: { 'Nats-Msg-Id': id }, timeoutMs: 1000 };
  return cluster.until(
    `${id} in ${subject}`,
    async () => (await client.ask(subject, id, options))?.seq,
  );
}

/** nats-server confirms a consumer before other servers know of its subscription. An invalid pull shows when they do. */
async function untilReachable(
  cluster: JsCluster,
  client: JsClient,
  consumer: string,
): Promise<void> {
  await cluster.until(`the subscription of ${consumer}`, async () => {
    const [status] = await client.requestMany(
      `$JS.API.CONSUMER.MSG.NEXT.${consumer}`,
      '{',
      () => true,
    );
    return status?.header?.startsWith('NATS/1.0 400');
  });
}

/** The leaf nodes are down. `place`: the name of their cluster. */
export async function playExtension(
  cluster: JsCluster,
  leafs: readonly JsNode[],
  place: string,
): Promise<void> {
  const hub = cluster.nodes.slice(0, 3);
  const [edge] = leafs as [JsNode];
  await addStream(cluster.client(hub[0]), 'HUB', { num_replicas: 3 });
  await cluster.startAll();
  await untilJoined(cluster, leafs, cluster.nodes.length);

  // Streams go where the placement says, or else to the cluster of the client. Both sides know all of them.
  const [atHub, atEdge] = [cluster.client(hub[0]), cluster.client(edge)];
  const num_replicas = leafs.length;
  const placed = await placeStream(cluster, atHub, 'PLACED', {
    num_replicas,
    placement: { cluster: place },
  });
  const near = await placeStream(cluster, atEdge, 'NEAR', { num_replicas });
  assert.deepEqual([placed.cluster.name, near.cluster.name], [place, place]);
  assert.deepEqual((await atEdge.api('STREAM.NAMES')).streams, ['HUB', 'NEAR', 'PLACED']);
  assert.equal(await untilStored(cluster, atHub, 'NEAR', 'from the hub'), 1);
  assert.equal(await untilStored(cluster, atEdge, 'HUB', 'from the edge'), 1);
  const { leader } = (await addConsumer(atHub, 'NEAR', 'C')).cluster;
  if (leafs.some((node) => node.name === leader && 'kind' in node && node.kind === 'nats-server'))
    await untilReachable(cluster, atEdge, 'NEAR.C');
  const [first] = await atEdge.fetch('NEAR', 'C', 1, 10_000);
  assert.equal(first?.payload.toString(), 'from the hub');
  assert.ok(await atEdge.ack(first));

  // Without the hub they serve their streams, and elect no meta leader.
  await Promise.all(hub.map((node) => node.stop()));
  assert.equal(await untilStored(cluster, atEdge, 'NEAR', 'alone'), 2);
  await cluster.sleep(10_000);
  assert.doesNotMatch((await metaOf(cluster, edge)).leader ?? '', /^n[456]$/);

  await cluster.startAll();
  await untilJoined(cluster, leafs, cluster.nodes.length);
  await edge.stop();
  await edge.start();
  await untilJoined(cluster, leafs, cluster.nodes.length);
  await placeStream(cluster, cluster.client(edge), 'LATER', { num_replicas });
  assert.equal(await untilStored(cluster, cluster.client(hub[0]), 'NEAR', 'again'), 3);
  await cluster.leaderOf('NEAR', 'C');
  const rest = await cluster.client(edge).fetch('NEAR', 'C', 2, 10_000);
  assert.deepEqual(
    rest.map(({ payload }) => payload.toString()),
    ['alone', 'again'],
  );
}
