/** Servers that were away, slow or emptied get everything again, in bounded time and memory, and say when they do not. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ByteBudget } from '../../../src/jetstream/replication/driver/byte-budget.ts';
import { CatchUpSender } from '../../../src/jetstream/replication/driver/catch-up-sender.ts';
import { groupBudgetBytes } from '../../../src/jetstream/replication/driver/group-budgets.ts';
import { MessageRun } from '../../../src/jetstream/replication/stream/message-run.ts';
import { MessageServer } from '../../../src/jetstream/replication/stream/serve-messages.ts';
import { RaftLog } from '../../../src/store/raft/raft-log.ts';
import { streamReplicaOf } from '../harness/replica-of.ts';
import { SimJsCluster } from '../harness/sim-js-cluster.ts';
import { rollRestarts } from '../steps/rolling-restart.ts';
import { create, lead, sameEverywhere } from '../steps/stream-works.ts';
import { healthErrorOf, logged, patchesOf, untilHealthy, withStream } from './healing-steps.ts';

test('a catch-up reads the log in large pieces, and goes on though each read takes longer than the follower waits', async (t) => {
  const { cluster, client, n1, n3 } = await withStream();
  await n3.stop();
  for (let i = 0; i < 600; i++) await client.store('S.x', 'x'.repeat(1000));
  let reads = 0;
  patchesOf(t).around(RaftLog, 'read', async (_log, read) => {
    reads++;
    await new Promise<void>((resolve) => cluster.time.after(5000, resolve));
    return read();
  });
  await n3.start();
  await untilHealthy(cluster, n3, 30_000);
  assert.equal(n3.jetstream!.account('A')!.streams.get('S')!.store.state().msgs, 600);
  assert.ok(reads <= 5, `${reads} reads`);
  assert.equal((await cluster.leaderOf('S')).name, n1.name);
});

test('many groups that are behind at once share one budget', async (t) => {
  const patches = patchesOf(t);
  patches.assign(groupBudgetBytes as { catchUp: number }, { catchUp: 600_000 });
  const cluster = await SimJsCluster.start();
  const client = cluster.client();
  const names = Array.from({ length: 12 }, (_, i) => `S${i}`);
  for (const name of names) await create(client, name);
  const away = cluster.node('n3');
  await away.stop();
  for (const name of names)
    for (let i = 0; i < 8; i++) await client.store(`${name}.x`, 'x'.repeat(50_000));
  const budgets = new Set<ByteBudget>();
  let mostBytes = 0;
  patches.around(CatchUpSender, 'sendPiece', (sender, send) => {
    const { budget } = sender['parts'];
    budgets.add(budget);
    mostBytes = Math.max(mostBytes, budget.usedBytes);
    return send();
  });
  // Unconfirmed for a while, so that every group would have its turn without the budget.
  away.costs = { readMs: 0, syncMs: 300, turnMs: 0 };
  await away.start();
  await untilHealthy(cluster, away);
  await cluster.sleep(12_000);
  assert.ok(mostBytes > 300_000 && mostBytes <= 600_000 + 2 * 50_000, `${mostBytes} bytes`);
  assert.deepEqual(
    [...budgets].filter(({ usedBytes }) => usedBytes !== 0),
    [],
  );
});

test('a budget serves those who wait in their order', async () => {
  const budget = new ByteBudget(10);
  const served: string[] = [];
  budget.change(8);
  for (const [name, bytes] of [
    ['a', 5],
    ['b', 1],
  ] as const)
    void budget.reserve(bytes).then(() => served.push(name));
  await Promise.resolve();
  assert.deepEqual(served, []);
  budget.change(-8);
  await Promise.resolve();
  assert.deepEqual(served, ['a', 'b']);
});

test('a member that is far away is sent more than 1 MiB in a round trip', async (t) => {
  const { cluster, client, n3 } = await withStream();
  await n3.wipe();
  for (let i = 0; i < 100; i++) await client.store('S.x', 'x'.repeat(200_000));
  await cluster.sleep(125_000);
  Object.assign(cluster.platform.network.link, { latencyMs: 40, kernelBytes: 16 << 20 });
  let mostBytes = 0;
  patchesOf(t).around(MessageRun, 'send', (run, send) => {
    send();
    mostBytes = Math.max(mostBytes, run['window'].unconfirmedBytes);
  });
  await n3.start();
  await untilHealthy(cluster, n3);
  assert.ok(mostBytes > 3 << 20, `${mostBytes} bytes`);
});

test('a follower that gets nothing of the log says so once a minute, and is not healthy', async (t) => {
  const { cluster, client, n3 } = await withStream();
  await n3.stop();
  await client.store('S.x');
  const patches = patchesOf(t);
  patches.around(
    CatchUpSender,
    'follow',
    (sender, follow) => sender['parts'].core['state'].rules.isManaged || follow(),
  );
  await n3.start();
  await cluster.sleep(90_000);
  assert.equal(
    logged(n3, /Raft group S-.* is behind its leader .* has received nothing/).length,
    2,
  );
  assert.equal(healthErrorOf(n3), 'group node unhealthy');
  patches.undo();
  await untilHealthy(cluster, n3);
});

test('a replica that gets none of the messages it lacks says so', async (t) => {
  const { cluster, client, n3 } = await withStream();
  await client.store('S.x');
  await n3.wipe();
  await cluster.sleep(125_000);
  const patches = patchesOf(t);
  patches.around(MessageServer, 'serve', async () => {});
  await n3.start();
  await cluster.sleep(30_000);
  assert.equal(
    logged(n3, /stream 'A > S' is missing 1 sequences on this server, and has received none/)
      .length,
    1,
  );
  patches.undo();
  await untilHealthy(cluster, n3);
});

test('ten rolling restarts that wait only for health keep no acknowledgement waiting', async () => {
  const cluster = new SimJsCluster({ cluster: 'pool_size: 1' });
  for (const node of cluster.nodes) node.costs = { readMs: 1, syncMs: 2, turnMs: 0.5 };
  await cluster.form();
  await cluster.ready();
  const options = {
    rounds: 10,
    publishers: 2,
    restMs: 20,
    isHealthy: (node: (typeof cluster.nodes)[0]) => !healthErrorOf(node),
  };
  const { acknowledged, longestWaitMs } = await rollRestarts(cluster, options);
  assert.ok(longestWaitMs < 2000, `${longestWaitMs} ms`);
  for (const node of cluster.nodes) {
    const { state } = await (await lead(cluster, 'ROLLED', node)).api('STREAM.INFO.ROLLED');
    assert.equal(state.messages, acknowledged);
  }
});

test('a leader that hands over answers the messages that are on their way to it', async () => {
  const { cluster, client, n2 } = await withStream();
  const far = await cluster.connect(n2);
  cluster.platform.network.link.latencyMs = 10;
  const stepped = client.api('STREAM.LEADER.STEPDOWN.S');
  const answers = [];
  for (let i = 0; i < 100; i++, await cluster.sleep(1)) answers.push(far.request('S.x'));
  await stepped;
  assert.ok((await Promise.all(answers)).every((answer) => answer !== undefined));
});

test('a broken assertion stops its group on that server, and nothing else', async (t) => {
  const { cluster, client, n1 } = await withStream();
  await create(client, 'OTHER');
  const { group } = streamReplicaOf(n1.jetstream!.account('A')!.streams.get('S')!);
  const patches = patchesOf(t);
  patches.around(RaftLog, 'append', (log, append, index, entry) =>
    append(log === group['files'].log ? index + 1 : index, entry),
  );
  client.publish('S.x');
  await cluster.sleep(100);
  patches.undo();
  assert.equal(
    logged(n1, /Raft group S-.* is stopped .* assertion failed: a block has its entries in a row/s)
      .length,
    1,
  );
  assert.match(healthErrorOf(n1)!, /assertion failed/);
  await cluster.sleep(20_000);
  assert.equal(await client.store('OTHER.x'), 1);
  assert.equal(await client.store('S.x'), 1);
  await n1.stop();
  await n1.start();
  assert.deepEqual(await sameEverywhere(cluster, 'S'), ['1 S.x']);
});
