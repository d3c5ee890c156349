/** Interest of very many subscriptions is announced and withdrawn in pieces, and what changes meanwhile is not lost. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Peer } from '../../../src/cluster/peer.ts';
import { Route } from '../../../src/cluster/route/route.ts';
import { subscriptionsPerRecordMax } from '../../../src/connection/closed-connections.ts';
import { Connection } from '../../../src/connection/connection.ts';
import { Sublist } from '../../../src/subject/sublist.ts';
import { Subscription } from '../../../src/subject/subscription.ts';
import { simWire } from '../admin/wires.ts';
import { countCalls } from '../count-calls.ts';
import { Patches } from '../replication/patches.ts';
import { SimCluster, type SimNode } from './sim-cluster.ts';

const total = 20_000;
const blocks = {
  route: [
    'cluster { name: C, port: 6222 }',
    'cluster { name: C, port: 6222, routes: ["nats://10.0.0.1:6222"] }',
  ],
  gateway: [
    'gateway { name: A, port: 7222 }',
    'gateway { name: B, port: 7222, gateways: [{ name: A, url: "nats://10.0.0.1:7222" }] }',
  ],
} as const;

function subscribe({ program }: SimNode, n: number): Subscription {
  const sub = new Subscription({}, `device.${n}`, n % 7 === 0 ? 'q' : '', `${n}`);
  program!.server.globalAccount.sublist.insert(sub);
  return sub;
}

function devicesIn(sublist: Sublist | undefined): string[] {
  const subs = sublist?.all().filter(({ subject }) => subject.startsWith('device.')) ?? [];
  return subs.map(({ subject, queue }) => `${subject} ${queue}`).sort();
}

for (const [kind, [first, second]] of Object.entries(blocks)) {
  test(`a ${kind} is told in pieces, and what it told is forgotten in pieces`, async (t) => {
    const cluster = new SimCluster(1);
    const { time, network } = cluster.platform;
    network.link.chunked = false;
    const [a, b] = [cluster.add('a', first), cluster.add('b', second)];
    await cluster.start(a);
    const { sublist } = a.program!.server.globalAccount;
    const subs = Array.from({ length: total }, (_, n) => subscribe(a, n));
    const sent = countCalls(t, time, Connection, 'send');
    let changes = 0;
    const change = (): void => {
      // One that has been told, and one that has not.
      for (const n of [changes, total - 1 - changes]) sublist.remove(subs[n]!);
      subscribe(a, total + changes);
      if (changes % 2 === 0) subscribe(a, total - 1 - changes);
      if (++changes < 40) time.yieldThen(change);
    };
    const patches = new Patches();
    t.after(() => patches.undo());
    let hasBegun = false;
    patches.around(Connection, 'send', (_self, original, line: string) => {
      if (!hasBegun && line.includes('device.')) time.yieldThen(change);
      hasBegun ||= line.includes('device.');
      return original();
    });
    await cluster.start(b);
    await time.run(3000);
    const { server } = b.program!;
    const known = () =>
      devicesIn(
        server.links.gateways === undefined
          ? server.globalAccount.sublist
          : server.links.gateways.beyond.of('$G'),
      );
    assert.equal(changes, 40);
    assert.deepEqual(known(), devicesIn(sublist));
    assert.ok(sent.all > total - 80 && sent.most < 2200, JSON.stringify(sent));
    const removed = countCalls(t, time, Sublist, 'remove');
    cluster.kill(a);
    await time.run(3000);
    assert.deepEqual(known(), []);
    assert.ok(removed.most < 2200, JSON.stringify(removed));
  });
}

test('an account that gets a route of its own during the announcement leaves nothing in the pool', async (t) => {
  for (const reloaded of [0, 1]) {
    const cluster = new SimCluster(1);
    const { time, network } = cluster.platform;
    network.link.chunked = false;
    const nodes = [blocks.route[1].replace('10.0.0.1', '10.0.0.2'), blocks.route[1]].map(
      (block, i) => cluster.add(`n${i}`, `accounts { A {} }\n${block}`),
    );
    await cluster.start(nodes[0]!);
    const { sublist } = nodes[0]!.program!.server.accounts.get('A')!;
    for (let n = 0; n < total; n++) sublist.insert(new Subscription({}, `device.${n}`, '', `${n}`));
    const patches = new Patches();
    t.after(() => patches.undo());
    patches.around(Sublist, 'insert', (_self, original, { subject }: Subscription) => {
      if (subject.startsWith('device.')) {
        patches.undo();
        // The first step of a reload, which would itself begin too late.
        time.yieldThen(
          () => void nodes[reloaded]!.program!.server.links.routes!.moves.begin(['A']),
        );
      }
      return original();
    });
    await cluster.start(nodes[1]!);
    await time.run(10_000);
    const pooled = [...nodes[1]!.program!.server.links.routes!.table.pooled()];
    const left = pooled.flatMap(({ connection }) => [...connection.subs.values()]);
    assert.equal(left.filter(({ subject }) => subject.startsWith('device.')).length, 0);
    for (const node of [nodes[reloaded]!, nodes[1 - reloaded]!]) {
      node.config = node.config.replace('name: C', 'name: C, accounts: [A]');
      await cluster.reload(node);
      await time.run(10_000);
    }
    assert.deepEqual(
      devicesIn(nodes[1]!.program!.server.accounts.get('A')!.sublist),
      devicesIn(sublist),
    );
  }
});

test('of a client that leaves, only so many subscriptions are copied for monitoring', async () => {
  const cluster = new SimCluster(1);
  const node = cluster.add('a', '');
  await cluster.start(node);
  const { time, network } = cluster.platform;
  network.link.chunked = false;
  const wire = simWire(
    network,
    '10.0.1.1',
    { address: node.address, port: 4222 },
    { onBytes() {}, onClose() {} },
  );
  const lines = Array.from(
    { length: subscriptionsPerRecordMax + 1 },
    (_, n) => `SUB s.${n} ${n}\r\n`,
  );
  wire.write(Buffer.from(`CONNECT {"verbose":false}\r\n${lines.join('')}NONSENSE\r\n`));
  await time.run(1000);
  const [closed] = node.program!.server.closedConnections.all();
  assert.deepEqual(
    [closed?.subCount, closed?.subs.length],
    [lines.length, subscriptionsPerRecordMax],
  );
});

for (const side of ['import', 'export'] as const) {
  test(`a change of what routes may ${side} is applied in pieces, also to interest that ends meanwhile`, async (t) => {
    const cluster = new SimCluster(1);
    const { time, network } = cluster.platform;
    network.link.chunked = false;
    const [a, b] = [cluster.add('a', blocks.route[0]), cluster.add('b', blocks.route[1])];
    await cluster.start(a);
    const { sublist } = a.program!.server.globalAccount;
    const subs = Array.from({ length: total }, (_, n) => subscribe(a, n));
    await cluster.start(b);
    await time.run(3000);
    const known = () => devicesIn(b.program!.server.globalAccount.sublist);
    const node = side === 'import' ? a : b;
    const open = node.config;
    const sent = countCalls(t, time, Connection, 'send');
    const removed = countCalls(t, time, Sublist, 'remove');
    const patches = new Patches();
    t.after(() => patches.undo());
    patches.around(Route, 'followPermissions', (_self, original) => {
      time.yieldThen(() => {
        for (const sub of subs.splice(-5)) sublist.remove(sub);
      });
      return original();
    });
    const denial = `permissions { ${side} { deny: "device.>" } }`;
    node.config = open.replace('name: C', `name: C, ${denial}`);
    await cluster.reload(node);
    await time.run(3000);
    assert.deepEqual(known(), []);
    node.config = open;
    await cluster.reload(node);
    await time.run(3000);
    assert.deepEqual(known(), devicesIn(sublist));
    assert.ok(sent.most < 2200, JSON.stringify(sent));
    // With `import` the other server removes what arrives in one read, which the simulator does not limit.
    if (side === 'export') assert.ok(removed.most < 2200, JSON.stringify(removed));
  });
}

const bursts = {
  client: {
    port: 4222,
    connect: '"verbose":false',
    add: (n: number) => `SUB s.${n} ${n}`,
    publish: 'PUB',
  },
  'leaf node': {
    port: 7422,
    connect: '"name":"L"',
    add: (n: number) => `LS+ s.${n}`,
    publish: 'LMSG',
  },
};

for (const [kind, { port, connect, add, publish }] of Object.entries(bursts)) {
  for (const leaves of [false, true]) {
    const outcome = leaves
      ? 'are all processed if it leaves at once'
      : 'come and go in several turns';
    test(`subscriptions of a ${kind} that many leaf nodes hear of ${outcome}`, async (t) => {
      const cluster = new SimCluster(1);
      const node = cluster.add('a', 'leafnodes { port: 7422, compression: off }');
      await cluster.start(node);
      const { time, network } = cluster.platform;
      network.link.chunked = false;
      const { sublist, traffic } = node.program!.server.globalAccount;
      for (let leaf = 0; leaf < 100; leaf++) sublist.watch(() => {});
      const to = { address: node.address, port };
      const wire = simWire(network, '10.0.1.1', to, { onBytes() {}, onClose() {} });
      wire.write(Buffer.from(`CONNECT {${connect}}\r\n`));
      await time.run(100);
      const inserted = countCalls(t, time, Sublist, 'insert');
      const removed = countCalls(t, time, Sublist, 'remove');
      const lines = Array.from({ length: 400 }, (_, n) => `${add(n)}\r\n`);
      wire.write(Buffer.from(`${lines.join('')}${publish} other 0\r\n\r\n`));
      if (!leaves) await time.run(1000);
      wire.close();
      await time.run(1000);
      assert.deepEqual([inserted.all, traffic.inMsgs], [400, 1]);
      assert.ok(removed.all >= 400, `${removed.all} removed`);
      if (!leaves)
        assert.ok(inserted.most <= 80 && removed.most <= 80, JSON.stringify([inserted, removed]));
    });
  }
}

test('subscriptions from a route that many leaf nodes hear of come and go in several turns', async (t) => {
  const cluster = new SimCluster(1);
  const { time, network } = cluster.platform;
  network.link.chunked = false;
  const [a, b] = [cluster.add('a', blocks.route[0]), cluster.add('b', blocks.route[1])];
  await cluster.start(a);
  await cluster.start(b);
  await time.run(3000);
  const { sublist } = b.program!.server.globalAccount;
  for (let leaf = 0; leaf < 100; leaf++) sublist.watch(() => {});
  const subs = Array.from({ length: 400 }, (_, n) => subscribe(a, n));
  const inserted = countCalls(t, time, Sublist, 'insert');
  await time.run(1000);
  assert.equal(devicesIn(sublist).length, 400);
  for (const sub of subs) a.program!.server.globalAccount.sublist.remove(sub);
  const removed = countCalls(t, time, Sublist, 'remove');
  await time.run(1000);
  assert.deepEqual(devicesIn(sublist), []);
  assert.ok(inserted.most <= 80 && removed.most <= 80, JSON.stringify([inserted, removed]));
});

test('a leaf node that is paused for its subscriptions loses no message when its connection fails', async (t) => {
  const cluster = new SimCluster(1);
  const node = cluster.add('a', 'leafnodes { port: 7422, compression: off }');
  await cluster.start(node);
  const { time, network } = cluster.platform;
  network.link.chunked = false;
  const { sublist, traffic } = node.program!.server.globalAccount;
  for (let leaf = 0; leaf < 100; leaf++) sublist.watch(() => {});
  const patches = new Patches();
  t.after(() => patches.undo());
  patches.around(Peer, 'onBytes', (self: Peer, original) => {
    original();
    if (self.connection.isInputPaused) self.onClose(new Error('broken pipe'));
  });
  const to = { address: node.address, port: 7422 };
  const wire = simWire(network, '10.0.1.1', to, { onBytes() {}, onClose() {} });
  wire.write(Buffer.from('CONNECT {"name":"L"}\r\n'));
  await time.run(100);
  const lines = Array.from({ length: 100 }, (_, n) => `LS+ s.${n}\r\n`);
  wire.write(Buffer.from(`${lines.join('')}LMSG other 0\r\n\r\n`));
  await time.run(1000);
  assert.equal(traffic.inMsgs, 1);
});
