/**
 * Offloaded streams are wiped and rolled back: one with a single replica, a mirror of a short stream, and one with three replicas.
 * Every message has a subject of its own. The bucket checks each request against what the users have asked for:
 *
 * - No object is deleted while it has the only copy of a message that nobody removed.
 * - No folder gets two different messages under one sequence.
 *
 * A third of the seeds has only faults that lose nothing. Then no stream may fork, and a purge has to empty the bucket.
 */

import { SimRandom } from '../../../src/platform/sim/sim-random.ts';
import { fillMsg, sizeAt } from '../../../src/store/file/record.ts';
import { endOf, ObjectTable } from '../../../src/store/offload/object-format.ts';
import { StoredMsg } from '../../../src/store/stored-msg.ts';
import { headsOf } from '../../../src/store/stream-store.ts';
import { imageOf } from '../../offload/disk-image.ts';
import { OffloadCluster } from '../../offload/offload-cluster.ts';
import { offloaded, payloadOf } from '../../offload/offload-world.ts';
import { down, isBookkeeping, type Service } from '../../offload/sim-s3.ts';
import type { Json } from '../../replication/harness/js-client.ts';
import type { SimJsNode } from '../../replication/harness/sim-js-node.ts';
import { streamOf } from '../../replication/meta/reconcile-world.ts';
import { logged } from '../../replication/moves/balance-world.ts';
import { acceptMissingStreams } from '../../replication/repair/loss-steps.ts';
import { copiesOf } from './replicas.ts';

const configs: Record<string, Json> = {
  ONE: { subjects: ['ONE.*'] },
  THREE: { subjects: ['THREE.*'], num_replicas: 3 },
  MIRROR: { mirror: { name: 'ORIGIN' } },
};
const names = Object.keys(configs);
const rounds = 7;

export interface HistoryResult {
  readonly problems: string[];
  readonly story: string[];
  deleted: number;
  forks: number;
}

export async function simulateHistories(seed: number): Promise<HistoryResult> {
  const result: HistoryResult = { problems: [], story: [], deleted: 0, forks: 0 };
  await OffloadCluster.prepare((cluster) => new HistoryRun(cluster, seed, result).play(), {
    seed,
  }).catch((error: Error) => result.problems.push(error.stack ?? error.message));
  return result;
}

/** The subjects of an object, by sequence. */
function subjectsIn(key: string, bytes: Buffer): Map<number, string> {
  const table = ObjectTable.decode(
    key.slice('prod/'.length),
    bytes.subarray(endOf(bytes.length).offset),
    [],
  );
  const [subjects, msg] = [new Map<number, string>(), new StoredMsg()];
  for (let index = 0; index < table.count; index++) {
    const run = table.decodeSegment(index, bytes, 0);
    for (let at = 0; at < run.buffer.length; at += sizeAt(run.view, at)) {
      fillMsg(run, at, msg);
      subjects.set(msg.sequence, msg.subject());
    }
  }
  return subjects;
}

class HistoryRun {
  private readonly cluster: OffloadCluster;
  private readonly random: SimRandom;
  private readonly result: HistoryResult;
  private readonly losesData: boolean;
  private readonly removed = new Set<string>();
  /** The subject that each folder has had under each sequence. */
  private readonly uploaded = new Map<string, string>();
  private published = 0;
  private isBucketDown = false;

  constructor(cluster: OffloadCluster, seed: number, result: HistoryResult) {
    this.cluster = cluster;
    this.random = new SimRandom(seed);
    this.result = result;
    this.losesData = seed % 3 !== 0;
    cluster.bucket.service = this.serve;
  }

  private readonly serve: Service = (request, pass) => {
    const key = request.url.replace('/logs/', '');
    if (this.isBucketDown) return down(request, pass);
    if (request.method === 'PUT' && !isBookkeeping(key)) this.checkUpload(key, request.body);
    if (request.method === 'DELETE' && !isBookkeeping(key)) this.checkDeletion(key);
    return pass();
  };

  private checkUpload(key: string, body: Buffer): void {
    for (const [sequence, subject] of subjectsIn(key, body)) {
      const place = `${key.split('/')[1]} ${sequence}`;
      const before = this.uploaded.get(place) ?? subject;
      if (before !== subject)
        this.result.problems.push(`mixed: ${key} has ${subject} in place of ${before}`);
      this.uploaded.set(place, subject);
    }
  }

  private checkDeletion(key: string): void {
    const { keys, s3 } = this.cluster.bucket;
    const subjectsOf = (one: string) => [...subjectsIn(one, s3.objects.get(one)!).values()];
    if (!s3.objects.has(key)) return;
    const others = new Set(keys.filter((one) => one !== key).flatMap(subjectsOf));
    const lost = subjectsOf(key).find((one) => !this.removed.has(one) && !others.has(one));
    if (lost) this.result.problems.push(`deleted: ${key} had the only copy of ${lost}`);
    this.result.deleted++;
  }

  async play(): Promise<void> {
    const { cluster, random, result } = this;
    await cluster.begin();
    await cluster.api('STREAM.CREATE.ORIGIN', {
      name: 'ORIGIN',
      subjects: ['MIRROR.*'],
      max_msgs: 20,
      num_replicas: 3,
    });
    for (const name of names)
      await cluster.api(`STREAM.CREATE.${name}`, { name, metadata: offloaded, ...configs[name] });
    const harmless = ['restart', 'cutPower', 'stepDown', 'move', 'wipeReplica'] as const;
    const harmful = [
      'wipeServer',
      'rollBackStream',
      'rollBackCluster',
      'wipeStreams',
      'loseBlock',
      'copyCluster',
    ] as const;
    for (let round = 0; round < rounds; round++) {
      await this.work();
      const fault =
        this.losesData && random.chance(0.7) ? random.pick(harmful) : random.pick(harmless);
      this.isBucketDown = random.chance(0.3);
      result.story.push(
        `${Math.round(cluster.time.nowMs())} ms: ${fault}${this.isBucketDown ? ', without the bucket' : ''}`,
      );
      await this[fault]();
      await this.recover();
    }
    this.isBucketDown = false;
    await cluster.sleep(40_000);
    await this.checkReadable();
    for (const name of names) await this.purge(name, 1);
    await cluster.sleep(40_000);
    this.checkEnd();
  }

  private async recover(): Promise<void> {
    const { cluster } = this;
    await Promise.all(cluster.nodes.filter(({ isUp }) => !isUp).map((node) => node.start()));
    await cluster.ready();
    await acceptMissingStreams(cluster);
    for (const name of [...names, 'ORIGIN']) await cluster.leaderOf(name);
    await cluster.until('whole replicas', () =>
      ['THREE', 'ORIGIN'].every(
        (name) =>
          copiesOf(cluster, name).filter(
            ({ stream }) => stream.replica?.group.isCurrent && !stream.replica.error,
          ).length === 3,
      ),
    );
    await cluster.sleep(2000);
  }

  private async work(): Promise<void> {
    const { cluster, random } = this;
    const client = cluster.client();
    for (const name of names) {
      for (let left = random.pick([0, 5, 25, 45]); left > 0; left--)
        await client.store(`${name}.${++this.published}`, payloadOf(this.published));
    }
    client.close();
    await cluster.sleep(random.pick([10, 3000, 15_000]));
    for (const name of names)
      if (random.chance(0.4)) await this.purge(name, random.pick([0.3, 0.7, 1]));
    await cluster.sleep(random.pick([1, 500, 12_000]));
  }

  /** The subjects that a replica has, by sequence. */
  private async heldBy(node: SimJsNode, name: string): Promise<[number, string][]> {
    const [heads, msg] = [headsOf(streamOf(node, name)!.store), new StoredMsg()];
    const held: [number, string][] = [];
    for (let next = 1; ;) {
      const found = heads.readNext(next, ['>'], msg);
      if (found === 'cold') await this.cluster.time.drive(heads.warmNext(next, ['>']));
      else if (found !== 'ok') return held;
      else {
        held.push([msg.sequence, msg.subject()]);
        next = msg.sequence + 1;
      }
    }
  }

  private async purge(name: string, share: number): Promise<void> {
    const held = await this.heldBy(await this.cluster.leaderOf(name), name);
    const going = held.slice(0, Math.floor(held.length * share));
    for (const [, subject] of going) this.removed.add(subject);
    if (going.length > 0)
      await this.cluster.api(`STREAM.PURGE.${name}`, { seq: going.at(-1)![0] + 1 });
  }

  /** A store that was rolled back has stubs of messages that were purged later. Only those may be unreadable. */
  private async checkReadable(): Promise<void> {
    for (const { node, stream } of names.flatMap((name) => copiesOf(this.cluster, name))) {
      for (const [sequence, subject] of await this.heldBy(node, stream.name)) {
        if (this.removed.has(subject)) continue;
        const read = stream.store
          .warm(sequence)
          .catch((error: Error) =>
            this.result.problems.push(`unreadable: ${subject} on ${node.name}: ${error.message}`),
          );
        await this.cluster.time.drive(read);
      }
    }
  }

  private checkEnd(): void {
    const { cluster, result } = this;
    const forks = logged(cluster, /new history/);
    result.forks = forks.length;
    result.problems.push(...logged(cluster, /assertion failed/));
    if (!this.losesData)
      result.problems.push(...forks, ...cluster.bucket.keys.map((key) => `left: ${key}`));
    for (const { stream } of names.flatMap((name) => copiesOf(cluster, name))) {
      const { error, waitingBytes } = stream.offload!.status();
      if (error || waitingBytes > 0)
        result.problems.push(`stuck: ${stream.name}: ${error ?? 'messages wait'}`);
    }
  }

  // ---- faults that lose nothing ----

  private async restart(): Promise<void> {
    const node = this.random.pick(this.cluster.nodes);
    await (this.random.chance(0.5) ? node.stop() : node.kill());
  }

  private async cutPower(): Promise<void> {
    for (const node of this.cluster.nodes) node.powerCut();
  }

  private async stepDown(): Promise<void> {
    await this.cluster.api('STREAM.LEADER.STEPDOWN.THREE');
  }

  private async move(): Promise<void> {
    const { cluster } = this;
    const { name, node } = await this.anySingle();
    const to = this.random.pick(cluster.others(node));
    await cluster.api(`STREAM.UPDATE.${name}`, {
      name,
      metadata: offloaded,
      ...configs[name],
      placement: { tags: [to.name] },
    });
    await cluster.until(
      'the move',
      () => !streamOf(node, name) && streamOf(to, name)?.replica === undefined,
    );
  }

  private async wipeReplica(): Promise<void> {
    const node = this.cluster.nodes.find(
      (one) => !streamOf(one, 'ONE') && !streamOf(one, 'MIRROR'),
    );
    await node!.wipe();
  }

  // ---- faults that lose messages ----

  private async anySingle() {
    const name = this.random.pick(['ONE', 'MIRROR']);
    const node = await this.cluster.leaderOf(name);
    return { name, node, folder: streamOf(node, name)!.account.storeParts(name).directory };
  }

  private async wipeServer(): Promise<void> {
    await (await this.anySingle()).node.wipe();
  }

  private async loseBlock(): Promise<void> {
    const { node, folder } = await this.anySingle();
    await node.stop();
    const files = node.disk.filesBelow(folder);
    const blocks = files.filter((path) => path.endsWith('.blk'));
    const lost = this.random.pick([blocks.slice(0, 1), blocks.slice(-2), blocks]);
    for (const path of [...lost, ...files.filter((one) => one.endsWith('.db'))])
      node.disk.unlinkSync(path);
  }

  private async rollBackStream(): Promise<void> {
    const { node, folder } = await this.anySingle();
    await this.rollBack([node], folder);
  }

  private rollBackCluster(): Promise<void> {
    return this.rollBack(this.cluster.nodes, '/data');
  }

  private async rollBack(nodes: readonly SimJsNode[], folder: string): Promise<void> {
    const { isBucketDown } = this;
    const stop = () => Promise.all(nodes.map((node) => node.stop()));
    // The snapshot of a running cluster ends in the middle of an epoch.
    if (nodes.length === 1 || this.random.chance(0.5)) await stop();
    const images = nodes.map(({ disk }) => imageOf(disk, folder));
    this.isBucketDown = false;
    await this.recover();
    await this.work();
    await stop();
    this.isBucketDown = isBucketDown;
    for (const [i, { disk }] of nodes.entries()) await this.putBack(images[i]!, disk);
  }

  private putBack(image: ReturnType<typeof imageOf>, disk: SimJsNode['disk']): Promise<void> {
    return this.cluster.time.drive(image(disk));
  }

  /** All servers lose all streams with their Raft logs, and keep the assignments. */
  private async wipeStreams(): Promise<void> {
    const { nodes } = this.cluster;
    await Promise.all(nodes.map((node) => node.stop()));
    for (const node of nodes) {
      const meta = imageOf(node.disk, '/data/jetstream/SYS/_js_/_meta_');
      await node.wipe();
      await this.putBack(meta, node.disk);
    }
  }

  private async copyCluster(): Promise<void> {
    await Promise.all(this.cluster.nodes.map((node) => node.stop()));
    for (const node of this.cluster.nodes) node.hostName += '-copy';
  }
}
