/** Order per key, dead letters and strong reads from outside: server processes, and processes of the Go and JavaScript clients. */
import assert from 'node:assert/strict';
import { before, describe, test } from 'node:test';
import { firstSeed } from '../../../src/base/test-support/seeds.ts';
import { headerValue } from '../../../src/deliver/message-header.ts';
import { SimRandom } from '../../../src/platform/sim/sim-random.ts';
import type { JsClient, Received } from '../../replication/harness/js-client.ts';
import { ProcessJsCluster } from '../../replication/harness/process-js-cluster.ts';
import { proxyPartitions } from '../../replication/soak/proxies.ts';
import { readAll } from '../../replication/soak/read-all.ts';
import { Findings } from '../../sim/replication/findings.ts';
import { OrderHistory } from '../../sim/replication/order-history.ts';
import { buildGoClient, Clients, type Language } from './clients.ts';

const three = ['tnatsd', 'tnatsd', 'tnatsd'] as const;
const slowly = { timeoutMs: 60_000 };
const random = new SimRandom(firstSeed);

let messages = 0;

/** A route of the account may come later than the others. Resolves with the sequence. */
function store(
  cluster: ProcessJsCluster,
  client: JsClient,
  subject: string,
  payload: string,
): Promise<number> {
  const options = { ...slowly, headers: { 'Nats-Msg-Id': ++messages } };
  return cluster.until(subject, async () => (await client.ask(subject, payload, options))?.seq);
}

/** Four messages for each of 1,000 keys, close together. Returns by sequence what workers do with each: ack, nak or term. */
async function publishJobs(cluster: ProcessJsCluster): Promise<Map<number, string>> {
  const client = cluster.client();
  const metadata = { 'tnatsd.order': 'subject', 'tnatsd.dead_letter': 'all' };
  const config = {
    durable_name: 'work',
    ack_policy: 'explicit',
    ack_wait: 2e9,
    max_deliver: 12,
    metadata,
  };
  await client.api(
    'STREAM.CREATE.DLQ',
    { name: 'DLQ', subjects: ['_DLQ.>'], num_replicas: 3, duplicate_window: 3600e9 },
    slowly,
  );
  await client.api(
    'STREAM.CREATE.JOBS',
    { name: 'JOBS', subjects: ['jobs.*'], num_replicas: 3, retention: 'workqueue' },
    slowly,
  );
  await client.api('CONSUMER.CREATE.JOBS.work', { stream_name: 'JOBS', config }, slowly);
  await cluster.leaderOf('JOBS');
  const kinds = new Map<number, string>();
  for (let first = 0; first < 1000; first += 100) {
    const stored = Array.from({ length: 400 }, async (_, n) => {
      const kind = random.chance(0.02) ? random.pick(['nak', 'term']) : 'ack';
      const subject = `jobs.${first + 5 * Math.floor(n / 20) + (n % 5)}`;
      kinds.set(await store(cluster, client, subject, kind), kind);
    });
    await Promise.all(stored);
  }
  client.close();
  return kinds;
}

function orderOf(lines: readonly string[][], findings: Findings): OrderHistory {
  const order = new OrderHistory('JOBS', findings);
  const pulls = new Map<string, (key: string, sequence: number) => void>();
  for (const [event, worker = '', sequence, key = ''] of lines) {
    if (event === 'pull') pulls.set(worker, order.pull());
    else if (event === 'got') pulls.get(worker)!(key, Number(sequence));
    else order.finish(Number(sequence));
  }
  return order;
}

const sequenceOf = ({ header }: Received): number =>
  Number(headerValue(Buffer.from(header), 'Dead-Letter-Sequence'));

/** A write without a response has happened if the bucket has its value, at any time after it was sent. */
function operationsOf(lines: readonly string[][], bucket: string, stored: ReadonlySet<string>) {
  const returns = new Map(
    lines.flatMap(([event, id, result], at) => (event === 'return' ? [[id, { result, at }]] : [])),
  );
  return lines.flatMap(([event, id = '', of, kind, key, expected], at) => {
    const returned =
      returns.get(id) ?? (stored.has(id) ? { result: id, at: lines.length } : undefined);
    if (event !== 'call' || of !== bucket || returned === undefined) return [];
    return { id, kind, key, expected, result: returned.result, call: at, return: returned.at };
  });
}

describe('with the official clients', { concurrency: 2 }, () => {
  before(buildGoClient);

  test('eight workers keep the order of 1,000 keys while workers and leaders are killed, and lose no poisoned message', async (t) => {
    const cluster = await ProcessJsCluster.start(t, three);
    const kinds = await publishJobs(cluster);
    const clients = new Clients(t);
    const hire = (language: Language) =>
      clients.start(language, 'work', [cluster.nodes.map(({ url }) => url).join()]);
    for (let i = 0; i < 8; i++) hire(i % 2 === 0 ? 'go' : 'js');
    const ackedBy = (language: string) =>
      clients.lines.filter(([event, name]) => event === 'ack' && name?.startsWith(language));
    for (let step = 1; step <= 8; step++) {
      await cluster.until(
        `step ${step} of the work`,
        () => ackedBy('').length > 350 * step,
        120_000,
      );
      const [oldest = ''] = clients.running.keys();
      await clients.kill(oldest);
      hire(oldest.startsWith('go') ? 'go' : 'js');
      const group = { 1: ['JOBS', 'work'], 3: ['DLQ', ''], 5: ['JOBS', ''], 7: ['JOBS', 'work'] }[
        step
      ];
      if (group === undefined) continue;
      const admin = cluster.client();
      const info = group[1] === '' ? `STREAM.INFO.${group[0]}` : 'CONSUMER.INFO.JOBS.work';
      const leader = cluster.node(
        await cluster.until('a leader', async () => (await admin.tryApi(info))?.cluster?.leader),
      );
      admin.close();
      await leader.kill();
      await leader.start();
    }
    const client = cluster.client();
    const isEmpty = async () => (await client.tryApi('STREAM.INFO.JOBS'))?.state?.messages === 0;
    await cluster.until('an empty work queue', isEmpty, 180_000);
    await clients.killAll();
    const letters = await readAll(cluster, 'DLQ');
    const findings = new Findings();
    const order = orderOf(clients.lines, findings);
    order.check(
      new Set(
        letters.filter(({ header }) => header.includes('Reason: max_deliver')).map(sequenceOf),
      ),
    );
    assert.deepEqual(findings.problems, []);
    assert.equal(order.successors, 3000);
    const acked = new Set(ackedBy('').map(([, , sequence]) => Number(sequence)));
    const copies = new Map(
      letters.map((letter) => [sequenceOf(letter), letter.payload.toString()]),
    );
    for (const [sequence, kind] of kinds)
      assert.ok(
        kind === 'ack' ? acked.has(sequence) : copies.get(sequence) === kind,
        `${sequence} ${kind}`,
      );
    assert.ok(ackedBy('go').length > 0 && ackedBy('js').length > 0 && copies.size > 30);
    t.diagnostic(
      `${ackedBy('go').length} acks by Go, ${ackedBy('js').length} by JavaScript, ${letters.length} dead letters`,
    );
    client.close();
  });

  test('put, update and get are linearizable while leaders are cut off, paused and killed, and are not without the key', async (t) => {
    const cluster = await ProcessJsCluster.prepare(t, three);
    const partitions = await proxyPartitions(t, cluster.nodes);
    await cluster.startAll();
    await cluster.ready();
    const admin = cluster.client();
    for (const [bucket, value] of [
      ['STRONG', 'strong'],
      ['PLAIN', 'default'],
    ]) {
      // It keeps every value, which tells what became of writes without a response.
      const config = {
        subjects: [`$KV.${bucket}.>`],
        max_msgs_per_subject: 1e6,
        allow_direct: true,
        num_replicas: 3,
      };
      const name = `KV_${bucket}`;
      await admin.api(
        `STREAM.CREATE.${name}`,
        { name, ...config, metadata: { 'tnatsd.read_consistency': value } },
        slowly,
      );
      await cluster.leaderOf(name);
      for (const key of ['k0', 'k1', 'k2'])
        await store(cluster, admin, `$KV.${bucket}.${key}`, 'first');
    }
    admin.close();
    const clients = new Clients(t);
    for (const language of ['go', 'js'] as const)
      clients.start(
        language,
        'use',
        cluster.nodes.map(({ url }) => url),
      );
    const moreWrites = async (): Promise<void> => {
      const from = clients.lines.length;
      const writes = (bucket: string): number =>
        clients.lines
          .slice(from)
          .filter(
            ([event, id, value]) => event === 'return' && id === value && id?.includes(bucket),
          ).length;
      await cluster.until('writes', () => writes('STRONG') >= 20 && writes('PLAIN') >= 20, 180_000);
    };
    for (const fault of ['cut off', 'pause', 'kill'] as const) {
      await moreWrites();
      const leader = await cluster.leaderOf('KV_STRONG');
      if (fault !== 'cut off') await leader[fault]();
      for (const other of fault === 'cut off' ? cluster.others(leader) : []) {
        partitions.block(leader, other);
        partitions.block(other, leader);
      }
      await moreWrites();
      partitions.heal();
      leader.resume();
      await cluster.startAll();
    }
    await moreWrites();
    await clients.killAll();
    for (const [bucket, verdict] of [
      ['STRONG', 'Ok'],
      ['PLAIN', 'Illegal'],
    ] as const) {
      const stored = new Set(
        (await readAll(cluster, `KV_${bucket}`)).map(({ payload }) => payload.toString()),
      );
      const operations = operationsOf(clients.lines, bucket, stored);
      const kinds = new Set(
        operations.map(
          ({ id, kind, result }) => `${id.slice(0, 2)} ${kind} ${result === 'refused'}`,
        ),
      );
      assert.equal(kinds.size, 8, [...kinds].join());
      assert.equal(clients.linearizability(operations), verdict, bucket);
      t.diagnostic(`${bucket}: ${operations.length} operations, ${verdict}`);
    }
  });
});
