/** Server processes that form a cluster with an `offload` block, and their stream S. Message n has the content `contentOf(n)`. */
import assert from 'node:assert/strict';
import type { Cleanup } from '../conformance/spawned-server.ts';
import type { JsClient, Json } from '../replication/harness/js-client.ts';
import { ProcessJsCluster, type ProcessJsNode } from '../replication/harness/process-js-cluster.ts';
import { configOf, settingsFor } from './client.ts';
import { contentOf, sumOfMetric } from './offload-server.ts';

/** The block alone, for the lines of `jetstream`. */
export function blockOf(endpoint: string, more: object = {}): string {
  const times = { uploadAfter: '1s', sweepInterval: '1s', deleteAfter: '3s' };
  return /offload \{[^}]*\}/.exec(configOf({ ...settingsFor(endpoint), ...times, ...more }))![0];
}

export class OffloadProcesses {
  readonly cluster: ProcessJsCluster;
  /** The last message that was acknowledged. */
  last = 0;
  private kept: JsClient | undefined;

  private constructor(cluster: ProcessJsCluster) {
    this.cluster = cluster;
  }

  /** Nothing is started. Each server has its name as a tag. */
  static async prepare(t: Cleanup, jetstream: string, servers = 3): Promise<OffloadProcesses> {
    const own = (index: number): string => `server_tags: [n${index + 1}]`;
    const kinds = Array.from({ length: servers }, () => 'tnatsd' as const);
    return new OffloadProcesses(await ProcessJsCluster.prepare(t, kinds, { jetstream, own }));
  }

  get client(): JsClient {
    if (this.kept?.isClosed !== false) this.kept = this.cluster.client();
    return this.kept;
  }

  /** Resolves with the text of the error, if there is one. */
  async configure(verb: 'CREATE' | 'UPDATE', more: Json): Promise<string | undefined> {
    const config = { name: 'S', num_replicas: 3, duplicate_window: 600e9, ...more };
    const response = await this.client.tryApi(`STREAM.${verb}.S`, config);
    return response === undefined ? 'no response' : response.error?.description;
  }

  /** One after the other, and again after a failover. Any other error fails. */
  async publish(count: number): Promise<void> {
    for (let left = count; left > 0; left--) {
      const n = this.last + 1;
      const options = { headers: { 'Nats-Msg-Id': n }, timeoutMs: 2000 };
      const ack = await this.cluster.until(`message ${n}`, async () => {
        const response = await this.client.ask('S', contentOf(n), options);
        return response?.error?.code !== 503 || /storage|store/.test(response.error.description)
          ? response
          : undefined;
      });
      assert.equal(ack.seq, n, JSON.stringify(ack));
      this.last = n;
    }
  }

  /** The sum of the series of `tnatsd_offload_<name>` whose labels contain a text. */
  async metric({ ports }: ProcessJsNode, name: string, label = ''): Promise<number> {
    return sumOfMetric(
      await (await fetch(`http://127.0.0.1:${ports.http}/metrics`)).text(),
      name,
      label,
    );
  }

  async untilHealthy(): Promise<void> {
    for (const node of this.cluster.running)
      await this.cluster.until(
        `${node.name} is healthy`,
        async () => !(await node.healthError()),
        120_000,
        200,
      );
  }

  /** Each of these replicas in turn leads, and responds with these messages. */
  async assertMessages(sequences: readonly number[], nodes = this.cluster.running): Promise<void> {
    for (const node of nodes) {
      await this.cluster.until(`${node.name} as leader`, async () => {
        if ((await this.cluster.leaderOf('S')) === node) return true;
        await this.client.tryApi('STREAM.LEADER.STEPDOWN.S', {
          placement: { preferred: node.name },
        });
        return false;
      });
      for (let at = 0; at < sequences.length; at += 50)
        await Promise.all(sequences.slice(at, at + 50).map((seq) => this.assertMessage(seq, node)));
    }
  }

  private async assertMessage(seq: number, { name }: ProcessJsNode): Promise<void> {
    const { message } = await this.client.api('STREAM.MSG.GET.S', { seq }, { timeoutMs: 20_000 });
    assert.ok(message.data === contentOf(seq).toString('base64'), `message ${seq} on ${name}`);
  }

  /** What no server may have logged. */
  get alarms(): string[] {
    const isAlarm = (line: string): boolean =>
      /differs|assertion|damaged|panic|\[FTL\]|copy of|new history/.test(line);
    return this.cluster.nodes.flatMap(({ name, log }) =>
      log.filter(isAlarm).map((line) => `${name} ${line}`),
    );
  }
}
