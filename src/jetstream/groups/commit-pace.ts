/**
 * Saves a leader append entries, each of which costs every member a write to a socket and to its disk.
 *
 * - While an entry is not committed, proposals gather for the next one. Peers that are far away are not waited for.
 * - The next entry tells of a commit for nothing. So the heartbeat that would tell of it waits a moment, if a proposal
 *   came that soon the last time, as from a publisher who awaits each acknowledgement.
 */
import type { Clock, Timer, Timers } from '../../platform/clock.ts';

const waitMs = 2;

export class CommitPace {
  private readonly time: { readonly clock: Clock; readonly timers: Timers };
  private readonly group: { tell(): void; flush(): void };
  private gathering: Timer | undefined;
  /** Of the last commit, if no proposal came since. */
  private commitMs: number | undefined;
  private expectsProposal = false;
  private isWaiting = false;

  constructor(time: CommitPace['time'], group: CommitPace['group']) {
    this.time = time;
    this.group = group;
  }

  gather(): void {
    this.gathering ??= this.time.timers.after(waitMs, () => {
      this.gathering = undefined;
      this.group.flush();
    });
  }

  /** An entry leaves. */
  onProposal(): void {
    this.gathering?.clear();
    this.gathering = undefined;
    if (this.commitMs === undefined) return;
    this.expectsProposal = this.time.clock.monotonicMs() - this.commitMs < waitMs / 2;
    this.commitMs = undefined;
  }

  onCommit(): void {
    this.commitMs = this.time.clock.monotonicMs();
    if (!this.expectsProposal) this.group.tell();
    else if (!this.isWaiting) this.wait();
  }

  private wait(): void {
    this.isWaiting = true;
    this.time.timers.after(waitMs, () => {
      this.isWaiting = false;
      if (this.commitMs === undefined) return;
      if (this.time.clock.monotonicMs() - this.commitMs < waitMs / 2) this.wait();
      else this.group.tell();
    });
  }
}
