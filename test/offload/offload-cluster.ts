/** A simulated cluster with a bucket, and its stream S. Ten messages fill a block. Each server has its name as a tag. */
import assert from 'node:assert/strict';
import { firstSeed } from '../../src/base/test-support/seeds.ts';
import { withSizes } from '../../src/store/test-support/shrink-sizes.ts';
import type { JsClient, Json } from '../replication/harness/js-client.ts';
import { raftGroupOf } from '../replication/harness/replica-of.ts';
import { SimJsCluster, type SimJsClusterOptions } from '../replication/harness/sim-js-cluster.ts';
import type { SimJsNode } from '../replication/harness/sim-js-node.ts';
import { streamOf } from '../replication/meta/reconcile-world.ts';
import { copiesOf, differenceOf, messagesOf } from '../sim/replication/replicas.ts';
import { ClusterBucket, offloadBlock } from './cluster-bucket.ts';
import { imageOf } from './disk-image.ts';
import { offloaded, payloadOf, upTo } from './offload-world.ts';
import { isBookkeeping, isListing } from './sim-s3.ts';

const sizes = { blockBytes: 4500, objectBytes: 8000, objectSegmentBytes: 1500, indexedBytesMin: 1 };

export class OffloadCluster extends SimJsCluster {
  readonly bucket = new ClusterBucket(this.platform);

  /** `work` gets it before any server has started. */
  static prepare(
    work: (cluster: OffloadCluster) => Promise<void>,
    options: SimJsClusterOptions = {},
  ): Promise<void> {
    const cluster = new OffloadCluster({
      seed: firstSeed,
      cluster: 'pool_size: 1',
      own: (index) => `server_tags: [n${index + 1}]`,
      ...options,
      jetstream: `${offloadBlock()}\n${options.jetstream ?? ''}`,
    });
    for (const node of cluster.nodes) cluster.bucket.serve(node);
    return withSizes(sizes, () => work(cluster));
  }

  /** `work` gets it when S has 50 messages, and 40 of them are stubs on each replica. */
  static play(
    work: (cluster: OffloadCluster) => Promise<void>,
    options: SimJsClusterOptions = {},
    stream: Json = {},
  ): Promise<void> {
    return OffloadCluster.prepare(async (cluster) => {
      await cluster.begin();
      await cluster.createFilled(stream);
      await work(cluster);
    }, options);
  }

  async begin(): Promise<void> {
    await this.form();
    await this.ready();
  }

  async createFilled(stream: Json = {}): Promise<void> {
    assert.equal(await this.configure('CREATE', offloaded, stream), undefined);
    await this.fill(50);
    await this.untilOffloaded();
  }

  private async withClient<T>(
    work: (client: JsClient) => Promise<T>,
    node?: SimJsNode,
  ): Promise<T> {
    const client = this.client(node);
    return work(client).finally(() => client.close());
  }

  api(subject: string, body: Json = '', node?: SimJsNode): Promise<Json> {
    return this.withClient((client) => client.api(subject, body), node);
  }

  /** Resolves with the text of the error, if there is one. */
  async configure(
    verb: 'CREATE' | 'UPDATE',
    metadata: object,
    more: Json = {},
  ): Promise<string | undefined> {
    const config = { name: 'S', subjects: ['s.*'], num_replicas: 3, metadata, ...more };
    const response = await this.withClient((client) => client.tryApi(`STREAM.${verb}.S`, config));
    return response === undefined ? 'no response' : response.error?.description;
  }

  async fill(last: number, first = 1, contentOf = payloadOf): Promise<void> {
    const stored = await this.withClient((client) =>
      Promise.all(upTo(last, first).map((n) => client.store(`s.${n % 7}`, contentOf(n)))),
    );
    assert.deepEqual(stored, upTo(last, first));
  }

  get holders(): SimJsNode[] {
    return copiesOf(this, 'S').map(({ node }) => node);
  }

  statusOn(node: SimJsNode) {
    return streamOf(node, 'S')!.offload!.status();
  }

  /** Waits until no more than the last two blocks are whole. */
  async untilOffloaded(nodes = this.holders): Promise<void> {
    const isOffloaded = (node: SimJsNode): boolean => {
      const stream = streamOf(node, 'S');
      if (stream?.offload === undefined || stream.replica?.lag) return false;
      const { offloadedBytes, waitingBytes } = stream.offload.status();
      return (
        offloadedBytes > 0 &&
        stream.store.state().bytes - offloadedBytes < 5700 &&
        waitingBytes === 0
      );
    };
    await this.until('stubs', () => nodes.every(isOffloaded), 200_000, 500);
  }

  /** Waits until the replica has all messages, and at least so many bytes of them as stubs. It needs no bucket for that. */
  async untilFilled(node: SimJsNode, bytes: number): Promise<void> {
    const stream = () => streamOf(node, 'S');
    await this.until(
      'stubs',
      () => stream()?.replica?.lag === 0 && this.statusOn(node).offloadedBytes >= bytes,
    );
  }

  async followers(): Promise<SimJsNode[]> {
    const leader = await this.leaderOf('S');
    return this.holders.filter((node) => node !== leader);
  }

  async makeLeader(node: SimJsNode): Promise<void> {
    if ((await this.leaderOf('S')) === node) return;
    await this.api('STREAM.LEADER.STEPDOWN.S', { placement: { preferred: node.name } });
    await this.until(`${node.name} as leader`, async () => (await this.leaderOf('S')) === node);
  }

  /** Members that lack messages now have to fetch them. */
  async snapshot(): Promise<void> {
    await this.sleep(1000);
    for (const { stream } of copiesOf(this, 'S'))
      if (stream.replica) await this.time.drive(raftGroupOf(stream).snapshots.take());
  }

  /** Every replica has exactly these messages, and can read them. */
  async assertMessages(last: number, first = 1, contentOf = payloadOf): Promise<void> {
    await this.leaderOf('S');
    await this.until('all replicas', () =>
      copiesOf(this, 'S').every(({ stream }) => !stream.replica?.lag),
    );
    await this.sleep(100);
    for (const { node, stream } of copiesOf(this, 'S')) {
      const held = await this.time.drive(messagesOf(stream));
      assert.deepEqual(
        held.map(({ sequence, id }) => `${node.name} ${sequence} ${id}`),
        upTo(last, first).map((n) => `${node.name} ${n} ${contentOf(n)}`),
      );
    }
    assert.equal(await this.time.drive(differenceOf(copiesOf(this, 'S'))), undefined);
  }

  /** The requests of a method for objects with messages, since `bucket.requests` was emptied. */
  requests(method: 'GET' | 'PUT' | 'DELETE'): string[] {
    return this.bucket.requests.filter(
      (url) => url.includes(` ${method} `) && !isBookkeeping(url) && !isListing({ url }),
    );
  }

  /** As a snapshot of its volume would. */
  async copyDisk(from: SimJsNode, to: SimJsNode): Promise<void> {
    await this.time.drive(imageOf(from.disk, '/data')(to.disk));
  }
}

export const alone = (config: string): string => config.replace(/^cluster \{[^}]*\}/m, '');
export const withoutBlock = (config: string): string => config.replace(/offload \{[^}]*\}/, '');
export const rangesOf = (keys: string[]): number[][] =>
  keys.map((key) => /(\d{16})-(\d{16})/.exec(key)!.slice(1).map(Number));
