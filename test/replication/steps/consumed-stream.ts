/** A stream of three replicas with its consumer C, and what tests of consumers do with them. */
import assert from 'node:assert/strict';
import type { JsClient, Json, Received } from '../harness/js-client.ts';
import type { JsCluster, JsNode } from '../harness/js-cluster.ts';

export const seconds = 1e9;

/** `<stream sequence>`, with `x<deliveries>` from the second one on; or the status. */
export function shown({ reply, header }: Received): string {
  if (!reply.startsWith('$JS.ACK.')) return /^NATS\/1\.0 (.*)/.exec(header)?.[1] ?? '';
  const [deliveries, sequence] = reply.split('.').slice(4);
  return deliveries === '1' ? `${sequence}` : `${sequence}x${deliveries}`;
}

export class ConsumedStream<Node extends JsNode> {
  readonly cluster: JsCluster<Node>;
  readonly name: string;
  client: JsClient;

  constructor(cluster: JsCluster<Node>, name: string) {
    this.cluster = cluster;
    this.name = name;
    this.client = cluster.client();
  }

  async create(consumer: object = {}, stream: object = {}): Promise<this> {
    const { name } = this;
    const config = { name, subjects: [`${name}.*`], num_replicas: 3, ...stream };
    await this.client.api(`STREAM.CREATE.${name}`, config);
    await this.configure(consumer);
    return this;
  }

  configure(more: object, consumer = 'C'): Promise<Json> {
    const config = {
      durable_name: consumer,
      ack_policy: 'explicit',
      ack_wait: 600 * seconds,
      ...more,
    };
    return this.client.api(`CONSUMER.CREATE.${this.name}.${consumer}`, {
      stream_name: this.name,
      config,
    });
  }

  /** Goes on with a client of this server. */
  use(node?: Node): void {
    this.client = this.cluster.client(node);
  }

  async store(count: number, token = 'a'): Promise<void> {
    await Promise.all(
      Array.from({ length: count }, () => this.client.store(`${this.name}.${token}`, 'x')),
    );
  }

  fetch(batch: number, expiresMs = 2000, consumer = 'C'): Promise<Received[]> {
    return this.client.fetch(this.name, consumer, batch, expiresMs);
  }

  /** What a pull request gets, now and later. */
  pull(body: object, inbox = `inbox.${this.name}`): Received[] {
    const got = this.client.collect(inbox);
    this.client.publish(`$JS.API.CONSUMER.MSG.NEXT.${this.name}.C`, body, {}, inbox);
    return got;
  }

  async ack(...messages: (Received | undefined)[]): Promise<void> {
    for (const message of messages) assert.ok(await this.client.ack(message!), 'an answered ack');
  }

  info(): Promise<Json> {
    return this.client.api(`CONSUMER.INFO.${this.name}.C`);
  }

  /** Stream sequences of the last delivery and of the floor, then how many are unacknowledged, redelivered, to come. */
  async position(): Promise<number[]> {
    const { delivered, ack_floor, num_ack_pending, num_redelivered, num_pending } =
      await this.info();
    return [
      delivered.stream_seq,
      ack_floor.stream_seq,
      num_ack_pending,
      num_redelivered,
      num_pending,
    ];
  }

  async stored(): Promise<number> {
    return (await this.client.api(`STREAM.INFO.${this.name}`)).state.messages;
  }

  async untilStored(count: number): Promise<void> {
    await this.cluster.until(
      `${count} messages`,
      async () => (await this.stored()) === count,
      10_000,
    );
  }

  /** Of the stream if `consumer` is empty. */
  leader(consumer = 'C'): Promise<Node> {
    return this.cluster.leaderOf(this.name, consumer);
  }

  async leadBy(node: Node, consumer = 'C'): Promise<void> {
    const subject =
      consumer === ''
        ? `STREAM.LEADER.STEPDOWN.${this.name}`
        : `CONSUMER.LEADER.STEPDOWN.${this.name}.${consumer}`;
    await this.cluster.until(`${node.name} to lead`, async () => {
      if ((await this.leader(consumer)) === node) return true;
      await this.client.tryApi(subject, { placement: { preferred: node.name } });
      return false;
    });
    // Its subscriptions take other routes than its answer.
    await this.cluster.sleep(100);
  }

  /** To the next server. */
  async handOver(): Promise<void> {
    const { nodes } = this.cluster;
    const next = nodes[(nodes.indexOf(await this.leader()) + 1) % nodes.length]!;
    // A consumer counts in its own server's replica. One that joined late hears from nats-server only with the next heartbeat.
    await this.cluster.until(`${next.name} to have the stream`, async () => {
      const group = (await this.client.tryApi(`STREAM.INFO.${this.name}`))?.cluster;
      return (
        group?.leader && !group.replicas?.some(({ name, lag }: Json) => name === next.name && lag)
      );
    });
    await this.leadBy(next);
  }
}
