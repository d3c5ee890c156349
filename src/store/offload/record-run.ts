/** Whole records of messages in one buffer, by ascending sequence. Their checksums are zeros, because those depend on the block. */
import { firstAtLeast } from '../../base/first-at-least.ts';
import { asBuffer, freeMemory } from '../../base/free-memory.ts';
import {
  isStubAt,
  kindAt,
  plausibleAt,
  type RecordMemory,
  recordKinds,
  sequenceAt,
  sizeAt,
  viewOf,
} from '../file/record.ts';
import { crcAt, isMessageOf, type Stub } from '../file/stub.ts';
import { BadObjectError } from './bad-object.ts';

/** What is known of each record. */
interface RunIndex {
  readonly sequences: Float64Array;
  readonly offsets: Uint32Array;
  /** As in stubs. Without them, each is computed when it is needed. */
  readonly crcs: Uint32Array | undefined;
}

/** A run that was checked, as a value that can move to another thread. */
export interface CheckedRun extends RunIndex {
  readonly records: Uint8Array;
}

export class RecordRun implements RecordMemory {
  readonly buffer: Buffer;
  readonly view: DataView;
  isFreed = false;
  private readonly index: RunIndex;

  static from(run: CheckedRun): RecordRun {
    return new RecordRun(asBuffer(run.records), run);
  }

  /** Throws BadObjectError if the bytes are anything else. */
  constructor(buffer: Buffer, index = indexOf(buffer)) {
    this.buffer = buffer;
    this.view = viewOf(buffer);
    this.index = index;
  }

  get sequences(): Float64Array {
    return this.index.sequences;
  }

  get last(): number {
    return this.index.sequences.at(-1) ?? 0;
  }

  get memoryBytes(): number {
    return this.buffer.buffer.byteLength + 16 * this.index.offsets.length + 500;
  }

  /** Where the record of a message begins, or -1. */
  find(sequence: number): number {
    return this.index.offsets[this.numberOf(sequence)] ?? -1;
  }

  /** Hot. The same for the message of a stub, if this run has that very message. */
  findMessageOf(stub: Stub): number {
    const number = this.numberOf(stub.sequence);
    if (number < 0) return -1;
    const at = this.index.offsets[number]!;
    return isMessageOf(stub, this, at, this.index.crcs?.[number]) ? at : -1;
  }

  private numberOf(sequence: number): number {
    const { sequences } = this.index;
    const distance = sequence - sequences[0]!;
    if (distance >= 0 && distance < sequences.length && sequences[distance] === sequence)
      return distance;
    const number = firstAtLeast(sequences, sequence);
    return sequences[number] === sequence ? number : -1;
  }

  /** Does the work of comparing with stubs in advance. */
  toChecked(): CheckedRun {
    const { sequences, offsets } = this.index;
    return { records: this.buffer, sequences, offsets, crcs: offsets.map((at) => crcAt(this, at)) };
  }

  /** Nothing may read its messages afterwards. */
  free(): void {
    this.isFreed = true;
    freeMemory(this.buffer);
  }
}

function indexOf(buffer: Buffer): RunIndex {
  const view = viewOf(buffer);
  const sequences: number[] = [];
  const offsets: number[] = [];
  for (let at = 0, last = 0; at < buffer.length; at += sizeAt(view, at)) {
    const isMessage =
      plausibleAt(view, at, buffer.length) && kindAt(view, at) === recordKinds.message;
    if (!isMessage || isStubAt(view, at) || sequenceAt(view, at) <= last)
      throw new BadObjectError('has invalid records');
    last = sequenceAt(view, at);
    sequences.push(last);
    offsets.push(at);
  }
  return {
    sequences: new Float64Array(sequences),
    offsets: new Uint32Array(offsets),
    crcs: undefined,
  };
}
