/** Rates from counters, by comparing one look with the one before: nothing is counted for them. */
import type { Clock } from '../../platform/clock.ts';
import type { Rate } from './documents.ts';

/** More things than this have no rate. */
export const readingsMax = 200_000;
/** Looks that come sooner, of a second tab for example, get the last rate. */
const spanMsMin = 1000;
/** What nobody has looked at for two of these is forgotten. */
const generationMs = 20_000;

interface Reading {
  count: number;
  atMs: number;
  rate: Rate;
}

export class RateMeter {
  private readonly clock: Pick<Clock, 'monotonicMs'>;
  private readings = new WeakMap<object, Reading>();
  private older = new WeakMap<object, Reading>();
  private size = 0;
  private sinceMs: number;

  constructor(clock: Pick<Clock, 'monotonicMs'>) {
    this.clock = clock;
    this.sinceMs = clock.monotonicMs();
  }

  /** `count` is the counter of `thing` now. */
  of(thing: object, count: number): Rate {
    if (count === 0) return 0;
    const atMs = this.clock.monotonicMs();
    if (atMs - this.sinceMs > generationMs) this.age(atMs);
    const reading = this.readings.get(thing) ?? this.admit(thing, { count, atMs, rate: undefined });
    if (atMs - reading.atMs >= spanMsMin) {
      reading.rate = (Math.max(0, count - reading.count) * 1000) / (atMs - reading.atMs);
      reading.count = count;
      reading.atMs = atMs;
    }
    return reading.rate;
  }

  private admit(thing: object, first: Reading): Reading {
    const reading = this.older.get(thing) ?? first;
    if (this.size++ < readingsMax) this.readings.set(thing, reading);
    return reading;
  }

  private age(nowMs: number): void {
    this.older = nowMs - this.sinceMs > 2 * generationMs ? new WeakMap() : this.readings;
    this.readings = new WeakMap();
    this.size = 0;
    this.sinceMs = nowMs;
  }
}

/** The sum of those that are known. */
export const addRates = (a: Rate, b: Rate): Rate => (a === undefined ? b : a + (b ?? 0));
