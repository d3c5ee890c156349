/** The shared memory through which the thread for the journal gets one write at a time, and reports how it went. */
import * as fs from 'node:fs';
import type { FileNote } from '../disk.ts';
import { fromPlainError, type PlainError, toPlainError } from './file-tasks.ts';

const states = { done: 0, asked: 1, failed: 2 } as const;
const fields = { fd: 0, position: 1, length: 2, noteFd: 3, noteLength: 4 } as const;
const bytesAt = 64;
const bytesMax = 256 << 10;

export class JournalSlot {
  readonly memory: SharedArrayBuffer;
  private readonly state: Int32Array;
  private readonly numbers: Float64Array;
  /** The bytes to write and then those of the note, or the error as JSON. */
  private readonly bytes: Buffer;

  constructor(memory = new SharedArrayBuffer(bytesAt + bytesMax)) {
    this.memory = memory;
    this.state = new Int32Array(memory, 0, 1);
    this.numbers = new Float64Array(memory, 8, Object.keys(fields).length);
    this.bytes = Buffer.from(memory, bytesAt);
  }

  static fits(buffers: readonly Uint8Array[], note: FileNote): boolean {
    return buffers.reduce((sum, one) => sum + one.length, note.bytes.length) <= bytesMax;
  }

  /** On the main thread, which is not blocked meanwhile. Resolves with the error of the write, if it had one. */
  async ask(
    fd: number,
    buffers: readonly Uint8Array[],
    position: number,
    note: FileNote,
  ): Promise<Error | undefined> {
    const { numbers, bytes, state } = this;
    let length = 0;
    for (const one of buffers) {
      bytes.set(one, length);
      length += one.length;
    }
    bytes.set(note.bytes, length);
    numbers[fields.fd] = fd;
    numbers[fields.position] = position;
    numbers[fields.length] = length;
    numbers[fields.noteFd] = note.descriptor;
    numbers[fields.noteLength] = note.bytes.length;
    Atomics.store(state, 0, states.asked);
    Atomics.notify(state, 0);
    // The notification for the previous write may come late.
    while (Atomics.load(state, 0) === states.asked)
      await Atomics.waitAsync(state, 0, states.asked).value;
    if (Atomics.load(state, 0) === states.done) return undefined;
    const text = bytes.toString('utf8', 0, numbers[fields.length]);
    return fromPlainError(JSON.parse(text) as PlainError);
  }

  /** On the thread for the journal, which sleeps between the writes. */
  serve(): never {
    const { state } = this;
    for (;;) {
      const now = Atomics.load(state, 0);
      if (now === states.asked) {
        Atomics.store(state, 0, this.write());
        Atomics.notify(state, 0);
      } else Atomics.wait(state, 0, now);
    }
  }

  private write(): number {
    const { numbers, bytes } = this;
    const length = numbers[fields.length]!;
    try {
      for (let done = 0; done < length;)
        done += fs.writeSync(
          numbers[fields.fd]!,
          bytes,
          done,
          length - done,
          numbers[fields.position]! + done,
        );
    } catch (error) {
      numbers[fields.length] = bytes.write(JSON.stringify(toPlainError(error)));
      return states.failed;
    }
    try {
      fs.writeSync(numbers[fields.noteFd]!, bytes, length, numbers[fields.noteLength], 0);
    } catch {
      // The write itself has succeeded, and the next one brings a new note.
    }
    return states.done;
  }
}
