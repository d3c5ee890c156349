/**
 * How far a store has come, in a form that another server can remember. Each process that opens the store begins a _run_ with a
 * random name, and counts up while it stores something. A store that does not know a position which it has once announced is an
 * older copy, or another store. Pure.
 */
import { countOf, listOf, objectOf, textOf } from '../../../base/foreign-json.ts';

export interface Position {
  /** A random name that the store got when it was empty. */
  readonly store: string;
  readonly run: string;
  /** It goes on from one run to the next. */
  readonly count: number;
}

/** The last position of each run, oldest first. The last one is that of the present run. */
export type StoreHistory = readonly Position[];

export type Verdict = 'same' | 'older copy' | 'other store';

export const runsMax = 64;
const nameLengthMax = 32;

export function decodePosition(value: unknown): Position | undefined {
  const { store, run, count } = objectOf(value);
  const nameOf = (text: unknown): string => textOf(text).slice(0, nameLengthMax);
  if (nameOf(run) === '') return undefined;
  return { store: nameOf(store), run: nameOf(run), count: countOf(count) };
}

export const decodeHistory = (value: unknown): StoreHistory =>
  listOf(value).flatMap((one) => decodePosition(one) ?? []);

export function withNewRun(history: StoreHistory, run: string): StoreHistory {
  const { store = run, count = 0 } = history.at(-1) ?? {};
  return [...history, { store, run, count: count + 1 }].slice(-runsMax);
}

export function advanced(history: StoreHistory): StoreHistory {
  const last = history.at(-1)!;
  return history.with(-1, { ...last, count: last.count + 1 });
}

export function compare(history: StoreHistory, remembered: Position): Verdict {
  const own = history.find(({ run }) => run === remembered.run);
  if (own !== undefined) return remembered.count <= own.count ? 'same' : 'older copy';
  if (remembered.store !== history.at(-1)?.store) return 'other store';
  const isForgotten =
    history.length >= runsMax && history.every(({ count }) => remembered.count < count);
  return isForgotten ? 'same' : 'older copy';
}

/** Once the loss of a run has been dealt with, other servers that remember it tell nothing new. */
export function withLostRun(history: StoreHistory, lost: Position): StoreHistory {
  const earlier = history.slice(0, -1).filter(({ run }) => run !== lost.run);
  const whole = { ...lost, count: Number.MAX_SAFE_INTEGER };
  return [...earlier, whole, history.at(-1)!].slice(-runsMax);
}
