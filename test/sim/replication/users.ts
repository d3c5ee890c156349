/** What the clients of a simulated cluster do, each time through any server, and write into the histories. */
import type { SimRandom } from '../../../src/platform/sim/sim-random.ts';
import type { JsClient, Json } from '../../replication/harness/js-client.ts';
import type { SimJsCluster } from '../../replication/harness/sim-js-cluster.ts';
import type { SimJsNode } from '../../replication/harness/sim-js-node.ts';
import { ConsumerHistory } from './consumer-history.ts';
import type { Findings } from './findings.ts';
import { withOffload } from './offloading.ts';
import { copiesOf, messagesOf } from './replicas.ts';
import { type Attempt, type Held, idOf, StreamHistory } from './stream-history.ts';

const ackWaitMs = 1500;
const triesMax = 3;

export class Users {
  readonly cluster: SimJsCluster;
  readonly random: SimRandom;
  readonly findings: Findings;
  /** Configurations as they were made, by name. */
  readonly streams = new Map<string, Json>();
  readonly consumers: ConsumerHistory[] = [];
  acknowledged = 0;
  /** Called in the moment in which a client is promised something. */
  onPromise: (() => void) | undefined;
  /** Called in the moment in which `consume` has got messages. */
  onDelivery: (() => void) | undefined;
  /** Of all streams. */
  readonly defaults: object;
  /** Streams are offloaded if they can be, and most messages are large enough for a stub. */
  offloads = false;
  private readonly clients = new Map<SimJsNode, JsClient>();

  constructor(cluster: SimJsCluster, findings: Findings, defaults: object) {
    this.cluster = cluster;
    this.findings = findings;
    this.defaults = defaults;
    this.random = cluster.platform.random.fork('users');
  }

  /** A server that gets no requests for now. */
  avoided: object | undefined;

  /** Of a server that may well be paused, or cut off. */
  get client(): JsClient {
    const { nodes } = this.cluster;
    const up = nodes.filter((one) => one.isUp && one !== this.avoided);
    const node = this.random.pick(up.length > 0 ? up : nodes);
    if (this.clients.get(node)?.isClosed !== false)
      this.clients.set(node, this.cluster.client(node));
    return this.clients.get(node)!;
  }

  async times(most: number, work: () => Promise<unknown>): Promise<void> {
    await Promise.all(Array.from({ length: this.random.between(1, most) }, work));
  }

  async createStream(name: string, more: Json = {}): Promise<StreamHistory> {
    const own = more.mirror ? {} : { subjects: [`${name}.*`], duplicate_window: 3600e9 };
    const plain = { name, ...own, ...this.defaults, ...more };
    const config = this.offloads ? withOffload(plain) : plain;
    await this.client.api(`STREAM.CREATE.${name}`, config);
    this.streams.set(name, config);
    return new StreamHistory(name, this.findings);
  }

  async createConsumer(stream: StreamHistory): Promise<ConsumerHistory> {
    const name = `C${this.consumers.length + 1}`;
    const config = { durable_name: name, ack_policy: 'explicit', ack_wait: ackWaitMs * 1e6 };
    await this.client.api(`CONSUMER.CREATE.${stream.name}.${name}`, {
      stream_name: stream.name,
      config,
    });
    const history = new ConsumerHistory(name, stream, this.findings);
    this.consumers.push(history);
    return history;
  }

  subjectOf({ name }: StreamHistory): string {
    return `${name}.${this.random.below(4)}`;
  }

  /** Resolves with the answer. */
  async send(
    history: StreamHistory,
    { id, subject }: Attempt,
    { headers = {}, size = 0, client = this.client } = {},
  ): Promise<Json> {
    const padded = this.offloads && !id.endsWith('7') ? Math.max(size, 200) : size;
    const answer = await client.ask(subject, id.padEnd(padded), { headers, timeoutMs: 3000 });
    if (answer === undefined || answer.error !== undefined) return answer;
    history.saw(id, answer.seq);
    this.acknowledged++;
    this.onPromise?.();
    return answer;
  }

  publish(history: StreamHistory, size = 0): Promise<Json> {
    return this.send(history, history.attempt(this.subjectOf(history)), { size });
  }

  /** With an id, and again: when no answer comes, and now and then for no reason. */
  async publishOnce(history: StreamHistory): Promise<void> {
    const attempt = history.attempt(this.subjectOf(history));
    for (let tries = 0; tries < triesMax; tries++) {
      await this.send(history, attempt, { headers: { 'Nats-Msg-Id': attempt.id } });
      if (attempt.sequence > 0 && this.random.chance(0.7)) return;
      await this.cluster.sleep(this.random.below(2000));
    }
  }

  async publishBatch(history: StreamHistory): Promise<void> {
    const { client, random } = this;
    const batch = history.batch(
      Array.from({ length: random.between(2, 5) }, () => this.subjectOf(history)),
    );
    for (const [i, attempt] of batch.entries()) {
      const headers = { 'Nats-Batch-Id': batch[0]!.id, 'Nats-Batch-Sequence': i + 1 };
      if (attempt !== batch.at(-1)) client.publish(attempt.subject, attempt.id, { headers });
      else
        await this.send(history, attempt, {
          client,
          headers: { ...headers, 'Nats-Batch-Commit': 1 },
        });
    }
  }

  /** `careless`: the chance that a message is not acknowledged. */
  async consume(history: ConsumerHistory, batch: number, careless: number): Promise<void> {
    const { client, random } = this;
    const onDelivered = history.pull();
    const messages = await client.fetch(history.stream.name, history.name, batch, 100);
    if (messages.length > 0) this.onDelivery?.();
    const acks = messages.map(async (message) => {
      const sequence = Number(message.reply.split('.').at(-4));
      onDelivered(idOf(message.payload.toString()), sequence);
      if (random.chance(careless))
        return client.publish(message.reply, random.pick(['-NAK', '+WPI']));
      const onConfirmed = history.ack(sequence);
      if (random.chance(careless)) return client.publish(message.reply, '+ACK');
      if (!(await client.ack(message, { timeoutMs: 3000 }))) return;
      onConfirmed();
      this.onPromise?.();
    });
    await Promise.all(acks);
  }

  /** Takes what is left. Resolves with what the consumer still holds back, if anything. */
  async drain(history: ConsumerHistory): Promise<string | undefined> {
    await this.consume(history, 500, 0);
    const name = `${history.stream.name}.${history.name}`;
    const info = await this.client.tryApi(`CONSUMER.INFO.${name}`);
    const { num_pending, num_ack_pending, error } = info ?? {};
    if (num_pending === 0 && num_ack_pending === 0) return undefined;
    return `${name} does not come to its end: ${JSON.stringify({ num_pending, num_ack_pending, error })}`;
  }

  /** What the leader has. */
  async held(name: string): Promise<Held[]> {
    const { cluster } = this;
    const leader = await cluster.until(`a leader of ${name}`, () =>
      copiesOf(cluster, name).find(({ stream }) => stream.leads),
    );
    return cluster.time.drive(messagesOf(leader.stream));
  }
}
