/** The simulated double faults find nothing, and do find a loss once the safeguard against them is taken out. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { sampleCount } from '../../../src/base/test-support/sample.ts';
import { eachSeed } from '../../../src/base/test-support/seeds.ts';
import { ClusterClock } from '../../../src/jetstream/context/cluster-clock.ts';
import { UnfitLeadership } from '../../../src/jetstream/meta/peers/unfit-leadership.ts';
import { CensusTaker } from '../../../src/jetstream/replication/stream/census-taker.ts';
import { ReplicaFault } from '../../../src/jetstream/replication/stream/replica-fault.ts';
import { SimRandom } from '../../../src/platform/sim/sim-random.ts';
import { JournalWitness } from '../../../src/store/commit/journal-witness.ts';
import { PromiseLedger } from '../../../src/store/raft/promise-ledger.ts';
import { playCell } from '../../replication/repair/damage-table.ts';
import { simulateWrongClock } from './clock-faults.ts';
import { type DoubleFault, playDoubleFault } from './double-fault.ts';
import { Patches } from './patches.ts';
import { assertNoticed, type Sabotage } from './sabotages.ts';
import type { Script } from './scripts.ts';
import { Trial } from './trial.ts';

function damaging(storage: DoubleFault['storage']): Script {
  return (seed) =>
    Trial.play({ seed, workloads: ['log'], cluster: 'pool_size: 1' }, async (trial) => {
      await trial.work(3);
      await playDoubleFault(trial, new SimRandom(seed), { storage, isWitnessKilled: true });
    });
}

const sabotages: readonly Sabotage[] = [
  {
    checker: 'acks',
    when: 'a server believes its own clock',
    spoil(patches) {
      patches.around(ClusterClock, 'set', (_, set) => set(undefined));
      patches.around(UnfitLeadership, 'leaveTo', () => {});
    },
    play: simulateWrongClock,
  },
  {
    checker: 'raft',
    when: 'a server does not notice that its journal has lost its end',
    spoil(patches) {
      patches.around(JournalWitness, 'note', async () => {});
      patches.around(PromiseLedger, 'note', () => {});
    },
    play: damaging({ kind: 'journal', damage: 'emptied', how: 'kill' }),
  },
];

for (const sabotage of sabotages) {
  test(`"${sabotage.checker}" is green, and red when ${sabotage.when}`, async (t) => {
    await eachSeed(sampleCount(1, 3), async (seed) =>
      assert.deepEqual((await sabotage.play(seed)).problems, []),
    );
    await assertNoticed(t, sabotage);
  });
}

test('the table of damages turns red when a lost block is not noticed', async (t) => {
  const cell = {
    kind: 'block',
    damage: 'missing',
    others: 'stale',
    end: 'kill',
    seed: 1,
    blockAt: 0,
  } as const;
  await playCell(cell);
  const patches = new Patches();
  t.after(() => patches.undo());
  patches.around(CensusTaker, 'update', () => {});
  patches.around(ReplicaFault, 'raise', (_fault, raise, kind) => kind === 'lacking' || raise());
  await assert.rejects(playCell(cell), /lacks messages/);
});

test('the table of damages turns red when an older Raft log is not noticed', async (t) => {
  const cell = {
    kind: 'Raft log',
    damage: 'older copy',
    others: 'stale',
    end: 'kill',
    seed: 1,
  } as const;
  await playCell(cell);
  const patches = new Patches();
  t.after(() => patches.undo());
  patches.around(PromiseLedger, 'note', () => {});
  await assert.rejects(playCell(cell), /lacks messages/);
});
