/** An operator of simulated servers, who reads a finding, follows its advice, and checks the result. */
import assert from 'node:assert/strict';
import type { Finding, FindingKind } from '../../src/monitor/findings/finding.ts';
import { findingsOf } from '../dashboard/sim-findings.ts';
import type { JsClient, Json } from '../replication/harness/js-client.ts';
import { SimJsCluster, type SimJsClusterOptions } from '../replication/harness/sim-js-cluster.ts';
import type { SimJsNode } from '../replication/harness/sim-js-node.ts';
import { addStream } from '../replication/steps/meta-steps.ts';

const lookEveryMs = 4000;
/** Some findings need two looks that are ten seconds apart, so one look without them proves nothing. */
const settleMs = 11_000;

export const messages = (last: number, first = 1): string[] =>
  Array.from({ length: last - first + 1 }, (_, at) => `message ${first + at}`);

export class Operator {
  readonly cluster: SimJsCluster;
  private kept: JsClient | undefined;

  constructor(cluster: SimJsCluster) {
    this.cluster = cluster;
  }

  static async ofServer(options?: SimJsClusterOptions): Promise<Operator> {
    return new Operator(await SimJsCluster.alone(options));
  }

  /** Each server has its name as a tag. */
  static async ofCluster(options?: SimJsClusterOptions): Promise<Operator> {
    const own = (index: number): string => `server_tags: [n${index + 1}]`;
    return new Operator(await SimJsCluster.start({ own, ...options }));
  }

  get client(): JsClient {
    if (this.kept?.isClosed !== false) this.kept = this.cluster.client();
    return this.kept;
  }

  get system(): JsClient {
    return this.cluster.client(undefined, 'SYS');
  }

  node(name = 'n1'): SimJsNode {
    return this.cluster.node(name);
  }

  async findings(node = this.cluster.running[0]!): Promise<Finding[]> {
    return (await findingsOf(this.cluster, node)).findings;
  }

  /** Waits for a finding, and checks that its remedy says what the test is about to do. */
  async reads(kind: FindingKind, advice: RegExp, node?: SimJsNode): Promise<Finding> {
    const look = async () => (await this.findings(node)).find((one) => one.kind === kind);
    const found = await this.cluster.until(kind, look, 240_000, lookEveryMs);
    assert.match(found.remedy, advice);
    return found;
  }

  /** No finding of any kind is left within that time, so the advice has not caused another one. */
  async seesNoFinding(withinMs = 60_000): Promise<void> {
    const { cluster } = this;
    const endMs = cluster.time.nowMs() + withinMs;
    const apartMs = Math.max(lookEveryMs, withinMs / 20);
    do await cluster.sleep(apartMs);
    while ((await this.findings()).length > 0 && cluster.time.nowMs() < endMs);
    for (let look = 0; look < 2; look++) {
      assert.deepEqual(await this.findings(), []);
      await cluster.sleep(settleMs);
    }
  }

  /** Has as many replicas as there are servers, but three at most. */
  addStream(name: string, config: object = {}): Promise<Json> {
    const replicas = Math.min(3, this.cluster.nodes.length);
    return addStream(this.client, name, { num_replicas: replicas, ...config });
  }

  /** Creates the stream S with five messages. */
  async fill(config: object = {}): Promise<void> {
    await this.addStream('S', config);
    await this.store(5);
  }

  async store(last: number, first = 1, subject = 'S'): Promise<void> {
    for (const payload of messages(last, first)) await this.client.store(subject, payload);
  }

  async updateStream(name: string, changes: object): Promise<void> {
    const { config } = await this.client.api(`STREAM.INFO.${name}`);
    await this.client.api(`STREAM.UPDATE.${name}`, { ...config, ...changes });
  }

  /** Of the consumer c of the stream S. */
  async updateConsumer(changes: Json): Promise<void> {
    const { config } = await this.client.api('CONSUMER.INFO.S.c');
    const metadata = { ...config.metadata, ...changes.metadata };
    const request = { stream_name: 'S', config: { ...config, ...changes, metadata } };
    await this.client.api('CONSUMER.CREATE.S.c', request);
  }

  async reload(from: string | RegExp, to: string, nodes = this.cluster.nodes): Promise<void> {
    for (const node of nodes) {
      node.config = node.config.replace(from, to);
      await node.reload();
    }
  }

  /** The payloads of a stream, in order. */
  async stored(stream = 'S', client = this.client): Promise<string[]> {
    const { state } = await client.api(`STREAM.INFO.${stream}`);
    const payloads: string[] = [];
    for (let seq = 1; payloads.length < state.messages; seq++) {
      const request = { seq, next_by_subj: '>' };
      const { message } = await client.api(`STREAM.MSG.GET.${stream}`, request);
      payloads.push(atob(message.data));
      seq = message.seq;
    }
    return payloads;
  }

  /** S has the messages of `fill`, and takes one more. */
  async seesWholeStream(): Promise<void> {
    await this.store(6, 6);
    assert.deepEqual(await this.stored(), messages(6));
  }

  /** Starts a client of the consumer c. `replyTo` may return '' for no reply. The list grows by what it acknowledges. */
  work(replyTo: (payload: string) => string = () => '+ACK', pull: object = {}): string[] {
    const client = this.cluster.client();
    const done: string[] = [];
    client.subscribe('work', ({ reply, payload }) => {
      const verb = reply && replyTo(`${payload}`);
      if (verb === '+ACK') done.push(`${payload}`);
      if (verb !== '') client.publish(reply, verb);
    });
    client.publish('$JS.API.CONSUMER.MSG.NEXT.S.c', { batch: 100_000, ...pull }, {}, 'work');
    return done;
  }
}
