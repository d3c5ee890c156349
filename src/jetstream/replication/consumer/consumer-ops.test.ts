import assert from 'node:assert/strict';
import { test } from 'node:test';
import { readRecording, recordings } from '../../../../test/sim/raft/recorded.ts';
import * as fc from '../../../base/test-support/fast-check.ts';
import { decodeAppendEntry } from '../../../raft/append-entry.ts';
import { entryTypes } from '../../../raft/entry-list.ts';
import { DeliveryState } from '../../consumer/state/delivery-state.ts';
import { encodedState } from '../../consumer/state/recovered-state.ts';
import { applyAcked, applyDelivered, applySkip } from './apply-ops.ts';
import {
  ConsumerOp,
  consumerOps,
  encodeAcked,
  encodeDelivered,
  encodePosition,
  encodeRequest,
} from './consumer-ops.ts';
import { ProposingState } from './proposing-state.ts';

test('the recorded ops of nats-server are read, and written alike', () => {
  const entries = recordings
    .flatMap(readRecording)
    .filter(({ subject }) => subject.startsWith('$NRG.AE.C-'))
    .flatMap(({ bytes }) => [...decodeAppendEntry(bytes).entries])
    .filter(({ type }) => type === entryTypes.normal);
  const kinds = new Set<number>();
  for (const { data } of entries) {
    const { kind, delivery, sequence, deliveries, timeMs, reply } = new ConsumerOp().read(data);
    kinds.add(kind);
    if (kind === consumerOps.delivered) {
      const ours = encodeDelivered(delivery, sequence, deliveries, timeMs);
      // A double does not hold the last nanoseconds.
      assert.deepEqual(
        ours.fill(0, ours.length - 9, ours.length - 6),
        data.fill(0, data.length - 9, data.length - 6),
      );
    } else if (kind === consumerOps.acked) assert.deepEqual(encodeAcked(delivery, sequence), data);
    else if (kind === consumerOps.skip) assert.deepEqual(encodePosition('skip', sequence), data);
    else if (kind === consumerOps.reset)
      assert.deepEqual(encodePosition('reset', sequence), data.subarray(0, 9));
    else
      assert.deepEqual(
        encodeRequest(kind === consumerOps.waits ? 'waits' : 'waitsNoMore', reply),
        data,
      );
  }
  assert.deepEqual(kinds, new Set(Object.values(consumerOps)));
});

test('an op that is cut off or unknown is refused, one with a huge number is not', () => {
  const read = (hex: string) => new ConsumerOp().read(Buffer.from(hex, 'hex'));
  for (const hex of ['07010101', '080180', '0a01']) assert.throws(() => read(hex), /cut off/);
  for (const hex of ['', '63']) assert.throws(() => read(hex), /unknown/);
  assert.equal(read('08ffffffffffffffff7f05').sequence, 5);
});

const maxDeliver = 3;

function act(state: DeliveryState, what: number, n: number): void {
  const pending = [...encodedState(state).pending.keys()];
  const one = pending[n % pending.length];
  if (what < 4 || one === undefined) {
    state.deliver(state.nextSequence + (n % 2), 1, n);
    state.nextSequence = state.deliveredStream + 1;
  } else if (what < 8) {
    const deliveries = state.deliveriesWithNext(one, true);
    if (deliveries > maxDeliver) state.giveUp(one, deliveries - 1);
    else state.deliver(one, deliveries, n);
  } else if (what < 10) state.remove(one);
  else if (what === 10) state.touch(one, n);
  else if (what === 11) state.passTo(state.nextSequence + 2);
  else if (n % 4 === 0) state.start(one);
  else if (state.dropBefore(one + 1)) state.passPurged(one + 1);
}

function apply(state: DeliveryState, log: readonly Buffer[]): void {
  for (const bytes of log) {
    const op = new ConsumerOp().read(bytes);
    if (op.kind === consumerOps.delivered) applyDelivered(state, op, maxDeliver);
    else if (op.kind === consumerOps.acked) applyAcked(state, op, undefined);
    else if (op.kind === consumerOps.skip) applySkip(state, op.sequence);
    else state.start(op.sequence);
  }
}

test('ops give a follower what the leader has, also when it gets a part of them twice', async () => {
  const acts = fc.array(fc.tuple(fc.nat(12), fc.nat(99)), { maxLength: 60, size: 'max' });
  const policies = fc.constantFrom('explicit', 'all', 'none');
  const property = fc.property(policies, acts, fc.nat(60), (policy, list, written) => {
    const log: Buffer[] = [];
    const follower = new DeliveryState(policy);
    const leader = new ProposingState(follower, {
      isOverrun: false,
      propose: (op) => log.push(op),
      proposeDelivered: (op) => log.push(op),
      proposeAcked: (delivery, sequence) => log.push(encodeAcked(delivery, sequence)),
      noteLatest: (delivery, sequence, ms) => log.push(encodeDelivered(delivery, sequence, 1, ms)),
    });
    for (const [what, n] of list) act(leader, what, n);
    apply(follower, log.slice(0, written));
    apply(follower, log);
    // Floors may differ by messages that neither needs.
    const floors = { ackFloorStream: 0, ackFloorConsumer: 0 };
    assert.deepEqual(
      { ...encodedState(follower), ...floors },
      { ...encodedState(leader), ...floors },
    );
    for (const sequence of encodedState(leader).pending.keys()) assert.ok(follower.needs(sequence));
  });
  await fc.assert(property, { numRuns: 300 });
});
