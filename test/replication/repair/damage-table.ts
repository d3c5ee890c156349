/**
 * Plays every kind of damage on every kind of file in src/store/store-files.ts. The files of one kind are damaged on n1, which
 * led the stream. Whatever the other servers do meanwhile, all three end up with everything that was acknowledged, and with
 * nothing that was removed.
 */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { sample } from '../../../src/base/test-support/sample.ts';
import { firstSeed } from '../../../src/base/test-support/seeds.ts';
import { clusterOf } from '../../../src/jetstream/meta/cluster-of.ts';
import { type StoreFileKind, storeFileKinds } from '../../../src/store/store-files.ts';
import {
  copyStore,
  type Damage,
  damageFile,
  damages,
  filesOfKind,
  unknownFilesOf,
} from '../../sim/replication/damage.ts';
import { healthErrorOf as healthErrorOfCluster } from '../../sim/replication/health.ts';
import { Patches } from '../../sim/replication/patches.ts';
import { copiesOf, differenceOf, messagesOf } from '../../sim/replication/replicas.ts';
import type { JsClient, Json } from '../harness/js-client.ts';
import type { SimJsCluster } from '../harness/sim-js-cluster.ts';
import { lead } from '../steps/stream-works.ts';
import { plant, type Scene, scenes } from './damage-scenes.ts';
import { healthErrorOf, streamOn, withStream } from './healing-steps.ts';

/**
 * `whole`: both other servers have everything, and run.
 * `one away`: n3 has missed the last messages, and returns later.
 * `stale`: n3 has missed the last messages and returns with n1, while n2, which has them, is down.
 */
export type Others = 'whole' | 'one away' | 'stale';

type Copy = ReturnType<typeof copiesOf>[number];

/** What clients were promised. */
class Promised {
  readonly messages = new Map<number, string>();
  acknowledged = 0;
  private sent = 0;

  async publish(client: JsClient): Promise<boolean> {
    const payload = `${++this.sent} `.padEnd(1000, 'x');
    const { seq } = (await client.ask(`S.x.${this.sent}`, payload, { timeoutMs: 1000 })) ?? {};
    if (!(seq > 0)) return false;
    assert.ok(!this.messages.has(seq), `sequence ${seq} is given twice`);
    this.messages.set(seq, payload);
    return true;
  }

  async work(cluster: SimJsCluster, client: JsClient, count: number): Promise<void> {
    await cluster.leaderOf('S');
    await cluster.leaderOf('S', 'C1');
    for (let i = 0; i < count; i++) assert.ok(await this.publish(client));
    for (const message of await client.fetch('S', 'C1', 3)) {
      assert.ok(await client.ack(message));
      this.acknowledged++;
    }
  }

  async assertHeldBy({ node, stream }: Copy, cluster: SimJsCluster): Promise<void> {
    const held = await cluster.time.drive(messagesOf(stream));
    const wholes = new Map(held.map(({ sequence, whole }) => [sequence, whole]));
    const removed = stream.config.retention === 'limits' ? 0 : this.acknowledged;
    const lost = [...this.messages]
      .slice(removed)
      .filter(([at, payload]) => !wholes.get(at)?.endsWith(payload));
    assert.deepEqual(
      lost.map(([at]) => at),
      [],
      `${node.name} lacks messages`,
    );
  }

  async assertKept(cluster: SimJsCluster, { leaves = 0 }: Scene): Promise<void> {
    const copies = copiesOf(cluster, 'S');
    assert.equal(copies.length, 3);
    for (const copy of copies) {
      await this.assertHeldBy(copy, cluster);
      const { ack_floor: floor } = copy.stream.consumers.get('C1')!.info();
      assert.equal(floor.stream_seq, this.acknowledged, `the consumer on ${copy.node.name}`);
      const held = await cluster.time.drive(messagesOf(copy.stream));
      const aside = held.filter(({ subject }) => subject === 'S.side');
      assert.equal(aside.length, leaves, `the messages of the scene on ${copy.node.name}`);
    }
    assert.equal(await cluster.time.drive(differenceOf(copies)), undefined);
  }
}

interface Cell {
  readonly kind: StoreFileKind;
  readonly damage: Damage;
  readonly others: Others;
  readonly end: 'stop' | 'kill';
  readonly seed: number;
  /** Which block is damaged, as for `Array.at`; by default any. */
  readonly blockAt?: number;
  /** More of the stream's configuration. */
  readonly stream?: Json;
}

export async function playCell(cell: Cell): Promise<void> {
  const patches = new Patches();
  try {
    await playScene(cell, scenes[cell.kind] as Scene, patches);
  } finally {
    patches.undo();
  }
}

async function playScene(cell: Cell, scene: Scene, patches: Patches): Promise<void> {
  const { kind, damage, others, end, seed, stream, blockAt } = cell;
  // Such a stream has blocks of 32 kB.
  const { cluster, n1, n2, n3, client } = await withStream(
    { max_bytes: 127_000, ...scene.stream, ...stream },
    { seed, cluster: 'pool_size: 1', jetstream: scene.isEncrypted ? 'key: secret' : '' },
  );
  const config = { durable_name: 'C1', ack_policy: 'explicit' };
  await client.api('CONSUMER.CREATE.S.C1', { stream_name: 'S', config });
  const promised = new Promised();
  await promised.work(cluster, client, 20);
  const stage = () => ({ cluster, n1, client: cluster.client(n2), patches });
  await scene.prepare?.(stage(), 0);
  // So that there are snapshots and indexes, and later terms than in the older copy.
  await n1.stop();
  let older = copyStore(n1);
  await n1.start();
  await cluster.until('all are current', () => healthErrorOfCluster(cluster) === undefined);
  if (kind === 'journal' || kind === 'witness') older = copyStore(n1);
  await scene.prepare?.(stage(), 1);
  const again = await lead(cluster, 'S', n1);
  if (others !== 'whole') await n3.stop();
  await promised.work(cluster, again, 50);
  // Recent entries of a Raft log are in the journal alone, until they have outlived a checkpoint.
  await cluster.sleep(kind.endsWith('Raft log') && end === 'kill' ? 90_000 : 1500);
  await n1[end]();
  if (others === 'stale') await n2.kill();
  patches.undo();
  assert.deepEqual(cluster.nodes.flatMap(unknownFilesOf), []);

  for (const name of scene.plants ?? []) plant(n1, name);
  const paths = filesOfKind(n1, kind);
  assert.ok(paths.length > 0, `there is no ${kind}`);
  // Of the blocks only one, which is harder to notice.
  const block = blockAt === undefined ? n1.disk.random.pick(paths) : paths.toSorted().at(blockAt)!;
  for (const path of kind === 'block' ? [block] : paths) damageFile(n1, path, damage, older);
  await n1.start();
  if (others === 'stale') await n3.start();
  if (scene.check !== undefined) {
    const { all } = clusterOf(n1.jetstream)!.groups;
    await cluster.until('n1 runs its replica', () =>
      [...all.keys()].some((name) => name.startsWith('S-')),
    );
    // The replica reads its own files after those of its group.
    await cluster.sleep(500);
    scene.check(stage(), damage);
  }
  // A leader that lacks messages would let consumers pass over them, even if it is repaired later.
  for (let i = 0; i < 5; i++) {
    await cluster.sleep(5000);
    for (const copy of copiesOf(cluster, 'S'))
      if (copy.stream.leads) await promised.assertHeldBy(copy, cluster);
  }
  const isServed = await promised.publish(cluster.client(n1));
  if (others === 'whole') assert.ok(isServed, 'two whole members serve');
  if (!isServed)
    assert.match(healthErrorOf(n1) ?? 'healthy', /is waiting for a leader among n2, n3/);

  await cluster.startAll();
  await cluster.until('the cluster heals', () => healthErrorOfCluster(cluster) === undefined);
  await scene.finish?.(stage());
  // Long enough for the replicas to compare themselves, and to act on it.
  await cluster.sleep(45_000);
  assert.equal(healthErrorOfCluster(cluster), undefined);
  assert.ok(await promised.publish(await lead(cluster, 'S', n1)));
  await cluster.sleep(1500);
  assert.ok(streamOn(n1).leads);
  await promised.assertKept(cluster, scene);
  assert.deepEqual(cluster.nodes.flatMap(unknownFilesOf), []);
}

/** The seed decides which cells follow a crash, and which a clean shutdown. */
function allCells(): Cell[] {
  return storeFileKinds.flatMap((kind) => {
    const scene = scenes[kind];
    if (typeof scene === 'string') return [];
    const columns: Others[] = scene.isVital ? ['whole', 'one away', 'stale'] : ['stale'];
    return columns.flatMap((others) =>
      damages.map((damage, at) => {
        const seed = firstSeed + kind.length + at;
        return { kind, damage, others, seed, end: scene.end ?? (seed % 2 === 0 ? 'kill' : 'stop') };
      }),
    );
  });
}

/** Plays one column of the sample, which has every kind of file in at least one of the three. */
export function testDamages(others: Others): void {
  const cells = sample(allCells(), {
    oneIn: 12,
    nameOf: (cell) => `${cell.kind}, ${cell.damage}, ${cell.others}`,
    areasOf: (cell) => [cell.kind, `${cell.damage}, ${cell.others}`],
  });
  for (const cell of cells.filter((one) => one.others === others))
    test(`${cell.kind}, ${cell.damage}, after a ${cell.end}; others: ${others}`, () =>
      playCell(cell));
}
