/** A stream JOBS with a consumer `work`, on one simulated server or three, as its clients and its operator see it. */

import assert from 'node:assert/strict';
import type { TestContext } from 'node:test';
import type { Consumer } from '../../../src/jetstream/consumer/consumer.ts';
import type { JsClient, Json, Received, RequestOptions } from '../harness/js-client.ts';
import { SimJsCluster } from '../harness/sim-js-cluster.ts';
import type { SimJsNode } from '../harness/sim-js-node.ts';
import { backUp, restore } from './meta-steps.ts';

export interface Job extends Received {
  readonly deliveries: number;
  readonly sequence: number;
  readonly delivery: number;
  readonly left: number;
}

export function jobOf(message: Received): Job {
  const [deliveries = 0, sequence = 0, delivery = 0, , left = 0] = message.reply
    .split('.')
    .slice(-5)
    .map(Number);
  return { ...message, deliveries, sequence, delivery, left };
}

export const sequencesOf = (jobs: readonly Job[]): number[] => jobs.map(({ sequence }) => sequence);

type Interruption = 'restart' | 'power cut' | 'step-down' | 'kill' | 'backup and restore';
export const interruptions: readonly [how: Interruption, replicas: number][] = [
  ['restart', 1],
  ['restart', 3],
  ['power cut', 1],
  ['power cut', 3],
  ['step-down', 3],
  ['kill', 3],
  ['backup and restore', 1],
  ['backup and restore', 3],
];

export class Jobs {
  readonly cluster: SimJsCluster;
  readonly replicas: number;
  private connected: JsClient | undefined;
  private config: Json = {};

  private constructor(cluster: SimJsCluster) {
    this.cluster = cluster;
    this.replicas = cluster.nodes.length;
  }

  static async start(replicas: number, stream: object = {}): Promise<Jobs> {
    const cluster =
      replicas === 1 ? SimJsCluster.alone() : SimJsCluster.start({ cluster: 'pool_size: 1' });
    const jobs = new Jobs(await cluster);
    await jobs.stream('JOBS', { subjects: ['jobs.>'], ...stream });
    return jobs;
  }

  get client(): JsClient {
    if (this.connected?.isClosed !== false) this.connected = this.cluster.client();
    return this.connected;
  }

  stream(name: string, config: object, verb = 'CREATE'): Promise<Json> {
    return this.client.api(`STREAM.${verb}.${name}`, {
      name,
      num_replicas: this.replicas,
      ...config,
    });
  }

  /** Creates it, or changes these fields. Resolves with the response, which may be an error. */
  async tryConsumer(changed: object): Promise<Json> {
    const config = { durable_name: 'work', ack_policy: 'explicit', ...this.config, ...changed };
    const response = await this.client.tryApi('CONSUMER.CREATE.JOBS.work', {
      stream_name: 'JOBS',
      config,
    });
    if (response?.config !== undefined) this.config = config;
    return response;
  }

  async consumer(changed: object): Promise<Json> {
    const response = await this.tryConsumer(changed);
    assert.ok(response?.config, JSON.stringify(response));
    return response;
  }

  /** One message to `jobs.<key>` for each, with the key as its payload. */
  async publish(keys: readonly string[], options?: RequestOptions): Promise<void> {
    await Promise.all(keys.map((key) => this.client.store(`jobs.${key}`, key, options)));
  }

  /** What comes within a moment. */
  async fetch(batch = 100, expiresMs = 200): Promise<Job[]> {
    return (await this.client.fetch('JOBS', 'work', batch, expiresMs)).map(jobOf);
  }

  /** Without waiting for an answer. */
  say(job: Job | undefined, verb = '+ACK'): void {
    assert.ok(job !== undefined);
    this.client.publish(job.reply, verb);
  }

  info(): Promise<Json> {
    return this.client.api('CONSUMER.INFO.JOBS.work');
  }

  async counts(): Promise<[ackPending: number, pending: number]> {
    const { num_ack_pending, num_pending } = await this.info();
    return [num_ack_pending, num_pending];
  }

  async leader(): Promise<{ node: SimJsNode; consumer: Consumer }> {
    return this.cluster.until('a leader of the consumer', () => {
      for (const node of this.cluster.running) {
        const consumer = node.jetstream?.account('A')?.streams.get('JOBS')?.consumers.get('work');
        if (consumer?.leads) return { node, consumer };
      }
      return undefined;
    });
  }

  /** Of all servers; resolves when they serve again. */
  async powerCut(): Promise<void> {
    const { cluster } = this;
    for (const node of cluster.nodes) node.powerCut();
    this.connected = undefined;
    await cluster.startAll();
    if (this.replicas === 1) return;
    await cluster.leaderOf('JOBS');
    await cluster.leaderOf('JOBS', 'work');
  }

  /** Takes the consumer from its leader, and resolves when it has one again. */
  async interrupt(how: Interruption): Promise<void> {
    const { node } = await this.leader();
    if (how === 'step-down') await this.client.api('CONSUMER.LEADER.STEPDOWN.JOBS.work');
    else if (how === 'power cut') await this.powerCut();
    else if (how === 'kill') await node.kill();
    else if (how === 'backup and restore') {
      const backup = await backUp(this.cluster, this.client, 'JOBS');
      await this.client.api('STREAM.DELETE.JOBS');
      await restore(this.cluster, this.client, backup);
    } else {
      for (const one of this.cluster.nodes) await one.stop();
      await this.cluster.startAll();
    }
    await this.cluster.sleep(15_000);
  }

  warnings(pattern: RegExp): string[] {
    return this.cluster.nodes.flatMap(({ log }) => log.filter((line) => pattern.test(line)));
  }
}

/** The same story on one server and with three replicas. */
export async function onOneAndThree(
  t: TestContext,
  story: (jobs: Jobs) => Promise<void>,
  stream: object = {},
): Promise<void> {
  await t.test('one server', async () => story(await Jobs.start(1, stream)));
  await t.test('three replicas', async () => story(await Jobs.start(3, stream)));
}
