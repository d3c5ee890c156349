/**
 * The thorough encoder of S2 blocks: smaller output than the greedy one of s2-block.ts, for more time. Places with the
 * same hash of four bytes form a chain; of its latest `steps` the match is taken that saves most bytes, and before it
 * is written the next place may offer a better one.
 *
 * Like its sibling it also exists in WebAssembly (s2-wasm.ts), which writes the same bytes.
 */
import { BlockEncoder } from './s2-block.ts';
import { fastS2 } from './s2-wasm.ts';

/** Matches reach as far back as an offset of two bytes does. */
const reach = 0xffff;
const tableBits = 15;
/** A match this long is good enough. */
const plenty = 128;
/** With fewer steps the next place is not tried. */
const lazyFrom = 3;

/** Looks at up to `steps` earlier places for each match. */
export function encodeS2BlockThoroughly(input: Uint8Array, steps: number): Buffer {
  const fast = fastS2()?.encodeThoroughly(input, steps);
  return fast ?? new ThoroughEncoder(input, steps).run();
}

interface Match {
  /** Bytes that it makes the block shorter. */
  readonly gain: number;
  readonly length: number;
  readonly offset: number;
}

const none: Match = { gain: 0, length: 0, offset: 0 };

export class ThoroughEncoder extends BlockEncoder {
  private readonly steps: number;
  /** The latest place with each hash, and before each place the one with the same; -1: none. */
  private readonly heads = new Int32Array(1 << tableBits).fill(-1);
  private readonly chain = new Int32Array(reach + 1);
  private last = 0;

  constructor(input: Uint8Array, steps: number) {
    super(input, true);
    this.steps = steps;
  }

  protected override matches(limit: number): void {
    for (let at = 0; at < limit;) {
      let match = this.find(at);
      if (match.gain < 2) {
        at += 1 + ((at - this.written) >> 7);
        continue;
      }
      let next = at + 1;
      while (next < limit && match.length <= plenty && this.steps >= lazyFrom) {
        const later = this.find(next++);
        if (later.gain <= match.gain + 1) break;
        match = later;
        at = next - 1;
      }
      const end = at + match.length;
      this.write(at, end, match.offset);
      at = end;
      for (; next < Math.min(end, limit); next++) this.enter(next);
    }
  }

  /** Keeps the place, and returns the one with the same hash before it. */
  private enter(at: number): number {
    const slot = Math.imul(this.view.getUint32(at, true), 0x9e3779b1) >>> (32 - tableBits);
    const before = this.heads[slot]!;
    this.heads[slot] = at;
    this.chain[at & reach] = before;
    return before;
  }

  private find(at: number): Match {
    const { last, steps, view } = this;
    const word = view.getUint32(at, true);
    let candidate = this.enter(at);
    let best = none;
    if (last > 0 && last <= at && view.getUint32(at - last, true) === word) {
      const length = this.agreement(at - last, at);
      best = { gain: length - 1, length, offset: last };
    }
    for (let i = 0; i < steps && candidate >= 0 && at - candidate <= reach; i++) {
      if (view.getUint32(candidate, true) === word) {
        const length = this.agreement(candidate, at);
        const offset = at - candidate;
        const gain = length - (offset < 2048 && length < 12 ? 2 : 3);
        if (gain > best.gain) {
          best = { gain, length, offset };
          if (length > plenty) break;
        }
      }
      const before = this.chain[candidate & reach]!;
      if (before >= candidate) break;
      candidate = before;
    }
    return best;
  }

  /** How many bytes are the same from both places on. */
  private agreement(from: number, at: number): number {
    const { input } = this;
    let end = at;
    while (end < input.length && input[end] === input[end - at + from]) end++;
    return end - at;
  }

  /** A match, as far to the front as it goes, and the literal before it. */
  private write(at: number, end: number, offset: number): void {
    const { input } = this;
    let start = at;
    while (
      start > this.written &&
      start > offset &&
      input[start - 1] === input[start - 1 - offset]
    ) {
      start--;
    }
    this.literal(start);
    if (offset === this.last) this.repeat(end - start);
    else this.copy(offset, end - start);
    this.last = offset;
    this.written = end;
  }
}
