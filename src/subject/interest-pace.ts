/**
 * Every leaf node of an account hears of each subscription that comes or goes. So beside hundreds of them, one read from a connection
 * can be seconds of work. This tells the connection when to let others have their turn.
 */
import type { Sublist } from './sublist.ts';

/** Telling other servers so many lines takes about 10 ms. */
export const linesPerTurn = 4000;
/** With fewer, no single read takes long. */
const watchersMin = 8;

export class InterestPace {
  private lines = 0;
  private isOver = false;

  /** Call it after each change. Returns true if the connection should pause now. */
  isDue({ watcherCount }: Pick<Sublist, 'watcherCount'>): boolean {
    if (watcherCount < watchersMin || this.isOver) return false;
    this.lines += watcherCount;
    if (this.lines < linesPerTurn) return false;
    this.lines = 0;
    return true;
  }

  /** The other side has gone. What has arrived must be processed without another pause, or the close would discard it. */
  end(): void {
    this.isOver = true;
  }
}
