/**
 * o.dat, the state of a consumer. Everything is relative to the ack floor; times are whole
 * seconds before the time of writing.
 */

import { ByteReader } from './byte-reader.ts';
import { ByteWriter } from './byte-writer.ts';
import { withoutTrailer } from './checksum-trailer.ts';
import { StoreFormatError } from './format-error.ts';

/** A message that was delivered and not acknowledged. */
export interface PendingDelivery {
  /** Of its first delivery. */
  consumerSequence: number;
  /** When it was delivered last, milliseconds since 1970; on disk whole seconds. */
  timeMs: number;
}

export interface ConsumerState {
  deliveredConsumer: number;
  deliveredStream: number;
  ackFloorConsumer: number;
  ackFloorStream: number;
  /** By stream sequence, all above the floor. */
  pending: Map<number, PendingDelivery>;
  /** By stream sequence: how often after the first time. */
  redelivered: Map<number, number>;
  /** This field and the next are written after the end, where nats-server and older versions do not look. See `DeliveryState`. */
  resets?: number;
  termTexts?: Map<number, string>;
}

/** A state for encoding at once. It need not be a copy, and may show each entry in the same object. */
export interface ConsumerStateView extends Omit<ConsumerState, 'pending' | 'redelivered'> {
  readonly redelivered: Iterable<[number, number]> & { readonly size: number };
  readonly pending: {
    readonly size: number;
    forEach(visit: (entry: PendingDelivery, sequence: number) => void): void;
  };
}

const magic = 22;
/** Only read. Snapshots of versions up to 0.9.0 have the redeliveries below the floor after the end. */
const givenUpMagic = 0x47;
const resetsMagic = 0x52;
const termTextMagic = 0x54;
const version = 2;

/** The state of a consumer that delivered nothing, in a stream before `firstSequence`. */
export function untouchedConsumer(firstSequence = 1): ConsumerState {
  const before = Math.max(0, firstSequence - 1);
  return {
    deliveredConsumer: 0,
    deliveredStream: before,
    ackFloorConsumer: 0,
    ackFloorStream: before,
    pending: new Map(),
    redelivered: new Map(),
  };
}

/**
 * Version 2. Messages that were delivered out of order may have a consumer sequence below the floor's; those of stream sequences at or
 * below it are left out: they are acknowledged. Redeliveries there are of messages that were given up, which their stream keeps.
 * They are written modulo 2^64, as nats-server does.
 */
export function encodeConsumerState(state: ConsumerStateView, nowMs: number): Buffer {
  const to = new ByteWriter(64 + 16 * state.pending.size);
  const { ackFloorConsumer: consumerFloor, ackFloorStream: floor } = state;
  to.u8(magic);
  to.u8(version);
  to.uvarint(consumerFloor);
  to.uvarint(floor);
  to.uvarint(state.deliveredConsumer);
  to.uvarint(state.deliveredStream);
  if (state.pending.size === 0) to.uvarint(0);
  else writePending(to, state, Math.round(nowMs / 1000));
  writeRedelivered(to, state.redelivered, floor);
  writeFeatures(to, state);
  return to.finish();
}

function writeFeatures(to: ByteWriter, { resets, termTexts }: ConsumerStateView): void {
  if (resets !== undefined) {
    to.u8(resetsMagic);
    to.uvarint(resets);
  }
  for (const [sequence, text] of termTexts ?? []) {
    const bytes = Buffer.from(text);
    to.u8(termTextMagic);
    to.uvarint(sequence);
    to.uvarint(bytes.length);
    to.bytes(bytes);
  }
}

/** One walk: the count comes first, but is known last. */
function writePending(to: ByteWriter, state: ConsumerStateView, baseSeconds: number): void {
  const { ackFloorConsumer: consumerFloor, ackFloorStream: floor } = state;
  const entries = new ByteWriter(16 * state.pending.size);
  let count = 0;
  state.pending.forEach(({ consumerSequence, timeMs }, sequence) => {
    if (sequence <= floor) return;
    count++;
    entries.uvarint(sequence - floor);
    entries.difference(consumerSequence - consumerFloor);
    entries.varint(baseSeconds - Math.floor(timeMs / 1000));
  });
  to.uvarint(count);
  if (count === 0) return;
  to.varint(baseSeconds);
  to.bytes(entries.finish());
}

function writeRedelivered(
  to: ByteWriter,
  entries: ConsumerStateView['redelivered'],
  floor: number,
): void {
  to.uvarint(entries.size);
  for (const [sequence, count] of entries) {
    to.difference(sequence - floor);
    to.uvarint(count);
  }
}

/** Versions 1 and 2. An empty file is an untouched consumer. Throws StoreFormatError. */
export function decodeConsumerState(bytes: Buffer): ConsumerState {
  if (bytes.length === 0) return untouchedConsumer();
  return readState(new ByteReader(bytes, 'o.dat'));
}

/** The same for the file on disk, in which only a correct checksum may follow the state. */
export function decodeConsumerFile(file: Buffer): ConsumerState {
  const content = withoutTrailer(file);
  if (content === undefined) throw new StoreFormatError('o.dat: wrong checksum');
  const from = new ByteReader(content, 'o.dat');
  const state = readState(from);
  // Under a correct checksum, such bytes are the additions of a later version.
  if (from.left > 0 && content === file) from.fail('unknown bytes after the state');
  return state;
}

function readState(from: ByteReader): ConsumerState {
  if (from.u8() !== magic) from.fail('no magic');
  const read = from.u8();
  if (read !== 1 && read !== version) from.fail(`version ${read}`);
  const state = untouchedConsumer();
  state.ackFloorConsumer = from.uvarint();
  state.ackFloorStream = from.uvarint();
  state.deliveredConsumer = from.uvarint();
  state.deliveredStream = from.uvarint();
  if (read === 1) makeAbsolute(state);
  decodePending(from, state, read);
  readRedelivered(from, state);
  readAdditions(from, state);
  return state;
}

function readAdditions(from: ByteReader, state: ConsumerState): void {
  while (from.left > 0) {
    const kind = from.u8();
    if (kind === givenUpMagic) readRedelivered(from, state);
    else if (kind === resetsMagic) state.resets = from.uvarint();
    else if (kind === termTextMagic)
      (state.termTexts ??= new Map()).set(from.uvarint(), from.bytes(from.uvarint()).toString());
    else {
      from.at--;
      return;
    }
  }
}

function readRedelivered(from: ByteReader, state: ConsumerState): void {
  for (let left = from.uvarint(); left > 0; left--)
    state.redelivered.set(from.difference(state.ackFloorStream), from.uvarint());
}

/** Version 1 wrote what was delivered relative to the floor. */
function makeAbsolute(state: ConsumerState): void {
  if (state.ackFloorConsumer > 1) state.deliveredConsumer += state.ackFloorConsumer - 1;
  if (state.ackFloorStream > 1) state.deliveredStream += state.ackFloorStream - 1;
}

function decodePending(from: ByteReader, state: ConsumerState, read: number): void {
  const pending = from.uvarint();
  if (pending === 0) return;
  const base = from.varint();
  for (let n = 0; n < pending; n++) {
    const sequence = from.uvarint() + state.ackFloorStream;
    // Version 1 does not know it, and adds the time.
    const consumerSequence = read === 1 ? 0 : from.difference(state.ackFloorConsumer);
    const ago = from.varint();
    const timeMs = (read === 1 ? base + ago : base - ago) * 1000;
    state.pending.set(sequence, { consumerSequence, timeMs });
  }
}
