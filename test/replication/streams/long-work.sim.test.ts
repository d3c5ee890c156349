/**
 * The work of one turn of the event loop is bounded. The simulator has no clock for that, so calls are counted.
 * A job's first piece runs at once, so its first turn may have two.
 */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Account } from '../../../src/account/account.ts';
import { LeafInterest } from '../../../src/cluster/leafnode/leaf-interest.ts';
import { ApiDispatch } from '../../../src/jetstream/api/dispatch.ts';
import { Consumer } from '../../../src/jetstream/consumer/consumer.ts';
import { Retention } from '../../../src/jetstream/consumer/retention.ts';
import type { ApiRequest } from '../../../src/jetstream/local/api-listener.ts';
import { JsAccount } from '../../../src/jetstream/local/js-account.ts';
import { Assignments } from '../../../src/jetstream/meta/group/assignments.ts';
import { StreamReconciler } from '../../../src/jetstream/meta/reconcile/stream-reconciler.ts';
import { DedupeWindow } from '../../../src/jetstream/stream/dedupe-window.ts';
import { IdPage } from '../../../src/jetstream/stream/id-page.ts';
import { jobsInTurnMax } from '../../../src/platform/paced-jobs.ts';
import { RawLeaf } from '../../cluster/raw-leaf.ts';
import { dialPort } from '../../security/internal-subjects/sim-hub.ts';
import { countCalls } from '../../sim/count-calls.ts';
import { Patches } from '../../sim/replication/patches.ts';
import { SimJsCluster } from '../harness/sim-js-cluster.ts';

const numbers = (count: number): number[] => Array.from({ length: count }, (_, n) => n);

test('a leaf node is told of many subscriptions in pieces, also of those that change meanwhile', async (t) => {
  const cluster = await SimJsCluster.alone({ own: () => 'leafnodes { port: 7422 }' });
  const client = cluster.client();
  const ends = numbers(10_000).map((n) => client.subscribe(`device.${n}`, () => {}));
  client.subscribe('device.9998', () => {});
  await client.flush();
  const calls = countCalls(t, cluster.platform.time, LeafInterest, 'concerns');
  const patches = new Patches();
  t.after(() => patches.undo());
  patches.around(LeafInterest, 'start', (self, original) => {
    const { sublist }: Account = Reflect.get(self, 'account');
    const subs = sublist.all().filter(({ subject }) => subject.startsWith('device.'));
    original();
    // Nearly all of these have not been reached yet.
    for (const sub of subs) if (sub.subject.endsWith('00')) sublist.remove(sub);
    ends[9998]!();
    client.subscribe('device.new', () => {});
  });
  let text = '';
  const dial = dialPort(cluster, cluster.node('n1'), 7422);
  new RawLeaf((handler) =>
    dial({
      ...handler,
      onBytes: (bytes) => {
        text += bytes;
      },
    }),
  );
  await cluster.sleep(500);
  const told = new Set<string>();
  for (const [, sign, subject = ''] of text.matchAll(/^LS([+-]) (device\S+)/gm)) {
    assert.equal(told.has(subject), sign === '-', subject);
    if (!told.delete(subject)) told.add(subject);
  }
  const left = numbers(10_000).filter((n) => !String(n).endsWith('00'));
  assert.deepEqual(told, new Set([...left, 'new'].map((name) => `device.${name}`)));
  assert.ok(calls.all > left.length && calls.most < 2200, JSON.stringify(calls));
});

test('message ids are saved, loaded and forgotten in pieces', async (t) => {
  const cluster = await SimJsCluster.alone();
  const node = cluster.node('n1');
  const withId = (n: number) => ({ headers: { 'Nats-Msg-Id': n } });
  const client = cluster.client();
  await client.api('STREAM.CREATE.S', { name: 'S', duplicate_window: 60e9 });
  for (const n of numbers(19_999)) client.publish('S', '', withId(n));
  assert.equal(await client.store('S', '', withId(-1)), 20_000);
  const saved = countCalls(t, cluster.platform.time, IdPage, 'id');
  const loaded = countCalls(t, cluster.platform.time, DedupeWindow, 'add');
  const forgotten = countCalls(t, cluster.platform.time, IdPage, 'clearHash');
  await node.stop();
  await node.start();
  const { seq, duplicate } = await cluster.client().ask('S', '', withId(7));
  assert.deepEqual([duplicate, seq], [true, 8]);
  await cluster.sleep(62_000);
  for (const calls of [saved, loaded, forgotten])
    assert.ok(calls.all >= 20_000 && calls.most <= 2 * 4096, JSON.stringify(calls));
});

test('a snapshot of the meta group is read in pieces', async (t) => {
  const cluster = await SimJsCluster.start();
  const client = cluster.client();
  await client.api('STREAM.CREATE.S', { name: 'S' });
  for (const n of numbers(300)) {
    const config = { durable_name: `c${n}`, ack_policy: 'explicit' };
    await client.api(`CONSUMER.CREATE.S.c${n}`, { stream_name: 'S', config });
  }
  for (const node of cluster.nodes) await node.stop();
  const calls = countCalls(t, cluster.platform.time, Assignments, 'apply');
  await cluster.node('n1').start();
  await cluster.sleep(1000);
  assert.ok(calls.all > 300 && calls.most <= 2 * 64, JSON.stringify(calls));
  for (const name of ['n2', 'n3']) await cluster.node(name).start();
  await cluster.metaLeader();
  assert.equal((await cluster.client().api('CONSUMER.NAMES.S')).total, 300);
});

test('messages that are only on disk expire as fast as they can be read', async () => {
  const cluster = await SimJsCluster.alone();
  const node = cluster.node('n1');
  const config = { name: 'S', duplicate_window: 1e9 };
  await cluster.client().api('STREAM.CREATE.S', config);
  const writer = cluster.client();
  for (let n = 0; n < 800; n++) await writer.store('S', 'x'.repeat(32_000));
  await node.stop();
  await node.start();
  await cluster.sleep(2000);
  const client = cluster.client();
  await client.api('STREAM.UPDATE.S', { ...config, max_age: 1e9 });
  await cluster.sleep(1000);
  assert.equal((await client.api('STREAM.INFO.S')).state.messages, 0);
});

for (const [where, start] of [
  ['a single server', () => SimJsCluster.alone()],
  ['a cluster', () => SimJsCluster.start()],
] as const) {
  test(`${where} spreads a burst of requests over turns, and another account does not wait for it`, async (t) => {
    const cluster = await start();
    const [busy, other] = [cluster.client(), cluster.client(undefined, 'B')];
    await other.api('INFO');
    const answers = busy.collect('answer.*');
    const calls = countCalls(t, cluster.platform.time, ApiDispatch, 'start');
    const patches = new Patches();
    t.after(() => patches.undo());
    const order: string[] = [];
    patches.around(ApiDispatch, 'start', (_self, original, _handler, request) => {
      order.push((request as ApiRequest).account.name);
      return original();
    });
    for (const n of numbers(3000)) busy.publish('$JS.API.STREAM.NAMES', '', {}, `answer.${n}`);
    await other.api('INFO');
    await cluster.sleep(1000);
    assert.deepEqual(
      answers.map(({ subject }) => subject),
      numbers(3000).map((n) => `answer.${n}`),
    );
    assert.ok(calls.most <= 3 * jobsInTurnMax, JSON.stringify(calls));
    assert.ok(order.indexOf('B') < 1000, `${order.indexOf('B')} requests came before`);
  });

  test(`${where} deletes a stream with many consumers in pieces`, async (t) => {
    const cluster = await start();
    const client = cluster.client();
    await client.api('STREAM.CREATE.S', { name: 'S', storage: 'memory' });
    for (const n of numbers(500)) {
      const config = { durable_name: `c${n}`, ack_policy: 'explicit' };
      await client.api(`CONSUMER.CREATE.S.c${n}`, { stream_name: 'S', config });
    }
    const calls = countCalls(t, cluster.platform.time, Consumer, 'stop');
    await client.api('STREAM.DELETE.S');
    assert.ok(calls.all >= 500 && calls.most <= 2 * 64, JSON.stringify(calls));
  });

  test(`${where} checks the subjects of a new stream without reading the others`, async (t) => {
    const cluster = await start();
    const client = cluster.client();
    const config = (name: string, subject: string) => ({ name, subjects: [subject] });
    const errorOf = async (request: string, name: string, subject: string) =>
      (await client.tryApi(`STREAM.${request}.${name}`, config(name, subject))).error?.err_code;
    assert.equal(await errorOf('CREATE', 'ONE', 'one.*'), undefined);
    const patches = new Patches();
    t.after(() => patches.undo());
    let walks = 0;
    patches.around(JsAccount, 'configs', function* (_self, original) {
      walks++;
      yield* original() as Iterable<unknown>;
    });
    assert.equal(await errorOf('CREATE', 'TWO', 'one.>'), 10065);
    assert.equal(await errorOf('UPDATE', 'ONE', 'one.b'), undefined);
    assert.equal(await errorOf('CREATE', 'TWO', 'one.a'), undefined);
    assert.equal(await errorOf('CREATE', 'THREE', 'one.b'), 10065);
    await client.api('STREAM.DELETE.ONE');
    assert.equal(await errorOf('CREATE', 'THREE', 'one.b'), undefined);
    assert.equal(walks, 0);
  });
}

test('a start opens the streams of a cluster in pieces', async (t) => {
  const cluster = await SimJsCluster.start();
  const client = cluster.client();
  for (const n of numbers(900))
    await client.api(`STREAM.CREATE.s${n}`, { name: `s${n}`, storage: 'memory' });
  const node = cluster.node('n3');
  await node.stop();
  const calls = countCalls(t, cluster.platform.time, StreamReconciler, 'round');
  await node.start();
  await cluster.sleep(3000);
  assert.ok(calls.all >= 250 && calls.most <= 2 * jobsInTurnMax, JSON.stringify(calls));
});

test('what one acknowledgement covers leaves a replicated stream in pieces', async (t) => {
  const total = 5000;
  const cluster = await SimJsCluster.start();
  const client = cluster.client();
  await client.api('STREAM.CREATE.S', { name: 'S', retention: 'interest', num_replicas: 3 });
  const config = { durable_name: 'c', ack_policy: 'all', max_ack_pending: -1 };
  await client.api('CONSUMER.CREATE.S.c', { stream_name: 'S', config });
  for (let n = 1; n < total; n++) client.publish('S', '');
  await client.store('S', '');
  const replies: string[] = [];
  client.subscribe('in', ({ reply }) => void replies.push(reply));
  client.publish('$JS.API.CONSUMER.MSG.NEXT.S.c', `${total}`, {}, 'in');
  await cluster.sleep(3000);
  const judged = countCalls(t, cluster.platform.time, Retention, 'onAcked');
  client.publish(replies[total - 11]!, '+ACK');
  await cluster.sleep(3000);
  const { state } = await client.api('STREAM.INFO.S');
  assert.deepEqual([state.messages, state.first_seq], [10, total - 9]);
  // The three servers share the simulator's turns.
  assert.ok(judged.most <= 3 * 2 * 512, JSON.stringify(judged));
});
