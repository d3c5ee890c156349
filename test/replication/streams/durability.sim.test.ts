/** `durability: replicated`: what it saves, and what it promises. test/sim/replication/durability.slow.test.ts plays random faults. */
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { clusterOf } from '../../../src/jetstream/meta/cluster-of.ts';
import { MessageCompressor } from '../../../src/jetstream/replication/stream/stream-op.ts';
import { RaftCore } from '../../../src/raft/raft-core.ts';
import { earlyLimits } from '../../../src/store/raft/early-log.ts';
import { GroupFiles } from '../../../src/store/raft/group-files.ts';
import { Patches } from '../../sim/replication/patches.ts';
import { SimJsCluster } from '../harness/sim-js-cluster.ts';
import type { SimJsNode } from '../harness/sim-js-node.ts';
import { filesWith, healthOf, messagesOf, store, streamOf } from '../meta/reconcile-world.ts';
import { addConsumer, addStream, codeOf } from '../steps/meta-steps.ts';

const syncMs = 20;
const earlyFiles = [0, 1].map((n) => `${store}/SYS/early.${n}.tnatsd`);
const groupOf = (node: SimJsNode) => streamOf(node, 'S')!.replica!.group;
const earlyOf = (node: SimJsNode) => clusterOf(node.jetstream)!.groups.early!;
const isReported = ({ running }: SimJsCluster): boolean =>
  running.some(({ jetstream }) => clusterOf(jetstream)!.losses.has('A', 'S'));

class World {
  cluster!: SimJsCluster;
  leader!: SimJsNode;
  followers: SimJsNode[] = [];
  /** The payload of each acknowledged message, by its sequence. */
  readonly acknowledged = new Map<number, string>();
  private client!: ReturnType<SimJsCluster['client']>;

  static async start({ jetstream = '', stream = {}, seed = 1 } = {}): Promise<World> {
    const world = new World();
    const cluster = new SimJsCluster({ seed, jetstream: `durability: replicated\n${jetstream}` });
    for (const node of cluster.nodes) node.costs = { readMs: 0, syncMs, turnMs: 0 };
    world.cluster = cluster;
    await cluster.form();
    await cluster.ready();
    await addStream(cluster.client(), 'S', stream);
    await world.findLeader();
    await world.publish(10);
    await world.untilEarly();
    return world;
  }

  async findLeader(): Promise<void> {
    this.leader = await this.cluster.leaderOf('S');
    this.followers = this.cluster.others(this.leader);
    this.client = this.cluster.client(this.leader);
  }

  /** One after the other. Resolves with the median time of one. */
  async publish(count: number, bytes = 0): Promise<number> {
    const times: number[] = [];
    for (let n = 0; n < count; n++) {
      const beginMs = this.cluster.time.nowMs();
      const payload = `secret at ${beginMs}`.padEnd(bytes, '.');
      this.acknowledged.set(await this.client.store('S', payload), payload);
      times.push(this.cluster.time.nowMs() - beginMs);
    }
    return times.sort((a, b) => a - b)[count >> 1]!;
  }

  /** Publishes until a message is acknowledged before a sync, or gives up. */
  async untilEarly(): Promise<void> {
    for (let n = 0; n < 30 && (await this.publish(1)) >= syncMs / 2; n++);
  }

  /** Resolves with how long it takes to fetch and acknowledge a message, after some others. */
  async consume(): Promise<number> {
    const { client, cluster } = this;
    await addConsumer(client, 'S', 'C');
    let beginMs = 0;
    for (let n = 0; n < 20; n++) {
      beginMs = cluster.time.nowMs();
      assert.ok(await client.ack((await client.fetch('S', 'C'))[0]!));
    }
    return cluster.time.nowMs() - beginMs;
  }

  async setDurability(node: SimJsNode, value: string): Promise<void> {
    node.config = node.config.replace(/durability: \w+/, `durability: ${value}`);
    await node.reload();
  }

  /** Waits until the replicas are equal, and resolves with the acknowledged sequences that they lack. */
  async lost(): Promise<number[]> {
    const { cluster } = this;
    await this.findLeader();
    await cluster.until('equal replicas', () =>
      cluster.running.every(
        (node) => groupOf(node).isCurrent && messagesOf(node, 'S') === messagesOf(this.leader, 'S'),
      ),
    );
    const lost: number[] = [];
    for (const [seq, payload] of this.acknowledged) {
      const { message } = await this.client.tryApi('STREAM.MSG.GET.S', { seq });
      if (Buffer.from(message?.data ?? '', 'base64').toString() !== payload) lost.push(seq);
    }
    return lost;
  }

  /** Resolves with whether each is in doubt when its group is open again. */
  async start(nodes: readonly SimJsNode[]): Promise<boolean[]> {
    const lengths = nodes.map(({ log }) => log.length);
    await Promise.all(nodes.map((node) => node.start()));
    await this.cluster.until('the groups', () =>
      nodes.every((node) => streamOf(node, 'S')?.replica),
    );
    return nodes.map(({ log }, i) =>
      log.slice(lengths[i]).some((line) => line.includes('had not synced yet')),
    );
  }

  async assertNoLeader(): Promise<void> {
    await this.cluster.sleep(25_000);
    for (const node of this.cluster.running) assert.equal(groupOf(node).core.leader, '');
  }
}

function spoil(t: TestContext, how: (patches: Patches) => void): void {
  const patches = new Patches();
  t.after(() => patches.undo());
  how(patches);
}

// ---- speed ----

test('a publisher does not wait for a sync, and neither does a consumer', async () => {
  const world = await World.start();
  assert.ok((await world.publish(100)) < syncMs / 2);
  assert.ok((await world.consume()) < syncMs);
});

test('the banner does not promise a sync for every acknowledgement', async () => {
  const { leader } = await World.start();
  assert.match(
    leader.log.find((line) => line.includes('  Durability: ')) ?? '',
    /or earlier where "durability: replicated" applies$/,
  );
});

test('a stream with two replicas waits for the sync', async () => {
  const world = await World.start({ stream: { num_replicas: 2 } });
  assert.ok((await world.publish(20)) >= syncMs);
});

test('a stream can insist on syncs, and an update cannot drop that by mistake', async () => {
  const metadata = { 'tnatsd.durability': 'synced' };
  const world = await World.start({ stream: { metadata } });
  const client = world.cluster.client();
  assert.ok((await world.publish(20)) >= syncMs);
  assert.ok((await world.consume()) >= 2 * syncMs);
  const config = { name: 'S', num_replicas: 3 };
  assert.equal(await codeOf(client, 'STREAM.UPDATE.S', config), 10_052);
  await client.api('STREAM.UPDATE.S', { ...config, metadata: { 'tnatsd.durability': 'default' } });
  assert.ok((await world.publish(40)) < syncMs / 2);
});

test('a stream with two replicas also waits while it moves, and has more members', async () => {
  const own = (index: number): string => `server_tags: [g${index >> 1}]`;
  const cluster = new SimJsCluster({ servers: 4, jetstream: 'durability: replicated', own });
  for (const node of cluster.nodes) node.costs = { readMs: 0, syncMs, turnMs: 0 };
  await cluster.form();
  await cluster.ready();
  const client = cluster.client();
  await addStream(client, 'S', { num_replicas: 2, placement: { tags: ['g0'] } });
  await client.api('STREAM.UPDATE.S', { name: 'S', num_replicas: 2, placement: { tags: ['g1'] } });
  for (let n = 0; n < 200; n++) {
    const beginMs = cluster.time.nowMs();
    const response = await client.ask('S', 'x').catch(() => undefined);
    assert.ok(response?.seq === undefined || cluster.time.nowMs() - beginMs >= syncMs);
  }
});

test('a reload switches the option server by server', async () => {
  const world = await World.start();
  for (const node of world.cluster.nodes) {
    await world.setDurability(node, 'synced');
    assert.ok((await world.publish(21)) >= syncMs);
  }
  for (const node of world.cluster.nodes) {
    assert.ok((await world.publish(21)) >= syncMs);
    await world.setDurability(node, 'replicated');
  }
  assert.ok((await world.publish(41)) < syncMs / 2);
  assert.deepEqual(await world.lost(), []);
});

test('the log warns if the option contradicts sync_interval', async () => {
  const warns = async (jetstream: string): Promise<boolean> => {
    const node = new SimJsCluster({ jetstream }).node('n1');
    await node.start();
    return node.log.some((line) => line.includes('overrides "sync_interval: always"'));
  };
  assert.equal(await warns('durability: replicated, sync_interval: always'), true);
  assert.equal(await warns('durability: replicated'), false);
  assert.equal(await warns('sync_interval: always'), false);
});

test('without one member the group is as fast as by default, and it falls back only once', async () => {
  const world = await World.start();
  const [away] = world.followers as [SimJsNode];
  const before = earlyOf(world.leader).fallbacks;
  away.pause();
  const ms = await world.publish(41);
  assert.equal(earlyOf(world.leader).fallbacks, before + 1);
  away.resume();
  assert.ok((await world.publish(81)) < syncMs / 2);
  for (const node of world.cluster.nodes) await world.setDurability(node, 'synced');
  away.pause();
  const byDefault = await world.publish(41);
  assert.ok(ms >= syncMs && ms < byDefault + 1, `${ms} and ${byDefault} ms`);
});

test('publishers of large messages stop waiting for syncs when a paused member is back', async (t) => {
  const world = await World.start();
  t.mock.method(MessageCompressor.prototype, 'wants', () => false);
  const away = world.followers[0]!;
  away.disk.costMs = { read: 0, sync: 1.5 * syncMs };
  away.pause();
  await world.publish(20, 20_000);
  away.resume();
  const medians = await Promise.all([1, 2, 3, 4].map(() => world.publish(60, 20_000)));
  assert.ok(Math.max(...medians) < syncMs / 2, String(medians));
  // The early logs have a gap where the group only synced.
  await Promise.all(world.cluster.nodes.map((node) => node.kill()));
  assert.deepEqual(await world.start(world.followers), [false, false]);
  assert.deepEqual(await world.lost(), []);
});

test('a disk that stops syncing stops early confirmations', async () => {
  const world = await World.start();
  for (const { disk } of world.cluster.nodes) disk.costMs = { read: 0, sync: 1500 };
  const beginMs = world.cluster.time.nowMs();
  let lastMs = beginMs;
  while (lastMs - beginMs < 1000 && (await world.publish(1)) < 100)
    lastMs = world.cluster.time.nowMs();
  assert.ok(lastMs - beginMs <= 2 * earlyLimits.syncMs + 5, `${lastMs - beginMs} ms`);
});

test('a sync that is overdue stops them also if nothing was published meanwhile', async () => {
  const world = await World.start();
  await world.cluster.sleep(300);
  for (const { disk } of world.cluster.nodes) disk.costMs = { read: 0, sync: 1000 };
  assert.ok((await world.publish(1)) < syncMs / 2);
  await world.cluster.sleep(700);
  assert.ok((await world.publish(1)) > 100);
});

// ---- crashes of processes ----

test('the start after a crash may be the first with a key', async () => {
  const world = await World.start();
  const { nodes } = world.cluster;
  await Promise.all(nodes.map((node) => node.kill()));
  for (const node of nodes)
    node.config = node.config.replace('durability:', 'key: new\ndurability:');
  assert.deepEqual(await world.start(nodes), [false, false, false]);
  assert.deepEqual(await world.lost(), []);
});

for (const jetstream of ['', 'key: hidden']) {
  test(`all processes are killed: nothing is lost, and two of them go on ${jetstream}`, async (t) => {
    spoil(t, (patches) => patches.assign(earlyLimits, { bytesMin: 2000 }));
    const world = await World.start({ jetstream });
    for (const count of [3, 40, 170]) {
      await world.publish(10 + count, 200);
      if (jetstream !== '')
        assert.deepEqual(await filesWith(world.cluster, world.leader, 'secret'), []);
      await world.publish(20, 200);
      const { leader, followers } = world;
      await Promise.all(world.cluster.nodes.map((node) => node.kill()));
      assert.deepEqual(await world.start(followers), [false, false]);
      assert.deepEqual(await world.lost(), []);
      await world.start([leader]);
    }
  });
}

for (const jetstream of ['', 'key: hidden']) {
  test(`containers that get a new boot id lose nothing in a crash, and are in doubt ${jetstream}`, async (t) => {
    spoil(t, (patches) => patches.assign(earlyLimits, { bytesMin: 2000 }));
    const world = await World.start({ jetstream });
    const { nodes } = world.cluster;
    for (const count of [30, 170]) {
      await world.publish(count, 200);
      await Promise.all(nodes.map((node) => node.kill()));
      for (const node of nodes) node.boots++;
      assert.deepEqual(await world.start(nodes), [true, true, true]);
      assert.deepEqual(await world.lost(), []);
    }
  });
}

test('volumes that are attached again without a reboot count as a power failure, and that is reported', async () => {
  const world = await World.start();
  const { nodes } = world.cluster;
  await world.publish(30);
  await Promise.all(nodes.map((node) => node.kill()));
  // The files look whole, because only their unsynced ends would be gone.
  for (const node of nodes) node.mounts++;
  assert.deepEqual(await world.start(nodes), [true, true, true]);
  assert.deepEqual(await world.lost(), []);
  assert.ok(isReported(world.cluster));
});

test('a start does not recover a group whose removal the crash has interrupted', async () => {
  const world = await World.start();
  const node = world.followers[0]!;
  const { disk } = node;
  const folder = `${store}/SYS/_js_`;
  const { name } = groupOf(node);
  const { time } = world.cluster;
  const marks = await time.drive(
    node.jetstream!.host.disk.readFile(`${folder}/${name}/tnatsd.idx`),
  );
  await node.kill();
  await time.drive(disk.mkdir(`${folder}/.S-R3F-leaving`));
  disk.writeFileSync(`${folder}/.S-R3F-leaving/tnatsd.idx`, marks);
  // Files that the start makes there would race with the removal of the folder.
  disk.fail('mkdir', 'EIO', { path: 'leaving' });
  assert.deepEqual(await world.start([node]), [false]);
  assert.deepEqual(disk.namesSync(folder).sort(), [name, '_meta_']);
  assert.deepEqual(await world.lost(), []);
});

test('what a start has recovered survives a power failure right after it', async () => {
  const world = await World.start();
  const { nodes } = world.cluster;
  await Promise.all(nodes.map((node) => node.kill()));
  await Promise.all(nodes.map((node) => node.start()));
  for (const node of nodes) node.powerCut();
  assert.deepEqual(await world.start(nodes), [false, false, false]);
  assert.deepEqual(await world.lost(), []);
});

for (const [damage, change] of Object.entries({
  'a flipped bit': (bytes: Buffer) =>
    Buffer.concat([bytes.subarray(0, 30), Buffer.of(bytes[30]! ^ 1), bytes.subarray(31)]),
  'its end cut off': (bytes: Buffer) => bytes.subarray(0, bytes.length >> 1),
  'no content': () => Buffer.alloc(0),
})) {
  test(`a member whose early log has ${damage} is in doubt`, async () => {
    const world = await World.start();
    const { nodes } = world.cluster;
    await Promise.all(nodes.map((node) => node.kill()));
    const { disk } = nodes[0]!;
    disk.writeFileSync(earlyFiles[0]!, change(disk.readFileSync(earlyFiles[0]!)));
    assert.deepEqual(await world.start(nodes), [true, false, false]);
    assert.deepEqual(await world.lost(), []);
  });
}

test('entries that the early log cannot take are synced', async () => {
  const world = await World.start();
  for (const { disk } of world.cluster.nodes)
    disk.fail('write', 'EIO', { path: 'early.', times: 1 });
  assert.ok((await world.publish(1)) >= syncMs);
  await world.publish(10);
  await Promise.all(world.cluster.nodes.map((node) => node.kill()));
  await world.start(world.cluster.nodes);
  assert.deepEqual(await world.lost(), []);
});

// ---- power failures ----

/** The leader is killed, and its followers lose power. They return first. */
async function cutFollowers(seed = 1): Promise<World> {
  const world = await World.start({ seed });
  for (const node of world.followers) node.powerCut();
  await world.leader.kill();
  await world.start(world.followers);
  return world;
}

test('two machines lose power: the group waits for the third, and nothing is lost', async () => {
  const world = await cutFollowers();
  await world.assertNoLeader();
  assert.match(await healthOf(world.cluster, world.followers[0]!), new RegExp(world.leader.name));
  await world.start([world.leader]);
  assert.deepEqual(await world.lost(), []);
  // The leader cannot know that its voters have lost only what they had not synced.
  assert.ok(isReported(world.cluster));
});

test('sabotage: without the doubt after a reboot, that loses messages', async (t) => {
  spoil(t, (patches) =>
    patches.around(GroupFiles, 'saveMarks', (_, save, marks) =>
      save({ ...marks, early: undefined }),
    ),
  );
  assert.notDeepEqual(await (await cutFollowers()).lost(), []);
});

/** One follower is away while the others acknowledge a message, and then these two lose power. */
async function cutMajority(seed: number): Promise<number[]> {
  const world = await World.start({ seed });
  const [away, other] = world.followers as [SimJsNode, SimJsNode];
  world.cluster.partition(away);
  await world.publish(1);
  for (const node of [world.leader, other]) node.powerCut();
  world.cluster.cut(away);
  world.cluster.heal();
  await world.start([world.leader, other]);
  return world.lost();
}

/** A power cut keeps unsynced data by chance, so one seed cannot show that something was synced. */
async function lostByCutMajority(): Promise<number[]> {
  const lost: number[] = [];
  for (let seed = 1; seed <= 6; seed++) lost.push(...(await cutMajority(seed)));
  return lost;
}

test('what is acknowledged while a member is away is synced', async () => {
  assert.deepEqual(await lostByCutMajority(), []);
});

test('sabotage: a commit when a majority has written loses messages', async (t) => {
  spoil(t, (patches) =>
    patches.around(RaftCore, 'receive', (core, receive, incoming, nowMs) => {
      if (incoming.message.isEarly !== true) return receive();
      core.onStored(core.writtenBy(1), nowMs);
      return receive({ ...incoming, message: { ...incoming.message, isEarly: undefined } }, nowMs);
    }),
  );
  assert.notDeepEqual(await lostByCutMajority(), []);
});

/** All lose power, but one of them has synced before. */
async function cutOneLater(seed: number): Promise<number[]> {
  const world = await World.start({ seed });
  const { nodes } = world.cluster;
  const [last, other] = world.followers as [SimJsNode, SimJsNode];
  for (const node of [other, world.leader]) node.powerCut();
  await world.cluster.sleep(2 * earlyLimits.syncMs);
  last.powerCut();
  assert.deepEqual(await world.start(nodes), [true, true, true]);
  return world.lost();
}

/** A member with a shorter log is the first to campaign with about half of all seeds. */
const campaignSeeds = [5, 6, 8, 9, 1, 2, 3];

test('when all members are in doubt, the longest log wins', async () => {
  for (const seed of campaignSeeds) assert.deepEqual(await cutOneLater(seed), []);
});

test('sabotage: if a shorter log can win among members in doubt, messages are lost', async (t) => {
  spoil(t, (patches) =>
    patches.around(RaftCore, 'receive', (core, receive, incoming, nowMs) => {
      if (incoming.message.kind !== 'voteRequest' || !core.isInDoubt) return receive();
      return receive({ ...incoming, message: { ...incoming.message, lastIndex: 1e6 } }, nowMs);
    }),
  );
  const lost: number[] = [];
  for (const seed of campaignSeeds)
    if (lost.length === 0) lost.push(...(await cutOneLater(seed).catch(() => [0])));
  assert.notDeepEqual(lost, []);
});

test('all lose power at once: only the last moment is lost, no consumer is ahead, and it is reported', async () => {
  let lostCount = 0;
  for (const count of [20, 27, 34, 41]) {
    const world = await World.start();
    const { cluster } = world;
    const client = cluster.client();
    await addConsumer(client, 'S', 'C');
    const times: number[] = [];
    for (let n = 0; n < count; n++) {
      await world.publish(1);
      times[world.acknowledged.size] = cluster.time.nowMs();
      for (const message of await client.fetch('S', 'C', n === 0 ? world.acknowledged.size : 1))
        await client.ack(message);
    }
    const cutMs = cluster.time.nowMs();
    for (const node of cluster.nodes) node.powerCut();
    await world.start(cluster.nodes);
    const lost = await world.lost();
    lostCount += lost.length;
    for (const seq of lost) assert.ok(cutMs - times[seq]! < earlyLimits.syncMs + 2 * syncMs);
    await cluster.leaderOf('S', 'C');
    const { delivered } = await cluster.client().api('CONSUMER.INFO.S.C');
    assert.ok(delivered.stream_seq <= messagesOf(world.leader, 'S')!);
    assert.ok(
      world.leader.log.some((line) => line.includes('may have lost what was acknowledged')),
    );
    assert.ok(isReported(world.cluster));
  }
  assert.ok(lostCount > 0);
});

test('that is reported also if the servers were restarted while they waited for each other', async () => {
  const world = await World.start();
  const { nodes } = world.cluster;
  for (const node of nodes) node.powerCut();
  for (const some of [nodes.slice(0, 2), nodes.slice(1)]) {
    await world.start(some);
    await world.cluster.sleep(2000);
    for (const node of some) await node.stop();
  }
  await world.start(nodes);
  await world.lost();
  assert.ok(isReported(world.cluster));
});

test('a store does not get ahead of a log whose write has failed', async () => {
  for (const seed of [60, 80]) {
    const world = await World.start({ seed });
    const { cluster, leader, followers } = world;
    await cluster.sleep(300);
    await world.publish(3);
    for (const { disk } of [leader, followers[0]!]) disk.costMs = { read: 0, sync: 900 };
    followers[1]!.disk.fail('write', 'EIO', { path: 'journal', times: 1 });
    await cluster.sleep(100 + 4 * seed);
    for (const node of cluster.nodes) node.powerCut();
    await world.start(cluster.nodes);
    await cluster.leaderOf('S');
    await cluster.sleep(3000);
    assert.equal(new Set(cluster.nodes.map((node) => messagesOf(node, 'S'))).size, 1);
  }
});

for (const [what, prepare] of Object.entries({
  'a clean shutdown': async ({ cluster }: World) => {
    for (const node of cluster.nodes) await node.stop();
    for (const { disk } of cluster.nodes) assert.equal(disk.existsSync(earlyFiles[0]!), false);
  },
  'ten seconds without a message': ({ cluster }: World) => cluster.sleep(10_200),
})) {
  test(`a power failure after ${what} leaves nobody in doubt`, async () => {
    const world = await World.start();
    await prepare(world);
    for (const node of world.cluster.nodes) node.powerCut();
    assert.deepEqual(await world.start(world.followers), [false, false]);
    assert.deepEqual(await world.lost(), []);
  });
}
