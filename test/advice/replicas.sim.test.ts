/** The advice about lost servers and bad replicas, followed on a simulated cluster. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { StreamApplier } from '../../src/jetstream/replication/stream/stream-applier.ts';
import { streamReplicaOf } from '../replication/harness/replica-of.ts';
import { grow } from '../replication/moves/balance-world.ts';
import { patchesOf, streamOn } from '../replication/repair/healing-steps.ts';
import { repair } from '../replication/repair/loss-steps.ts';
import { addConsumer, backUp, restore } from '../replication/steps/meta-steps.ts';
import { copyStore, damageFile, filesOfKind } from '../sim/replication/damage.ts';
import { copiesOf, differenceOf } from '../sim/replication/replicas.ts';
import { messages, Operator } from './operator.ts';

const onlyOnN3 = { num_replicas: 1, placement: { tags: ['n3'] } };

async function filled(config: object = {}): Promise<Operator> {
  const operator = await Operator.ofCluster();
  await operator.fill(config);
  return operator;
}

async function seesEqualReplicas(operator: Operator, count = 3): Promise<void> {
  await operator.seesWholeStream();
  await operator.cluster.sleep(2000);
  const copies = copiesOf(operator.cluster, 'S');
  assert.equal(copies.length, count);
  assert.equal(await operator.cluster.time.drive(differenceOf(copies)), undefined);
}

async function remove(operator: Operator, peer: string): Promise<void> {
  await operator.cluster.metaLeader();
  await operator.system.api('SERVER.REMOVE', { peer });
}

test('an offline server is started, and one that is lost is removed', async () => {
  const operator = await filled();
  await grow(operator.cluster, 4);
  await operator.node('n3').kill();
  await operator.reads('server_offline', /^Start the server/);
  await operator.node('n3').start();
  await operator.seesNoFinding();
  await operator.node('n3').wipe();
  await operator.reads('server_offline', /permanently lost, remove it from the cluster/);
  await remove(operator, 'n3');
  await operator.seesNoFinding();
  await seesEqualReplicas(operator);
});

test('the servers of a lost majority are started', async () => {
  const operator = await filled();
  for (const name of ['n2', 'n3']) operator.node(name).powerCut();
  await operator.reads('no_leader', /^Start the offline servers/);
  await operator.cluster.startAll();
  await operator.seesNoFinding();
  await seesEqualReplicas(operator);
});

test('the server of an offline stream is started, or the stream is restored when the server is lost', async () => {
  const operator = await filled(onlyOnN3);
  const { cluster, client } = operator;
  const backup = await backUp(cluster, client, 'S');
  await operator.node('n3').kill();
  await operator.reads('stream_offline', /^Start that server/);
  await operator.node('n3').start();
  await operator.seesNoFinding();
  assert.deepEqual(await operator.stored(), messages(5));

  await operator.node('n3').wipe();
  await operator.reads(
    'stream_offline',
    /remove it from the cluster, delete the stream, and restore a backup/,
  );
  // Nobody responds to the delete while the meta leader still counts that server as online.
  await cluster.sleep(60_000);
  await remove(operator, 'n3');
  await client.api('STREAM.DELETE.S');
  await restore(cluster, client, { ...backup, config: { ...backup.config, placement: undefined } });
  await operator.seesNoFinding();
  await operator.seesWholeStream();
});

test('the server of an offline consumer is started, or removed when it is lost', async () => {
  const operator = await filled();
  const { cluster } = operator;
  await grow(cluster, 4);
  const never = { 'tnatsd.stalled_after': 'never' };
  await addConsumer(operator.client, 'S', 'c', { num_replicas: 1, metadata: never });
  const node = await cluster.leaderOf('S', 'c');
  await node.kill();
  await operator.reads('consumer_offline', /^Start that server/);
  await node.start();
  await operator.seesNoFinding();
  await node.wipe();
  await operator.reads(
    'consumer_offline',
    /remove it from the cluster.*delivers its messages again/,
  );
  await remove(operator, node.name);
  const { server } = await operator.reads('possible_loss', /dismiss the finding/);
  await repair(cluster, cluster.node(server!), 'S', 'accept');
  await operator.seesNoFinding();
  const done = operator.work();
  await cluster.sleep(2000);
  assert.deepEqual(done, messages(5));
});

for (const way of ['Add servers', 'lower its number of replicas']) {
  test(`a stream with too few replicas: ${way}`, async () => {
    const operator = await filled();
    await operator.node('n3').wipe();
    await remove(operator, 'n3');
    await operator.reads('replicas_missing', new RegExp(way));
    if (way === 'Add servers') await operator.cluster.add().start();
    else await operator.updateStream('S', { num_replicas: 2 });
    await operator.seesNoFinding();
    await seesEqualReplicas(operator, way === 'Add servers' ? 3 : 2);
  });
}

test('a replica that is behind gets a working disk', async () => {
  const operator = await Operator.ofCluster();
  await operator.addStream('S');
  const follower = operator.cluster.others(await operator.cluster.leaderOf('S'))[1]!;
  follower.disk.fail('write', 'EIO', { times: Number.POSITIVE_INFINITY });
  await operator.store(5);
  const { server } = await operator.reads('replica_behind', /check the disk of that server/);
  operator.node(server).mendDisk();
  await operator.seesNoFinding();
  await seesEqualReplicas(operator);
});

test('a replica that differs is repaired once its disk works', async (t) => {
  const operator = await Operator.ofCluster();
  const { cluster } = operator;
  await operator.addStream('S');
  const odd = cluster.others(await cluster.leaderOf('S'))[1]!;
  const patches = patchesOf(t);
  patches.around(StreamApplier, 'stage', (applier, stage, msg, _subject, sequence) => {
    if (sequence === 2 && applier['host'].stream === streamOn(odd))
      msg.payload = Buffer.from('different');
    return stage();
  });
  odd.disk.fail('mkdir', 'EIO', { path: 'quarantine', times: Number.POSITIVE_INFINITY });
  await operator.store(5);
  await cluster.sleep(1000);
  patches.undo();
  const { server } = await operator.reads('replica_differs', /automatically.*check its disk/);
  operator.node(server).mendDisk();
  await cluster.until('the repair', () => odd.log.some((line) => / was repaired /.test(line)));
  await cluster.sleep(10_000);
  // What the replica had is kept, because it may be the only copy of a message.
  const kinds = (await operator.findings()).map(({ kind }) => kind);
  assert.deepEqual(kinds, ['stream_quarantined']);
  await seesEqualReplicas(operator);
});

test('a damaged replica is repaired when the other servers are started', async () => {
  const operator = await filled();
  const n1 = operator.node();
  for (const node of operator.cluster.nodes) await node.stop();
  damageFile(n1, filesOfKind(n1, 'block')[0]!, 'bit flip', copyStore(n1));
  await n1.start();
  await operator.reads('stream_damaged', /start the servers that are down/);
  await operator.cluster.startAll();
  await operator.seesNoFinding();
  await seesEqualReplicas(operator);
});

test('an unverified replica is compared when the other servers are started', async () => {
  const own = (index: number): string => (index < 3 ? 'server_tags: [data]' : '');
  const operator = await Operator.ofCluster({ servers: 5, own });
  const { cluster } = operator;
  const [n1, n2, n3] = ['n1', 'n2', 'n3'].map((name) => operator.node(name));
  const placement = { tags: ['data'] };
  await operator.addStream('S', { subjects: ['S.*'], max_msgs_per_subject: 1, placement });
  for (const [at, key] of ['a', 'x', 'x', 'b'].entries())
    await operator.store(at + 1, at + 1, `S.${key}`);
  await operator.client.api('STREAM.MSG.DELETE.S', { seq: 3, no_erase: true });
  await cluster.sleep(8000);
  await n1!.stop();
  await cluster.metaLeader();
  // Neither of the two may become the sound replica for the other.
  await cluster.time.drive(streamReplicaOf(streamOn(n3!)).group.end());
  for (const node of [n2!, n3!]) {
    await node.kill();
    for (const path of filesOfKind(node, 'journal')) damageFile(node, path, 'emptied', new Map());
    await node.start();
    await cluster.sleep(20_000);
  }
  await operator.reads('replica_unverified', /^Start the other servers of the stream/);
  await n1!.start();
  // Two of the three replicas have lost their journals.
  await operator.reads('possible_loss', /dismiss the finding/);
  await operator.system.request('$SYS.JSC.TNATSD.DISMISS_LOSSES');
  await operator.seesNoFinding();
  assert.deepEqual(await operator.stored(), ['message 1', 'message 4']);
});
