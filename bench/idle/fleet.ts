/** Replicated streams with a filtered pull consumer for each device, and the clients that use them. */
import { mapConcurrently } from '../../src/base/concurrently.ts';
import type { JsClient, Received } from '../../test/replication/harness/js-client.ts';
import type { JsCluster } from '../../test/replication/harness/js-cluster.ts';

const clientCount = 16;
const limitMsPerDevice = 10;
export const patiently = { timeoutMs: 120_000 };

export const upTo = (count: number): number[] => [...Array(count).keys()];

export class Fleet {
  readonly devices: number[];
  /** Called with each delivery, which has been acknowledged. */
  onDelivery: (device: number, message: Received) => void = () => {};
  private readonly cluster: JsCluster;
  private readonly perStream: number;
  /** None is connected to the last server, which the bench kills. */
  private readonly clients: JsClient[];
  private readonly request: object;
  private readonly pulling = new Set<number>();

  constructor(cluster: JsCluster, count: number, perStream: number, pulls: object = {}) {
    this.request = { batch: 10_000, ...pulls };
    this.cluster = cluster;
    this.devices = upTo(count);
    this.perStream = perStream;
    this.clients = upTo(clientCount).map((i) => cluster.client(cluster.nodes[i % 2]));
  }

  clientOf(device: number): JsClient {
    return this.clients[device % clientCount]!;
  }

  streamOf(device: number): string {
    return `S${Math.floor(device / this.perStream)}`;
  }

  subjectOf(device: number): string {
    return `${this.streamOf(device)}.${device}`;
  }

  async createStreams(): Promise<void> {
    await mapConcurrently(
      upTo(Math.ceil(this.devices.length / this.perStream)),
      clientCount,
      (i) => {
        const config = { name: `S${i}`, subjects: [`S${i}.*`], num_replicas: 3 };
        return this.clientOf(i).api(`STREAM.CREATE.S${i}`, config, patiently);
      },
    );
  }

  createConsumers(): Promise<void> {
    return this.create('D', (name) => ({ durable_name: name, ack_policy: 'explicit' }));
  }

  /** The consumers that the official clients create for a watch. */
  createWatchers(): Promise<void> {
    const config = { ack_policy: 'none', mem_storage: true, num_replicas: 1 };
    return this.create('W', (name) => ({ ...config, name, inactive_threshold: 3600e9 }));
  }

  private async create(prefix: string, configOf: (name: string) => object): Promise<void> {
    await mapConcurrently(this.devices, clientCount, async (device) => {
      const [stream, name] = [this.streamOf(device), `${prefix}${device}`];
      const config = { ...configOf(name), filter_subject: this.subjectOf(device) };
      const request = { stream_name: stream, config };
      await this.clientOf(device).api(`CONSUMER.CREATE.${stream}.${name}`, request, patiently);
    });
  }

  /** Keeps a pull request waiting from now on. It is repeated after a status. */
  keepPulling(device: number): void {
    if (this.pulling.has(device)) return;
    this.pulling.add(device);
    const client = this.clientOf(device);
    const next = `$JS.API.CONSUMER.MSG.NEXT.${this.streamOf(device)}.D${device}`;
    const pull = (): void => client.publish(next, this.request, {}, `pull.${device}`);
    client.subscribe(`pull.${device}`, (message) => {
      if (message.header.includes('Idle Heartbeat')) return;
      if (message.reply === '') this.cluster.time.after(/503/.test(message.header) ? 250 : 0, pull);
      else {
        client.publish(message.reply);
        this.onDelivery(device, message);
      }
    });
    pull();
  }

  /** Publishes a message for each device, and resolves when all have theirs. */
  async reach(devices: readonly number[], text: string): Promise<void> {
    const { cluster } = this;
    const missing = new Set(devices);
    const limitMs = Math.max(patiently.timeoutMs, devices.length * limitMsPerDevice);
    this.onDelivery = (device, { payload }) => `${payload}` === text && missing.delete(device);
    for (const device of devices) this.keepPulling(device);
    const publish = async (device: number): Promise<unknown> =>
      (await this.clientOf(device).ask(this.subjectOf(device), text, patiently))?.seq;
    await Promise.all(
      devices.map((device) => cluster.until('a publish', () => publish(device), limitMs)),
    );
    await cluster.until('all deliveries', () => missing.size === 0, limitMs);
  }
}
