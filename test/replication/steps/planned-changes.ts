/** What an operator does to a stream. Each change resolves when the stream has come to rest. */
import type { JsClient } from '../harness/js-client.ts';
import type { JsCluster, JsNode } from '../harness/js-cluster.ts';
import { monitor, serversOf, settled } from './peers-world.ts';

export class PlannedChanges {
  private readonly cluster: JsCluster;
  private readonly stream: string;

  constructor(cluster: JsCluster, stream: string) {
    this.cluster = cluster;
    this.stream = stream;
  }

  private api: JsClient['api'] = async (subject, body) => {
    const client = this.cluster.client(undefined, subject.startsWith('ACCOUNT.') ? 'SYS' : 'A');
    return client.api(subject, body).finally(() => client.close());
  };

  leader(): Promise<JsNode> {
    return this.cluster.leaderOf(this.stream);
  }

  async members(): Promise<JsNode[]> {
    await this.leader();
    const info = await this.api(`STREAM.INFO.${this.stream}`);
    return serversOf(info).map((name) => this.cluster.node(name));
  }

  async stepDown(to?: JsNode): Promise<void> {
    const before = await this.leader();
    if (before === to) return;
    await this.api(
      `STREAM.LEADER.STEPDOWN.${this.stream}`,
      to && { placement: { preferred: to.name } },
    );
    await this.cluster.until('another leader', async () => {
      const leader = await this.leader();
      return to === undefined ? leader !== before : leader === to;
    });
  }

  /** Moves the leader's replica. Resolves with the server that has got it. */
  async move(): Promise<JsNode> {
    const before = await this.members();
    const leader = await this.leader();
    await this.api(`ACCOUNT.STREAM.MOVE.A.${this.stream}`, { server: leader.name });
    await this.cluster.until('the move', async () => (await this.leader()) !== leader);
    await settled(this.cluster, this.stream, before.length);
    return (await this.members()).find((node) => !before.includes(node))!;
  }

  async scale(num_replicas: number): Promise<void> {
    const { config } = await this.api(`STREAM.INFO.${this.stream}`);
    await this.api(`STREAM.UPDATE.${this.stream}`, { ...config, num_replicas });
    await settled(this.cluster, this.stream, num_replicas);
  }

  async restart(node: JsNode, how: 'stop' | 'kill' = 'stop'): Promise<void> {
    await node[how]();
    await node.start();
    await this.cluster.until(
      'its health',
      async () => (await monitor(this.cluster, node, 'HEALTHZ'))?.status === 'ok',
    );
    await this.cluster.metaLeader();
    await this.leader();
  }
}
