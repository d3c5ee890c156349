/** Each trial of order per key, dead letters, strong reads and declared streams is sound, and is not without its safeguard. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { eachSeed } from '../../../src/base/test-support/seeds.ts';
import { CopySender } from '../../../src/jetstream/consumer/dead-letters/copy-sender.ts';
import { copyOf } from '../../../src/jetstream/consumer/dead-letters/letter-copy.ts';
import { LocalCommitLog } from '../../../src/jetstream/consumer/local-commit-log.ts';
import { KeyOrder } from '../../../src/jetstream/consumer/order/key-order.ts';
import { DeclaredAssets } from '../../../src/jetstream/declared/declared-assets.ts';
import { PublishResponses } from '../../../src/jetstream/stream/publish-responses.ts';
import { RaftCore } from '../../../src/raft/raft-core.ts';
import type { Json } from '../../replication/harness/js-client.ts';
import { copiesOf } from './replicas.ts';
import { assertNoticed, type Sabotage, sampleOfSabotages } from './sabotages.ts';
import { script } from './scripts.ts';
import type { Trial } from './trial.ts';

async function powerCuts(trial: Trial): Promise<void> {
  for (let i = 0; i < 3; i++) {
    await trial.work(6);
    trial.burst();
    await trial.cluster.sleep(trial.users.random.fraction() * 20);
    for (const node of trial.cluster.nodes) node.powerCut();
    await trial.settle();
  }
}

/** The old leader does not know it yet, and has clients. */
async function twoLeaders(trial: Trial): Promise<void> {
  const { cluster } = trial;
  await trial.work(5);
  const old = await cluster.leaderOf('LOCKS');
  cluster.partition(old);
  await cluster.until('another leader', () =>
    copiesOf(cluster, 'LOCKS').some(({ node, stream }) => node !== old && stream.leads),
  );
  // Its values are outdated before it gets the first request.
  trial.users.avoided = old;
  await trial.work(10);
  trial.users.avoided = undefined;
  await trial.work(20);
}

/** An old leader refuses a stale compare-and-set only before it has proposed a write of its own to that key. */
async function twoLeadersOften(trial: Trial): Promise<void> {
  for (let i = 0; i < 4 && !trial.hasFailed; i++) {
    await twoLeaders(trial);
    await trial.settle();
  }
}

async function targetIsFull(trial: Trial): Promise<void> {
  const { users, cluster } = trial;
  const limit = (max_msgs: number) =>
    users.client.api('STREAM.UPDATE.DLQ', {
      ...users.streams.get('DLQ'),
      max_msgs,
      discard: 'new',
    });
  await limit(1);
  await trial.work(15);
  await cluster.sleep(4000);
  await limit(-1);
}

async function restarts(trial: Trial): Promise<void> {
  await trial.settle();
  for (const node of trial.cluster.nodes) {
    await trial.work(3);
    await node.stop();
    await trial.settle();
  }
}

/** The copy leaves a moment after its message was let go. */
function sendLater(sender: CopySender, _send: unknown, copy: Json): boolean {
  const { host, account, stream, name } = sender['consumer'];
  const names = { stream: stream.name, consumer: name };
  const { subject, header, payload } = copyOf(sender['msg'], names, copy.facts, copy);
  const kept = Buffer.from(payload);
  host.timers.after(200, () => account.publish(subject, kept, header));
  sender['end'](copy, 'stored');
  return true;
}

const alone = { num_replicas: 1 };

const sabotages: readonly Sabotage[] = [
  {
    checker: 'order',
    when: 'no key counts as taken',
    spoil: (patches) =>
      patches.around(KeyOrder, 'admit', (order, admit, msg) => {
        order['lines']['byKey'].clear();
        return admit(msg);
      }),
    play: script({ workloads: ['ordered'] }, (trial) => trial.work(15)),
  },
  {
    checker: 'order',
    when: 'a new leader does not read the keys of what is pending',
    spoil: (patches) =>
      patches.around(KeyOrder, 'onPending', (order, _, { sequence }) =>
        order['enter'](sequence, order['lines'].add(sequence, sequence)),
      ),
    play: script({ workloads: ['ordered'] }, powerCuts),
  },
  {
    checker: 'order',
    when: 'a key is freed before the acknowledgement is on disk',
    spoil: (patches) =>
      patches.around(LocalCommitLog, 'commitFinished', (_log, _commit, _sequences, done) => done()),
    play: script({ workloads: ['ordered'], stream: alone }, powerCuts),
  },
  {
    checker: 'dead letters',
    when: 'a message is let go although the target has refused it',
    spoil: (patches) =>
      patches.around(CopySender, 'rest', (sender, _, copy) => sender['end'](copy, 'stored')),
    play: script({ workloads: ['deadLetters'] }, targetIsFull),
  },
  ...[{}, alone].map(
    (stream): Sabotage => ({
      checker: 'dead letters',
      when: `a message of ${stream === alone ? 'one replica' : 'three replicas'} is let go before its copy is sent`,
      spoil: (patches) => patches.around(CopySender, 'send', sendLater),
      play: script({ workloads: ['deadLetters'], stream }, powerCuts),
    }),
  ),
  {
    checker: 'strong reads',
    when: 'a leader reads without a round of heartbeats',
    spoil: (patches) => patches.around(RaftCore, 'isRoundConfirmed', () => true),
    play: script({ workloads: ['strongReads'] }, twoLeaders),
  },
  {
    checker: 'strong reads',
    when: 'a leader refuses a compare-and-set without one',
    spoil: (patches) =>
      patches.around(PublishResponses, 'error', (responses, _, reply, error) =>
        responses['queueError'](reply, error),
      ),
    play: script({ workloads: ['strongReads'] }, twoLeadersOften),
  },
  {
    checker: 'declared',
    when: 'no server tries',
    spoil: (patches) => patches.around(DeclaredAssets, 'settle', async () => {}),
    play: script({ workloads: ['declared'] }, (trial) => trial.work(3)),
  },
  {
    checker: 'declared',
    when: 'a server updates what differs',
    spoil: (patches) =>
      patches.around(DeclaredAssets, 'onSettled', (assets, onSettled, one) => {
        if (one.consumer === undefined)
          void assets['requests'].ask(
            assets['js'].account(one.account)!,
            `STREAM.UPDATE.${one.stream}`,
            one.config,
          );
        return onSettled();
      }),
    play: script({ workloads: ['declared'] }, restarts),
  },
];

for (const sabotage of sampleOfSabotages(sabotages)) {
  test(`"${sabotage.checker}" is green, and red when ${sabotage.when}`, async (t) => {
    await eachSeed(1, async (seed) => assert.deepEqual((await sabotage.play(seed)).problems, []));
    await assertNoticed(t, sabotage);
  });
}
