/** The end of a soak: what each server holds is read as a client would, and held against the clients' history. */

import { isDeepStrictEqual } from 'node:util';
import type { Findings } from '../../sim/replication/findings.ts';
import {
  type Held,
  idOf,
  replacedIn,
  type StreamHistory,
} from '../../sim/replication/stream-history.ts';
import type { Json, Received } from '../harness/js-client.ts';
import type { JsCluster, JsNode } from '../harness/js-cluster.ts';
import { objectStream } from './object-load.ts';
import type { SoakLoad } from './soak-load.ts';

/** A consumer reads from the copy of the server that leads it. */
async function readCopy(
  cluster: JsCluster,
  node: JsNode,
  stream: string,
  batch = 10_000,
): Promise<Received[]> {
  const client = cluster.client(node);
  const { name } = node;
  const config = { durable_name: name, ack_policy: 'none' };
  await client.api(`CONSUMER.CREATE.${stream}.${name}`, { stream_name: stream, config });
  await cluster.until(`${name} leads a consumer of ${stream}`, async () => {
    if ((await cluster.leaderOf(stream, name)) === node) return true;
    await client.tryApi(`CONSUMER.LEADER.STEPDOWN.${stream}.${name}`, {
      placement: { preferred: name },
    });
    await cluster.sleep(500);
    return false;
  });
  const held: Received[] = [];
  await cluster.until(`${name} delivers all of ${stream}`, async () => {
    const { num_pending } = await client.api(`CONSUMER.INFO.${stream}.${name}`);
    if (num_pending === 0) return true;
    held.push(...(await client.fetch(stream, name, Math.min(num_pending, batch), 20_000)));
    return false;
  });
  client.close();
  return held;
}

const heldOf = ({ reply, subject, payload }: Received): Held => ({
  sequence: Number(reply.split('.').at(-4)),
  subject,
  id: idOf(payload.toString()),
});

/** Each of these servers must have what the history promises, and all must have the same. */
export async function checkCopies(
  cluster: JsCluster,
  nodes: readonly JsNode[],
  history: StreamHistory,
  findings: Findings,
): Promise<void> {
  await cluster.leaderOf(history.name);
  let first: Held[] | undefined;
  for (const node of nodes) {
    const held = (await readCopy(cluster, node, history.name)).map(heldOf);
    history.check(held, history.name.startsWith('KV_') ? replacedIn(held) : undefined);
    first ??= held;
    if (!isDeepStrictEqual(held, first))
      findings.add('replicas', `${history.name} differs on ${node.name}`);
  }
}

/** Of its own copy. */
export async function messagesOn(
  cluster: JsCluster,
  node: JsNode,
  stream: string,
): Promise<number | undefined> {
  const client = cluster.client(node, 'SYS');
  const answer = await client.ask('$SYS.REQ.SERVER.PING.JSZ', {
    server_name: node.name,
    account: 'A',
    streams: true,
  });
  client.close();
  const streams: Json[] = answer?.data?.account_details?.[0]?.stream_detail ?? [];
  return streams.find(({ name }) => name === stream)?.state.messages;
}

export async function judgeSoak(cluster: JsCluster, load: SoakLoad): Promise<void> {
  const client = cluster.client();
  await load.end('writing');
  await cluster.metaLeader();
  for (const { stream, name } of load.consumers) {
    await cluster.leaderOf(stream.name);
    await cluster.until(`the consumer of ${stream.name} comes to its end`, async () => {
      const info = await client.tryApi(`CONSUMER.INFO.${stream.name}.${name}`);
      return info?.num_pending === 0 && info.num_ack_pending === 0;
    });
  }
  await load.promises?.judge(cluster);
  await load.end('reading');
  for (const history of [load.log, load.keys])
    await checkCopies(cluster, cluster.nodes, history, load.findings);
  await cluster.leaderOf(objectStream);
  for (const node of cluster.nodes)
    load.objects.checkCopy(node.name, await readCopy(cluster, node, objectStream, 100));
  for (const consumer of load.consumers) consumer.check();
  client.close();
  for (const node of cluster.nodes) {
    for (const stream of ['WORK', 'NEWS'])
      await cluster.until(
        `an empty ${stream} on ${node.name}`,
        async () => (await messagesOn(cluster, node, stream)) === 0,
      );
  }
}
