/** For each checker a safeguard to take out of the server, and a trial in which the checker must notice. */

import assert from 'node:assert/strict';
import type { TestContext } from 'node:test';
import { sample } from '../../../src/base/test-support/sample.ts';
import { MetaGroup } from '../../../src/jetstream/meta/group/meta-group.ts';
import { ConsumerMachine } from '../../../src/jetstream/replication/consumer/consumer-machine.ts';
import { consumerOps } from '../../../src/jetstream/replication/consumer/consumer-ops.ts';
import { EffectWriter } from '../../../src/jetstream/replication/driver/effect-writer.ts';
import { RaftGroup } from '../../../src/jetstream/replication/driver/raft-group.ts';
import { OrderedConfig } from '../../../src/jetstream/replication/stream/ordered-config.ts';
import { ReplicaFault } from '../../../src/jetstream/replication/stream/replica-fault.ts';
import { ReplicatedStore } from '../../../src/jetstream/replication/stream/replicated-store.ts';
import { MessageServer } from '../../../src/jetstream/replication/stream/serve-messages.ts';
import { StreamApplier } from '../../../src/jetstream/replication/stream/stream-applier.ts';
import { RaftCore } from '../../../src/raft/raft-core.ts';
import { RaftLog } from '../../../src/store/raft/raft-log.ts';
import type { Checker } from './findings.ts';
import { Patches } from './patches.ts';
import { type Script, script, scripts } from './scripts.ts';
import type { Trial } from './trial.ts';

export interface Sabotage {
  readonly checker: Checker;
  readonly when: string;
  readonly spoil: (patches: Patches) => void;
  readonly play: Script;
}

/** Not every course of events brings a fault to light. */
const sabotageSeeds = 10;

export async function assertNoticed(
  t: TestContext,
  { checker, spoil, play }: Sabotage,
): Promise<void> {
  const patches = new Patches();
  t.after(() => patches.undo());
  spoil(patches);
  const others: string[] = [];
  for (let seed = 1; seed <= sabotageSeeds; seed++) {
    const { problems } = await play(seed);
    const found = problems.find((problem) => problem.startsWith(`${checker}:`));
    if (found !== undefined) return t.diagnostic(`seed ${seed}: ${found}`);
    others.push(...problems);
  }
  assert.fail(`it stays green; others say: ${others.slice(0, 3).join('\n')}`);
}

const lostDisk = scripts['a lost disk elects nobody, and is filled again'];

async function restart(trial: Trial): Promise<void> {
  await trial.work(5);
  await trial.cluster.sleep(500);
  await Promise.all(trial.cluster.nodes.map((node) => node.stop()));
}

const loseLeader =
  (stream: string) =>
  async (trial: Trial): Promise<void> => {
    const leader = await trial.cluster.leaderOf(stream);
    trial.cluster.partition(leader);
    await trial.work(6);
    await leader.wipe();
  };

function answerEarly(patches: Patches): void {
  patches.around(RaftGroup, 'flush', (group, flush) => {
    flush();
    if (group.leads && group.name.startsWith('S-')) group.queue.applyThrough(group.core.lastIndex);
  });
}

function overlookProposals(patches: Patches): void {
  patches.around(ReplicatedStore, 'stagedSubjectSequence', ({ local }, _, subject) =>
    local.stagedSubjectSequence(subject),
  );
  patches.around(ReplicatedStore, 'stagedMatch', ({ local }, _, filter) =>
    local.stagedMatch(filter),
  );
}

export const sabotages: readonly Sabotage[] = [
  {
    checker: 'raft',
    when: 'the vote of a member without its disk counts',
    spoil: (patches) =>
      patches.around(RaftCore, 'receive', (core, receive, incoming, nowMs) => {
        const { message } = incoming;
        const isSpoiled = message.kind === 'voteResponse' && core.lastIndex > 0;
        return isSpoiled
          ? receive({ ...incoming, message: { ...message, empty: false } }, nowMs)
          : receive();
      }),
    play: lostDisk,
  },
  {
    checker: 'synced',
    when: 'votes and confirmations leave at once',
    spoil: (patches) =>
      patches.around(EffectWriter, 'whenStored', (writer, whenStored, outgoing) => {
        const group = writer['member'];
        if (group.core.role !== 'follower') return whenStored();
        for (const one of outgoing) group.send(one);
      }),
    play: script({}, (trial) => trial.work(1)),
  },
  {
    checker: 'acks',
    when: 'the leader answers before a quorum has the entry',
    spoil: answerEarly,
    play: script({}, loseLeader('LOG')),
  },
  {
    checker: 'acks',
    when: 'a fast batch is answered before a quorum has it',
    spoil: answerEarly,
    play: script({ workloads: ['fastBatches'] }, loseLeader('FAST')),
  },
  {
    checker: 'compare-and-set',
    when: 'proposals in flight are overlooked',
    spoil: overlookProposals,
    play: script({ workloads: ['keys'] }, (trial) => trial.work(10)),
  },
  {
    checker: 'replicas',
    when: 'a damaged block is not repaired',
    spoil: (patches) => patches.around(ReplicaFault, 'raise', () => {}),
    play: scripts['J2: a flipped bit in a block is repaired from peers'],
  },
  {
    checker: 'consumers',
    when: 'acknowledgements are not applied',
    spoil: (patches) =>
      patches.around(
        ConsumerMachine,
        'applyOp',
        (_, apply, op) => op.kind === consumerOps.acked || apply(),
      ),
    play: script({}, restart),
  },
  {
    checker: 'copies',
    when: 'followers do not note how far a source has come',
    spoil: (patches) => patches.around(StreamApplier, 'remember', () => {}),
    play: script({ workloads: ['copies'] }, async (trial) => {
      await trial.work(3);
      await trial.settle();
      await trial.users.client.api('STREAM.LEADER.STEPDOWN.SOURCED');
      await trial.cluster.sleep(5000);
    }),
  },
  {
    checker: 'timers',
    when: 'a new leader finds no schedule due',
    spoil: (patches) =>
      patches.around(ReplicatedStore, 'nextScheduleMs', (store, next) =>
        store.proposals?.['group'].core.term === 1 ? next() : Number.POSITIVE_INFINITY,
      ),
    play: script({ workloads: ['schedules'] }, restart),
  },
  {
    checker: 'timers',
    when: 'nothing expires',
    spoil: (patches) =>
      patches.around(ReplicatedStore, 'nextExpiryMs', () => Number.POSITIVE_INFINITY),
    play: script({ workloads: ['expiring'] }, restart),
  },
  {
    checker: 'acks',
    when: 'a counter overlooks the increments in flight',
    spoil: overlookProposals,
    play: script({ workloads: ['counters'] }, (trial) => trial.work(10)),
  },
  {
    checker: 'assets',
    when: 'the meta group forgets what its snapshot says',
    spoil: (patches) => patches.around(MetaGroup, 'restoreSnapshot', () => {}),
    play: script({ workloads: ['assets'] }, restart),
  },
  {
    checker: 'replicas',
    when: 'followers take configurations from the meta group',
    spoil(patches) {
      patches.around(OrderedConfig, 'apply', (config, apply) =>
        config['parts'].group.leads ? apply() : undefined,
      );
    },
    play: scripts['a stream is changed while a replica lags, and all replicas are equal'],
  },
  {
    checker: 'heals',
    when: 'the log is read entry by entry, and a follower that asks again voids what was read',
    spoil: (patches) =>
      patches.around(RaftLog, 'read', async (log, read, from, through) => {
        const { clock } = log['parts'];
        const beganMs = clock.monotonicMs();
        const entries = [];
        for (let index = from; index <= through; index++)
          entries.push(...(await read(index, index, 1)));
        return clock.monotonicMs() - beganMs < 2000 ? entries : log.read(from, through, 1);
      }),
    play: scripts[
      'a server that was away for a minute catches up, though each read takes its time'
    ],
  },
  {
    checker: 'heals',
    when: 'a catch-up hangs',
    spoil: (patches) => patches.around(MessageServer, 'sendAll', async () => {}),
    play: lostDisk,
  },
];

/** Every checker is seen to turn red. */
export const sampleOfSabotages = (all: readonly Sabotage[]): Sabotage[] =>
  sample(all, { oneIn: 8, nameOf: ({ when }) => when, areasOf: ({ checker }) => [checker] });
