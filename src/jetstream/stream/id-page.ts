/** Hot: message ids that follow each other, with their sequences and times. They are kept in typed arrays, which cost the collector nothing. */
export const pageBits = 12;
export const idsPerPage = 1 << pageBits;
const firstIds = 16;
/** A longer id is kept as a string, so that a page stays small enough to be copied when it grows. */
const inlineBytesMax = 256;
/** The places of the numbers of one id. The last says where its bytes end. As fields of an object, they made V8 compile `put` again and again. */
const sequenceAt = 0;
const timeAt = 1;
const endAt = 2;
const stride = 3;

function grown(numbers: Float64Array): Float64Array {
  const larger = new Float64Array(4 * numbers.length);
  larger.set(numbers);
  return larger;
}

export class IdPage {
  /** -1: the id is not in the table. */
  hashes: Float64Array;
  private numbers: Float64Array;
  private bytes: Buffer;
  private long: Map<number, string> | undefined = undefined;

  /** A page that follows a full one begins with that one's size. */
  constructor(before: IdPage | undefined) {
    this.hashes = new Float64Array(before === undefined ? firstIds : idsPerPage);
    this.numbers = new Float64Array(this.hashes.length * stride);
    this.bytes = Buffer.allocUnsafeSlow(before?.start(idsPerPage) ?? 0);
  }

  /** Approximate, if it has long ids. */
  get memoryBytes(): number {
    return (
      this.hashes.byteLength * (stride + 1) +
      this.bytes.length +
      (this.long?.size ?? 0) * 2 * inlineBytesMax
    );
  }

  /** Ids are put in order. One that is put at an earlier place replaces all from there on. */
  put(at: number, id: string, sequence: number, timeMs: number, hash: number): void {
    if (at === this.hashes.length) {
      this.hashes = grown(this.hashes);
      this.numbers = grown(this.numbers);
    }
    let end = this.start(at);
    this.long?.delete(at);
    if (id.length > inlineBytesMax) (this.long ??= new Map()).set(at, id);
    else {
      if (end + id.length > this.bytes.length) this.growBytes(end + id.length);
      const { bytes } = this;
      for (let i = 0; i < id.length; i++) bytes[end++] = id.charCodeAt(i);
    }
    const { numbers } = this;
    numbers[at * stride + sequenceAt] = sequence;
    numbers[at * stride + timeAt] = timeMs;
    this.hashes[at] = hash;
    numbers[at * stride + endAt] = end;
  }

  sequence(at: number): number {
    return this.numbers[at * stride + sequenceAt]!;
  }

  timeMs(at: number): number {
    return this.numbers[at * stride + timeAt]!;
  }

  id(at: number): string {
    return this.long?.get(at) ?? this.bytes.toString('latin1', this.start(at), this.start(at + 1));
  }

  private start(at: number): number {
    return at === 0 ? 0 : this.numbers[(at - 1) * stride + endAt]!;
  }

  private growBytes(needed: number): void {
    const bytes = Buffer.allocUnsafeSlow(Math.ceil(needed * 1.25) + inlineBytesMax);
    this.bytes.copy(bytes);
    this.bytes = bytes;
  }
}
