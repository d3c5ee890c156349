/** The scenarios of JetStream, KV and object store with the official JavaScript client. */
import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import {
  AckPolicy,
  DeliverPolicy,
  type JetStreamClient,
  type JetStreamManager,
  type JsMsg,
  jetstream,
  jetstreamManager,
} from '@nats-io/jetstream';
import { Kvm, type KvWatchEntry } from '@nats-io/kv';
import { Objm, StorageType } from '@nats-io/obj';
import {
  type ConnectionOptions,
  headers,
  type NatsConnection,
  nanos,
} from '@nats-io/transport-node';

type Open = (options?: ConnectionOptions) => Promise<NatsConnection>;
type Play = (open: Open, ready: unknown, replicas: number) => Promise<void>;

interface World {
  nc: NatsConnection;
  js: JetStreamClient;
  jsm: JetStreamManager;
  replicas: number;
}

function inWorld(play: (world: World) => Promise<void>): Play {
  return async (open, _, replicas) => {
    const nc = await open();
    const js = jetstream(nc, { timeout: 10_000 });
    await play({ nc, js, jsm: await jetstreamManager(nc), replicas });
  };
}

async function rejects(promise: Promise<unknown>, pattern: RegExp): Promise<void> {
  await assert.rejects(promise, (error: Error) => {
    assert.match(`${error.name}: ${error.message}`, pattern);
    return true;
  });
}

async function collect<T>(items: AsyncIterable<T>, most = Number.POSITIVE_INFINITY): Promise<T[]> {
  const all: T[] = [];
  for await (const item of items) {
    all.push(item);
    if (all.length >= most) break;
  }
  return all;
}

async function publishSome(js: JetStreamClient, subject: string, count: number): Promise<void> {
  for (let i = 1; i <= count; i++) await js.publish(subject, `m${i}`);
}

const texts = (messages: JsMsg[]): string[] => messages.map((m) => m.string());

async function publishing({ js, jsm }: World): Promise<void> {
  const first = await js.publish('orders.new', 'one', { msgID: 'a' });
  assert.deepEqual([first.stream, first.seq, first.duplicate], ['ORDERS', 1, false]);
  const again = await js.publish('orders.new', 'one', { msgID: 'a' });
  assert.deepEqual([again.seq, again.duplicate], [1, true]);
  await js.publish('orders.new', 'two', { expect: { lastSequence: 1 } });
  await rejects(js.publish('orders.new', 'x', { expect: { lastSequence: 1 } }), /wrong last seq/);
  await rejects(js.publish('orders.new', 'x', { expect: { streamName: 'NO' } }), /expected stream/);
  await rejects(js.publish('orders.new', 'x', { expect: { lastMsgID: 'z' } }), /last msg ID/);
  await js.publish('orders.old', 'three', { expect: { lastSubjectSequence: 0 } });
  await rejects(js.publish('nobody.listens', 'x'), /not enabled|no ?responders/i);
  const h = headers();
  h.set('Kind', 'special');
  await js.publish('orders.head', 'four', { headers: h });
  const found = await jsm.streams.getMessage('ORDERS', { last_by_subj: 'orders.head' });
  assert.equal(found?.header.get('Kind'), 'special');
  assert.equal(found?.string(), 'four');
}

async function managing({ jsm, js, replicas }: World): Promise<void> {
  const info = await jsm.streams.info('ORDERS', { subjects_filter: '>' });
  assert.equal(info.state.messages, 4);
  assert.deepEqual(info.state.subjects, { 'orders.head': 1, 'orders.new': 2, 'orders.old': 1 });
  await jsm.streams.update('ORDERS', { max_msgs: 100, description: 'changed' });
  await rejects(jsm.streams.update('ORDERS', { num_replicas: 9 }), /replicas/);
  await rejects(jsm.streams.info('NONE'), /not found/);
  await rejects(jsm.streams.add({ name: 'OTHER', subjects: ['orders.new'] }), /overlap/);
  assert.equal(await jsm.streams.deleteMessage('ORDERS', 2), true);
  const gone = await jsm.streams.info('ORDERS', { deleted_details: true });
  assert.deepEqual(gone.state.deleted, [2]);
  assert.equal((await jsm.streams.purge('ORDERS', { filter: 'orders.old' })).purged, 1);
  assert.equal((await jsm.streams.purge('ORDERS', { keep: 1 })).purged, 1);
  // More than one page of the list, where streams are cheap.
  const more = replicas > 1 ? 5 : 300;
  for (let i = 0; i < more; i++) await jsm.streams.add({ name: `S${i}`, storage: 'memory' });
  assert.equal((await collect(jsm.streams.list())).length, more + 1);
  assert.equal((await collect(jsm.streams.names())).length, more + 1);
  assert.equal(await jsm.streams.find('orders.x'), 'ORDERS');
  const account = await jsm.getAccountInfo();
  assert.equal(account.streams, more + 1);
  for (let i = 0; i < more; i++) assert.equal(await jsm.streams.delete(`S${i}`), true);
  await js.publish('orders.new', 'last');
  const direct = await jsm.direct.getMessage('ORDERS', { last_by_subj: 'orders.new' });
  assert.equal(direct?.string(), 'last');
}

async function streams(world: World): Promise<void> {
  const { jsm, js, replicas } = world;
  const made = await jsm.streams.add({
    name: 'ORDERS',
    num_replicas: replicas,
    subjects: ['orders.*'],
    allow_direct: true,
  });
  assert.equal(made.config.max_msgs, -1);
  await publishing(world);
  await managing(world);
  await jsm.streams.add({
    name: 'BATCH',
    num_replicas: replicas,
    subjects: ['batch.>'],
    allow_atomic: true,
  });
  const batch = await js.startBatch('batch.a', 'one');
  batch.add('batch.b', 'two');
  const ack = await batch.commit('batch.c', 'three');
  assert.deepEqual([ack.count, ack.seq, ack.batch], [3, 3, batch.id]);
  await jsm.streams.add({ name: 'MIRROR', num_replicas: replicas, mirror: { name: 'ORDERS' } });
  await jsm.streams.add({
    name: 'SUM',
    num_replicas: replicas,
    sources: [{ name: 'ORDERS' }, { name: 'BATCH' }],
  });
  const whole = (await jsm.streams.info('ORDERS')).state.messages;
  await eventually(async () => (await jsm.streams.info('MIRROR')).state.messages === whole);
  await eventually(async () => (await jsm.streams.info('SUM')).state.messages === whole + 3);
  await rejects(jsm.streams.delete('NONE'), /not found/);
}

async function eventually(look: () => Promise<boolean>): Promise<void> {
  const end = Date.now() + 10_000;
  while (!(await look())) {
    assert.ok(Date.now() < end, 'waited in vain');
    await sleep(25);
  }
}

async function pulls({ js, jsm }: World): Promise<void> {
  await jsm.consumers.add('WORK', { durable_name: 'pull', ack_policy: AckPolicy.Explicit });
  const consumer = await js.consumers.get('WORK', 'pull');
  const one = await consumer.next({ expires: 2_000 });
  assert.equal(one?.string(), 'm1');
  assert.equal(await one?.ackAck(), true);
  const got = await collect(await consumer.fetch({ max_messages: 5, expires: 2_000 }));
  assert.deepEqual(texts(got), ['m2', 'm3', 'm4', 'm5', 'm6']);
  got[0]?.ack();
  got[1]?.nak();
  got[2]?.term('no use');
  got[3]?.nak(300);
  got[4]?.working();
  await got[4]?.ackAck();
  const again = await consumer.next({ expires: 2_000 });
  assert.deepEqual([again?.string(), again?.info.deliveryCount], ['m3', 2]);
  const messages = await consumer.consume({ max_messages: 100 });
  const rest: string[] = [];
  for await (const m of messages) {
    rest.push(m.string());
    m.ack();
    if (rest.length === 15) messages.stop();
  }
  assert.equal(new Set(rest).size, 15);
  assert.ok(rest.includes('m5'));
  await again?.ackAck();
  const info = await consumer.info();
  assert.deepEqual([info.num_pending, info.num_ack_pending], [0, 0]);
  assert.equal(await consumer.next({ expires: 1_000 }), null);
  const empty = await collect(await consumer.fetch({ max_messages: 2, expires: 1_000 }));
  assert.equal(empty.length, 0);
}

async function ordered({ js, jsm }: World): Promise<void> {
  const all = await js.consumers.get('WORK');
  const read = await collect(await all.consume(), 20);
  assert.deepEqual(
    texts(read),
    Array.from({ length: 20 }, (_, i) => `m${i + 1}`),
  );
  const late = await js.consumers.get('WORK', {
    deliver_policy: DeliverPolicy.StartSequence,
    opt_start_seq: 18,
  });
  assert.deepEqual(texts(await collect(await late.fetch({ max_messages: 3 }))), [
    'm18',
    'm19',
    'm20',
  ]);
  await jsm.consumers.add('WORK', {
    durable_name: 'push',
    deliver_subject: 'deliver.push',
    ack_policy: AckPolicy.Explicit,
    flow_control: true,
    idle_heartbeat: nanos(1_000),
  });
  const push = await js.consumers.getPushConsumer('WORK', 'push');
  const pushed = await push.consume();
  const seen: string[] = [];
  for await (const m of pushed) {
    seen.push(m.string());
    m.ack();
    if (seen.length === 20) break;
  }
  assert.deepEqual(seen[19], 'm20');
}

async function managingConsumers({ jsm }: World): Promise<void> {
  const names = (await collect(jsm.consumers.list('WORK'))).map((ci) => ci.name);
  assert.ok(names.includes('pull') && names.includes('push'));
  await jsm.consumers.update('WORK', 'pull', { max_ack_pending: 5 });
  assert.equal((await jsm.consumers.info('WORK', 'pull')).config.max_ack_pending, 5);
  const paused = await jsm.consumers.pause('WORK', 'pull', new Date(Date.now() + 60_000));
  assert.equal(paused.paused, true);
  assert.equal((await jsm.consumers.resume('WORK', 'pull')).paused, false);
  await rejects(jsm.consumers.info('WORK', 'none'), /not found/);
  assert.equal(await jsm.consumers.delete('WORK', 'pull'), true);
}

async function workQueue({ js, jsm, replicas }: World): Promise<void> {
  await jsm.streams.add({
    name: 'QUEUE',
    num_replicas: replicas,
    subjects: ['queue.>'],
    retention: 'workqueue',
  });
  await publishSome(js, 'queue.a', 10);
  await jsm.consumers.add('QUEUE', { durable_name: 'w', ack_policy: AckPolicy.Explicit });
  const worker = await js.consumers.get('QUEUE', 'w');
  for await (const m of await worker.fetch({ max_messages: 10, expires: 5_000 })) await m.ackAck();
  const isEmpty = async () => (await jsm.streams.info('QUEUE')).state.messages === 0;
  // A replicated stream removes a message after its consumer has confirmed the acknowledgement.
  if (replicas > 1) await eventually(isEmpty);
  assert.ok(await isEmpty());
}

async function consumers(world: World): Promise<void> {
  await world.jsm.streams.add({ name: 'WORK', num_replicas: world.replicas, subjects: ['work.>'] });
  await publishSome(world.js, 'work.a', 20);
  await pulls(world);
  await ordered(world);
  await managingConsumers(world);
  await workQueue(world);
}

async function kv({ js, replicas }: World): Promise<void> {
  const kvm = new Kvm(js);
  const bucket = await kvm.create('settings', { history: 5, replicas });
  const watched: KvWatchEntry[] = [];
  const watch = await bucket.watch();
  const watching = (async () => {
    for await (const entry of watch) watched.push(entry);
  })();
  assert.equal(await bucket.put('color', 'red'), 1);
  assert.equal((await bucket.get('color'))?.string(), 'red');
  assert.equal(await bucket.get('none'), null);
  assert.equal(await bucket.create('size', '1'), 2);
  await rejects(bucket.create('size', '2'), /wrong last sequence/);
  await bucket.update('size', '2', 2);
  await rejects(bucket.update('size', '3', 2), /wrong last sequence/);
  await bucket.delete('color');
  assert.equal((await bucket.get('color'))?.operation, 'DEL');
  assert.equal(await bucket.create('color', 'blue'), 5);
  const history = await collect(await bucket.history({ key: 'color' }));
  assert.deepEqual(
    history.map((e) => e.operation),
    ['PUT', 'DEL', 'PUT'],
  );
  assert.equal((await bucket.get('color', { revision: 1 }))?.string(), 'red');
  assert.deepEqual((await collect(await bucket.keys())).sort(), ['color', 'size']);
  await bucket.purge('color');
  assert.equal((await collect(await bucket.history({ key: 'color' }))).length, 1);
  const status = await bucket.status();
  assert.deepEqual([status.bucket, status.history, status.values], ['settings', 5, 3]);
  await eventually(() => Promise.resolve(watched.length >= 6));
  watch.stop();
  await watching;
  assert.deepEqual(
    watched.slice(0, 3).map((e) => `${e.key} ${e.revision}`),
    ['color 1', 'size 2', 'size 3'],
  );
  const marked = await kvm.create('marked', { markerTTL: 2_000, history: 2, replicas });
  await marked.create('brief', 'x', '1s');
  await eventually(async () => (await marked.get('brief'))?.operation !== 'PUT');
  assert.equal((await collect(kvm.list())).length, 2);
  assert.equal(await bucket.destroy(), true);
}

async function object({ js, replicas }: World): Promise<void> {
  const objm = new Objm(js);
  const store = await objm.create('files', { storage: StorageType.File, replicas });
  const data = new Uint8Array(3_000_000).map((_, i) => (i * 31) % 251);
  const put = await store.putBlob({ name: 'big', description: 'a big one' }, data);
  assert.deepEqual([put.size, put.chunks], [data.length, Math.ceil(data.length / 131_072)]);
  assert.ok(Buffer.from((await store.getBlob('big')) ?? []).equals(data));
  await store.putBlob({ name: 'small', options: { max_chunk_size: 10 } }, data.slice(0, 95));
  assert.equal((await store.info('small'))?.chunks, 10);
  assert.equal(await store.info('none'), null);
  assert.equal(await store.get('none'), null);
  await store.putBlob({ name: 'small' }, data.slice(0, 5));
  assert.deepEqual([...((await store.getBlob('small')) ?? [])], [...data.slice(0, 5)]);
  const link = await store.link('alias', (await store.info('big'))!);
  assert.equal(link.options?.link?.name, 'big');
  assert.equal((await store.getBlob('alias'))?.length, data.length);
  await store.update('small', { name: 'renamed', description: 'new' });
  assert.deepEqual((await store.list()).map((i) => i.name).sort(), ['alias', 'big', 'renamed']);
  await store.delete('renamed');
  assert.equal(await store.getBlob('renamed'), null);
  assert.equal((await store.status()).sealed, false);
  assert.equal((await store.seal()).sealed, true);
  await assert.rejects(store.putBlob({ name: 'late' }, data.slice(0, 5)));
  assert.equal(await store.destroy(), true);
}

export const jetStreamPlays: Record<string, Play> = {
  'js-streams': inWorld(streams),
  'js-consumers': inWorld(consumers),
  'js-kv': inWorld(kv),
  'js-object': inWorld(object),
};
