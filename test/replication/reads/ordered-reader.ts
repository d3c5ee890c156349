/**
 * A watch or an ordered consumer as nats.js 3.5 runs it. It starts again after a wrong consumer sequence in a message or a
 * heartbeat, and after a minute of silence. It keeps its start time when it does.
 */
import type { Timer } from '../../../src/platform/clock.ts';
import type { JsClient, Json, Received } from '../harness/js-client.ts';
import type { JsCluster, JsNode } from '../harness/js-cluster.ts';

export interface ReaderOptions {
  readonly stream: string;
  readonly id: string;
  readonly mode: 'push' | 'pull';
  readonly config?: Json;
}

const heartbeatMs = 30_000;
const batch = 20;
const retryMs = 250;

export class OrderedReader {
  /** The stream sequences that it has passed on to its application. */
  readonly sequences: number[] = [];
  /** How often it has started again, and how often that was because of silence. */
  restarts = 0;
  silences = 0;
  node!: JsNode;
  /** The response to its last creation. */
  info: Json;
  private client!: JsClient;
  private readonly cluster: JsCluster;
  private readonly options: ReaderOptions;
  private serial = 0;
  private delivered = 0;
  private asked = 0;
  private unsubscribe: (() => void) | undefined;
  private silence: Timer | undefined;
  private isClosed = false;
  private deafClient: JsClient | undefined;

  private constructor(cluster: JsCluster, options: ReaderOptions) {
    this.cluster = cluster;
    this.options = options;
  }

  static async start(cluster: JsCluster, node: JsNode, options: ReaderOptions) {
    const reader = new OrderedReader(cluster, options);
    reader.connect(node);
    await reader.create();
    return reader;
  }

  get name(): string {
    return `${this.options.id}_${this.serial}`;
  }

  get last(): number {
    return this.sequences.at(-1) ?? 0;
  }

  get isConnected(): boolean {
    return !this.client.isClosed;
  }

  private get inbox(): string {
    return `inbox.${this.name}`;
  }

  private connect(node: JsNode): void {
    this.node = node;
    this.client = this.cluster.client(node);
  }

  /** Its connection loses all that follows. */
  goDeaf(): void {
    this.deafClient = this.client;
  }

  /** Unless `closes`, its former server does not notice that it has left. */
  async reconnect(node: JsNode, closes = true): Promise<void> {
    if (closes) this.client.close();
    this.connect(node);
    if (this.info === undefined) return this.create();
    this.listen();
    if (this.options.mode === 'push') return;
    const { name } = this;
    const info = await this.client.tryApi(`CONSUMER.INFO.${this.options.stream}.${name}`);
    if (name !== this.name || info === undefined) return;
    if (info.error?.err_code === 10014) return this.restart();
    this.asked = 0;
    this.pull();
  }

  close(): void {
    this.isClosed = true;
    this.silence?.clear();
    this.client.close();
  }

  private listen(): void {
    const { inbox, client } = this;
    this.unsubscribe = this.client.subscribe(inbox, (message) => {
      if (inbox === this.inbox && client !== this.deafClient) this.process(message);
    });
    this.expectMore();
  }

  private expectMore(): void {
    this.silence?.clear();
    this.silence = this.cluster.time.after(2 * heartbeatMs, () => {
      this.silences++;
      this.restart();
    });
  }

  private restart(): void {
    this.restarts++;
    this.client.publish(`$JS.API.CONSUMER.DELETE.${this.options.stream}.${this.name}`);
    void this.create();
  }

  private async create(): Promise<void> {
    const { stream, mode, config: given } = this.options;
    if (this.isClosed) return;
    this.unsubscribe?.();
    const serial = ++this.serial;
    [this.delivered, this.asked, this.info] = [0, 0, undefined];
    this.listen();
    const push = { deliver_subject: this.inbox, flow_control: true };
    const config = {
      ack_policy: 'none',
      max_deliver: 1,
      num_replicas: 1,
      inactive_threshold: 300e9,
      ...(mode === 'push' ? { ...push, idle_heartbeat: heartbeatMs * 1e6 } : { mem_storage: true }),
      ...given,
      ...(serial > 1 && { deliver_policy: 'by_start_sequence', opt_start_seq: this.last + 1 }),
    };
    const subject = `CONSUMER.CREATE.${stream}.${this.name}`;
    const info = await this.client.tryApi(subject, { stream_name: stream, config });
    if (serial !== this.serial) return;
    if (info?.name === undefined) {
      this.cluster.time.after(retryMs, () => serial === this.serial && this.restart());
      return;
    }
    this.info = info;
    this.pull(true);
  }

  private pull(isForced = false): void {
    if (this.options.mode === 'push' || (this.asked > batch / 2 && !isForced)) return;
    const request = { batch: batch - this.asked, expires: 30e9, idle_heartbeat: 15e9 };
    this.asked = batch;
    const subject = `$JS.API.CONSUMER.MSG.NEXT.${this.options.stream}.${this.name}`;
    this.client.publish(subject, request, {}, this.inbox);
  }

  private process({ reply, header }: Received): void {
    this.expectMore();
    if (reply.startsWith('$JS.ACK.')) {
      const [sequence = 0, delivery] = reply.split('.').slice(-4).map(Number);
      if (delivery !== ++this.delivered) {
        this.restart();
        return;
      }
      this.sequences.push(sequence);
      this.asked = Math.max(0, this.asked - 1);
      this.pull();
    } else if (reply !== '') this.client.publish(reply);
    else if (header.startsWith('NATS/1.0 100')) {
      if (!header.includes(`Nats-Last-Consumer: ${this.delivered}\r`)) this.restart();
    } else if (/^NATS\/1.0 40[89]/.test(header)) {
      this.asked -= Number(/Nats-Pending-Messages: (\d+)/.exec(header)?.[1] ?? 0);
      if (header.startsWith('NATS/1.0 408')) this.pull();
    }
  }
}
