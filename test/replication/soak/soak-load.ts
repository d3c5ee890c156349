/** Steady, modest work by the official client, one connection for each server, with a history of all it was told. */
import { JetStreamApiError, type JetStreamClient, jetstream } from '@nats-io/jetstream';
import { Kvm } from '@nats-io/kv';
import { connect, type NatsConnection } from '@nats-io/transport-node';
import type { SimRandom } from '../../../src/platform/sim/sim-random.ts';
import { pause } from '../../patience.ts';
import { ConsumerHistory } from '../../sim/replication/consumer-history.ts';
import { Findings } from '../../sim/replication/findings.ts';
import { idOf, StreamHistory } from '../../sim/replication/stream-history.ts';
import type { ProcessJsCluster } from '../harness/process-js-cluster.ts';
import { ObjectLoad } from './object-load.ts';
import { PromiseLoad } from './promise-load.ts';

const timeout = 2000;
const bucket = 'KEYS';
const wrongLastSequence = 10_071;
/** Its limits and its transform change all the time. The servers say so if its replicas come to differ. */
const changed = { name: 'CHANGED', subjects: ['CHANGED.*'], num_replicas: 3, allow_msg_ttl: true };

/** Only a wrong clock lets messages expire during a soak. */
const shared = { num_replicas: 3, duplicate_window: 600e9, max_age: 12 * 3600e9 };
export const workQueue = { ...shared, name: 'WORK', retention: 'workqueue' };
/** Its consumer wants only the subject NEWS. */
const news = { ...shared, name: 'NEWS', retention: 'interest', subjects: ['NEWS', 'GOSSIP'] };

export class SoakLoad {
  readonly findings = new Findings();
  readonly log = new StreamHistory('LOG', this.findings);
  readonly work = new StreamHistory('WORK', this.findings);
  readonly news = new StreamHistory('NEWS', this.findings);
  readonly keys = new StreamHistory(`KV_${bucket}`, this.findings);
  readonly consumers = [this.log, this.work, this.news].map(
    (stream) => new ConsumerHistory('C', stream, this.findings),
  );
  readonly objects: ObjectLoad;
  /** Undefined where a server is no tnatsd. */
  promises: PromiseLoad | undefined;
  private readonly random: SimRandom;
  private readonly connections: NatsConnection[] = [];
  private readonly loops = { writing: [] as Promise<void>[], reading: [] as Promise<void>[] };
  private readonly goesOn = { writing: true, reading: true };

  constructor(random: SimRandom) {
    this.random = random;
    this.objects = new ObjectLoad(random.fork('objects'), this.findings);
  }

  /** By kind of work: each grows while the cluster serves. */
  get counts(): Record<string, number> {
    return Object.fromEntries([
      ...[this.log, this.work, this.news, this.keys].map(({ name, known }) => [name, known.size]),
      ...this.consumers.map(({ stream, deliveries }) => [`from ${stream.name}`, deliveries]),
      ...Object.entries(this.objects.counts),
      ...Object.entries(this.promises?.counts ?? {}),
    ]);
  }

  async start(cluster: ProcessJsCluster): Promise<void> {
    const admin = cluster.client();
    for (const stream of [{ ...shared, name: 'LOG' }, workQueue, news]) {
      const { name } = stream;
      const config = {
        durable_name: 'C',
        ack_policy: 'explicit',
        ack_wait: 3e9,
        filter_subject: name,
      };
      await admin.api(`STREAM.CREATE.${name}`, stream);
      await admin.api(`CONSUMER.CREATE.${name}.C`, { stream_name: name, config });
    }
    await admin.api('STREAM.CREATE.CHANGED', changed);
    admin.close();
    if (cluster.nodes.every(({ kind }) => kind === 'tnatsd'))
      this.promises = new PromiseLoad(this.random.fork('promises'), this.findings);
    await this.promises?.declare(cluster);
    for (const { url } of cluster.nodes) await this.startOn(url);
  }

  private async startOn(servers: string): Promise<void> {
    const faithful = {
      maxReconnectAttempts: -1,
      reconnectTimeWait: 250,
      ignoreClusterUpdates: true,
    };
    // A login times out while its server is paused.
    const connection = await connect({ servers, ...faithful, ignoreAuthErrorAbort: true });
    this.connections.push(connection);
    const js = jetstream(connection, { timeout });
    const useObjects = await this.objects.workOf(jetstream(connection));
    const kv = await new Kvm(js).create(bucket, { replicas: 3, history: 3 });
    this.repeat('writing', 60, () => Promise.all([0, 1, 2].map(() => this.publish(js, this.log))));
    this.repeat('writing', 60, () => this.publish(js, this.work));
    this.repeat('writing', 80, () => this.publish(js, this.news));
    this.repeat('writing', 80, () => js.publish('GOSSIP', 'x'));
    // More at once than an append entry takes.
    this.repeat('writing', 5000, () =>
      Promise.all(Array.from({ length: 8 }, () => this.publish(js, this.work, 300_000))),
    );
    this.repeat('writing', 40, () => this.compareAndSet(kv));
    this.repeat('writing', 40, () =>
      js.publish(
        `CHANGED.${this.random.below(8)}`,
        'x',
        this.random.chance(0.2) ? { ttl: '3s' } : {},
      ),
    );
    this.repeat('writing', 300, useObjects);
    this.repeat('writing', 3000, () => this.change(connection));
    for (const history of this.consumers)
      this.repeat('reading', 20, () => this.consume(js, history));
    await this.promises?.startOn(js, (...loop) => this.repeat(...loop));
  }

  private repeat(kind: 'writing' | 'reading', pauseMs: number, work: () => Promise<unknown>): void {
    const loop = async (): Promise<void> => {
      while (this.goesOn[kind]) {
        // An error promises nothing. If there are only errors, `counts` show it.
        await work().catch(() => pause(200));
        await pause(this.random.below(2 * pauseMs));
      }
    };
    this.loops[kind].push(loop());
  }

  private async publish(js: JetStreamClient, history: StreamHistory, sizeMax = 600): Promise<void> {
    const { id, subject } = history.attempt(history.name);
    const payload = id.padEnd(this.random.below(sizeMax));
    const send = () => js.publish(subject, payload, { msgID: id });
    // A work queue forgets the ids of what is gone when it is restarted.
    const { seq } = await (history === this.log ? send().catch(send).catch(send) : send());
    history.saw(id, seq);
  }

  private async compareAndSet(kv: Awaited<ReturnType<Kvm['create']>>): Promise<void> {
    const { keys } = this;
    const key = `k${this.random.below(4)}`;
    const entry = await kv.get(key);
    if (entry !== null) keys.saw(entry.string(), entry.revision);
    const previousSeq = entry?.revision ?? 0;
    const attempt = keys.attempt(`$KV.${bucket}.${key}`, previousSeq);
    try {
      keys.saw(attempt.id, await kv.put(key, attempt.id, { previousSeq }));
    } catch (error) {
      if (!(error instanceof JetStreamApiError) || error.code !== wrongLastSequence) throw error;
      keys.refused(attempt, Number(error.message.split(' ').at(-1)));
    }
  }

  private async change(connection: NatsConnection): Promise<void> {
    const { random } = this;
    const config = {
      ...changed,
      max_msgs: random.pick([10, 300, 5000]),
      max_msgs_per_subject: random.pick([-1, 20]),
      max_age: random.pick([0, 5e9]),
      duplicate_window: 1e9,
      subject_transform: { dest: `to${random.below(2)}.>` },
    };
    await connection.request('$JS.API.STREAM.UPDATE.CHANGED', JSON.stringify(config), { timeout });
  }

  private async consume(js: JetStreamClient, history: ConsumerHistory): Promise<void> {
    const consumer = await js.consumers.get(history.stream.name, history.name);
    const onDelivered = history.pull();
    for await (const message of await consumer.fetch({ max_messages: 50, expires: 1000 })) {
      onDelivered(idOf(message.string()), message.seq);
      if (this.random.chance(0.02)) continue;
      const onConfirmed = history.ack(message.seq);
      message.ackAck({ timeout }).then(
        (isConfirmed) => isConfirmed && onConfirmed(),
        () => {},
      );
    }
  }

  async end(kind: 'writing' | 'reading'): Promise<void> {
    this.goesOn[kind] = false;
    await Promise.all(this.loops[kind]);
  }

  async close(): Promise<void> {
    await Promise.all([
      this.end('writing'),
      this.end('reading'),
      ...this.connections.map((one) => one.close()),
    ]);
  }
}
