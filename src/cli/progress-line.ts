/** Shows how far a long command is: on a terminal in one line that changes, and elsewhere in a new line now and then. */
import type { Clock } from '../platform/clock.ts';

export interface Screen {
  readonly isTTY?: boolean;
  readonly columns?: number;
}

const everyMs = { terminal: 200, log: 15_000 };
const erase = '\r\x1b[K';

export class ProgressLine {
  private readonly clock: Pick<Clock, 'monotonicMs'>;
  private readonly screen: Screen;
  private readonly write: (text: string) => void;
  private shownMs: number;
  private isOnScreen = false;

  constructor(clock: Pick<Clock, 'monotonicMs'>, screen: Screen, write: (text: string) => void) {
    this.clock = clock;
    this.screen = screen;
    this.write = write;
    this.shownMs = screen.isTTY ? Number.NEGATIVE_INFINITY : clock.monotonicMs();
  }

  show(text: string): void {
    const { isTTY = false, columns } = this.screen;
    const nowMs = this.clock.monotonicMs();
    if (nowMs - this.shownMs < (isTTY ? everyMs.terminal : everyMs.log)) return;
    this.shownMs = nowMs;
    this.isOnScreen = isTTY;
    // A line that wraps could not be erased.
    this.write(isTTY ? erase + text.slice(0, (columns || 80) - 1) : `${text}\n`);
  }

  /** Call it before anything else is printed. */
  clear(): void {
    if (this.isOnScreen) this.write(erase);
    this.isOnScreen = false;
  }
}
