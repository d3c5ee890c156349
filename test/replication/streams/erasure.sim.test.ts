/** An erased message leaves every file of every server within the time that the manual states. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { RaftGroup } from '../../../src/jetstream/replication/driver/raft-group.ts';
import { Journal } from '../../../src/store/commit/journal.ts';
import { FileStreamStore } from '../../../src/store/file/file-store.ts';
import { GroupFiles } from '../../../src/store/raft/group-files.ts';
import { SimJsCluster, type SimJsClusterOptions } from '../harness/sim-js-cluster.ts';
import type { SimJsNode } from '../harness/sim-js-node.ts';
import { messagesOf, store, streamOf } from '../meta/reconcile-world.ts';
import { addStream } from '../steps/meta-steps.ts';

const promisedMs = 30_000;
const groupOf = (node: SimJsNode) => streamOf(node, 'S')!.replica!.group as RaftGroup;

class World {
  readonly cluster: SimJsCluster;
  /** When the erasure of each mark was confirmed. */
  readonly erased = new Map<string, number>();
  /** The payloads that must stay, by sequence. */
  readonly kept = new Map<number, string>();
  /** Where searches have found erased marks, in time or not. */
  seen = '';
  client!: ReturnType<SimJsCluster['client']>;
  leader!: SimJsNode;
  private marks = 0;

  private constructor(cluster: SimJsCluster) {
    this.cluster = cluster;
  }

  static async start(servers: 1 | 3, options: SimJsClusterOptions = {}, config: object = {}) {
    const world = new World(await SimJsCluster[servers === 1 ? 'alone' : 'start'](options));
    const stream = { subjects: ['S.>'], num_replicas: servers, ...config };
    await addStream(world.cluster.client(), 'S', stream);
    await world.connect();
    return world;
  }

  async connect(): Promise<void> {
    const { cluster } = this;
    this.leader = cluster.nodes.length === 1 ? cluster.nodes[0]! : await cluster.leaderOf('S');
    this.client = cluster.client(this.leader);
  }

  get follower(): SimJsNode {
    return this.cluster.others(this.leader)[0]!;
  }

  /** Its subject, its id and its payload have the mark. */
  async storeMarked(): Promise<{ seq: number; mark: string }> {
    const mark = `secret-${++this.marks}-mark`;
    return {
      mark,
      seq: await this.client.store(`S.${mark}`, mark, { headers: { 'Nats-Msg-Id': mark } }),
    };
  }

  async storeKept(count = 1): Promise<void> {
    const storeOne = async (_: unknown, n: number): Promise<void> => {
      const payload = `${this.cluster.time.nowMs()} ${n}`;
      this.kept.set(await this.client.store('S.kept', payload), payload);
    };
    await Promise.all(Array.from({ length: count }, storeOne));
  }

  async erase({ seq, mark }: { seq: number; mark: string }): Promise<void> {
    await this.client.api('STREAM.MSG.DELETE.S', { seq });
    this.erased.set(mark, this.cluster.time.nowMs());
  }

  /** Names each file that has one of the marks, with that mark. */
  filesWith(isWanted: (mark: string) => boolean): string[] {
    return this.cluster.nodes.flatMap(({ name, disk }) =>
      disk.filesBelow('/data').flatMap((path) => {
        const bytes = disk.readFileSync(path);
        for (let at = bytes.indexOf('secret-'); at >= 0; at = bytes.indexOf('secret-', at + 1)) {
          const [mark] =
            /^secret-\d+-mark/.exec(bytes.latin1Slice(at, Math.min(at + 20, bytes.length))) ?? [];
          if (mark !== undefined && isWanted(mark)) return [`${name} ${path} ${mark}`];
        }
        return [];
      }),
    );
  }

  assertNoneOverdue(): void {
    const dueMs = this.cluster.time.nowMs() - promisedMs;
    this.seen += this.filesWith((mark) => this.erased.has(mark));
    assert.deepEqual(
      this.filesWith((mark) => (this.erased.get(mark) ?? Infinity) <= dueMs),
      [],
    );
  }

  /** Each step stores messages, and erases the one of five steps ago. Every file is searched every seven seconds. */
  async load(seconds: number): Promise<void> {
    const marked = [];
    for (let step = 1; step <= 4 * seconds; step++) {
      const [stored] = await Promise.all([this.storeMarked(), this.storeKept(3)]);
      if (marked.push(stored) > 5) await this.erase(marked.shift()!);
      if (step % 28 === 0) this.assertNoneOverdue();
      await this.cluster.sleep(250);
    }
    for (const rest of marked) await this.erase(rest);
  }

  /** Waits without any traffic, and checks that exactly the erased messages are gone. */
  async finish(): Promise<void> {
    const { cluster, kept } = this;
    await cluster.sleep(promisedMs);
    this.assertNoneOverdue();
    await this.connect();
    for (const node of cluster.nodes) assert.equal(messagesOf(node, 'S'), kept.size, node.name);
    for (const [seq, payload] of [...kept].slice(-30)) {
      const { message } = await this.client.api('STREAM.MSG.GET.S', { seq });
      assert.equal(atob(message.data), payload);
    }
    const errors = cluster.nodes.flatMap(({ log }) => log.filter((one) => one.startsWith('[ERR]')));
    assert.deepEqual(
      errors.filter((line) => /JetStream|Raft/.test(line)),
      [],
    );
  }
}

for (const durability of ['synced', 'replicated']) {
  test(`no file of three servers keeps what is erased under load and across crashes: ${durability}`, async () => {
    const world = await World.start(3, { jetstream: `durability: ${durability}` });
    const { cluster } = world;
    await world.load(45);
    // The search finds the newest marks in each kind of file.
    for (const name of [/\.journal/, /_js_\S*\.blk/, /index\.db/]) assert.match(world.seen, name);
    assert.equal(/early\.\d/.test(world.seen), durability === 'replicated');
    await world.leader.kill();
    await cluster.startAll();
    await world.connect();
    await world.load(35);
    await Promise.all(cluster.nodes.map((node) => node.kill()));
    await cluster.startAll();
    await world.finish();
  });
}

for (const jetstream of ['', 'sync_interval: 2m']) {
  test(`no file of a single server keeps what is erased under load: ${jetstream || 'default'}`, async () => {
    const world = await World.start(1, { jetstream });
    await world.load(40);
    await world.finish();
  });
}

const ends = {
  'a power failure': (node: SimJsNode) => node.powerCut(),
  'a shutdown': (node: SimJsNode) => node.stop(),
};
for (const servers of [1, 3] as const) {
  for (const [what, end] of Object.entries(ends)) {
    test(`an erasure right before ${what} is completed, with ${servers} of them`, async () => {
      const world = await World.start(servers);
      const marked = await world.storeMarked();
      await world.storeKept();
      await world.cluster.sleep(125_000);
      assert.match(world.filesWith(() => true).join(), /index\.db/);
      await world.erase(marked);
      await world.erase(await world.storeMarked());
      for (const node of world.cluster.nodes) await end(node);
      await world.cluster.startAll();
      await world.finish();
    });
  }
}

for (const servers of [1, 3] as const) {
  test(`the id of an erased message is in no file of a shutdown, and other ids are, with ${servers} of them`, async () => {
    const world = await World.start(servers);
    const { cluster } = world;
    const restart = async (): Promise<void> => {
      for (const node of cluster.nodes) await node.stop();
      await cluster.startAll();
      await world.connect();
    };
    const withId = (id: string) =>
      world.client.store('S.id', '', { headers: { 'Nats-Msg-Id': id } });
    const deleted = await withId('deleted');
    await world.client.api('STREAM.MSG.DELETE.S', { seq: deleted, no_erase: true });
    const marked = await world.storeMarked();
    await restart();
    assert.match(world.filesWith(() => true).join(), /msgids\.db/);
    await world.erase(marked);
    assert.equal(await withId(marked.mark), marked.seq, 'it is still a duplicate');
    await world.finish();
    await restart();
    world.assertNoneOverdue();
    assert.equal(await withId('deleted'), deleted);
  });
}

test('a start remembers an erasure that a snapshot covers, while its block of the log is left', async (t) => {
  const world = await World.start(3);
  const { cluster, follower } = world;
  await world.erase(await world.storeMarked());
  await cluster.sleep(6000);
  const saved = t.mock.method(GroupFiles.prototype, 'saveSnapshot', () => {});
  await cluster.time.drive(groupOf(follower).snapshots.take());
  saved.mock.restore();
  await world.storeKept();
  const [call] = saved.mock.calls;
  (call!.this as GroupFiles).saveSnapshot(...(call!.arguments as [never]));
  await cluster.sleep(500);
  await follower.kill();
  await follower.start();
  assert.match(world.filesWith(() => true).join(), new RegExp(`${follower.name} \\S+_js_`));
  await world.finish();
});

const places = {
  'in the middle': { before: 3, after: 3 },
  'at the front': { before: 0, after: 3 },
  'as the only message': { before: 0, after: 0 },
};
for (const [where, { before, after }] of Object.entries(places)) {
  test(`a replica that was down, and catches up by a snapshot, erases a message ${where}`, async () => {
    const world = await World.start(3);
    const { cluster, follower } = world;
    await world.storeKept(before);
    const marked = await world.storeMarked();
    await world.storeKept(after);
    await cluster.sleep(1000);
    await follower.stop();
    await world.erase(marked);
    await cluster.sleep(promisedMs);
    const left = world.filesWith(() => true);
    assert.ok(left.length > 0 && left.every((file) => file.startsWith(follower.name)), `${left}`);
    await follower.start();
    await world.finish();
  });
}

test('a replica erases a message although it crashes right after a snapshot has purged it', async (t) => {
  const world = await World.start(3);
  const { cluster, follower } = world;
  const marked = await world.storeMarked();
  await world.storeKept(3);
  await cluster.sleep(1000);
  await follower.stop();
  await world.erase(marked);
  await cluster.sleep(promisedMs);
  const erasure = t.mock.method(FileStreamStore.prototype, 'eraseRemoved', () => {});
  await follower.start();
  await cluster.until('the purge', () => erasure.mock.callCount() > 0);
  await cluster.sleep(1000);
  await follower.kill();
  erasure.mock.restore();
  await follower.start();
  await world.finish();
});

test('a replica that has missed no erasure only removes what a snapshot lacks', async () => {
  const world = await World.start(3);
  const { cluster, follower } = world;
  await world.storeKept();
  await world.erase(await world.storeMarked());
  const { seq, mark } = await world.storeMarked();
  await cluster.sleep(1000);
  await follower.stop();
  await world.client.api('STREAM.MSG.DELETE.S', { seq, no_erase: true });
  await cluster.sleep(promisedMs);
  await follower.start();
  await world.finish();
  const inBlock = `${follower.name} ${store}/A/streams/S/msgs/1.blk ${mark}`;
  assert.ok(world.filesWith((one) => one === mark).includes(inBlock));
});

test('a message is erased although a limit removes it while the erasure is replicated', async () => {
  const world = await World.start(3, {}, { max_msgs: 2 });
  const marked = await world.storeMarked();
  await world.storeKept();
  for (const { disk } of world.cluster.nodes) disk.costMs = { read: 0, sync: 20 };
  await Promise.all([world.storeKept(), world.cluster.sleep(5).then(() => world.erase(marked))]);
  await world.finish();
});

test('a block of the log that the disk refuses to remove goes when the disk works again', async () => {
  const world = await World.start(3);
  const { cluster, follower } = world;
  await world.erase(await world.storeMarked());
  follower.disk.fail('unlink', 'EIO', { path: '_js_', times: 1e9 });
  await cluster.sleep(promisedMs);
  assert.match(world.filesWith(() => true).join(), /_js_/);
  follower.mendDisk();
  await world.finish();
});

test('the journal is wiped although the stream is deleted right after the erasure', async () => {
  const world = await World.start(3);
  await world.erase(await world.storeMarked());
  await world.cluster.sleep(100);
  await world.client.api('STREAM.DELETE.S');
  await world.cluster.sleep(promisedMs);
  world.assertNoneOverdue();
});

test('many erasures share their wipes and snapshots, and other deletes cause none', async (t) => {
  const world = await World.start(3);
  const wipes = t.mock.method(Journal.prototype, 'wipe');
  const snapshots = t.mock.method(GroupFiles.prototype, 'saveSnapshot');
  const counts = () => [wipes, snapshots].map(({ mock }) => mock.callCount() / 3);
  const { seq } = await world.storeMarked();
  await world.client.api('STREAM.MSG.DELETE.S', { seq, no_erase: true });
  await world.cluster.sleep(promisedMs);
  assert.deepEqual(counts(), [0, 0]);
  for (let n = 0; n < 300; n++) await world.erase(await world.storeMarked());
  await world.finish();
  assert.deepEqual(counts(), [1, 1]);
});
