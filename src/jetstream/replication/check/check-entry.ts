/** The entry of type `check`: every member tells the others a digest of what it has when it applies this. */
import { countOf, parseObject } from '../../../base/foreign-json.ts';

export interface Check {
  /** Sequences whose messages are compared one by one; of a consumer 0 and 0. */
  readonly first: number;
  readonly last: number;
  /** Of the pass over old messages: where it goes on, or 0 at its end. Undefined: it is no part of the pass. */
  readonly passNext: number | undefined;
  /** The check before it has found a difference in the same range. */
  readonly isRepeat: boolean;
}

export function encodeCheck({ first, last, passNext, isRepeat }: Check): Buffer {
  return Buffer.from(JSON.stringify({ first, last, pass_next: passNext, repeat: isRepeat }));
}

export function decodeCheck(entry: Buffer): Check {
  const { first, last, pass_next, repeat } = parseObject(entry.toString('utf8')) ?? {};
  return {
    first: countOf(first),
    last: countOf(last),
    passNext: pass_next === undefined ? undefined : countOf(pass_next),
    isRepeat: repeat === true,
  };
}
