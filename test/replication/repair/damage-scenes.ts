/** For each kind of file in src/store/store-files.ts: how damage-table.ts gets a store in which that file exists and matters. */
import assert from 'node:assert/strict';
import { Correction } from '../../../src/jetstream/replication/stream/correction.ts';
import type { StoreFileKind } from '../../../src/store/store-files.ts';
import type { Damage } from '../../sim/replication/damage.ts';
import type { Patches } from '../../sim/replication/patches.ts';
import type { JsClient, Json } from '../harness/js-client.ts';
import { streamReplicaOf } from '../harness/replica-of.ts';
import type { SimJsCluster } from '../harness/sim-js-cluster.ts';
import { type SimJsNode, simStoreDir } from '../harness/sim-js-node.ts';
import { create, lead, update } from '../steps/stream-works.ts';
import { logged, streamOn } from './healing-steps.ts';

export interface Stage {
  readonly cluster: SimJsCluster;
  /** The server whose files are damaged. */
  readonly n1: SimJsNode;
  /** Is connected to n2, which runs during every step of a scene. */
  readonly client: JsClient;
  /** They are undone when n1 is down, before the damage. */
  readonly patches: Patches;
}

export interface Scene {
  /** The damage costs data or promises, so it is played in every state of the other servers, and not only in the worst. */
  readonly isVital?: true;
  /** How n1 has to end for the file to be there. By default the seed decides. */
  readonly end?: 'stop' | 'kill';
  readonly isEncrypted?: true;
  /** More of the stream's configuration. */
  readonly stream?: Json;
  /** Runs with 0 before the older copy is taken, and with 1 afterwards, while all three servers run. */
  prepare?(stage: Stage, round: number): Promise<unknown>;
  /** Files that are put into the stream's folder when n1 is down. With a slash, they go into that of the store. */
  readonly plants?: readonly string[];
  /** Runs as soon as n1 has opened the damaged files. */
  check?(stage: Stage, damage: Damage): void;
  /** Runs when the cluster has healed, before the replicas compare themselves for the last time. */
  finish?(stage: Stage): Promise<unknown>;
  /** How many messages on `S.side` every replica has in the end. */
  readonly leaves?: number;
}

async function publishAside({ client }: Stage, count: number, headers = {}): Promise<void> {
  for (let i = 0; i < count; i++) await client.store('S.side', 'side', { headers });
}

/** Two of five messages stay. Afterwards no limit tells a start that the other three are gone. */
async function limitForAWhile(stage: Stage): Promise<void> {
  await update(stage.client, { max_msgs_per_subject: 2 });
  await publishAside(stage, 5);
  await update(stage.client, { max_msgs_per_subject: 1000 });
}

/** n1 copies messages from the leader, and the correction that comes with them stays due. */
async function catchUpBySnapshot(stage: Stage, round: number): Promise<void> {
  const { cluster, n1, patches } = stage;
  if (round === 0)
    patches.around(Correction, 'apply', (correction, apply) =>
      correction['stream'].account.js === n1.jetstream ? undefined : apply(),
    );
  await n1.stop();
  const leader = await cluster.leaderOf('S');
  await publishAside(stage, 2);
  assert.ok(await cluster.time.drive(streamReplicaOf(streamOn(leader)).group.snapshots.take()));
  await cluster.sleep(1000);
  await n1.start();
  await cluster.sleep(5000);
}

/** A member writes its marks when it is in doubt, and again when it has caught up. small-files.sim.test.ts damages them in between. */
async function loseTheDisk({ cluster, n1 }: Stage, round: number): Promise<void> {
  if (round > 0) return;
  await n1.wipe();
  await n1.start();
  await cluster.sleep(15_000);
}

/** An older copy has a source too, because both rounds have copied from a leader. */
function assertNotIndependent({ n1 }: Stage): void {
  assert.notDeepEqual(streamReplicaOf(streamOn(n1)).group.sources.peers, []);
}

/** A replica that has waited for a block leaves the file behind, with no block in it. */
async function recordBlocks({ cluster, n1 }: Stage): Promise<void> {
  for (const unreadable of [['1.blk'], []])
    await cluster.time.drive(streamOn(n1).replicaFile.update({ unreadable }));
}

function assertUnverified({ n1 }: Stage, damage: Damage): void {
  const isNoticed = damage !== 'missing' && damage !== 'older copy';
  assert.equal(logged(n1, /may have forgotten changes/).length > 0, isNoticed);
}

async function addSource({ client }: Stage, round: number): Promise<void> {
  if (round === 0) {
    await create(client, 'O');
    const subject_transforms = [{ src: 'O.x', dest: 'S.side' }];
    await update(client, { sources: [{ name: 'O', subject_transforms }] });
  }
  await client.store('O.x');
}

async function deleteAStream({ client }: Stage, round: number): Promise<void> {
  await create(client, `T${round}`);
  await client.api(`STREAM.DELETE.T${round}`);
}

async function scheduleAMessage({ cluster, client }: Stage, round: number): Promise<void> {
  const at = new Date(cluster.platform.clock.nowMs() + 70_000).toISOString();
  const headers = { 'Nats-Schedule': `@at ${at}`, 'Nats-Schedule-Target': 'S.side' };
  await client.store(`S.plan${round}`, 'side', { headers });
}

/** Publishes the ids of `prepare` again, through the damaged server as leader. */
async function repeatIds(stage: Stage): Promise<void> {
  await lead(stage.cluster, 'S', stage.n1);
  for (const round of [0, 1]) await publishAside(stage, 1, { 'Nats-Msg-Id': `id${round}` });
}

/** The table damages only files that have content. */
async function fillTripwire({ n1: { disk } }: Stage): Promise<void> {
  const folder = `${simStoreDir}/jetstream/.snap-staging`;
  for (const path of disk.filesBelow(folder)) disk.writeFileSync(path, 'content');
}

export function plant({ disk }: SimJsNode, name: string): void {
  disk.writeFileSync(
    `${simStoreDir}/jetstream${name.startsWith('/') ? '' : '/A/streams/S/'}${name}`,
    'to be repaired\n',
  );
}

/** A text says why the table does not play this kind. */
export const scenes: Record<StoreFileKind, Scene | string> = {
  // A clean shutdown leaves no journal, and a snapshot that covers the Raft log.
  journal: { isVital: true, end: 'kill' },
  'damaged journal': 'It is never read.',
  witness: { end: 'kill' },
  tripwire: { end: 'kill', prepare: fillTripwire },
  lock: 'src/store/lock/store-lock.sim.test.ts plays it.',
  'offloaded streams': 'a cluster has none',
  lineage: 'test/offload/histories.slow.test.ts plays it.',
  'removal ledger': 'test/offload/histories.slow.test.ts plays it.',
  reserve: 'a cluster has none',
  'deletion mark': 'a cluster has none, and test/offload/deleting.test.ts damages it',
  ledger: {},
  'receipt log': 'test/replication/consumers/receipts.sim.test.ts plays it.',
  'early log': 'test/replication/streams/durability.sim.test.ts plays it.',
  'saved readers': 'Only a cluster with watchers has it, so readers.sim.test.ts plays it.',
  'remembered peers': {},
  progress: {},
  'possible losses':
    'Only a loss makes it, and test/replication/repair/possible-loss.sim.test.ts damages it.',
  'Raft log': { isVital: true, end: 'kill' },
  'term and vote': { isVital: true },
  snapshot: { isVital: true },
  members: { isVital: true },
  marks: { prepare: loseTheDisk },
  'copy sources': { prepare: catchUpBySnapshot, check: assertNotIndependent, leaves: 4 },
  'group definition': {},
  'index of a Raft log': 'Only nats-server writes and reads it.',
  'key of a Raft group': { isVital: true, isEncrypted: true },
  'key of a Raft log': { isVital: true, isEncrypted: true, end: 'kill' },
  'commit index': {},
  tombstones: { prepare: deleteAStream },
  extension: 'It needs a hub, so hub-extension.sim.test.ts plays it.',
  'stream definition': { isVital: true },
  'stream keys': { isVital: true, isEncrypted: true },
  block: { isVital: true },
  index: { isVital: true },
  'index companion': {},
  'former block index': 'It needs a large stream, so src/store/overlap.sim.test.ts plays it.',
  'block index': 'It needs full blocks, so src/store/overlap.sim.test.ts plays it.',
  'gone messages': { prepare: limitForAWhile, leaves: 2 },
  TTLs: {
    stream: { allow_msg_ttl: true },
    prepare: (stage) => publishAside(stage, 2, { 'Nats-TTL': '60s' }),
    finish: ({ cluster }) => cluster.sleep(60_000),
  },
  schedules: {
    stream: { allow_msg_schedules: true },
    prepare: scheduleAMessage,
    finish: ({ cluster }) => cluster.sleep(70_000),
    leaves: 2,
  },
  'source positions': { prepare: addSource, finish: (stage) => addSource(stage, 2), leaves: 3 },
  'message ids': {
    stream: { duplicate_window: 3600e9 },
    prepare: (stage, round) => publishAside(stage, 1, { 'Nats-Msg-Id': `id${round}` }),
    finish: repeatIds,
    leaves: 2,
  },
  'stream owner': { isVital: true },
  'backup times': 'only a metric shows it',
  'restore note': 'only a repeated restore reads it',
  'configuration index': { prepare: limitForAWhile, finish: limitForAWhile, leaves: 2 },
  correction: { prepare: catchUpBySnapshot, leaves: 4 },
  'repair marks': { plants: ['damaged.tnatsd', 'outvoted.tnatsd'] },
  // After a crash, the journal would write the file again.
  'replica state': { end: 'stop', prepare: recordBlocks, check: assertUnverified },
  'cluster reserve': { plants: ['/reserve.1.tnatsd'] },
  'loss mark': { plants: ['lost.tnatsd'] },
  'restore mark':
    'It exists only during a restore, move or removal, which have their own crash tests.',
  unfinished: 'They exist only during work that has its own crash tests.',
  'consumer definition': { isVital: true },
  'consumer key': { isEncrypted: true },
  'consumer state': { isVital: true },
  'consumer owner': {},
};
