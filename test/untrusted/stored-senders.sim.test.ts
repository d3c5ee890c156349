/** A member without `sender_header` has led a replicated bucket, and one of its clients has forged a sender. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { findingsOf } from '../dashboard/sim-findings.ts';
import { SimJsCluster } from '../replication/harness/sim-js-cluster.ts';
import type { SimJsNode } from '../replication/harness/sim-js-node.ts';
import { dialPort } from '../security/internal-subjects/sim-hub.ts';

const option = 'sender_header: ["$KV.>"]';
const httpPort = 8080;

async function lead(cluster: SimJsCluster, node: SimJsNode): Promise<void> {
  const placement = { preferred: node.name };
  await cluster.until(`${node.name} leads`, async () => {
    if ((await cluster.leaderOf('KV_b')) === node) return true;
    await cluster.client().tryApi('STREAM.LEADER.STEPDOWN.KV_b', { placement });
    return false;
  });
}

/** The header of the key as a direct get, a consumer and HTTP show it. */
async function headersOf(cluster: SimJsCluster, node: SimJsNode, key: string): Promise<string[]> {
  const client = cluster.client(node);
  const subject = `$KV.b.${key}`;
  const direct = await client.request(`$JS.API.DIRECT.GET.KV_b.${subject}`);
  const config = { filter_subject: subject, ack_policy: 'none', num_replicas: 1 };
  const { name } = await client.api('CONSUMER.CREATE.KV_b', { stream_name: 'KV_b', config });
  const [pulled] = await client.fetch('KV_b', name);
  let http = '';
  const onBytes = (bytes: Buffer): void => void (http += bytes.latin1Slice());
  const request = `GET /v1/kv/b/${key} HTTP/1.1\r\nHost: localhost\r\nAuthorization: Basic ${btoa('a:a')}\r\n\r\n`;
  dialPort(cluster, node, httpPort)({ onBytes, onClose() {} }).write(Buffer.from(request));
  await cluster.until('the HTTP response', () => http.includes('\r\n\r\n'));
  const headers = [direct!.header, pulled!.header, http];
  for (const header of headers) assert.match(header, /Kept: yes/);
  return headers.map((header) => /Sender-User: (.*)/.exec(header)?.[1] ?? 'nobody');
}

test('stored messages name no sender while a member of JetStream does not check senders', async () => {
  const httpApi = `http_api { port: ${httpPort}, no_tls: true }`;
  const cluster = await SimJsCluster.start({ own: (i) => (i < 2 ? `${option}\n${httpApi}` : '') });
  const [checking, , careless] = cluster.nodes as [SimJsNode, SimJsNode, SimJsNode];
  const causes = async (): Promise<string[]> => {
    const { findings } = await findingsOf(cluster, checking);
    const found = findings.filter(({ kind }) => kind === 'senders_unchecked');
    return found
      .map(({ cause }) => /server (\w+) .* on (\w+),/.exec(cause)!.slice(1).join())
      .sort();
  };
  const config = { name: 'KV_b', subjects: ['$KV.b.>'], num_replicas: 3, allow_direct: true };
  await cluster.client().api('STREAM.CREATE.KV_b', config);
  const headers = { 'Sender-User': 'admin', Kept: 'yes' };
  await lead(cluster, careless);
  await cluster.client(careless).store('$KV.b.forged', 'v', { headers });
  const nobody = ['nobody', 'nobody', 'nobody'];
  assert.deepEqual(await headersOf(cluster, checking, 'forged'), nobody);
  assert.deepEqual(await causes(), ['n1,n3', 'n2,n3']);

  await lead(cluster, checking);
  assert.deepEqual(await headersOf(cluster, checking, 'forged'), nobody);
  await careless.stop();
  await cluster.metaLeader();
  await cluster.sleep(15_000);
  assert.deepEqual(await headersOf(cluster, checking, 'forged'), nobody, 'while it is down');

  careless.config += option;
  await careless.start();
  await cluster.ready();
  await cluster.sleep(15_000);
  await cluster.client(careless).store('$KV.b.honest', 'v', { headers });
  assert.deepEqual(await headersOf(cluster, checking, 'honest'), ['a', 'a', 'a']);
  assert.deepEqual(await causes(), []);
});

test('a schedule that such a member has stored is republished without its sender', async () => {
  const cluster = await SimJsCluster.start({ own: (i) => (i < 2 ? option : '') });
  const [checking, , careless] = cluster.nodes as [SimJsNode, SimJsNode, SimJsNode];
  await cluster.client().api('STREAM.CREATE.KV_b', {
    name: 'KV_b',
    subjects: ['$KV.b.>'],
    num_replicas: 3,
    allow_msg_schedules: true,
    republish: { src: '$KV.b.due', dest: 'copies' },
  });
  await lead(cluster, careless);
  const schedule = { 'Nats-Schedule': '@every 1m', 'Nats-Schedule-Target': '$KV.b.due' };
  const headers = { 'Sender-User': 'admin', Kept: 'yes', ...schedule };
  await cluster.client(careless).store('$KV.b.schedule', 'v', { headers });
  await lead(cluster, checking);
  const copies = cluster.client(checking).collect('copies');
  await cluster.sleep(90_000);
  assert.match(copies[0]!.header, /Kept: yes/);
  assert.doesNotMatch(copies[0]!.header, /Sender-User/);
});
