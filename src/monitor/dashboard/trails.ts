/**
 * The last 15 minutes of every stream and consumer on this server, from counters that they have anyway. They are read in
 * rounds, a few at each step. A round keeps only the readings that are not all zero, so what is idle takes no room. With very
 * many, the rounds take longer; with very many busy ones, the oldest rounds go sooner.
 */
import type { Clock } from '../../platform/clock.ts';
import type { TrailPoint } from './documents.ts';

export const readingsPerStep = 250;
/** Of all rounds together; each takes 16 bytes. */
export const entriesMax = 250_000;
const roundMsMin = 5000;
const keptMs = 15 * 60_000;
/** The rate, the lag and the unacknowledged messages. */
const valuesPerEntry = 3;

export interface Reading {
  readonly asset: object;
  /** Its growth is the rate. */
  readonly count: number;
  /** NaN: unknown. */
  readonly lag: number;
  readonly unacked: number;
}

interface Known {
  readonly id: number;
  /** The first round that has its rate. */
  readonly firstRound: number;
  count: number;
  atMs: number;
}

interface Round {
  readonly number: number;
  readonly timeMs: number;
  readonly startMs: number;
  readonly ids: Uint32Array;
  readonly values: Float32Array;
}

export class Trails {
  private readonly clock: Pick<Clock, 'nowMs' | 'monotonicMs'>;
  private readonly readAll: () => Iterable<Reading>;
  private readonly known = new WeakMap<object, Known>();
  private readonly rounds: Round[] = [];
  private steps: Generator<void> | undefined;
  private startMs = Number.NEGATIVE_INFINITY;
  private roundCount = 0;
  private idCount = 0;
  private entries = 0;

  constructor(clock: Trails['clock'], readAll: () => Iterable<Reading>) {
    this.clock = clock;
    this.readAll = readAll;
  }

  /** Called a few times a second. */
  step(): void {
    if (this.steps === undefined && this.clock.monotonicMs() - this.startMs < roundMsMin) return;
    this.steps ??= this.readRound();
    if (this.steps.next().done) this.steps = undefined;
  }

  /** Oldest first. */
  of(asset: object | undefined): TrailPoint[] {
    const known = asset && this.known.get(asset);
    if (known === undefined) return [];
    return this.rounds
      .filter(({ number }) => number >= known.firstRound)
      .map((round) => pointOf(round, known.id));
  }

  private *readRound(): Generator<void> {
    const [number, timeMs] = [++this.roundCount, this.clock.nowMs()];
    const [ids, values]: [number[], number[]] = [[], []];
    let read = 0;
    this.startMs = this.clock.monotonicMs();
    for (const reading of this.readAll()) {
      const { id, rate } = this.note(reading);
      const { lag, unacked } = reading;
      if ((rate !== 0 || lag !== 0 || unacked !== 0) && ids.length < entriesMax) {
        ids.push(id);
        values.push(rate, lag, unacked);
      }
      if (++read % readingsPerStep === 0) yield;
    }
    const { startMs } = this;
    this.keep({
      number,
      timeMs,
      startMs,
      ids: new Uint32Array(ids),
      values: new Float32Array(values),
    });
  }

  private note({ asset, count }: Reading): { id: number; rate: number } {
    const atMs = this.clock.monotonicMs();
    const known = this.known.get(asset);
    if (known === undefined) {
      const id = ++this.idCount >>> 0;
      this.known.set(asset, { id, firstRound: this.roundCount + 1, count, atMs });
      return { id, rate: 0 };
    }
    const rate = (Math.max(0, count - known.count) * 1000) / Math.max(1, atMs - known.atMs);
    known.count = count;
    known.atMs = atMs;
    return { id: known.id, rate };
  }

  private keep(round: Round): void {
    const { rounds } = this;
    rounds.push(round);
    this.entries += round.ids.length;
    while (this.entries > entriesMax || round.startMs - rounds[0]!.startMs >= keptMs)
      this.entries -= rounds.shift()!.ids.length;
  }
}

function pointOf({ timeMs, ids, values }: Round, id: number): TrailPoint {
  const at = ids.indexOf(id) * valuesPerEntry;
  const [rate = 0, lag = 0, unacked = 0] = at < 0 ? [] : values.subarray(at, at + valuesPerEntry);
  return { timeMs, rate: Math.round(rate * 10) / 10, lag: Number.isNaN(lag) ? null : lag, unacked };
}
