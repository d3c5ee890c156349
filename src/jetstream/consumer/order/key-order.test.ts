/** The rules of KeyOrder that depend on timing or on other servers. test/replication/consumers/key-order.sim.test.ts has the rest. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { StoredMsg } from '../../../store/stored-msg.ts';
import type { GroupMembership } from '../../context/membership.ts';
import { ConsumerWorld } from '../../test-support/consumer-world.ts';
import type { CommitLog } from '../commit-log.ts';
import { DeliveryState } from '../state/delivery-state.ts';
import { KeyOrder } from './key-order.ts';
import { readAgainMs } from './read-pending.ts';

interface Surroundings {
  readonly settled?: CommitLog['settled'];
  readonly hasMemberWithout?: GroupMembership['hasMemberWithout'];
  readonly maxDeliver?: number;
}

/** A leader that has just begun. Messages 1 and 2 have the same key, and the first is pending. */
async function opened({
  settled = async () => {},
  hasMemberWithout,
  maxDeliver = -1,
}: Surroundings) {
  const world = new ConsumerWorld();
  const stream = await world.openStream();
  await world.store('a', 'a');
  const metadata = new Map([['tnatsd.order', 'subject']]);
  const { host, label, config, settings } = await world.consumer({
    metadata,
    max_deliver: maxDeliver,
  });
  const state = new DeliveryState('explicit');
  state.deliver(1, 1, world.time.nowMs());
  const deliveries = { isHalted: false };
  const halt = (): (() => void) => {
    deliveries.isHalted = true;
    return () => void (deliveries.isHalted = false);
  };
  const replica = hasMemberWithout && ({ hasMemberWithout } as GroupMembership);
  const log = { settled, onNumbered() {} } as unknown as CommitLog;
  const order = new KeyOrder(
    { host, stream, label, config, settings, state, replica, halt, changed() {} },
    { log, signal() {} },
  );
  order.open();
  const second = new StoredMsg();
  assert.equal(stream.store.read(2, second), 'ok');
  return { world, order, state, deliveries, second };
}

test('a new leader delivers nothing until it has read the keys and its earlier changes are committed', async () => {
  const commits: { resolve(): void; reject(error: Error): void }[] = [];
  const settled = (): Promise<void> =>
    new Promise((resolve, reject) => commits.push({ resolve, reject }));
  const { world, order, deliveries } = await opened({ settled });
  const assertLoading = (): void =>
    assert.deepEqual([deliveries.isHalted, order.sentSequences()], [true, undefined]);
  assertLoading();
  await world.settle(readAgainMs);
  assertLoading();
  commits[0]!.reject(new Error('the disk fails'));
  await world.settle(2 * readAgainMs);
  assertLoading();
  commits[1]!.resolve();
  await world.settle();
  assert.deepEqual([deliveries.isHalted, order.sentSequences()], [false, Float64Array.of(1)]);
});

test('no message is held while a member of the group lacks the feature', async () => {
  let isLacking = true;
  const { world, order, state, second } = await opened({
    hasMemberWithout: (feature) => feature === 'order' && isLacking,
  });
  await world.settle();
  assert.deepEqual(
    [order.admit(second), order.isStalled, state.pending.unsent],
    ['stalled', true, 0],
  );
  isLacking = false;
  assert.deepEqual(
    [order.admit(second), order.isStalled, state.pending.unsent],
    ['held', false, 1],
  );
});

for (const [maxDeliver, admitted] of [
  [1, 'stalled'],
  [2, 'held'],
] as const) {
  test(`with max_deliver ${maxDeliver} and a member that has not been heard, the next message is ${admitted}`, async () => {
    const { world, order, second } = await opened({
      maxDeliver,
      hasMemberWithout: (_feature, evenSilent) => evenSilent,
    });
    await world.settle();
    assert.equal(order.admit(second), admitted);
  });
}
