/** What a delivery waits for, what a job costs, and what is left of a delivery after a crash. In simulated time, with slow syncs. */
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { consumersWithLeaderMax } from '../../../src/jetstream/meta/place/place-group.ts';
import { RaftGroup } from '../../../src/jetstream/replication/driver/raft-group.ts';
import { syncWithinMs } from '../../../src/jetstream/replication/driver/receipt-pace.ts';
import type { Incoming } from '../../../src/raft/effects.ts';
import { receiptFileNames } from '../../../src/store/raft/receipt-log.ts';
import { Patches } from '../../sim/replication/patches.ts';
import type { JsClient, Received } from '../harness/js-client.ts';
import { SimJsCluster, type SimJsClusterOptions } from '../harness/sim-js-cluster.ts';
import type { SimJsNode } from '../harness/sim-js-node.ts';
import { store, streamOf } from '../meta/reconcile-world.ts';
import { addConsumer } from '../steps/meta-steps.ts';
import { create, lead } from '../steps/stream-works.ts';

const syncMs = 20;
const receiptFiles = receiptFileNames.map((name) => `${store}/SYS/${name}`);

const consumerOf = (node: SimJsNode) => streamOf(node, 'S')!.consumers.get('C')!;
/** The stream sequence of a message, and how often it has been delivered. */
const numbersOf = ({ reply }: Received): string => {
  const [count, sequence] = reply.split('.').slice(-5);
  return `${sequence} delivery ${count}`;
};

async function doJob(client: JsClient): Promise<void> {
  const [message] = await client.fetch('S', 'C');
  assert.ok(await client.ack(message!));
}

/** The consumer has done two jobs, and so many messages wait for it. */
async function start(
  waiting: number,
  { stream = {}, consumer = {} } = {},
  options?: SimJsClusterOptions,
) {
  const cluster = await SimJsCluster.start(options);
  await create(cluster.client(), 'S', stream);
  await create(cluster.client(), '_DLQ');
  await addConsumer(cluster.client(), 'S', 'C', consumer);
  const leader = await cluster.leaderOf('S', 'C');
  const client = cluster.client(leader);
  await Promise.all(Array.from({ length: waiting + 2 }, () => client.store('S.x')));
  for (let i = 0; i < 2; i++) {
    await doJob(client);
    await cluster.sleep(100);
  }
  for (const { disk } of cluster.nodes) {
    disk.costMs = { read: 0, sync: syncMs };
    disk.latencyMs = 0.1;
  }
  /** How many syncs in a row fit into the time that the work takes. */
  const syncsOf = async (work: () => Promise<unknown>): Promise<number> => {
    const beganMs = cluster.time.nowMs();
    await work();
    return Math.floor((cluster.time.nowMs() - beganMs) / syncMs);
  };
  /** The lowest of several tries, because a sync of other work may be under way. */
  const fewestSyncsOf = async (work: () => Promise<unknown>): Promise<number> => {
    const counts: number[] = [];
    for (let i = 0; i < 3; i++) {
      await cluster.sleep(200);
      counts.push(await syncsOf(work));
    }
    return Math.min(...counts);
  };
  return { cluster, leader, client, syncsOf, fewestSyncsOf };
}

/** Counts the Raft messages that the members of streams and consumers receive. A round with a sync has two confirmations. */
function countMessages(t: TestContext) {
  const counts = { all: 0, confirmations: 0 };
  const patches = new Patches();
  t.after(() => patches.undo());
  patches.around(RaftGroup, 'receive', (group, receive, { message }: Incoming) => {
    if (group.rules.isManaged) counts.all++;
    if (group.rules.isManaged && message.kind === 'appendEntryResponse' && !message.isReceipt)
      counts.confirmations++;
    receive();
  });
  return counts;
}

test('a message needs one sync from its publisher to a worker that waits', async () => {
  const { cluster, client, fewestSyncsOf } = await start(0);
  const inbox = client.collect('jobs');
  client.publish('$JS.API.CONSUMER.MSG.NEXT.S.C', '100', {}, 'jobs');
  const syncs = await fewestSyncsOf(async () => {
    client.publish('S.x');
    await cluster.until('the message', () => inbox.pop(), 1000, 0.5);
  });
  assert.equal(syncs, 1);
});

test('a delivery waits for no sync, not even for that of an earlier acknowledgement', async () => {
  const { client, syncsOf } = await start(20);
  let [message] = await client.fetch('S', 'C');
  const confirmations: Promise<boolean>[] = [];
  for (let i = 0; i < 19; i++) {
    confirmations.push(client.ack(message!));
    assert.equal(await syncsOf(async () => ([message] = await client.fetch('S', 'C'))), 0);
  }
  assert.ok((await Promise.all(confirmations)).every(Boolean));
});

test('a delivery waits for its commit if the consumer gets max_deliver before the receipts arrive', async (t) => {
  const { cluster, client, leader } = await start(1);
  const consumer = consumerOf(leader);
  const held: { isReceipt: boolean; receive(): void }[] = [];
  const patches = new Patches();
  t.after(() => patches.undo());
  patches.around(RaftGroup, 'receive', (group, receive, { message }: Incoming) => {
    if (group === consumer.replica!.group && message.kind === 'appendEntryResponse')
      held.push({ isReceipt: message.isReceipt === true, receive });
    else receive();
  });
  const inbox = client.collect('jobs');
  client.publish('$JS.API.CONSUMER.MSG.NEXT.S.C', '1', {}, 'jobs');
  await cluster.until('the receipts', () => held.some(({ isReceipt }) => isReceipt));
  const updated = addConsumer(client, 'S', 'C', { max_deliver: 3 });
  await cluster.until('the update', () => consumer.settings.maxDeliver === 3);
  for (const { isReceipt, receive } of held) if (isReceipt) receive();
  await cluster.sleep(100);
  assert.equal(inbox.length, 0);
  patches.undo();
  for (const { isReceipt, receive } of held) if (!isReceipt) receive();
  await cluster.until('the message', () => inbox.length === 1);
  await updated;
});

test('a job needs one round with a sync and eight messages, from its pull to its confirmed acknowledgement', async (t) => {
  const { client, syncsOf } = await start(50);
  const counts = countMessages(t);
  const syncs = await syncsOf(async () => {
    for (let i = 0; i < 50; i++) await doJob(client);
  });
  t.diagnostic(`50 jobs: the time of ${syncs} syncs, ${JSON.stringify(counts)}`);
  assert.ok(syncs >= 50 && syncs < 65, `${syncs} syncs`);
  assert.ok(counts.confirmations <= 2 * 52 && counts.all <= 8 * 52, JSON.stringify(counts));
});

test('the removals from a work queue share their rounds', async () => {
  const { cluster, client, leader } = await start(50, { stream: { retention: 'workqueue' } });
  for (const { disk } of cluster.nodes) disk.costMs = { read: 0, sync: 0 };
  const { core } = streamOf(leader, 'S')!.replica!.group;
  const before = core.lastIndex;
  for (let i = 0; i < 50; i++) await doJob(client);
  assert.equal((await client.api('STREAM.INFO.S')).state.messages, 0);
  assert.ok(core.lastIndex - before <= 25, `${core.lastIndex - before} entries`);
});

test('followers do not respond to the notice of a commit', async (t) => {
  const { cluster, client, leader } = await start(0);
  await client.store('S.x');
  await cluster.sleep(3000);
  await client.store('S.x');
  await cluster.sleep(100);
  const counts = countMessages(t);
  const last = await client.store('S.x');
  await cluster.sleep(100);
  assert.deepEqual(counts, { all: 6, confirmations: 2 });
  for (const node of cluster.others(leader))
    assert.equal(streamOf(node, 'S')!.store.state().lastSequence, last);
});

test('a leader sends an entry before it begins its own sync', async (t) => {
  const { client, leader } = await start(0);
  const { group } = streamOf(leader, 'S')!.replica!;
  const steps: string[] = [];
  t.mock.method(Reflect.get(group, 'link'), 'send', () => steps.push('send'), { times: 1 });
  const { writes } = Reflect.get(group, 'host');
  const enlist = writes.committer.enlist.bind(writes.committer);
  t.mock.method(writes.committer, 'enlist', (participant: unknown) => {
    if (participant === writes) steps.push('sync');
    enlist(participant);
  });
  await client.store('S.x');
  assert.deepEqual(steps.slice(0, 2), ['send', 'sync']);
});

const strict = {
  max_deliver: { consumer: { max_deliver: 3 } },
  'max_ack_pending: 1': { consumer: { max_ack_pending: 1 } },
  'order per key': { consumer: { metadata: { 'tnatsd.order': 'subject' } } },
  'dead letters': { consumer: { metadata: { 'tnatsd.dead_letter': 'term' } } },
  'a stream that insists on syncs': { stream: { metadata: { 'tnatsd.durability': 'synced' } } },
};
for (const [what, configs] of Object.entries(strict)) {
  test(`with ${what}, a delivery survives a power failure of all servers`, async () => {
    const { cluster, client } = await start(1, configs);
    assert.equal((await client.fetch('S', 'C')).length, 1);
    for (const node of cluster.nodes) node.powerCut();
    for (const node of cluster.nodes) await damageReceipts(cluster, node, 'missing');
    await cluster.startAll();
    const { delivered } = await cluster
      .client(await cluster.leaderOf('S', 'C'))
      .api('CONSUMER.INFO.S.C');
    assert.equal(delivered.stream_seq, 3);
  });
}

async function damageReceipts(
  cluster: SimJsCluster,
  { disk }: SimJsNode,
  how: 'missing' | 'bit flip' | 'truncated',
): Promise<void> {
  for (const path of receiptFiles.filter((one) => disk.existsSync(one))) {
    const { length } = disk.readFileSync(path);
    if (how === 'missing') await cluster.time.drive(disk.unlink(path));
    else if (how === 'truncated') disk.cutFile(path, length >> 1);
    else disk.flipBit(path, 4 * length);
  }
}

for (const [kind, jetstream] of Object.entries({ plain: '', encrypted: 'key: secret' })) {
  test(`a delivery survives when all processes are killed before its sync: ${kind}`, async () => {
    const { cluster, client, leader } = await start(3, {}, { jetstream });
    const { core } = consumerOf(leader).replica!.group;
    const got = [...(await client.fetch('S', 'C')), ...(await client.fetch('S', 'C'))];
    assert.equal(core.lastIndex - core.commitIndex, 2);
    await Promise.all(cluster.nodes.map((node) => node.kill()));
    await cluster.startAll();
    for (const { disk } of cluster.nodes)
      assert.ok(!receiptFiles.some((one) => disk.existsSync(one)));
    const worker = cluster.client(await cluster.leaderOf('S', 'C'));
    assert.ok(await worker.ack(got[0]!));
    const rest = await worker.fetch('S', 'C', 3, 40_000);
    assert.deepEqual(rest.slice(0, 2).map(numbersOf), ['5 delivery 1', '4 delivery 2']);
  });
}

for (const how of ['missing', 'bit flip', 'truncated'] as const) {
  test(`if the receipts are lost, the last delivery is repeated and no member is in doubt: ${how}`, async () => {
    const { cluster, client } = await start(1);
    assert.deepEqual((await client.fetch('S', 'C')).map(numbersOf), ['3 delivery 1']);
    await Promise.all(cluster.nodes.map((node) => node.kill()));
    for (const node of cluster.nodes) await damageReceipts(cluster, node, how);
    await Promise.all(cluster.nodes.slice(1).map((node) => node.start()));
    const worker = cluster.client(await cluster.leaderOf('S', 'C'));
    assert.deepEqual((await worker.fetch('S', 'C')).map(numbersOf), ['3 delivery 1']);
  });
}

test('a delivery that nobody acknowledges is committed soon, and a clean shutdown leaves no receipts', async () => {
  const { cluster, client } = await start(1);
  await client.fetch('S', 'C');
  await cluster.sleep(syncWithinMs.deliveries + 3 * syncMs);
  for (const node of cluster.nodes) assert.equal(consumerOf(node).committed.deliveredStream, 3);
  for (const node of cluster.nodes) {
    assert.ok(node.disk.existsSync(receiptFiles[0]!));
    await node.stop();
    assert.ok(!receiptFiles.some((path) => node.disk.existsSync(path)));
  }
});

test('a leader that is cut off delivers nothing', async () => {
  const { cluster, client, leader } = await start(1);
  cluster.partition(leader);
  assert.deepEqual(await client.fetch('S', 'C'), []);
});

test("the first consumers of a stream are led by the stream's leader, and further ones are spread", async () => {
  const cluster = await SimJsCluster.start();
  await create(cluster.client(), 'S');
  const [leader] = cluster.others(await cluster.leaderOf('S'));
  const client = await lead(cluster, 'S', leader!);
  const leaders: string[] = [];
  for (let i = 0; i < consumersWithLeaderMax + 15; i++)
    leaders.push((await addConsumer(client, 'S', `C${i}`)).cluster.leader);
  assert.deepEqual(new Set(leaders.slice(0, consumersWithLeaderMax)), new Set([leader!.name]));
  assert.equal(new Set(leaders.slice(consumersWithLeaderMax)).size, 3);
});
