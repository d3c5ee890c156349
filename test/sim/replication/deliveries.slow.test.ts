/** Servers end in the moment of a delivery. The checker finds nothing, and does find a loss once a safeguard is taken out. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { sampleCount } from '../../../src/base/test-support/sample.ts';
import { eachSeed } from '../../../src/base/test-support/seeds.ts';
import { RaftCommitLog } from '../../../src/jetstream/replication/consumer/raft-commit-log.ts';
import { ReceiptMember } from '../../../src/jetstream/replication/driver/receipt-member.ts';
import { ReceiptLog } from '../../../src/store/raft/receipt-log.ts';
import { assertNoticed, type Sabotage } from './sabotages.ts';
import { script } from './scripts.ts';
import type { Trial } from './trial.ts';

const costs = { readMs: 0, syncMs: 5, turnMs: 0 };

/** Resolves when a client gets the next message, or none comes for a while. */
function nextDelivery({ users, cluster }: Trial): Promise<void> {
  return cluster.time.drive(
    new Promise((resolve) => {
      users.onDelivery = resolve;
      cluster.time.after(200, resolve);
    }),
  );
}

const endAtDeliveries = (how: 'kill' | 'powerCut', share: number) =>
  script({ costs }, async (trial) => {
    const { cluster, users } = trial;
    for (let i = 0; i < 3 && !trial.hasFailed; i++) {
      await trial.work(users.random.between(2, 6));
      trial.burst();
      await nextDelivery(trial);
      const nodes = cluster.nodes.filter(() => users.random.chance(share));
      await Promise.all(nodes.map(async (node) => node[how]()));
      await trial.settle();
    }
  });

const killAll = endAtDeliveries('kill', 1);

const loseLeader = script({ costs }, async (trial) => {
  const { cluster, users } = trial;
  const [history] = users.consumers;
  for (let i = 0; i < 5; i++) await users.publish(history!.stream);
  const leader = await cluster.leaderOf('LOG', history!.name);
  const client = await cluster.connect(leader);
  for (let i = 0; i < 3; i++) await users.consume(history!, 1, 0);
  cluster.partition(leader);
  await client.fetch('LOG', history!.name);
  await cluster.leaderOf('LOG', history!.name);
});

const limited = script({ costs, workloads: ['deadLetters', 'ordered'] }, (trial) => trial.work(10));

const plays = {
  'all processes are killed': killAll,
  'some processes are killed': endAtDeliveries('kill', 0.6),
  'machines lose power': endAtDeliveries('powerCut', 0.8),
  'the leader is cut off': loseLeader,
  'consumers have dead letters or an order': limited,
};

for (const [when, play] of Object.entries(plays)) {
  test(`deliveries keep their promises when ${when}`, async () => {
    await eachSeed(sampleCount(1, 5), async (seed) => {
      const { problems, earlyDeliveries } = await play(seed);
      assert.deepEqual(problems, []);
      assert.equal(earlyDeliveries > 0, play !== limited);
    });
  });
}

const sabotages: readonly Sabotage[] = [
  {
    checker: 'deliveries',
    when: 'a receipt is given for an entry that is only in memory',
    spoil: (patches) => patches.around(ReceiptLog, 'add', () => {}),
    play: killAll,
  },
  {
    checker: 'deliveries',
    when: 'a leader waits for no receipt',
    spoil: (patches) => patches.around(RaftCommitLog, 'onSent', (_log, onSent) => onSent(0)),
    play: loseLeader,
  },
  {
    checker: 'deliveries',
    when: 'receipts are enough for dead letters and order per key',
    spoil: (patches) => patches.around(RaftCommitLog, 'awaitsCommit', () => false),
    play: limited,
  },
  {
    checker: 'synced',
    when: 'a receipt is sent as a confirmation',
    spoil: (patches) =>
      patches.around(ReceiptMember, 'give', (member, _give, outgoing) => {
        for (const one of outgoing) member['parts'].send(one);
      }),
    play: killAll,
  },
];

for (const sabotage of sabotages) {
  const { checker, when } = sabotage;
  test(`the checker "${checker}" turns red when ${when}`, (t) => assertNoticed(t, sabotage));
}
