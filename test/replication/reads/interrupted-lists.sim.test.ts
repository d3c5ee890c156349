/** A list of keys stays complete when its reader is lost while keys are overwritten. */
import assert from 'node:assert/strict';
import { mock, test } from 'node:test';
import { firstSeed as seed } from '../../../src/base/test-support/seeds.ts';
import {
  keptListMs,
  keptListsMax,
  listsEndMs,
} from '../../../src/jetstream/local/lists/kept-lists.ts';
import { clusterOf } from '../../../src/jetstream/meta/cluster-of.ts';
import type { JsClient, Json, Received } from '../harness/js-client.ts';
import { SimJsCluster } from '../harness/sim-js-cluster.ts';
import { serversOf } from '../steps/peers-world.ts';

const keys = [...'abcdefghijkl'];
const watch = { ack_policy: 'none', max_deliver: 1, flow_control: true, idle_heartbeat: 5e9 };
const ofList = { deliver_policy: 'last_per_subject' };

/** A watch as Go's client runs it. Its list ends after as many messages as were pending at first, or at one with none behind it. */
class GoWatch {
  readonly listed: string[] = [];
  readonly later: string[] = [];
  hasEnded = false;
  /** It loses the messages after so many, and does not respond to flow control, until `hearAgain`. */
  private heardMax: number;
  private client: JsClient;
  private pending = Number.POSITIVE_INFINITY;
  private serial = 0;
  private delivered = 0;
  private last = 0;
  private unsubscribe = (): void => {};

  constructor(client: JsClient, heardMax = Number.POSITIVE_INFINITY) {
    this.client = client;
    this.heardMax = heardMax;
  }

  async start(config: Json = ofList): Promise<void> {
    this.pending = (await this.create(config)).num_pending;
  }

  hearAgain(client = this.client): void {
    this.heardMax = Number.POSITIVE_INFINITY;
    if (client === this.client) return;
    this.client = client;
    this.listen();
  }

  /** The old subscription ends in the same write in which the new one begins. */
  create(config: Json): Promise<Json> {
    const { peer } = this.client;
    const lines: (string | Buffer)[] = [];
    const send = mock.method(peer, 'send', (...parts: typeof lines) => void lines.push(...parts));
    this.unsubscribe();
    this.serial++;
    this.delivered = 0;
    this.listen();
    send.mock.restore();
    peer.send(...lines);
    const deliver_subject = `to.${this.serial}`;
    return this.client.api(`CONSUMER.CREATE.S.L${this.serial}`, {
      stream_name: 'S',
      config: { ...watch, ...config, deliver_subject, filter_subject: 'S.*' },
    });
  }

  private listen(): void {
    const { client } = this;
    this.unsubscribe = client.subscribe(`to.${this.serial}`, (msg) => {
      if (client === this.client) this.process(msg);
    });
  }

  replace(): void {
    this.client.publish(`$JS.API.CONSUMER.DELETE.S.L${this.serial}`);
    void this.create({ deliver_policy: 'by_start_sequence', opt_start_seq: this.last + 1 });
  }

  private process({ subject, reply, header }: Received): void {
    if (this.listed.length >= this.heardMax) return;
    if (Number(/Nats-Last-Consumer: (\d+)/.exec(header)?.[1]) > this.delivered) this.replace();
    if (reply === '') return;
    if (!reply.startsWith('$JS.ACK.')) {
      this.client.publish(reply);
      return;
    }
    const [sequence = 0, delivery, , left] = reply.split('.').slice(-4).map(Number);
    if (delivery !== ++this.delivered) {
      this.replace();
      return;
    }
    this.last = sequence;
    (this.hasEnded ? this.later : this.listed).push(subject.slice(2));
    this.hasEnded ||= this.listed.length >= this.pending || left === 0;
  }
}

async function start(stream: Json, valueBytes = 1) {
  const cluster = await SimJsCluster.start({ seed, servers: 4 });
  const config = { name: 'S', subjects: ['S.*', 'T'], num_replicas: 3, ...stream };
  const names = serversOf(await cluster.client().api('STREAM.CREATE.S', config));
  const members = names.map((name) => cluster.node(name));
  const leader = await cluster.leaderOf('S');
  const [follower, other] = members.filter((node) => node !== leader);
  const [outside] = cluster.others(...members);
  const writer = await cluster.connect(leader);
  for (const key of keys) {
    await writer.store(`S.${key}`);
    await writer.store('T');
    await writer.store(`S.${key}`, Buffer.alloc(valueBytes));
  }
  const nodes = { leader, follower: follower!, other: other!, outside: outside! };
  return { cluster, writer, members, nodes };
}

/** Keys that the client has had already, and new ones, come before the newer values of the others. */
async function overwrite(writer: JsClient): Promise<void> {
  for (const key of ['a', 'b', 'x', 'y', ...keys.toReversed(), ...keys])
    await writer.store(`S.${key}`);
  await writer.store('T');
}

const crashes = [
  { client: 'follower', crashed: 'follower', next: 'other' },
  { client: 'follower', crashed: 'follower', next: 'outside' },
  { client: 'leader', crashed: 'leader', next: 'follower' },
  { client: 'outside', crashed: 'leader', next: 'outside' },
  { client: 'outside', crashed: 'outside', next: 'follower' },
] as const;
/** Flow control stops a list of the large values half way. */
const buckets = [
  [{ max_msgs_per_subject: 1 }, 300_000],
  [{ max_msgs_per_subject: 2 }, 1],
  [{ max_msgs_per_subject: 1, storage: 'memory' }, 1],
] as const;

for (const { client, crashed, next } of crashes) {
  for (const [stream, valueBytes] of buckets) {
    test(`a list from the ${client} is complete after a crash of the ${crashed}, on the ${next}: ${JSON.stringify(stream)}`, async () => {
      const { cluster, writer, nodes } = await start(stream, valueBytes);
      const list = new GoWatch(await cluster.connect(nodes[client]), 3);
      await list.start();
      await overwrite(writer);
      await cluster.sleep(300);
      await nodes[crashed].kill();
      list.hearAgain(next === client ? undefined : cluster.client(nodes[next]));
      await cluster.sleep(2000);
      assert.deepEqual([list.listed, list.hasEnded], [keys, true]);
      assert.deepEqual(list.later.slice(-keys.length), keys);
    });
  }
}

for (const [stream, valueBytes] of buckets) {
  for (const how of ['closes', 'stays open', 'is away until the consumer is gone']) {
    test(`a list from a single server is complete if its connection ${how}: ${JSON.stringify(stream)}`, async () => {
      const cluster = await SimJsCluster.alone({ seed });
      const [writer, first] = [cluster.client(), await cluster.connect()];
      await writer.api('STREAM.CREATE.S', { name: 'S', subjects: ['S.*', 'T'], ...stream });
      for (const key of keys) await writer.store(`S.${key}`, Buffer.alloc(valueBytes));
      const list = new GoWatch(first, 3);
      await list.start();
      await cluster.sleep(50);
      if (how !== 'stays open') first.close();
      await overwrite(writer);
      const isAway = how.startsWith('is away');
      await cluster.sleep(isAway ? 20_000 : 300);
      const second = await cluster.connect();
      list.hearAgain(second);
      await cluster.sleep(2000);
      // It has missed its heartbeats.
      if (isAway) list.replace();
      await cluster.sleep(2000);
      assert.deepEqual([list.listed, list.hasEnded], [keys, true]);
      assert.deepEqual(list.later.slice(-keys.length), keys);
    });
  }
}

for (const isStuck of [false, true]) {
  const outcome = isStuck ? 'waits only so long for a list' : 'lets a list end';
  test(`a single server that stops ${outcome}`, async () => {
    const cluster = await SimJsCluster.alone({ seed });
    const [writer, client] = [cluster.client(), await cluster.connect()];
    await writer.api('STREAM.CREATE.S', {
      name: 'S',
      subjects: ['S.*', 'T'],
      max_msgs_per_subject: 1,
    });
    for (const key of keys) await writer.store(`S.${key}`, Buffer.alloc(300_000));
    const got = client.collect('to');
    const config = { ...watch, ...ofList, deliver_subject: 'to', filter_subject: 'S.*' };
    await client.api('CONSUMER.CREATE.S.L', { stream_name: 'S', config });
    await overwrite(writer);
    const listed = () => got.filter(({ header }) => header === '').map(({ subject }) => subject[2]);
    assert.ok(listed().length < keys.length);
    const respond = () =>
      client.publish(got.findLast(({ header }) => header.includes('Flow'))!.reply);
    if (!isStuck) cluster.time.after(1000, respond);
    const beganMs = cluster.time.nowMs();
    await cluster.nodes[0]!.stop();
    assert.ok(cluster.time.nowMs() - beganMs < (isStuck ? listsEndMs : 1000) + 1000);
    if (!isStuck) assert.deepEqual(listed().slice(0, keys.length), keys);
  });
}

test('a list is complete after a crash if keys were being overwritten while it began', async () => {
  const { cluster, writer, nodes } = await start({ max_msgs_per_subject: 1 });
  const writing = (async () => {
    for (let i = 0; i < 200; i++) {
      writer.publish(`S.${keys[(i * 5) % keys.length]}`);
      await cluster.sleep(0.2);
    }
  })();
  const list = new GoWatch(await cluster.connect(nodes.follower), 3);
  await cluster.sleep(10);
  await Promise.all([list.start(), writing]);
  await overwrite(writer);
  await nodes.follower.kill();
  list.hearAgain(cluster.client(nodes.other));
  await cluster.sleep(2000);
  assert.deepEqual(list.listed.toSorted(), keys);
});

test('a list that is continued has no key that was purged, and still ends', async () => {
  const { cluster, writer, nodes } = await start({ max_msgs_per_subject: 2 });
  const list = new GoWatch(await cluster.connect(nodes.follower), 3);
  await list.start();
  await writer.api('STREAM.PURGE.S', { filter: 'S.f' });
  await nodes.follower.kill();
  list.hearAgain(cluster.client(nodes.other));
  await cluster.sleep(2000);
  assert.deepEqual([list.listed, list.hasEnded], [keys.filter((key) => key !== 'f'), true]);
});

test('a watch that follows a list without a fault gets every revision', async () => {
  const { cluster, nodes } = await start({ max_msgs_per_subject: 2 });
  const list = new GoWatch(await cluster.connect(nodes.follower));
  await list.start();
  await cluster.sleep(50);
  const info = await list.create({ deliver_policy: 'by_start_sequence', opt_start_seq: 1 });
  assert.equal(info.num_pending, 2 * keys.length);
});

test('a replica keeps a limited number of lists, and none for long', async () => {
  const { cluster, writer, members } = await start({ max_msgs_per_subject: 1 });
  const kept = () =>
    members.map(
      ({ jetstream }) => jetstream!.account('A')!.streams.get('S')!.consumers.audiences.lists.size,
    );
  const create = (name: string) => {
    writer.collect(name);
    const config = { ...watch, ...ofList, deliver_subject: name, filter_subject: 'S.*' };
    return writer.api(`CONSUMER.CREATE.S.${name}`, { stream_name: 'S', config });
  };
  await create('deleted');
  await cluster.sleep(50);
  assert.deepEqual(kept(), [1, 1, 1]);
  await writer.api('CONSUMER.DELETE.S.deleted');
  await cluster.sleep(300);
  assert.deepEqual(kept(), [0, 0, 0]);
  for (let i = 0; i < keptListsMax + 5; i++) await create(`L${i}`);
  await cluster.sleep(50);
  assert.deepEqual(kept(), Array(3).fill(keptListsMax));
  await cluster.sleep(keptListMs + 1000);
  assert.deepEqual(kept(), [0, 0, 0]);
  assert.ok(members.every(({ jetstream }) => clusterOf(jetstream)!.readers.lists.isEmpty));
});
