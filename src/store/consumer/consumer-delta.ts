/**
 * Single changes of a consumer's state. They are in the journal until an o.dat contains them. Applying one to a state
 * that contains it already changes nothing. Applying them in order to an older state gives the newer one. A reset
 * cannot be written like that, so the whole state is written instead.
 */
import { Buffer } from 'node:buffer';
import { millisOf } from '../../base/nanos.ts';
import type { ConsumerDelta } from '../consumer-store.ts';
import { ByteReader } from '../format/byte-reader.ts';
import { type ConsumerState, untouchedConsumer } from '../format/consumer-state.ts';
import { StoreFormatError } from '../format/format-error.ts';

const kinds: readonly ConsumerDelta['kind'][] = [
  'delivered',
  'ack',
  'ackAll',
  'term',
  'reset',
  'progress',
  'givenUp',
];

/**
 * Changes `state`, whose pending messages are in order of their sequences (`sortPending`). An acknowledgement of what
 * was not delivered, as far as the state knows, is ignored: its message is delivered again.
 */
export function applyConsumerDelta(state: ConsumerState, delta: ConsumerDelta): void {
  switch (delta.kind) {
    case 'delivered':
      applyDelivered(state, delta);
      break;
    case 'ack':
    case 'term':
      applyAck(state, delta.streamSequence);
      break;
    case 'ackAll':
      applyAckAll(state, delta);
      break;
    case 'progress': {
      const pending = state.pending.get(delta.streamSequence);
      if (pending !== undefined) pending.timeMs = millisOf(delta.timeHi, delta.timeLo);
      break;
    }
    case 'givenUp':
      // The floor stays, as in `DeliveryState`.
      if (state.pending.delete(delta.streamSequence))
        state.redelivered.set(delta.streamSequence, delta.deliveries);
      break;
    case 'reset':
      Object.assign(state, untouchedConsumer(delta.streamSequence));
  }
}

function applyDelivered(state: ConsumerState, delta: ConsumerDelta): void {
  const { streamSequence: sequence, consumerSequence, deliveries } = delta;
  if (consumerSequence <= state.deliveredConsumer) return;
  state.deliveredConsumer = consumerSequence;
  const timeMs = millisOf(delta.timeHi, delta.timeLo);
  const known = state.pending.get(sequence);
  if (known !== undefined) known.timeMs = timeMs;
  else if (sequence > state.deliveredStream) {
    state.pending.set(sequence, { consumerSequence, timeMs });
  }
  if (deliveries > 1 && (known !== undefined || sequence > state.deliveredStream)) {
    const before = state.redelivered.get(sequence) ?? 0;
    state.redelivered.set(sequence, Math.max(before, deliveries - 1));
  }
  if (sequence > state.deliveredStream) state.deliveredStream = sequence;
}

function applyAck(state: ConsumerState, sequence: number): void {
  // A message that was given up is not pending, and its entry would keep it in the stream.
  state.redelivered.delete(sequence);
  if (!state.pending.delete(sequence)) return;
  const oldest = state.pending.entries().next();
  if (oldest.done === true) {
    state.ackFloorConsumer = state.deliveredConsumer;
    state.ackFloorStream = state.deliveredStream;
    return;
  }
  const [first, { consumerSequence }] = oldest.value;
  // A message behind it was delivered earlier: the floor stays.
  if (consumerSequence - 1 <= state.ackFloorConsumer) return;
  state.ackFloorConsumer = consumerSequence - 1;
  state.ackFloorStream = first - 1;
}

function applyAckAll(state: ConsumerState, delta: ConsumerDelta): void {
  const { streamSequence: sequence, consumerSequence } = delta;
  if (sequence <= state.ackFloorStream) return;
  for (const pending of state.pending.keys()) {
    if (pending > sequence) break;
    state.pending.delete(pending);
  }
  for (const one of state.redelivered.keys()) if (one <= sequence) state.redelivered.delete(one);
  state.ackFloorStream = sequence;
  state.ackFloorConsumer = Math.max(state.ackFloorConsumer, consumerSequence);
  state.deliveredStream = Math.max(state.deliveredStream, sequence);
  state.deliveredConsumer = Math.max(state.deliveredConsumer, state.ackFloorConsumer);
}

/** In o.dat they may be in any order. */
export function sortPending(state: ConsumerState): void {
  const entries = [...state.pending].sort(([a], [b]) => a - b);
  state.pending = new Map(entries);
}

const deltaBytesMax = 1 + 3 * 8 + 8;

/** Hot. Each is its kind, three numbers as uvarints, and the halves of its time. */
export function encodeDeltas(deltas: readonly ConsumerDelta[]): Buffer {
  const bytes = Buffer.allocUnsafe(deltaBytesMax * deltas.length);
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  let at = 0;
  for (const { kind, streamSequence, consumerSequence, deliveries, timeHi, timeLo } of deltas) {
    bytes[at++] = kinds.indexOf(kind);
    for (let rest of [streamSequence, consumerSequence, deliveries]) {
      for (; rest >= 0x80; rest = Math.floor(rest / 0x80)) bytes[at++] = (rest % 0x80) | 0x80;
      bytes[at++] = rest;
    }
    view.setUint32(at, timeHi, true);
    view.setUint32(at + 4, timeLo, true);
    at += 8;
  }
  return bytes.subarray(0, at);
}

/** Throws StoreFormatError. */
export function decodeDeltas(bytes: Buffer): ConsumerDelta[] {
  const from = new ByteReader(bytes, 'changes of a consumer');
  const deltas: ConsumerDelta[] = [];
  while (from.left > 0) {
    const kind = kinds[from.u8()];
    if (kind === undefined) throw new StoreFormatError('changes of a consumer: unknown kind');
    deltas.push({
      kind,
      streamSequence: from.uvarint(),
      consumerSequence: from.uvarint(),
      deliveries: from.uvarint(),
      timeHi: from.u32(),
      timeLo: from.u32(),
    });
  }
  return deltas;
}
