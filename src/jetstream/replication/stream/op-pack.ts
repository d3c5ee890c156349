/**
 * Many fetched messages in one, which saves both servers most of their work. Only for a member that asks for it.
 *
 *     254, then each op behind its length as u32
 */
import type { StoredMsg } from '../../../store/stored-msg.ts';
import { storedOpBytes, writeStoredOp } from './stream-op.ts';

const packOp = 254;
const lengthBytes = 4;

export const isPack = (bytes: Buffer): boolean => bytes[0] === packOp;

/** Makes one pack after the other in the same memory. */
export class PackWriter {
  private buffer: Buffer = Buffer.of(packOp);
  private end = 1;

  /** Of the ops so far. */
  get bytes(): number {
    return this.end - 1;
  }

  add(op: Buffer): void {
    const at = this.reserve(op.length);
    this.buffer.set(op, at);
  }

  addMessage(msg: StoredMsg): void {
    const at = this.reserve(storedOpBytes(msg));
    writeStoredOp(this.buffer, at, msg);
  }

  /** Returns where an op of this length goes. */
  private reserve(length: number): number {
    const start = this.end;
    this.end += lengthBytes + length;
    if (this.end > this.buffer.length) {
      const larger = Buffer.allocUnsafe(Math.ceil(1.5 * this.end));
      this.buffer.copy(larger, 0, 0, start);
      this.buffer = larger;
    }
    return this.buffer.writeUInt32LE(length, start);
  }

  /** A view, until something is added again. */
  take(): Buffer {
    const pack = this.buffer.subarray(0, this.end);
    this.end = 1;
    return pack;
  }
}

/** Gives `take` a view of each op until it returns false. False: it has, or the pack is cut off. */
export function unpack(pack: Buffer, take: (op: Buffer) => boolean): boolean {
  for (let at = 1; at < pack.length;) {
    const start = at + lengthBytes;
    if (start > pack.length) return false;
    at = start + pack.readUInt32LE(at);
    if (at > pack.length || !take(pack.subarray(start, at))) return false;
  }
  return true;
}
