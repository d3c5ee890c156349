/**
 * When a leader tells its followers of a commit. The next append entry says it for nothing; a heartbeat of its own is
 * four more messages. So it waits a moment for a proposal if one came that soon the last time, as from a publisher who
 * awaits each acknowledgement.
 */
import type { Clock, Timers } from '../../platform/clock.ts';

const waitMs = 2;

export class CommitPace {
  private readonly time: { readonly clock: Clock; readonly timers: Timers };
  private readonly tell: () => void;
  /** Of the last commit, if no proposal came since. */
  private commitMs: number | undefined;
  private expectsProposal = false;
  private isWaiting = false;

  constructor(time: CommitPace['time'], tell: () => void) {
    this.time = time;
    this.tell = tell;
  }

  onProposal(): void {
    if (this.commitMs === undefined) return;
    this.expectsProposal = this.time.clock.monotonicMs() - this.commitMs < waitMs / 2;
    this.commitMs = undefined;
  }

  onCommit(): void {
    this.commitMs = this.time.clock.monotonicMs();
    if (!this.expectsProposal) this.tell();
    else if (!this.isWaiting) this.wait();
  }

  private wait(): void {
    this.isWaiting = true;
    this.time.timers.after(waitMs, () => {
      this.isWaiting = false;
      if (this.commitMs === undefined) return;
      if (this.time.clock.monotonicMs() - this.commitMs < waitMs / 2) this.wait();
      else this.tell();
    });
  }
}
