/** Hot: message ids that follow each other, with their sequences and times. They are kept in typed arrays, which cost the collector nothing. */
export const idsPerPage = 4096;
const firstIds = 16;
/** A longer id is kept as a string, so that a page stays small enough to be copied when it grows. */
const inlineBytesMax = 256;
/** The numbers of one id. `end` is where its bytes end. `hash` is -1 when the id is not in the table. */
const fields = { sequence: 0, timeMs: 1, hash: 2, end: 3 } as const;
const stride = 4;

export class IdPage {
  private numbers: Float64Array;
  private bytes: Buffer;
  private long: Map<number, string> | undefined = undefined;

  /** A page that follows a full one begins with that one's size. */
  constructor(before: IdPage | undefined) {
    this.numbers = new Float64Array((before === undefined ? firstIds : idsPerPage) * stride);
    this.bytes = Buffer.allocUnsafeSlow(before?.start(idsPerPage) ?? 0);
  }

  /** Approximate, if it has long ids. */
  get memoryBytes(): number {
    return (
      this.numbers.byteLength + this.bytes.length + (this.long?.size ?? 0) * 2 * inlineBytesMax
    );
  }

  /** Ids are put in order. One that is put at an earlier place replaces all from there on. */
  put(at: number, id: string, sequence: number, timeMs: number, hash: number): void {
    if (at * stride === this.numbers.length) {
      const grown = new Float64Array(this.numbers.length * 4);
      grown.set(this.numbers);
      this.numbers = grown;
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
    numbers[at * stride + fields.sequence] = sequence;
    numbers[at * stride + fields.timeMs] = timeMs;
    numbers[at * stride + fields.hash] = hash;
    numbers[at * stride + fields.end] = end;
  }

  sequence(at: number): number {
    return this.numbers[at * stride + fields.sequence]!;
  }

  timeMs(at: number): number {
    return this.numbers[at * stride + fields.timeMs]!;
  }

  hash(at: number): number {
    return this.numbers[at * stride + fields.hash]!;
  }

  clearHash(at: number): void {
    this.numbers[at * stride + fields.hash] = -1;
  }

  id(at: number): string {
    return this.long?.get(at) ?? this.bytes.toString('latin1', this.start(at), this.start(at + 1));
  }

  private start(at: number): number {
    return at === 0 ? 0 : this.numbers[(at - 1) * stride + fields.end]!;
  }

  private growBytes(needed: number): void {
    const grown = Buffer.allocUnsafeSlow(Math.ceil(needed * 1.25) + inlineBytesMax);
    this.bytes.copy(grown);
    this.bytes = grown;
  }
}
