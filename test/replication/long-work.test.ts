/**
 * The work of one turn of the event loop is bounded. The simulator has no clock for that, so calls are counted.
 * A job's first piece runs at once, so its first turn may have two.
 */

import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import type { Account } from '../../src/account/account.ts';
import { LeafInterest } from '../../src/cluster/leafnode/leaf-interest.ts';
import { Assignments } from '../../src/jetstream/meta/group/assignments.ts';
import { DedupeWindow } from '../../src/jetstream/stream/dedupe-window.ts';
import { IdPage } from '../../src/jetstream/stream/id-page.ts';
import { RawLeaf } from '../cluster/raw-leaf.ts';
import { dialPort } from '../security/internal-subjects/sim-hub.ts';
import { Patches } from '../sim/replication/patches.ts';
import { SimJsCluster } from './harness/sim-js-cluster.ts';

/** Counts the calls of a method from now on: all of them, and the most in one turn. */
function countCalls(
  t: TestContext,
  cluster: SimJsCluster,
  type: { prototype: object },
  name: string,
) {
  const patches = new Patches();
  t.after(() => patches.undo());
  const calls = { all: 0, most: 0 };
  let inTurn = 0;
  patches.around(type, name, (_self, original) => {
    calls.all++;
    calls.most = Math.max(calls.most, ++inTurn);
    return original();
  });
  const { time } = cluster.platform;
  const turn = time.turn.bind(time);
  time.turn = (untilMs) => {
    inTurn = 0;
    return turn(untilMs);
  };
  return calls;
}

const numbers = (count: number): number[] => Array.from({ length: count }, (_, n) => n);

test('a leaf node is told of many subscriptions in pieces, also of those that change meanwhile', async (t) => {
  const cluster = await SimJsCluster.alone({ own: () => 'leafnodes { port: 7422 }' });
  const client = cluster.client();
  const ends = numbers(10_000).map((n) => client.subscribe(`device.${n}`, () => {}));
  client.subscribe('device.9998', () => {});
  await client.flush();
  const calls = countCalls(t, cluster, LeafInterest, 'concerns');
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
  void new RawLeaf((handler) => dial({ ...handler, onBytes: (bytes) => void (text += bytes) }));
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
  const saved = countCalls(t, cluster, IdPage, 'id');
  const loaded = countCalls(t, cluster, DedupeWindow, 'add');
  const forgotten = countCalls(t, cluster, IdPage, 'clearHash');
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
  const calls = countCalls(t, cluster, Assignments, 'apply');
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
