import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setNanos } from '../../base/nanos.ts';
import * as fc from '../../base/test-support/fast-check.ts';
import type { ConsumerDelta } from '../consumer-store.ts';
import { type ConsumerState, untouchedConsumer } from '../format/consumer-state.ts';
import { applyConsumerDelta, decodeDeltas, encodeDeltas, sortPending } from './consumer-delta.ts';

function copyOf(state: ConsumerState): ConsumerState {
  return structuredClone(state);
}

/** A consumer that changes its own state, in the most obvious way, and tells the delta. */
class ModelConsumer {
  readonly state = untouchedConsumer();
  private seconds = 1_800_000_000;

  private delta(
    kind: ConsumerDelta['kind'],
    streamSequence: number,
    deliveries = 1,
  ): ConsumerDelta {
    const time = { hi: 0, lo: 0 };
    setNanos(time, this.seconds, 0);
    const { deliveredConsumer, ackFloorConsumer } = this.state;
    return {
      kind,
      streamSequence,
      consumerSequence: kind === 'delivered' ? deliveredConsumer : ackFloorConsumer,
      deliveries,
      timeHi: time.hi,
      timeLo: time.lo,
    };
  }

  deliver(gap: number): ConsumerDelta {
    const { state } = this;
    state.deliveredStream += 1 + gap;
    state.deliveredConsumer++;
    this.seconds++;
    state.pending.set(state.deliveredStream, {
      consumerSequence: state.deliveredConsumer,
      timeMs: this.seconds * 1000,
    });
    return this.delta('delivered', state.deliveredStream);
  }

  redeliver(at: number): ConsumerDelta {
    const { state } = this;
    const sequence = [...state.pending.keys()][at % state.pending.size] as number;
    state.deliveredConsumer++;
    this.seconds++;
    state.pending.get(sequence)!.timeMs = this.seconds * 1000;
    const again = (state.redelivered.get(sequence) ?? 0) + 1;
    state.redelivered.set(sequence, again);
    return this.delta('delivered', sequence, again + 1);
  }

  ack(at: number, kind: 'ack' | 'term'): ConsumerDelta {
    const { state } = this;
    const sequence = [...state.pending.keys()][at % state.pending.size] as number;
    state.pending.delete(sequence);
    state.redelivered.delete(sequence);
    const oldest = Math.min(...state.pending.keys());
    const before = (state.pending.get(oldest)?.consumerSequence ?? 0) - 1;
    if (state.pending.size === 0) {
      state.ackFloorConsumer = state.deliveredConsumer;
      state.ackFloorStream = state.deliveredStream;
    } else if (before > state.ackFloorConsumer) {
      state.ackFloorConsumer = before;
      state.ackFloorStream = oldest - 1;
    }
    return this.delta(kind, sequence);
  }

  ackAll(at: number): ConsumerDelta {
    const { state } = this;
    const sequence = [...state.pending.keys()][at % state.pending.size] as number;
    const { consumerSequence } = state.pending.get(sequence)!;
    for (const one of [...state.pending.keys()]) if (one <= sequence) state.pending.delete(one);
    for (const one of [...state.redelivered.keys()]) {
      if (one <= sequence) state.redelivered.delete(one);
    }
    state.ackFloorStream = sequence;
    state.ackFloorConsumer = Math.max(state.ackFloorConsumer, consumerSequence);
    return this.delta('ackAll', sequence);
  }
}

const steps = fc.array(fc.tuple(fc.nat(9), fc.nat(50)), { maxLength: 60, size: 'max' });

/** States before the first and after each of the changes. */
function history(list: readonly [number, number][], all: boolean) {
  const consumer = new ModelConsumer();
  const states = [copyOf(consumer.state)];
  const deltas: ConsumerDelta[] = [];
  for (const [what, at] of list) {
    const none = consumer.state.pending.size === 0;
    if (what < 5 || none) deltas.push(consumer.deliver(at % 3));
    else if (what === 5) deltas.push(consumer.redeliver(at));
    else if (all) deltas.push(consumer.ackAll(at));
    else deltas.push(consumer.ack(at, what === 6 ? 'term' : 'ack'));
    states.push(copyOf(consumer.state));
  }
  return { states, deltas };
}

test('changes applied to any earlier state give the last one, however many it has already', async () => {
  await fc.assert(
    fc.property(steps, fc.boolean(), fc.nat(), fc.nat(), (list, all, a, b) => {
      const { states, deltas } = history(list, all);
      const from = a % states.length;
      // The first change that is applied: one that the state has, or the next.
      const first = b % (from + 1);
      const state = copyOf(states[from]!);
      for (const delta of decodeDeltas(encodeDeltas(deltas.slice(first)))) {
        applyConsumerDelta(state, delta);
      }
      assert.deepEqual(state, states.at(-1));
    }),
    { numRuns: 500 },
  );
});

test('an acknowledgement of what was not delivered changes nothing', () => {
  const state = untouchedConsumer(5);
  const before = copyOf(state);
  applyConsumerDelta(state, {
    kind: 'ack',
    streamSequence: 9,
    consumerSequence: 0,
    deliveries: 1,
    timeHi: 0,
    timeLo: 0,
  });
  assert.deepEqual(state, before);
});

test('pending messages are put in order', () => {
  const state = untouchedConsumer();
  for (const sequence of [7, 3, 5]) state.pending.set(sequence, { consumerSequence: 1, timeMs: 0 });
  sortPending(state);
  assert.deepEqual([...state.pending.keys()], [3, 5, 7]);
});
