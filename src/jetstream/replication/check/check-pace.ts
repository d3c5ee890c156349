/**
 * Keeps the checks of a server within their share of its processor time. Its leaders propose one check at a time, and
 * rest for all that was checked here meanwhile, also for other servers' leaders.
 */
import type { Timer, Timers } from '../../../platform/clock.ts';

/** Of one core. */
const share = 0.015;
/** However much others ask of this server, its own groups get a turn. */
const restMsMax = 2000;
/**
 * Estimates: one check, and reading and hashing one message and one byte. A check of an otherwise idle group costs far more than
 * its entry, because the next checkpoint opens, writes and syncs the group's files for it alone.
 */
const costMs = { check: 5, message: 0.0015, byte: 6e-6 } as const;

/** Resolves when it is over. Never rejects. */
export type Turn = () => Promise<void>;

export class CheckPace {
  private readonly timers: Timers;
  /** They take turns, so that neither starves the other. */
  private readonly queues = { recent: new Set<Turn>(), pass: new Set<Turn>() };
  private lastKind: keyof CheckPace['queues'] = 'pass';
  private spentMs = 0;
  private isBusy = false;
  private rest: Timer | undefined;
  private isClosed = false;

  constructor(timers: Timers) {
    this.timers = timers;
  }

  /** One that waits already keeps its place. */
  ask(kind: keyof CheckPace['queues'], turn: Turn): void {
    this.queues[kind].add(turn);
    if (!this.isBusy) void this.next();
  }

  spend(checks: number, messages: number, bytes: number): void {
    this.spentMs += checks * costMs.check + messages * costMs.message + bytes * costMs.byte;
  }

  private async next(): Promise<void> {
    const other = this.lastKind === 'pass' ? 'recent' : 'pass';
    if (this.queues[other].size > 0) this.lastKind = other;
    const queue = this.queues[this.lastKind];
    const [turn] = queue;
    this.isBusy = turn !== undefined;
    if (turn === undefined || this.isClosed) return;
    queue.delete(turn);
    await turn();
    const restMs = Math.min(this.spentMs / share, restMsMax);
    this.spentMs = 0;
    if (!this.isClosed) this.rest = this.timers.after(restMs, () => void this.next());
  }

  close(): void {
    this.isClosed = true;
    this.rest?.clear();
  }
}
