/** Clients on every server publish to a stream and acknowledge for its consumer C. What they were promised is checked afterwards. */
import assert from 'node:assert/strict';
import type { JsClient } from '../harness/js-client.ts';
import type { JsCluster, JsNode } from '../harness/js-cluster.ts';

export const ackWaitMs = 2000;
const briefly = { timeoutMs: 100 };

export class PromisedLoad {
  /** The sequence of each message that the stream has acknowledged. */
  readonly stored = new Map<string, number>();
  /** Messages whose acknowledgement the consumer has confirmed. */
  readonly done = new Set<string>();
  /** And those for which one was sent. */
  private readonly acknowledged = new Set<string>();
  private readonly deliveredAgain: string[] = [];
  private readonly cluster: JsCluster;
  private readonly stream: string;
  private readonly clients: JsClient[] = [];
  private readonly loops: Promise<void>[] = [];
  private isRunning = false;
  private count = 0;

  constructor(cluster: JsCluster, stream: string) {
    this.cluster = cluster;
    this.stream = stream;
  }

  /** A client ends with its server. */
  start(nodes: readonly JsNode[], apartMs: number): void {
    this.isRunning = true;
    for (const node of nodes) {
      const client = this.cluster.client(node);
      this.clients.push(client);
      for (const work of [() => this.publish(client), () => this.consume(client)])
        this.loops.push(this.repeat(client, work, apartMs));
    }
  }

  private async repeat(client: JsClient, work: () => Promise<void>, ms: number): Promise<void> {
    while (this.isRunning && !client.isClosed) {
      await work();
      await this.cluster.sleep(ms);
    }
  }

  async stop(): Promise<void> {
    this.isRunning = false;
    await Promise.all(this.loops.splice(0));
    for (const client of this.clients.splice(0)) client.close();
  }

  async publish(client: JsClient, options = briefly): Promise<void> {
    const text = `m${++this.count}`;
    const answer = await client.ask(this.stream, text, options);
    if (answer?.seq) this.stored.set(text, answer.seq);
  }

  async consume(client: JsClient, batch = 1): Promise<void> {
    const messages = await client.fetch(this.stream, 'C', batch, 20);
    const acknowledge = async (message: (typeof messages)[number]): Promise<void> => {
      const text = message.payload.toString();
      if (this.done.has(text)) this.deliveredAgain.push(text);
      this.acknowledged.add(text);
      if (await client.ack(message, briefly)) this.done.add(text);
    };
    await Promise.all(messages.map(acknowledge));
  }

  /** The stream works. Nothing that was promised is lost, and no sequence is given twice. */
  async check(client: JsClient): Promise<void> {
    const { stored, stream, cluster } = this;
    const before = stored.size;
    await this.publish(client, { timeoutMs: 5000 });
    assert.equal(stored.size, before + 1, 'it takes a message');
    assert.equal(new Set(stored.values()).size, stored.size, 'each message has its own sequence');
    const { config } = await client.api(`STREAM.INFO.${stream}`);
    if (config.retention === 'limits') {
      const read = async ([text, seq]: [string, number]): Promise<string[]> => {
        const { message } = await client.tryApi(`STREAM.MSG.GET.${stream}`, { seq });
        return atob(message?.data ?? '') === text ? [] : [text];
      };
      assert.deepEqual((await Promise.all([...stored].map(read))).flat(), [], 'lost messages');
    }
    await cluster.until('the consumer has nothing left', async () => {
      await this.consume(client, 1000);
      const info = await client.api(`CONSUMER.INFO.${stream}.C`);
      if (info.num_ack_pending > 0) await cluster.sleep(ackWaitMs / 4);
      return info.num_pending + info.num_ack_pending === 0;
    });
    assert.deepEqual(this.deliveredAgain, [], 'delivered after a confirmed acknowledgement');
    const missed = [...stored.keys()].filter((text) => !this.acknowledged.has(text));
    assert.deepEqual(missed, [], 'never delivered');
  }
}
