/** What waits for a new leader, for how long, and what the successor knows. test/sim/replication/maintenance.sim.test.ts has the load. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { HoldTable } from '../../../src/cluster/holds/hold-table.ts';
import { heldMark, holdKey } from '../../../src/deliver/holds.ts';
import type { RaftGroup } from '../../../src/jetstream/replication/driver/raft-group.ts';
import { Queries } from '../../../src/store/file/queries.ts';
import { Patches } from '../../sim/replication/patches.ts';
import { streamsOf } from '../../sim/replication/replicas.ts';
import { SteadyApplication } from '../../sim/replication/steady-application.ts';
import type { Received } from '../harness/js-client.ts';
import { SimJsCluster, type SimJsClusterOptions } from '../harness/sim-js-cluster.ts';
import type { SimJsNode } from '../harness/sim-js-node.ts';
import { addConsumer } from '../steps/peers-world.ts';
import { stallHandover } from '../steps/stall-handover.ts';
import { create, messagesOf, update } from '../steps/stream-works.ts';
import { superCluster } from '../steps/super-cluster.ts';

const next = '$JS.API.CONSUMER.MSG.NEXT.S.C';
const countsOf = (node: SimJsNode) => node.program!.server.deliverer.holds!.counts;
const shown = (all: Received[]) =>
  all.map(({ header, payload }) => `${payload}` || header.split(' ')[1]);

async function scene(config: object = {}, options: SimJsClusterOptions = {}) {
  const cluster = await SimJsCluster.start(options);
  await create(cluster.client(), 'S', config);
  const leader = await cluster.leaderOf('S');
  const home = cluster.others(leader)[0]!;
  const client = await cluster.connect(home);
  const stall = (successor?: SimJsNode) => stallHandover(cluster, leader, successor);
  const stored = async () => (await messagesOf(client, 'S')).map(({ data }) => atob(data));
  return { cluster, leader, home, client, stall, stored };
}

test('core subscribers get a held message at once and once, and other subjects do not wait', async () => {
  const { cluster, client, stall, stored } = await scene();
  const plain = cluster.nodes.map((node) => cluster.client(node).collect('S.a'));
  const grouped = cluster.nodes.map((node) => cluster.client(node).collect('S.a group'));
  await cluster.sleep(50);
  const resume = await stall();
  client.publish('S.a', 'one');
  assert.match((await client.request('nothing', '', { timeoutMs: 10 }))!.header, /503/);
  await cluster.sleep(10);
  const heard = () => [...plain.map(shown), shown(grouped.flat())];
  assert.deepEqual(heard(), [['one'], ['one'], ['one'], ['one']]);
  await resume();
  assert.deepEqual(heard(), [['one'], ['one'], ['one'], ['one']]);
  assert.deepEqual(await stored(), ['one']);
});

test('after four seconds requests are refused, and a message without a reply subject goes on waiting', async () => {
  const { cluster, home, client, stall, stored } = await scene();
  const resume = await stall();
  const beganMs = cluster.time.nowMs();
  client.publish('S.a', 'first');
  assert.match((await client.request('S.a', 'refused'))!.header, /503/);
  assert.ok(cluster.time.nowMs() - beganMs > 3900);
  client.publish('S.a', 'second');
  assert.match((await client.request('S.a', 'refused', { timeoutMs: 50 }))!.header, /503/);
  assert.deepEqual(countsOf(home), { held: 3, refused: 2, dropped: 0 });
  await resume();
  await client.store('S.a', 'later');
  assert.deepEqual(await stored(), ['first', 'second', 'later']);
});

test('a message without a reply subject also waits if it is the first, and comes after four seconds', async () => {
  const { cluster, client, stall, stored } = await scene();
  const resume = await stall();
  await cluster.sleep(5000);
  assert.match((await client.request('S.a', 'refused', { timeoutMs: 50 }))!.header, /503/);
  client.publish('S.a', 'late');
  await cluster.sleep(1000);
  await resume();
  assert.deepEqual(await stored(), ['late']);
});

test('a publisher that waits for a stream without a leader goes on when the stream is deleted', async () => {
  const { cluster, leader } = await scene({}, { servers: 5 });
  const members = cluster.nodes.filter((node) => streamsOf(node).length > 0);
  const outside = cluster.others(...members)[0]!;
  const [admin, publisher] = [cluster.client(outside), cluster.client(outside)];
  await leader.kill();
  await members.find((node) => node !== leader)!.kill();
  for (let i = 0; i < 6; i++) publisher.publish('S.a', Buffer.alloc(1e6));
  await cluster.sleep(12_000);
  const isRead = async () => Boolean(await publisher.request('nothing', '', { timeoutMs: 1000 }));
  assert.equal(await isRead(), false);
  await admin.api('STREAM.DELETE.S');
  // Otherwise it would take the first messages for a new stream with this name.
  assert.equal(outside.program!.server.deliverer.holds!.isActive, false);
  assert.equal(await isRead(), true);
});

test('after a minute without a leader, a dropped message is counted and logged', async () => {
  const { cluster, leader, home, client } = await scene();
  await leader.kill();
  await cluster.others(leader, home)[0]!.kill();
  client.publish('S.a', 'dropped');
  await cluster.sleep(59_000);
  assert.equal(countsOf(home).dropped, 0);
  await cluster.sleep(2000);
  assert.equal(countsOf(home).dropped, 1);
  assert.ok(home.log.some((line) => /'A > S' had no leader.* 1 messages without/.test(line)));
});

test('the Java client is refused before it gives up, and others go on waiting', async () => {
  const { cluster, home, client, stall, stored } = await scene();
  const java = await cluster.connect(home);
  const login = { user: 'a', pass: 'a', verbose: false, headers: true, no_responders: true };
  java.peer['send'](`CONNECT ${JSON.stringify({ ...login, lang: 'java' })}\r\n`);
  const responses = java.collect('response');
  const resume = await stall();
  const patient = client.store('S.a', 'stored');
  java.publish('S.a', 'refused', {}, 'response');
  await cluster.sleep(1900);
  assert.match(`${responses[0]?.header}`, /503/);
  await resume();
  await patient;
  assert.deepEqual(await stored(), ['stored']);
});

test('a fast publisher is paused, and loses nothing', async () => {
  const { cluster, home, client, stall } = await scene();
  const resume = await stall();
  for (let i = 0; i < 16; i++) client.publish('S.a', Buffer.alloc(1e6));
  await cluster.sleep(1000);
  assert.ok(countsOf(home).held < 7);
  await resume();
  assert.equal(await client.store('S.a'), 17);
});

test('beyond the limit of bytes a request is refused at once, and is not stored', async () => {
  const { cluster, home, client, stall } = await scene();
  const resume = await stall();
  const responses = Array.from({ length: 40 }, () => {
    const one = cluster.client(home);
    return one.request('S.a', Buffer.alloc(1e6), { timeoutMs: 9000 });
  });
  await cluster.sleep(500);
  assert.deepEqual(countsOf(home), { held: 34, refused: 6, dropped: 0 });
  await resume();
  assert.equal(
    (await Promise.all(responses)).filter((one) => one!.header.includes('503')).length,
    6,
  );
  assert.equal(await client.store('S.a'), 35);
});

test('imported messages and requests wait too, and keep their sender', async () => {
  const accounts = `accounts {
    A { jetstream: enabled, users: [{ user: a, password: a }], exports: [{ service: "S.asked" }],
        imports: [{ stream: { account: B, subject: told }, prefix: S }] }
    B { jetstream: enabled, users: [{ user: b, password: b }], exports: [{ stream: told }],
        imports: [{ service: { account: A, subject: "S.asked" }, to: ask }] }
    SYS { users: [{ user: sys, password: sys }] }
  }, system_account: SYS, sender_header: ">"`;
  const { cluster, home, client, stall } = await scene({}, { accounts });
  const other = await cluster.connect(home, 'B');
  await other.api('STREAM.CREATE.S', { name: 'S', subjects: ['told'] });
  const send = () => {
    other.publish('told', 'one');
    return other.store('ask', 'two').then(() => client.store('S.own', 'three'));
  };
  await send();
  const resume = await stall();
  const sent = send();
  await cluster.sleep(50);
  assert.equal((await other.api('STREAM.INFO.S', '', { timeoutMs: 50 })).state.messages, 2);
  await Promise.all([resume(), sent]);
  const all = (await messagesOf(client, 'S')).map(({ subject, data, hdrs = '' }) => [
    subject,
    data,
    atob(hdrs).replace(/"rtt":\d+/, ''),
  ]);
  assert.deepEqual(all.slice(3), all.slice(0, 3));
  assert.equal((await other.api('STREAM.INFO.S')).state.messages, 2);
});

test('a client can neither mark messages nor begin a hold', async () => {
  const { cluster, leader, client } = await scene();
  const key = holdKey('', 'A', 'S');
  const marked = cluster.client(leader).collect(`S.a ${heldMark(key)}`);
  const hold = { key, account: 'A', stored: ['S.>'], requests: [], api: [] };
  cluster.client(leader).publish('$JSC.TNATSD.HOLD.ALL', { cluster: 'C', hold });
  await cluster.sleep(50);
  assert.equal(await client.store('S.a', '', { timeoutMs: 50 }), 1);
  assert.equal(marked.length, 0);
});

test('a server without JetStream holds for its clients', async () => {
  const { cluster, stall, stored } = await scene();
  const front = cluster.add();
  front.config = front.config.replace(/^jetstream \{[^}]*\}/m, '');
  await front.start();
  await cluster.sleep(2000);
  const resume = await stall();
  cluster.client(front).publish('S.a', 'one');
  await cluster.sleep(50);
  await resume();
  assert.deepEqual(await stored(), ['one']);
});

test('after a crash, new requests wait for the election, also on a server outside the group', async () => {
  const { cluster, leader } = await scene({}, { servers: 4 });
  const clients = await Promise.all(cluster.others(leader).map((node) => cluster.connect(node)));
  await leader.kill();
  const briefly = { timeoutMs: 1000 };
  const infos = clients.map((client) => client.api('STREAM.INFO.S', '', briefly));
  const sequences = await Promise.all(clients.map((client) => client.store('S.a', '', briefly)));
  assert.deepEqual(
    sequences.toSorted((a, b) => a - b),
    [1, 2, 3],
  );
  await Promise.all(infos);
});

for (const restarts of [false, true]) {
  test(`after a crash, pulls end with their sizes${restarts ? ', also if the followers began with snapshots' : ''}`, async () => {
    const { cluster, client: admin } = await scene({}, { servers: 4 });
    await addConsumer(admin, 'S', { durable_name: 'C' });
    const leader = await cluster.leaderOf('S', 'C');
    const outside = cluster.nodes.find((node) => streamsOf(node).length === 0)!;
    const client = cluster.client(outside);
    const [steady, waiting] = [client.collect('steady'), client.collect('waiting')];
    for (let i = 0; i < 5; i++) await client.store('S.a', 'x');
    for (const batch of [4, 1])
      client.publish(next, { batch, expires: 60e9, idle_heartbeat: 30e9 }, {}, 'steady');
    await cluster.sleep(100);
    client.publish(next, { batch: 7, max_bytes: 900 }, {}, 'waiting');
    await cluster.sleep(100);
    for (const node of restarts ? cluster.others(leader, outside) : []) {
      await node.stop();
      await node.start();
      await cluster.sleep(3000);
    }
    await leader.kill();
    await cluster.sleep(1000);
    assert.match(steady[5]!.header, /408 .*Pending-Messages: 4\r\nNats-Pending-Bytes: 0/s);
    assert.match(waiting[0]!.header, /408 .*Pending-Messages: 7\r\nNats-Pending-Bytes: 900/s);
  });
}

test('a message with a nak is due at the successor', async () => {
  const { client } = await scene();
  await addConsumer(client, 'S', { durable_name: 'C' });
  await client.store('S.a', 'job');
  await client.request((await client.fetch('S', 'C'))[0]!.reply, '-NAK');
  await client.api('CONSUMER.LEADER.STEPDOWN.S.C');
  assert.deepEqual(shown(await client.fetch('S', 'C')), ['job']);
});

test('a push consumer keeps the time of its heartbeat, and accepts the response to flow control', async () => {
  const { cluster, client } = await scene();
  const pushed = client.collect('to');
  const config = { deliver_subject: 'to', flow_control: true, idle_heartbeat: 5e9 };
  await addConsumer(client, 'S', { durable_name: 'C', ...config });
  for (let i = 0; i < 4; i++) await client.store('S.a', Buffer.alloc(900_000));
  await cluster.sleep(4000);
  await client.api('CONSUMER.LEADER.STEPDOWN.S.C');
  await cluster.sleep(1100);
  const count = () => pushed.filter(({ payload }) => payload.length > 0).length;
  assert.deepEqual([count(), /Idle Heartbeat/.test(pushed.at(-1)!.header)], [3, true]);
  client.publish(pushed.find(({ reply }) => reply.startsWith('$JS.FC'))!.reply);
  await cluster.sleep(100);
  assert.equal(count(), 4);
});

test('a fast batch goes on at the successor', async () => {
  const { cluster, client } = await scene({ allow_batched: true });
  const responses = client.collect('fast.>');
  client.publish('S.a', '', {}, 'fast.id.10.fail.1.0.$FI');
  await client.api('STREAM.LEADER.STEPDOWN.S');
  client.publish('S.a', '', {}, 'fast.id.10.fail.2.2.$FI');
  await cluster.sleep(500);
  assert.match(`${responses.at(-1)!.payload}`, /"seq":2,"batch":"id","count":2/);
});

test('applications in both clusters notice nothing of a move from one to the other', async () => {
  const cluster = superCluster({});
  await cluster.startAll();
  await cluster.metaLeader();
  await cluster.sleep(3000);
  const admin = cluster.client();
  const config = { num_replicas: 1, allow_direct: true, allow_atomic: true };
  await create(admin, 'S', { ...config, placement: { cluster: 'EAST' } });
  await admin.store('S.first');
  const applications = cluster.nodes.map(
    (node) => new SteadyApplication(cluster, cluster.client(node), node.name),
  );
  for (const [at, one] of applications.entries())
    await one.start(cluster.client(cluster.nodes[3 - at]));
  for (const to of ['WEST', 'EAST']) {
    await cluster
      .client(undefined, 'SYS')
      .api('META.LEADER.STEPDOWN', { placement: { cluster: to } });
    await update(admin, { placement: { cluster: to } });
    await cluster.until(`the move to ${to}`, async () => {
      const { name, desired, replicas } = (await admin.api('STREAM.INFO.S')).cluster;
      return name === to && !desired && !replicas;
    });
  }
  await Promise.all(applications.map((one) => one.stop()));
  assert.deepEqual(
    applications.flatMap(({ problems }) => problems),
    [],
  );
});

test('another member takes over in time if the successor misses the transfer', async () => {
  const { cluster, leader, home, client } = await scene();
  const successor = cluster.others(leader, home)[0]!;
  void streamsOf(successor)[0]!.replica!.group.abstain('cutOffFromHub');
  await client.api('STREAM.LEADER.STEPDOWN.S', { placement: { preferred: successor.name } });
  assert.equal(await client.store('S.a', '', { timeoutMs: 2500 }), 1);
});

test('a successor takes acknowledgements while it counts a long backlog', async (t) => {
  const { cluster, client } = await scene();
  await addConsumer(client, 'S', { durable_name: 'C' });
  for (let i = 0; i < 3; i++) await client.store('S.a');
  const [job] = await client.fetch('S', 'C');
  const patches = new Patches();
  t.after(() => patches.undo());
  const late = new Promise<void>((resolve) => cluster.time.after(6000, resolve));
  patches.around(Queries, 'numPending', (_, count) => late.then(() => count()));
  await client.api('CONSUMER.LEADER.STEPDOWN.S.C');
  assert.ok(await client.ack(job!, { timeoutMs: 500 }));
  assert.equal((await client.api('CONSUMER.INFO.S.C')).num_pending, 2);
  assert.equal((await client.fetch('S', 'C', 2, 7000)).length, 2);
});

test('after a crash, a pull that began with a single replica ends with its size', async () => {
  const { cluster, leader, client } = await scene({ num_replicas: 1 });
  await addConsumer(client, 'S', { durable_name: 'C' });
  const responses = client.collect('waiting');
  client.publish(next, { batch: 500 }, {}, 'waiting');
  await update(client, { num_replicas: 3 });
  await cluster.sleep(5000);
  await leader.kill();
  await cluster.sleep(1000);
  assert.match(responses[0]!.header, /408 .*Pending-Messages: 500/s);
});

for (const [purged, from, pending] of [
  ['S.b', 7, 3],
  ['S.a', 5, 1],
] as const) {
  test(`a successor counts from ${from} if ${purged} is purged during the handover`, async (t) => {
    const { cluster, client } = await scene();
    await addConsumer(client, 'S', { durable_name: 'C', filter_subject: 'S.a' });
    for (const name of 'ababab') await client.store(`S.${name}`);
    await client.fetch('S', 'C');
    const leader = await cluster.leaderOf('S', 'C');
    const group = [...streamsOf(leader)[0]!.consumers][0]!.replica!.group as RaftGroup;
    const drain = group.drain!;
    group.drain = () => drain().then(() => new Promise((end) => cluster.time.after(400, end)));
    void group.stepDown();
    await cluster.sleep(100);
    await client.api('STREAM.PURGE.S', { filter: purged, keep: 1 });
    if (purged === 'S.b') await client.store('S.a');
    const patches = new Patches();
    t.after(() => patches.undo());
    const starts: number[] = [];
    patches.around(Queries, 'numPending', (_, count, start) => starts.push(start) && count());
    assert.equal((await client.api('CONSUMER.INFO.S.C')).num_pending, pending);
    assert.deepEqual(starts, [from]);
  });
}

test('a purge that waits behind a long change gets its response before the handover', async () => {
  const { cluster, leader, client } = await scene();
  await client.store('S.a');
  const endMs = cluster.time.nowMs() + 1500;
  const ended = new Promise<void>((resolve) => cluster.time.after(1501, resolve));
  Object.defineProperties(streamsOf(leader)[0]!.store, {
    isLagging: { get: () => cluster.time.nowMs() < endMs },
    settled: { value: () => ended },
  });
  const purged = client.tryApi('STREAM.PURGE.S');
  await client.api('STREAM.LEADER.STEPDOWN.S');
  assert.equal((await purged)?.purged, 1);
});

for (const change of ['step-down', 'shutdown']) {
  test(`the successor carries out a purge and a delete that still wait at a ${change}`, async () => {
    const { leader, client, stored } = await scene();
    for (const name of 'abc') await client.store(`S.${name}`, name);
    const { store } = streamsOf(leader)[0]!;
    const settled = store.settled.bind(store);
    const isLagging = () => streamsOf(leader)[0]?.leads === true;
    Object.defineProperties(store, {
      isLagging: { get: isLagging },
      settled: { value: () => (isLagging() ? new Promise(() => {}) : settled()) },
    });
    const purged = client.tryApi('STREAM.PURGE.S', { filter: 'S.a' });
    const deleted = client.tryApi('STREAM.MSG.DELETE.S', { seq: 2 });
    await client.store('S.d', 'd');
    await (change === 'shutdown' ? leader.stop() : client.api('STREAM.LEADER.STEPDOWN.S'));
    assert.deepEqual([(await purged)?.purged, (await deleted)?.success], [1, true]);
    assert.deepEqual(await stored(), ['c', 'd']);
  });
}

test('a released message that finds its new leader gone is refused, or counted and logged', async (t) => {
  const { cluster, leader, home, client, stall } = await scene();
  const successor = cluster.others(leader, home)[0]!;
  const resume = await stall(successor);
  const responses = client.collect('response');
  client.publish('S.a', 'dropped');
  client.publish('S.a', 'refused', {}, 'response');
  await cluster.sleep(50);
  const patches = new Patches();
  t.after(() => patches.undo());
  patches.around(HoldTable, 'end', (_, end, hold) => {
    if (hold.messages.length > 0) streamsOf(successor)[0]!.setLeads(false);
    end();
  });
  await resume();
  assert.deepEqual(countsOf(successor), { held: 0, refused: 1, dropped: 1 });
  assert.match(responses[0]!.header, /503/);
  assert.ok(successor.log.some((line) => /dropped 1 messages without a reply/.test(line)));
});

test('deletes and purges take effect at any moment of scaling up from one replica', async () => {
  const cluster = await SimJsCluster.start();
  for (const node of cluster.nodes) node.disk.costMs = { read: 0, sync: 3 };
  const client = cluster.client();
  await create(client, 'S', { num_replicas: 1 });
  for (let n = 1; n <= 200; n++) await client.store(`S.${n}`);
  const scaled = update(client, { num_replicas: 3 });
  const responses: Promise<unknown>[] = [];
  for (let n = 1; n <= 200; n += 2) {
    responses.push(
      client.tryApi('STREAM.MSG.DELETE.S', { seq: n, no_erase: true }).then((one) => one?.success),
      client.tryApi('STREAM.PURGE.S', { filter: `S.${n + 1}` }).then((one) => one?.purged === 1),
    );
    await cluster.sleep(2);
  }
  await scaled;
  assert.deepEqual(new Set(await Promise.all(responses)), new Set([true]));
  assert.deepEqual(await messagesOf(client, 'S'), []);
});
