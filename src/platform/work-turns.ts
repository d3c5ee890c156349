/**
 * The one way to do long work: do a piece of it, a millisecond or two, and wait for `next()` before the next piece.
 *
 * A turn of the event loop runs waiting pieces until `budgetMs` have passed, so clients wait for that long however many jobs
 * there are. Owners, which are accounts as a rule, take turns: a thousand jobs of one delay the job of another by one piece.
 */

import { FairQueue } from '../base/fair-queue.ts';
import { perOwner } from '../base/per-owner.ts';
import type { Scheduler } from './clock.ts';
import { turnBudgetsMs } from './turn-budgets.ts';

const budgetMs = turnBudgetsMs.longWork;
/** The most pieces in one turn. Without a clock, as in the simulator, a turn runs one piece. */
const piecesMax = 64;

/** The turns of one owner. */
export interface Turns {
  /** How many things one piece may look at, if each takes a fraction of a microsecond. */
  readonly share: number;
  next(): Promise<void>;
}

/** Used without `of`, these are the turns of the server's own work. */
export class WorkTurns implements Turns {
  share = 8192;
  private readonly scheduler: Scheduler;
  private readonly waiting = new FairQueue<string | symbol, () => void>();
  private isScheduled = false;

  constructor(scheduler: Scheduler) {
    this.scheduler = scheduler;
  }

  next(): Promise<void> {
    return this.nextOf('');
  }

  of(owner: string | symbol): Turns {
    return new OwnTurns(this, owner);
  }

  nextOf(owner: string | symbol): Promise<void> {
    return new Promise((resolve) => {
      this.waiting.push(owner, resolve);
      this.schedule();
    });
  }

  /** Each piece has a callback of its own, because a piece runs only after the callback that resolved its promise. */
  private schedule(): void {
    const { scheduler, waiting } = this;
    if (this.isScheduled || waiting.size === 0) return;
    this.isScheduled = true;
    let left = scheduler.fineMs === undefined ? 1 : Math.min(waiting.size, piecesMax);
    let untilMs: number | undefined;
    const runPiece = (): void => {
      const nowMs = scheduler.fineMs?.() ?? 0;
      untilMs ??= nowMs + budgetMs;
      if (nowMs < untilMs) waiting.shift()?.();
      if (--left > 0) return;
      this.isScheduled = false;
      this.schedule();
    };
    for (let i = left; i > 0; i--) scheduler.yieldThen(runPiece);
  }
}

class OwnTurns implements Turns {
  private readonly all: WorkTurns;
  private readonly owner: string | symbol;

  constructor(all: WorkTurns, owner: string | symbol) {
    this.all = all;
    this.owner = owner;
  }

  get share(): number {
    return this.all.share;
  }

  next(): Promise<void> {
    return this.all.nextOf(this.owner);
  }
}

/** All users of one event loop share its turns. */
export const workTurns = perOwner((scheduler: Scheduler) => new WorkTurns(scheduler));

/** The turns for the work of a stream or consumer. */
export function turnsOfAccount(account: {
  readonly name: string;
  readonly host: { readonly scheduler: Scheduler };
}): Turns {
  return workTurns(account.host.scheduler).of(account.name);
}

/** The owner of the work of Raft groups. It must not wait behind the jobs of an account or behind monitoring. */
export const replication = Symbol('replication');

/** Work that yields between its pieces. */
export type Pieces<Result> = Generator<void, Result, void>;

/** Runs the first piece at once, so short work returns its result and no promise. */
export function inTurns<Result>(turns: Turns, pieces: Pieces<Result>): Result | Promise<Result> {
  const first = pieces.next();
  return first.done ? first.value : finish(turns, pieces);
}

async function finish<Result>(turns: Turns, pieces: Pieces<Result>): Promise<Result> {
  for (;;) {
    await turns.next();
    const step = pieces.next();
    if (step.done) return step.value;
  }
}

/** Visits `perPiece` items in each piece. Items that are added to a live collection meanwhile are visited too. */
export function* eachInPieces<Item>(
  items: Iterable<Item>,
  perPiece: number,
  visit: (item: Item) => void,
): Pieces<void> {
  let count = 0;
  for (const item of items) {
    visit(item);
    if (++count % perPiece === 0) yield;
  }
}

/** For a caller that is given either a result or the pieces that make it. */
export function* inPieces<Result>(work: Result | Pieces<Result>): Pieces<Result> {
  const isPieces =
    typeof work === 'object' && Object.prototype.toString.call(work) === '[object Generator]';
  return isPieces ? yield* work as Pieces<Result> : (work as Result);
}

/** For a caller that cannot wait. */
export function atOnce<Result>(pieces: Pieces<Result>): Result {
  for (;;) {
    const step = pieces.next();
    if (step.done) return step.value;
  }
}

/** Goes on with a result of `inTurns`, at once if it is there. */
export function whenThere<Result, Next>(
  result: Result | Promise<Result>,
  use: (result: Result) => Next,
): Next | Promise<Next> {
  return result instanceof Promise ? result.then(use) : use(result);
}
