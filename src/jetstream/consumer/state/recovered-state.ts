/** A consumer's state as it is written, and what becomes of one that was found. */
import type { ConsumerState, ConsumerStateView } from '../../../store/format/consumer-state.ts';
import type { StreamStore } from '../../../store/stream-store.ts';
import type { DeliveryState } from './delivery-state.ts';

/** Good until the state changes. */
export function stateView(state: DeliveryState): ConsumerStateView {
  const ring = state.pending;
  const pending: ConsumerStateView['pending'] = {
    size: ring.count,
    forEach(visit) {
      const entry = { consumerSequence: 0, timeMs: 0 };
      for (let slot = 0; slot < ring.slots; slot++) {
        if (!ring.isLive(slot)) continue;
        entry.consumerSequence = ring.delivery(slot);
        entry.timeMs = ring.stamp(slot);
        visit(entry, ring.sequence(slot));
      }
    },
  };
  return {
    deliveredConsumer: state.deliveredConsumer,
    deliveredStream: state.deliveredStream,
    ackFloorConsumer: state.floorConsumer,
    ackFloorStream: state.floorStream,
    pending,
    redelivered: state.redeliveries,
    ...(state.resets > 0 ? { resets: state.resets } : {}),
    ...(state.termTexts.size > 0 ? { termTexts: new Map(state.termTexts) } : {}),
  };
}

export const encodedState = (state: DeliveryState): ConsumerState => copyOfView(stateView(state));

export function copyOfView(view: ConsumerStateView): ConsumerState {
  const pending: ConsumerState['pending'] = new Map();
  view.pending.forEach((entry, sequence) => void pending.set(sequence, { ...entry }));
  return { ...view, pending, redelivered: new Map(view.redelivered) };
}

export function restoreState(state: DeliveryState, found: ConsumerState): void {
  state.start(found.deliveredStream + 1, found.resets ?? 0);
  state.deliveredConsumer = found.deliveredConsumer;
  state.floorConsumer = found.ackFloorConsumer;
  state.floorStream = found.ackFloorStream;
  const pending = [...found.pending].sort(([a], [b]) => a - b);
  for (const [sequence, { consumerSequence, timeMs }] of pending) {
    state.pending.add(sequence, Math.max(1, consumerSequence), timeMs);
  }
  if (state.policy === 'none') {
    // Single changes in the journal know nothing of policies.
    state.pending.clear();
    state.floorConsumer = state.deliveredConsumer;
    state.floorStream = state.deliveredStream;
  }
  for (const [sequence, count] of found.redelivered) state.redeliveries.set(sequence, count);
  for (const [sequence, text] of found.termTexts ?? [])
    if (state.isTerminated(sequence)) state.termTexts.set(sequence, text);
  state.startAtFloor();
}

export interface RecoveredFrom {
  /** The server starts, perhaps after a crash. */
  readonly restart: boolean;
  /** A crash may have kept the state from knowing that messages were removed, so one that is gone counts as acknowledged. */
  readonly removesAcked: boolean;
}

/**
 * Fits what was found to the stream. What was acknowledged is no longer pending: a crash may fall between the
 * removal of a message and the state that knows of it. Without a crash, messages that are gone stay pending until they
 * are due, as in nats-server. A state beyond the end of the stream, which lost its tail, goes back to it: false then.
 */
export function recoveredStart(
  state: DeliveryState,
  store: StreamStore,
  { restart, removesAcked }: RecoveredFrom,
): boolean {
  const { firstSequence, lastSequence } = store.state();
  // One that never had a message lost nothing: the consumer is to start later.
  const ahead = restart && lastSequence > 0 && state.deliveredStream > lastSequence;
  if (ahead) backTo(state, lastSequence);
  for (const sequence of [...state.redeliveries.keys()]) {
    if (sequence < firstSequence && state.pending.find(sequence) < 0) state.ack(sequence);
  }
  for (const sequence of goneAmong(livePending(state), store, removesAcked)) {
    state.ack(sequence);
    state.redeliveries.delete(sequence);
  }
  return !ahead;
}

/** Sequences of what awaits its acknowledgement, ascending. */
export function livePending({ pending }: DeliveryState): number[] {
  const live: number[] = [];
  for (let slot = 0; slot < pending.slots; slot++) {
    if (pending.isLive(slot)) live.push(pending.sequence(slot));
  }
  return live;
}

/** Those of the ascending sequences that lie before the stream, or (`within`) that it does not have any more. */
function goneAmong(sequences: readonly number[], store: StreamStore, within: boolean): number[] {
  const { firstSequence } = store.state();
  const gone = sequences.filter((sequence) => sequence < firstSequence);
  let at = gone.length;
  if (at === sequences.length || !within) return gone;
  store.deletedRanges((first, last) => {
    while (at < sequences.length && sequences[at]! < first) at++;
    for (; at < sequences.length && sequences[at]! <= last; at++) gone.push(sequences[at]!);
    return at < sequences.length;
  });
  return gone;
}

/**
 * Forgets what was delivered beyond `last`. nats-server goes further back, to the newest pending message, and so delivers
 * acknowledged messages again.
 */
function backTo(state: DeliveryState, last: number): void {
  const { pending } = state;
  for (const sequence of livePending(state)) {
    if (sequence > last) pending.remove(pending.find(sequence));
  }
  for (const bySequence of [state.termTexts, state.redeliveries]) {
    for (const sequence of bySequence.keys()) if (sequence > last) bySequence.delete(sequence);
  }
  state.deliveredStream = last;
  state.nextSequence = last + 1;
  if (pending.count === 0) {
    state.floorStream = last;
    state.floorConsumer = state.deliveredConsumer;
  }
  state.startAtFloor();
}
