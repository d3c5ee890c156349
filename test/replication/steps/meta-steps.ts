/** Short forms for the tests of the meta layer. */
import type { JsClient, Json } from '../harness/js-client.ts';
import type { JsCluster } from '../harness/js-cluster.ts';

/** Of three replicas, on the subject of its name, unless `config` says otherwise. */
export function addStream(client: JsClient, name: string, config: object = {}): Promise<Json> {
  return client.api(`STREAM.CREATE.${name}`, { name, num_replicas: 3, ...config });
}

export function addConsumer(
  client: JsClient,
  stream: string,
  name: string,
  config: object = {},
): Promise<Json> {
  return client.api(`CONSUMER.CREATE.${stream}.${name}`, {
    stream_name: stream,
    config: { durable_name: name, ack_policy: 'explicit', ...config },
  });
}

/** `err_code` of the answer; 0: success, undefined: no answer. */
export async function codeOf(
  client: JsClient,
  subject: string,
  body: object | '' = '',
): Promise<number | undefined> {
  const answer = await client.tryApi(subject, body);
  return answer && (answer.error?.err_code ?? 0);
}

export interface Backup {
  readonly config: Json;
  readonly state: Json;
  /** The last one is empty. */
  readonly chunks: readonly Buffer[];
}

export async function backUp(
  cluster: JsCluster,
  client: JsClient,
  stream: string,
): Promise<Backup> {
  const chunks: Buffer[] = [];
  const end = client.subscribe('backup', ({ payload, reply }) => {
    chunks.push(Buffer.from(payload));
    if (reply !== '') client.publish(reply);
  });
  const { config, state } = await client.api(`STREAM.SNAPSHOT.${stream}`, {
    deliver_subject: 'backup',
  });
  await cluster.until('the end of the backup', () => chunks.at(-1)?.length === 0);
  end();
  return { config, state, chunks };
}

/** Resolves with the answer to the last chunk. */
export async function restore(
  cluster: JsCluster,
  client: JsClient,
  { config, state, chunks }: Backup,
): Promise<Json> {
  const { deliver_subject } = await client.api(`STREAM.RESTORE.${config.name}`, { config, state });
  let answer = '';
  for (const chunk of chunks) {
    // The answer of a nats-server may be faster than its subscription.
    const { payload } = await cluster.until('somebody who takes the chunk', async () => {
      const taken = await client.request(deliver_subject, chunk, { timeoutMs: 40_000 });
      return taken?.header === '' && taken;
    });
    answer = payload.toString();
  }
  return JSON.parse(answer);
}
