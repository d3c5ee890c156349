/**
 * What somebody waits for. An error is an answer; silence is a fault once the disk has had its time. Only the first ones are
 * told: when a server is stuck everything else is late, too.
 */
import type { Ground } from './ground.ts';

const toldMax = 5;

export interface Due {
  readonly what: string;
  readonly sinceMs: number;
  readonly limitMs: number;
  /** Whether the disk's state is no excuse. */
  readonly anyway: boolean;
}

export class Dues {
  readonly problems: string[] = [];
  /** The longest that an answer took, in the time of a disk that works. */
  slowestMs = 0;
  slowest = '';
  private readonly ground: Pick<Ground, 'dueMs'>;
  private readonly patience: number;
  private readonly open = new Set<Due>();

  constructor(ground: Pick<Ground, 'dueMs'>, patience: number) {
    this.ground = ground;
    this.patience = patience;
  }

  /** Something is to come within `limitMs` of a disk that works; with `anyway` of any time. */
  expect(what: string, limitMs: number, anyway = false): Due {
    const due = {
      what,
      sinceMs: this.ground.dueMs(anyway),
      limitMs: limitMs * this.patience,
      anyway,
    };
    this.open.add(due);
    return due;
  }

  came(due: Due): void {
    if (!this.open.delete(due)) return;
    const tookMs = this.ground.dueMs(due.anyway) - due.sinceMs;
    if (tookMs <= this.slowestMs) return;
    this.slowestMs = tookMs;
    this.slowest = due.what;
  }

  /** Nobody waits for it any more. */
  drop(due: Due): void {
    this.open.delete(due);
  }

  get count(): number {
    return this.open.size;
  }

  /** Tells what is late. */
  check(): void {
    for (const due of this.open) {
      const waitedMs = this.ground.dueMs(due.anyway) - due.sinceMs;
      if (waitedMs < due.limitMs) continue;
      this.open.delete(due);
      if (this.problems.length >= toldMax) continue;
      this.problems.push(`no answer after ${Math.round(waitedMs)} ms: ${due.what}`);
    }
  }
}
