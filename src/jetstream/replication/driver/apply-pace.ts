/**
 * Decides when a member applies what is committed. A busy follower learns of a commit with the next entry, whose confirmation a
 * publisher is waiting for. If nothing on this server needs the result yet, the follower confirms first, and applies several
 * small entries in a row, which takes less processor time than one in each turn.
 *
 * A commit that comes with a heartbeat is applied at once, so a group that goes idle holds nothing back.
 */
import type { Scheduler, Timer, Timers } from '../../../platform/clock.ts';
import type { AppendEntry } from '../../../raft/append-entry.ts';
import type { ApplyQueue } from './apply-queue.ts';

const delayMsMax = 10;
/** This many ops are applied as soon as the confirmation has left. More would hold up the next one. */
const enoughOps = 16;
/** This much is applied at once, so that a follower does not read entries faster than it applies them. */
const bytesMax = 32 << 10;

export class ApplyPace {
  private readonly time: { readonly timers: Timers; readonly scheduler: Scheduler };
  private readonly queue: Pick<ApplyQueue, 'applyThrough'>;
  /** The commit index that is held back, or 0, and what has arrived meanwhile. */
  private through = 0;
  private ops = 0;
  private bytes = 0;
  private timer: Timer | undefined;
  private isScheduled = false;

  constructor(time: ApplyPace['time'], queue: ApplyPace['queue']) {
    this.time = time;
    this.queue = queue;
  }

  now(index: number): void {
    this.cancel();
    this.queue.applyThrough(index);
  }

  /** The commit of `index` came with this entry. */
  soon(index: number, { entries }: AppendEntry): void {
    this.through = index;
    this.ops += entries.length;
    this.bytes += entries.end - entries.start;
    if (this.bytes >= bytesMax) this.flush();
    else if (this.ops >= enoughOps) this.flushInNextTurn();
    else this.timer ??= this.time.timers.after(delayMsMax, this.flush, 'pacing');
  }

  /** The confirmation is written at the end of this turn. */
  private flushInNextTurn(): void {
    if (this.isScheduled) return;
    this.isScheduled = true;
    const { scheduler } = this.time;
    scheduler.endOfTurn(() =>
      scheduler.yieldThen(() => {
        this.isScheduled = false;
        this.flush();
      }),
    );
  }

  readonly flush = (): void => {
    if (this.through > 0) this.now(this.through);
  };

  /** What is held back stays in the log. */
  cancel(): void {
    this.timer?.clear();
    this.timer = undefined;
    this.through = 0;
    this.ops = 0;
    this.bytes = 0;
  }
}
