/** What the tests about changing peers share. */
import assert from 'node:assert/strict';
import type { JsClient, Json } from '../harness/js-client.ts';
import type { JsCluster, JsNode } from '../harness/js-cluster.ts';

/** `S`, or its consumer `S.C`. */
export const infoSubject = (asset: string): string =>
  `${asset.includes('.') ? 'CONSUMER' : 'STREAM'}.INFO.${asset}`;

export function serversOf({ cluster }: Json): string[] {
  const names: string[] = (cluster.replicas ?? []).map(({ name }: Json) => name);
  return [cluster.leader as string, ...names].sort();
}

/** Waits until it has come to rest on so many servers, or on these. Resolves with its info. */
export async function settled(
  cluster: JsCluster,
  asset: string,
  wanted: number | readonly string[],
): Promise<Json> {
  const client = cluster.client();
  let info: Json;
  const isThere = async (): Promise<boolean> => {
    info = await client.tryApi(infoSubject(asset), '', { timeoutMs: 500 });
    if (!info?.cluster?.leader || info.cluster.desired) return false;
    if (info.cluster.replicas?.some(({ current }: Json) => !current)) return false;
    const servers = serversOf(info);
    return typeof wanted === 'number'
      ? servers.length === wanted
      : servers.join() === wanted.toSorted().join();
  };
  await cluster.until(`${asset} on ${String(wanted)}`, isThere).catch((error: Error) => {
    throw new Error(`${JSON.stringify(info?.cluster ?? info)}\n${error.message}`);
  });
  client.close();
  return info;
}

/** A stream with ten messages, and its consumer `C` that has acknowledged four of them. */
export async function filled(client: JsClient, config: Json): Promise<Json> {
  const { name } = config;
  const info = await client.api(`STREAM.CREATE.${name}`, config);
  await addConsumer(client, name, { durable_name: 'C' });
  for (let count = 0; count < 10; count++) await client.store(name, `m${count}`);
  for (const message of await client.fetch(name, 'C', 4)) assert.ok(await client.ack(message));
  return info;
}

export function addConsumer(client: JsClient, stream: string, config: Json): Promise<Json> {
  const body = { stream_name: stream, config: { ack_policy: 'explicit', ...config } };
  return client.api(`CONSUMER.CREATE.${stream}.${config.durable_name ?? config.name}`, body);
}

/** What `filled` has made is whole, on these servers. */
export async function assertWhole(
  cluster: JsCluster,
  name: string,
  wanted: number | readonly string[],
): Promise<Json> {
  const info = await settled(cluster, name, wanted);
  const consumer = await settled(cluster, `${name}.C`, serversOf(info));
  assert.ok(info.state.messages >= 10, `${info.state.messages} messages`);
  assert.equal(consumer.ack_floor.stream_seq, 4);
  return info;
}

/** Publishes until the function is called, which checks that all that was acknowledged is there. */
export function underLoad(
  cluster: JsCluster,
  stream: string,
  apartMs = 40,
  node?: JsNode,
): () => Promise<void> {
  const client = cluster.client(node);
  const acknowledged = new Map<string, number>();
  let goesOn = true;
  const publishing = (async () => {
    for (let count = 0; goesOn; count++) {
      const answer = await client.ask(stream, `load ${count}`, { timeoutMs: 500 });
      if (answer?.seq) acknowledged.set(`load ${count}`, answer.seq);
      await cluster.sleep(apartMs);
      if (count === 600) return;
    }
  })();
  return async () => {
    goesOn = false;
    await publishing;
    assert.ok(acknowledged.size > 0);
    for (const [text, seq] of acknowledged) {
      const { message } = await client.api(`STREAM.MSG.GET.${stream}`, { seq });
      assert.equal(atob(message.data), text);
    }
  };
}

export async function errorOf(client: JsClient, subject: string, body: Json = ''): Promise<string> {
  const { error } = await client.tryApi(subject, body);
  return `${error?.err_code} ${error?.description}`;
}

/** A document of monitoring, by the system account. */
export async function monitor(
  cluster: JsCluster,
  node: JsNode,
  name: string,
  options: object = {},
): Promise<Json> {
  const client = cluster.client(node, 'SYS');
  const answer = await client.ask(`$SYS.REQ.SERVER.PING.${name}`, {
    ...options,
    server_name: node.name,
  });
  client.close();
  return answer?.data ?? answer?.statsz;
}

/** Each server has its name as a tag, and `odd` or `even`. */
export const tagged = {
  own: (index: number) => `server_tags: [n${index + 1}, ${index % 2 ? 'even' : 'odd'}]`,
};
