/** Replicas compare their data. One that differs says so, does not lead, and is repaired from the majority. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { clusterOf } from '../../../src/jetstream/meta/cluster-of.ts';
import { encodeCheck } from '../../../src/jetstream/replication/check/check-entry.ts';
import { CheckPace } from '../../../src/jetstream/replication/check/check-pace.ts';
import { MessageRun } from '../../../src/jetstream/replication/stream/message-run.ts';
import { unpack } from '../../../src/jetstream/replication/stream/op-pack.ts';
import { StoreRepair } from '../../../src/jetstream/replication/stream/store-repair.ts';
import { StreamApplier } from '../../../src/jetstream/replication/stream/stream-applier.ts';
import { entryTypes } from '../../../src/raft/entry-list.ts';
import { copiesOf, differenceOf } from '../../sim/replication/replicas.ts';
import type { JsClient } from '../harness/js-client.ts';
import { streamReplicaOf } from '../harness/replica-of.ts';
import type { SimJsCluster } from '../harness/sim-js-cluster.ts';
import { type SimJsNode, simStoreDir } from '../harness/sim-js-node.ts';
import { quarantined } from '../meta/reconcile-world.ts';
import {
  healthErrorOf,
  logged,
  patchesOf,
  streamOn,
  untilHealthy,
  withStream,
} from './healing-steps.ts';

async function fill(client: JsClient, count: number, payload = 'right'): Promise<void> {
  for (let done = 0; done < count; done += 100) {
    await Promise.all(
      Array.from({ length: Math.min(100, count - done) }, () => client.store('S.x', payload)),
    );
  }
}

const differs = / differs from the majority/;
const blocksOf = ({ disk }: SimJsNode): string[] =>
  disk
    .filesBelow(`${simStoreDir}/jetstream/A/streams/S/msgs`)
    .filter((path) => path.endsWith('.blk'))
    .sort();

async function assertRepaired(
  cluster: SimJsCluster,
  node: SimJsNode,
  limitMs = 60_000,
): Promise<void> {
  await cluster.until(
    'a repair',
    () => logged(node, / was repaired from its peers/).length > 0,
    limitMs,
  );
  await untilHealthy(cluster, node);
  await cluster.sleep(60_000);
  assert.equal(await cluster.time.drive(differenceOf(copiesOf(cluster, 'S'))), undefined);
  assert.equal(logged(node, / was repaired /).length, 1);
  assert.deepEqual(
    cluster.others(node).flatMap((other) => logged(other, /differs/)),
    [],
  );
}

/** Has this server store other bytes for one sequence, with a right checksum. */
function alter(t: Parameters<typeof patchesOf>[0], node: SimJsNode, wrong: number): void {
  let isDone = false;
  patchesOf(t).around(StreamApplier, 'stage', (applier, stage, msg, _subject, sequence) => {
    if (!isDone && sequence === wrong && applier['host'].stream === streamOn(node)) {
      isDone = true;
      msg.payload = Buffer.from('wrong');
    }
    return stage();
  });
}

for (const storage of ['file', 'memory']) {
  for (const name of ['n1', 'n3']) {
    test(`an altered message is noticed within a minute, and repaired: ${storage}, on ${name}`, async (t) => {
      const { cluster, client } = await withStream({ storage });
      const node = cluster.node(name);
      alter(t, node, 7);
      await fill(client, 20);
      await assertRepaired(cluster, node);
      assert.equal(streamOn(node).leads, false);
      assert.equal(clusterOf(node.jetstream)!.checks.counts.differences, 1);
    });
  }
}

test('a missing message is noticed, however old, and fetched', async () => {
  const { cluster, client, n3 } = await withStream();
  await fill(client, 5000);
  await cluster.sleep(120_000);
  streamReplicaOf(streamOn(n3)).store.local.stageRemove(3, 'delete');
  await client.store('S.x');
  await assertRepaired(cluster, n3);
  assert.equal(streamOn(n3).store.state().msgs, 5001);
});

test('what an outvoted replica had is kept in quarantine', async (t) => {
  const { cluster, client, n3 } = await withStream();
  alter(t, n3, 7);
  await fill(client, 20);
  await assertRepaired(cluster, n3);
  const [, kept] = /the previous files are kept in (\S+)/.exec(logged(n3, / was repaired /)[0]!)!;
  assert.ok(n3.disk.filesBelow(kept!).some((path) => n3.disk.readFileSync(path).includes('wrong')));
  assert.deepEqual(await quarantined(cluster, n3), ['stream S']);
});

test('a message that was altered long ago is found by the pass after a restart', async (t) => {
  const { cluster, client, n3 } = await withStream();
  const blind = patchesOf(t);
  blind.around(CheckPace, 'ask', () => {});
  alter(t, n3, 2500);
  await fill(client, 8000);
  await cluster.sleep(60_000);
  for (const node of cluster.nodes)
    Object.assign(streamReplicaOf(streamOn(node)).checks['plan']['from'], { recent: 8001 });
  blind.undo();
  await n3.stop();
  await n3.start();
  await assertRepaired(cluster, n3);
});

test('a replica that differs is unhealthy and does not lead, also after a restart before its repair', async (t) => {
  const { cluster, client, n3 } = await withStream();
  const stuck = patchesOf(t);
  stuck.around(StoreRepair, 'repair', async () => {});
  alter(t, n3, 2);
  await fill(client, 3);
  await cluster.until('an alarm', () => logged(n3, differs).length > 0);
  await cluster.sleep(100);
  await n3.kill();
  await n3.start();
  await cluster.sleep(5000);
  assert.equal(healthErrorOf(n3), 'stream differs from its other replicas');
  await client.api('STREAM.LEADER.STEPDOWN.S', { placement: { preferred: 'n3' } });
  await cluster.sleep(20_000);
  assert.equal(streamOn(n3).leads, false);
  stuck.undo();
  await n3.stop();
  await n3.start();
  await assertRepaired(cluster, n3);
});

test('two replicas that differ both say so, and neither is overwritten', async (t) => {
  const cluster = (await withStream()).cluster;
  const client = cluster.client();
  await client.api('STREAM.UPDATE.S', { name: 'S', subjects: ['S.>'], num_replicas: 2 });
  await cluster.until('two replicas', () => copiesOf(cluster, 'S').length === 2);
  const nodes = copiesOf(cluster, 'S').map(({ node }) => node);
  alter(t, nodes[0]!, 2);
  await cluster.leaderOf('S');
  await fill(client, 3);
  await cluster.sleep(120_000);
  for (const node of nodes) {
    assert.equal(logged(node, /no majority has the same/).length, 1);
    assert.equal(healthErrorOf(node), 'stream differs from its other replicas');
    assert.deepEqual(logged(node, / was repaired /), []);
  }
  assert.equal(await client.store('S.x'), 4);
});

for (const role of ['leader', 'follower']) {
  test(`another state of a consumer is noticed and replaced: on its ${role}`, async () => {
    const { cluster, client } = await withStream();
    await client.api('CONSUMER.CREATE.S.C1', {
      stream_name: 'S',
      config: { durable_name: 'C1', ack_policy: 'explicit', ack_wait: 3600e9 },
    });
    await fill(client, 5);
    await client.fetch('S', 'C1', 5);
    await cluster.sleep(100);
    const leader = await cluster.leaderOf('S', 'C1');
    const node = role === 'leader' ? leader : cluster.others(leader)[0]!;
    streamOn(node).consumers.get('C1')!.committed.ack(3);
    await assertRepaired(cluster, node);
    assert.equal(streamOn(node).consumers.get('C1')!.committed.pending.count, 5);
    assert.equal(node.disk.filesBelow(`${simStoreDir}/jetstream.quarantine`).length, 1);
  });
}

test('groups at rest are checked once, and then write nothing', async () => {
  const { cluster, client, n1 } = await withStream();
  await client.api('CONSUMER.CREATE.S.C', { stream_name: 'S', config: { durable_name: 'C' } });
  await fill(client, 10);
  await cluster.sleep(60_000);
  const { groups, checks } = clusterOf(n1.jetstream)!;
  const ends = (): number[] => [...groups.all.values()].map(({ core }) => core.lastIndex);
  const before = ends();
  // The members of the consumer have compared their states as they fell asleep.
  assert.equal(checks.counts.checks, 1);
  await cluster.sleep(600_000);
  assert.deepEqual(ends(), before);
});

test('checks that share an entry of the log are judged one by one', async () => {
  const { cluster, client, n1 } = await withStream();
  await fill(client, 10);
  const { group } = streamReplicaOf(streamOn(n1));
  for (const last of [5, 10, 10]) {
    group.propose(
      encodeCheck({ first: 1, last, passNext: undefined, isRepeat: false }),
      entryTypes.check,
    );
  }
  await cluster.sleep(10_000);
  for (const node of cluster.nodes) {
    assert.equal(clusterOf(node.jetstream)!.checks.counts.checks, 3);
    assert.deepEqual(logged(node, /differs/), []);
  }
});

test('checks rest for what they have cost', async () => {
  const { cluster } = await withStream();
  const pace = new CheckPace(cluster.platform.timers);
  let turns = 0;
  const turn = async (): Promise<void> => {
    turns++;
    pace.spend(1, 2048, 1 << 20);
    pace.ask('pass', turn);
  };
  pace.ask('pass', turn);
  await cluster.sleep(10_000);
  pace.close();
  assert.ok(turns >= 10 && turns <= 16, `${turns} turns`);
});

test('a server with many small streams makes about three checks a second', async () => {
  const { cluster } = await withStream();
  const pace = new CheckPace(cluster.platform.timers);
  let turns = 0;
  for (let n = 0; n < 1000; n++) {
    pace.ask('recent', async () => {
      turns++;
      pace.spend(1, 0, 0);
    });
  }
  await cluster.sleep(10_000);
  pace.close();
  assert.ok(turns >= 25 && turns <= 35, `${turns} turns`);
});

const harms: Record<string, (node: SimJsNode) => Promise<void> | void> = {
  'a flipped bit': (node) => node.disk.flipBit(blocksOf(node)[1]!, 8 * 5000),
  'a block that is cut off': (node) =>
    node.disk.writeFileSync(
      blocksOf(node)[1]!,
      node.disk.readFileSync(blocksOf(node)[1]!).subarray(0, 9000),
    ),
  'a block that is gone': (node) => node.disk.unlink(blocksOf(node)[1]!),
  'the last block is gone': (node) => node.disk.unlink(blocksOf(node).at(-1)!),
};

for (const [name, harm] of Object.entries(harms)) {
  for (const [kind, config, jetstream] of [
    ['plain', {}, ''],
    ['compressed and encrypted', { compression: 's2' }, 'key: secret'],
  ] as const) {
    test(`after damage only the lost messages are fetched: ${name}, ${kind}`, async (t) => {
      // Such a stream has blocks of 32 kB.
      const { cluster, client, n3 } = await withStream(
        { max_bytes: 127_000, ...config },
        { jetstream },
      );
      for (let i = 0; i < 110; i++) await client.store('S.x', cluster.platform.random.bytes(1000));
      await client.api('STREAM.MSG.DELETE.S', { seq: 2, no_erase: true });
      await cluster.sleep(5000);
      await n3.stop();
      assert.ok(blocksOf(n3).length >= 4, blocksOf(n3).join());
      await cluster.time.drive(Promise.resolve(harm(n3)));
      let sent = 0;
      patchesOf(t).around(MessageRun, 'send', (_run, send, pack) => {
        unpack(pack, () => ++sent > 0);
        return send();
      });
      await n3.start();
      await assertRepaired(cluster, n3);
      assert.ok(sent >= 1 && sent <= 32, `${sent} messages were sent`);
      n3.powerCut();
      await n3.start();
      await cluster.sleep(60_000);
      await assertRepaired(cluster, n3);
    });
  }
}
