/** Streams with a publisher and a pull consumer each, by the official client, with a history of all that they were told. */
import { type JetStreamClient, jetstream } from '@nats-io/jetstream';
import { connect, type NatsConnection } from '@nats-io/transport-node';
import { pause } from '../../patience.ts';
import { ConsumerHistory } from '../../sim/replication/consumer-history.ts';
import { Findings } from '../../sim/replication/findings.ts';
import { idOf, StreamHistory } from '../../sim/replication/stream-history.ts';
import type { ProcessJsCluster } from '../harness/process-js-cluster.ts';
import { addConsumer } from '../steps/peers-world.ts';

const apartMs = 1000;
/** A message of this size counts twice for the balancer. */
const payloadBytes = 2048;

export class BalanceLoad {
  readonly findings = new Findings();
  readonly consumers: readonly ConsumerHistory[];
  /** The messages a second of each stream. */
  readonly rates: number[];
  /** From the first attempt to the acknowledgement. */
  longestWait = { ms: 0, story: '' };
  private readonly connections: NatsConnection[] = [];
  private readonly loops = { writing: [] as Promise<void>[], reading: [] as Promise<void>[] };
  private readonly goesOn = { writing: true, reading: true };

  constructor(streams: number, rate: number) {
    const { findings } = this;
    this.rates = Array(streams).fill(rate);
    this.consumers = this.rates.map(
      (_, i) => new ConsumerHistory('C', new StreamHistory(`S${i}`, findings), findings),
    );
  }

  get acknowledged(): number {
    return this.consumers.reduce((sum, { stream }) => sum + stream.known.size, 0);
  }

  /** The clients keep the default time limits, so a publish that is dropped without a response counts as a long wait. */
  async start(cluster: ProcessJsCluster): Promise<void> {
    const admin = cluster.client();
    for (const { url } of cluster.running) {
      const options = { servers: url, maxReconnectAttempts: -1, ignoreAuthErrorAbort: true };
      this.connections.push(await connect(options));
    }
    for (const [i, history] of this.consumers.entries()) {
      const { name } = history.stream;
      await admin.api(`STREAM.CREATE.${name}`, { name, num_replicas: 3, duplicate_window: 300e9 });
      await addConsumer(admin, name, { durable_name: history.name, ack_wait: 10e9 });
      const js = jetstream(this.connections[i % this.connections.length]!);
      this.loops.writing.push(this.write(js, history.stream, i));
      this.loops.reading.push(this.read(js, history));
    }
    admin.close();
  }

  private async write(js: JetStreamClient, history: StreamHistory, index: number): Promise<void> {
    while (this.goesOn.writing) {
      const burst = Array.from({ length: this.rates[index]! }, () => this.publish(js, history));
      await Promise.all([...burst, pause(apartMs)]);
    }
  }

  private async publish(js: JetStreamClient, history: StreamHistory): Promise<void> {
    const { id, subject } = history.attempt(history.name);
    const beganMs = performance.now();
    const errors = new Set<string>();
    while (this.goesOn.reading) {
      const sentMs = performance.now();
      const ack = await js
        .publish(subject, id.padEnd(payloadBytes), { msgID: id })
        .catch((error: Error) => {
          errors.add(error.message);
          return pause(100);
        });
      const ms = Math.round(performance.now() - beganMs);
      if (ms > this.longestWait.ms) {
        const last = `the last attempt took ${Math.round(performance.now() - sentMs)} ms`;
        const story = [`${subject} until ${new Date().toISOString()}`, ...errors, last].join(', ');
        this.longestWait = { ms, story };
      }
      if (ack) return history.saw(id, ack.seq);
    }
  }

  private async read(js: JetStreamClient, history: ConsumerHistory): Promise<void> {
    // An error promises nothing. If there are only errors, the consumer does not come to its end.
    while (this.goesOn.reading) await this.fetch(js, history).catch(() => pause(200));
  }

  private async fetch(js: JetStreamClient, history: ConsumerHistory): Promise<void> {
    const consumer = await js.consumers.get(history.stream.name, history.name);
    const onDelivered = history.pull();
    for await (const message of await consumer.fetch({ max_messages: 500, expires: 3000 })) {
      onDelivered(idOf(message.string()), message.seq);
      const onConfirmed = history.ack(message.seq);
      message.ackAck().then(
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
    const closed = this.connections.map((one) => one.close());
    await Promise.all([this.end('writing'), this.end('reading'), ...closed]);
  }
}
