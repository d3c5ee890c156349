/**
 * The snapshot of a stream's group: which sequences there are, without the messages.
 *
 *     42, version, uvarints: messages, bytes, first, last, failed
 *     version 2: number of sources, each with name, sequence, identity
 *     number of deleted sequences; to the end sequence sets (22 …) and runs (33, first, count)
 */
import { listOf, parseObject } from '../../../base/foreign-json.ts';
import { ByteReader } from '../../../store/format/byte-reader.ts';
import { ByteWriter } from '../../../store/format/byte-writer.ts';
import { SequenceSet } from '../../../store/format/sequence-set.ts';
import type { StreamStore } from '../../../store/stream-store.ts';
import type { Position } from '../../sourcing/source-positions.ts';

const what = 'the snapshot of a stream';
const magic = 42;
const runMagic = 33;
/** Shorter runs of deleted sequences go into a set. */
const runMin = 256;

export interface StreamState {
  readonly first: number;
  readonly last: number;
  /** Ops that used up a number and stored nothing. */
  readonly failed: number;
  readonly sources: ReadonlyMap<string, Position>;
  /** First and last sequence of each range. */
  readonly deleted: readonly number[];
}

export function encodeStreamState(
  store: Pick<StreamStore, 'state' | 'deletedRanges'>,
  { failed, sources }: Pick<StreamState, 'failed' | 'sources'>,
): Buffer {
  const { msgs, bytes, firstSequence, lastSequence, numDeleted } = store.state();
  const to = new ByteWriter();
  to.u8(magic);
  to.u8(sources.size > 0 ? 2 : 1);
  for (const value of [msgs, bytes, firstSequence, lastSequence, failed]) to.uvarint(value);
  if (sources.size > 0) to.uvarint(sources.size);
  for (const [name, { sequence, identity }] of sources) {
    writeText(to, name);
    to.uvarint(sequence);
    writeText(to, identity);
  }
  to.uvarint(numDeleted);
  if (numDeleted > 0) writeDeleted(to, store);
  return to.finish();
}

function writeText(to: ByteWriter, text: string): void {
  to.uvarint(text.length);
  to.latin1(text);
}

function writeDeleted(to: ByteWriter, store: Pick<StreamStore, 'deletedRanges'>): void {
  const set = new SequenceSet();
  store.deletedRanges((first, last) => {
    if (last - first < runMin) {
      set.addRange(first, last);
      return true;
    }
    if (set.size > 0) set.encode(to);
    set.clear();
    to.u8(runMagic);
    to.uvarint(first);
    to.uvarint(last - first + 1);
    return true;
  });
  if (set.size > 0) set.encode(to);
}

/** The same state with another last sequence. Throws FormatError. */
export function withLastSequence(bytes: Buffer, last: number): Buffer {
  const from = new ByteReader(bytes, what);
  const to = new ByteWriter();
  for (let i = 0; i < 2; i++) to.u8(from.u8());
  for (let i = 0; i < 3; i++) to.uvarint(from.uvarint());
  from.uvarint();
  to.uvarint(last);
  return Buffer.concat([to.finish(), bytes.subarray(bytes.length - from.left)]);
}

/** Throws FormatError. */
export function decodeStreamState(bytes: Buffer): StreamState {
  if (bytes[0] === 0x7b) return decodeJsonState(bytes);
  const from = new ByteReader(bytes, what);
  const version = from.u8() === magic ? from.u8() : 0;
  if (version !== 1 && version !== 2) from.fail('its format is unknown');
  const [, , first = 0, last = 0, failed = 0] = Array.from({ length: 5 }, () => from.uvarint());
  const sources = new Map<string, Position>();
  const text = (): string => from.latin1(from.uvarint());
  for (let left = version === 2 ? from.uvarint() : 0; left > 0; left--) {
    sources.set(text(), { sequence: from.uvarint(), identity: text() });
  }
  const deleted: number[] = [];
  from.uvarint();
  while (from.left > 0) {
    if (bytes[bytes.length - from.left] === runMagic) {
      from.u8();
      const start = from.uvarint();
      deleted.push(start, start + from.uvarint() - 1);
    } else SequenceSet.decode(from).ranges((start, end) => deleted.push(start, end) > 0);
  }
  return { first, last, failed, sources, deleted };
}

/** As nats-server writes it in a group that has had a member older than 2.10. */
function decodeJsonState(bytes: Buffer): StreamState {
  const { first_seq, last_seq, clfs = 0, deleted } = parseObject(bytes.toString()) ?? {};
  const numbers = [first_seq, last_seq, clfs, ...listOf(deleted)];
  if (!numbers.every((one) => Number.isSafeInteger(one) && (one as number) >= 0))
    new ByteReader(bytes, what).fail('its JSON has no sequences');
  const [first = 0, last = 0, failed = 0, ...gone] = numbers as number[];
  const ranges = gone.sort((a, b) => a - b).flatMap((sequence) => [sequence, sequence]);
  return { first, last, failed, sources: new Map(), deleted: ranges };
}
