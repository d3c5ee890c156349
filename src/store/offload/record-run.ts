/** Whole records of messages in one buffer, by ascending sequence. Their checksums are zeros, because those depend on the block. */
import { firstAtLeast } from '../../base/first-at-least.ts';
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
import { BadObjectError } from './bad-object.ts';

export class RecordRun implements RecordMemory {
  readonly buffer: Buffer;
  readonly view: DataView;
  private readonly sequences: number[] = [];
  private readonly offsets: number[] = [];

  /** Throws BadObjectError if the bytes are anything else. */
  constructor(buffer: Buffer) {
    const view = viewOf(buffer);
    this.buffer = buffer;
    this.view = view;
    for (let at = 0; at < buffer.length; at += sizeAt(view, at)) {
      const isMessage =
        plausibleAt(view, at, buffer.length) && kindAt(view, at) === recordKinds.message;
      if (!isMessage || isStubAt(view, at) || sequenceAt(view, at) <= this.last)
        throw new BadObjectError('has invalid records');
      this.sequences.push(sequenceAt(view, at));
      this.offsets.push(at);
    }
  }

  get last(): number {
    return this.sequences.at(-1) ?? 0;
  }

  get memoryBytes(): number {
    return this.buffer.buffer.byteLength + 16 * this.offsets.length + 500;
  }

  /** Where the record of a message begins, or -1. */
  find(sequence: number): number {
    const index = firstAtLeast(this.sequences, sequence);
    return this.sequences[index] === sequence ? this.offsets[index]! : -1;
  }
}
