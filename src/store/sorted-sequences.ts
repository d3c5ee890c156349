/** Collects sequences in any order and sorts them in pieces: a million at once would take the loop a tenth of a second. */
import type { Turns } from '../platform/work-turns.ts';
import { TooManySubjectsError } from './stream-store.ts';

export class SequenceList {
  private values = new Float64Array(64);
  private length = 0;
  private readonly max: number;

  /** `max` 0: no limit. */
  constructor(max: number) {
    this.max = max;
  }

  /** 0 stands for none. Throws TooManySubjectsError. */
  push(sequence: number): void {
    if (sequence === 0) return;
    if (this.max > 0 && this.length === this.max) {
      throw new TooManySubjectsError(`more than ${this.max} subjects`);
    }
    if (this.length === this.values.length) {
      const grown = new Float64Array(this.length * 2);
      grown.set(this.values);
      this.values = grown;
    }
    this.values[this.length++] = sequence;
  }

  async sorted(turns: Turns): Promise<Float64Array> {
    const { share } = turns;
    let from = this.values.subarray(0, this.length);
    for (let at = 0; at < from.length; at += share) {
      from.subarray(at, at + share).sort();
      if (at + share < from.length) await turns.next();
    }
    if (from.length <= share) return from;
    let to = new Float64Array(from.length);
    for (let run = share; run < from.length; run *= 2) {
      await mergeRuns(from, to, run, turns);
      [from, to] = [to, from];
    }
    return from;
  }
}

/** Puts sorted runs of this length together, two at a time. */
async function mergeRuns(
  from: Float64Array,
  to: Float64Array,
  run: number,
  turns: Turns,
): Promise<void> {
  let left = 0;
  let right = 0;
  let leftEnd = 0;
  let rightEnd = 0;
  for (let at = 0; at < from.length; at++) {
    if (left === leftEnd && right === rightEnd) {
      left = at;
      leftEnd = Math.min(at + run, from.length);
      right = leftEnd;
      rightEnd = Math.min(leftEnd + run, from.length);
    }
    const isLeft = left < leftEnd && (right === rightEnd || from[left]! <= from[right]!);
    to[at] = from[isLeft ? left++ : right++]!;
    if (at % (turns.share * 4) === 0 && at > 0) await turns.next();
  }
}
