/** What clients do to replicated streams, and what every member must hold afterwards; for simulated and mixed clusters. */
import assert from 'node:assert/strict';
import type { JsClient, Json } from '../harness/js-client.ts';
import type { JsCluster, JsNode } from '../harness/js-cluster.ts';

export function create(client: JsClient, name: string, more: object = {}): Promise<Json> {
  const config = { name, subjects: [`${name}.>`], num_replicas: 3, ...more };
  return client.api(`STREAM.CREATE.${name}`, config, { timeoutMs: 20_000 });
}

/** Of the stream S. */
export async function update(client: JsClient, changes: object): Promise<void> {
  const { config } = await client.api('STREAM.INFO.S');
  await client.api('STREAM.UPDATE.S', { ...config, ...changes });
}

/** Resolves with a client of that server, once it leads. */
export async function lead(cluster: JsCluster, stream: string, node: JsNode): Promise<JsClient> {
  const client = cluster.client(node);
  await cluster.until(`${node.name} leads ${stream}`, async () => {
    if ((await cluster.leaderOf(stream)) === node) return true;
    await client.tryApi(`STREAM.LEADER.STEPDOWN.${stream}`, {
      placement: { preferred: node.name },
    });
    return false;
  });
  return client;
}

/** All that the leader has. */
export async function messagesOf(client: JsClient, stream: string): Promise<Json[]> {
  const messages: Json[] = [];
  for (;;) {
    const seq = (messages.at(-1)?.seq ?? 0) + 1;
    const { message, error } = await client.tryApi(`STREAM.MSG.GET.${stream}`, {
      seq,
      next_by_subj: '>',
    });
    if (error?.err_code === 10037) return messages;
    assert.ifError(error);
    messages.push(message);
  }
}

/** Lets every server lead in turn. Resolves with `<sequence> <subject>` of the messages, which are the same on all, times too. */
export async function sameEverywhere(cluster: JsCluster, stream: string): Promise<string[]> {
  const held = [];
  for (const node of cluster.nodes) {
    held.push(await messagesOf(await lead(cluster, stream, node), stream));
    assert.deepEqual(held.at(-1), held[0], `${node.name} beside n1`);
  }
  return held[0]!.map(({ seq, subject }) => `${seq} ${subject}`);
}

export const everyOption = {
  allow_rollup_hdrs: true,
  allow_atomic: true,
  allow_msg_ttl: true,
  max_msgs_per_subject: 3,
  subject_transform: { src: '*.>', dest: 'to.>' },
};

/** Every kind of op, on subjects of this round. Resolves with what is left of it, as `sameEverywhere` tells it. */
export async function everyOp(client: JsClient, stream: string, round: string): Promise<string[]> {
  const on = (key: string): string => `${stream}.${round}.${key}`;
  const put = (key: string, headers = {}, body = key) => client.store(on(key), body, { headers });
  const left: string[] = [];
  const keep = async (key: string, headers = {}, body = key): Promise<number> => {
    const sequence = await put(key, headers, body);
    left.push(`${sequence} to.${round}.${key}`);
    return sequence;
  };
  const first = await keep('id', { 'Nats-Msg-Id': round });
  assert.equal(await put('id', { 'Nats-Msg-Id': round }), first);
  assert.equal(await keep('id', { 'Nats-Expected-Last-Msg-Id': round }), first + 1);
  await keep('large', { 'Nats-TTL': '1h' }, 'compressed '.repeat(3000));
  await put('rolled');
  await keep('rolled', { 'Nats-Rollup': 'sub' });
  await put('limited');
  for (let i = 0; i < 3; i++) await keep('limited');
  await client.api(`STREAM.MSG.DELETE.${stream}`, { seq: await put('deleted') });
  await put('purged');
  const before = await keep('purged');
  const purge = { filter: `to.${round}.purged`, keep: 1 };
  assert.equal((await client.api(`STREAM.PURGE.${stream}`, purge)).purged, 1);
  await keep('purged');
  const batch = (place: number) => ({ 'Nats-Batch-Id': round, 'Nats-Batch-Sequence': place });
  client.publish(on('batch'), 'one', { headers: batch(1) });
  left.push(`${before + 2} to.${round}.batch`);
  await keep('batch', { ...batch(2), 'Nats-Batch-Commit': 1 });
  return left;
}
