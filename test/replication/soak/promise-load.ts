/** The soak's work on what only tnatsd promises. Its streams, its consumer and its bucket are declared in the servers' files. */
import { JetStreamApiError, type JetStreamClient } from '@nats-io/jetstream';
import { type KV, Kvm } from '@nats-io/kv';
import { headerValue } from '../../../src/deliver/message-header.ts';
import type { SimRandom } from '../../../src/platform/sim/sim-random.ts';
import { checkDeadLetters } from '../../sim/replication/dead-letter-check.ts';
import type { Findings } from '../../sim/replication/findings.ts';
import { OrderHistory } from '../../sim/replication/order-history.ts';
import { ReadHistory } from '../../sim/replication/read-history.ts';
import { StreamHistory } from '../../sim/replication/stream-history.ts';
import type { JsCluster } from '../harness/js-cluster.ts';
import { readAll } from './read-all.ts';

type Repeat = (kind: 'writing' | 'reading', pauseMs: number, work: () => Promise<unknown>) => void;

const declarations = (server: string): string => `{
  streams: [
    { name: DLQ, subjects: ["_DLQ.>"], replicas: 3, description: ${server} }
    { name: JOBS, subjects: ["JOBS.*"], replicas: 3, retention: workqueue, consumers: [
      { name: C, ack_wait: "2s", max_deliver: 4, metadata { "tnatsd.order": subject, "tnatsd.dead_letter": all } }] }]
  buckets: [{ bucket: LOCKS, replicas: 3, metadata { "tnatsd.read_consistency": strong } }] }`;

export class PromiseLoad {
  private readonly random: SimRandom;
  private readonly findings: Findings;
  private readonly jobs: StreamHistory;
  private readonly order: OrderHistory;
  private readonly reads: ReadHistory;
  private readonly acked = new Set<string>();
  private version = '';

  constructor(random: SimRandom, findings: Findings) {
    this.random = random;
    this.findings = findings;
    this.jobs = new StreamHistory('JOBS', findings);
    this.order = new OrderHistory('JOBS', findings);
    this.reads = new ReadHistory('LOCKS', findings);
  }

  get counts(): Record<string, number> {
    return { 'in order': this.order.successors, 'strong reads': this.reads.reads };
  }

  /** Of servers that run. Their files disagree. */
  async declare(cluster: JsCluster): Promise<void> {
    for (const node of cluster.nodes) {
      node.config = node.config.replace(
        'A { jetstream: enabled',
        `A { jetstream ${declarations(node.name)}`,
      );
      await node.reload();
    }
    await cluster.leaderOf('KV_LOCKS');
    await cluster.leaderOf('JOBS', 'C');
    this.version = await versionOf(cluster);
  }

  async startOn(js: JetStreamClient, repeat: Repeat): Promise<void> {
    const kvm = new Kvm(js);
    const ways = await Promise.all(
      [true, false].map((allow_direct) => kvm.open('LOCKS', { allow_direct })),
    );
    repeat('writing', 200, () => Promise.all([0, 1].map(() => this.publish(js))));
    repeat('reading', 10, () => this.work(js));
    repeat('writing', 100, () => this.write(ways[0]!));
    for (const kv of ways) repeat('writing', 40, () => this.read(kv));
  }

  private async publish(js: JetStreamClient): Promise<void> {
    const { id, subject } = this.jobs.attempt(`JOBS.${this.random.below(30)}`);
    this.jobs.saw(id, (await js.publish(subject, id)).seq);
  }

  private async work(js: JetStreamClient): Promise<void> {
    const consumer = await js.consumers.get('JOBS', 'C');
    const onDelivered = this.order.pull();
    for await (const message of await consumer.fetch({ max_messages: 20, expires: 1000 })) {
      const { seq, subject } = message;
      this.jobs.saw(message.string(), seq);
      onDelivered(subject, seq);
      if (seq % 20 === 0 || this.random.chance(0.1)) {
        message.nak(this.random.below(100));
        continue;
      }
      this.order.finish(seq);
      if (seq % 20 === 1) message.term('poison');
      else {
        this.acked.add(message.string());
        message.ack();
      }
    }
  }

  private async write(kv: KV): Promise<void> {
    const key = `k${this.random.below(3)}`;
    const onRead = this.reads.read(key);
    try {
      this.reads.stored(
        key,
        await kv.put(key, 'x', this.random.chance(0.3) ? { previousSeq: 0 } : {}),
      );
    } catch (error) {
      if (!(error instanceof JetStreamApiError) || error.code !== 10_071) throw error;
      onRead(Number(error.message.split(' ').at(-1)));
    }
  }

  private async read(kv: KV): Promise<void> {
    const key = `k${this.random.below(3)}`;
    const onRead = this.reads.read(key);
    onRead((await kv.get(key))?.revision ?? 0);
  }

  /** When nobody writes any more, and workers still run. */
  async judge(cluster: JsCluster): Promise<void> {
    const client = cluster.client();
    const isEmpty = async (): Promise<boolean> =>
      (await client.tryApi('STREAM.INFO.JOBS'))?.state?.messages === 0;
    await cluster.until('an empty JOBS', isEmpty);
    client.close();
    const letters = await readAll(cluster, 'DLQ');
    const givenUp = letters
      .filter(({ header }) => header.includes('Reason: max_deliver'))
      .map(({ header }) => Number(headerValue(Buffer.from(header), 'Dead-Letter-Sequence')));
    this.order.check(new Set(givenUp));
    checkDeadLetters(
      this.findings,
      this.jobs,
      this.acked,
      letters.map(({ payload }) => payload.toString()),
    );
    const version = await versionOf(cluster);
    if (version !== this.version)
      this.findings.add('declared', `DLQ was ${this.version}, and is ${version}`);
  }
}

async function versionOf(cluster: JsCluster): Promise<string> {
  await cluster.leaderOf('DLQ');
  const client = cluster.client();
  const { created, config } = await client.api('STREAM.INFO.DLQ');
  client.close();
  return `${created} ${config.description}`;
}
