import assert from 'node:assert/strict';
import { test } from 'node:test';
import { firstSeed, times } from '../../../src/base/test-support/seeds.ts';
import { Consumer } from '../../../src/jetstream/consumer/consumer.ts';
import { ConsumerLeader } from '../../../src/jetstream/consumer/leader/consumer-leader.ts';
import { MemberSleep } from '../../../src/jetstream/replication/driver/sleep/member-sleep.ts';
import { Patches } from './patches.ts';
import { simulateSleep } from './sleep-simulation.ts';

for (let seed = firstSeed; seed < firstSeed + 6 * times; seed++) {
  test(`sleeping groups outlast faults, and wake when they are needed: seed ${seed}`, async () => {
    const { problems, story } = await simulateSleep(seed);
    assert.deepEqual(problems, [], [...story, ...problems].join('\n'));
  });
}

const sleeps = ({ replica }: Pick<Consumer, 'replica'>) => replica?.group.core.isAsleep === true;

const sabotages: [string, RegExp, (patches: Patches) => void][] = [
  [
    'a message wakes nobody',
    /a message to wake/,
    (patches) => patches.around(Consumer, 'notifyStored', (one, notify) => sleeps(one) || notify()),
  ],
  [
    'a deadline wakes nobody',
    /a deadline to wake/,
    (patches) =>
      patches.around(
        ConsumerLeader,
        'signal',
        (leader, signal) =>
          (sleeps(leader['consumer']) && leader.log.state.queue.size > 0) || signal(),
      ),
  ],
  [
    'members sleep on without their leader',
    /waited in vain|no answer/,
    (patches) => patches.around(MemberSleep, 'onPeerChange', () => {}),
  ],
];

for (const [when, noticed, spoil] of sabotages) {
  test(`the simulation notices when ${when}`, async (t) => {
    const patches = new Patches();
    t.after(() => patches.undo());
    spoil(patches);
    // Not every seed has a fault that needs the safeguard.
    let problems: string[] = [];
    for (let seed = 1; seed <= 6 && problems.length === 0; seed++)
      ({ problems } = await simulateSleep(seed));
    assert.match(problems.join(), noticed);
  });
}
