/**
 * Saves a leader append entries, each of which costs every member a write to a socket and to its disk.
 *
 * - While an entry is not committed, proposals gather for the next one. Peers that are far away are not waited for.
 * - A publisher that awaits each acknowledgement sends its next message just after a commit. Twenty such publishers would split
 *   into two halves that take turns. So the next entry waits for their messages, if these have lately arrived faster than a commit takes.
 * - What nobody waits for, such as acknowledgements without a reply subject, lingers until something else leaves.
 * - The next entry tells of a commit for nothing. So the heartbeat that would tell of it waits a moment, if a proposal
 *   came that soon the last time, as from a publisher who awaits each acknowledgement. On a machine where commits are slow,
 *   publishers are slow too, so "soon" grows with the time that a commit takes. It waits longer if no follower needs the news.
 * - Ops that wait only for receipts (receipt-pace.ts) gather until the last of their kind are received, and never for a sync.
 */
import type { Clock, Timer, Timers } from '../../../platform/clock.ts';
import type { ReceiptsDue } from './receipt-pace.ts';

const waitMs = 2;
const lateNoticeMs = 10;
const lingerMs = 5;
/** With so much nothing is waited for. */
const enoughBytes = 64 << 10;
/** After so many waits in vain only one commit in `probeEvery` is followed by a wait. */
const missesMax = 3;
const probeEvery = 128;

interface PacedGroup {
  /** What has gathered. */
  readonly proposed: { readonly bytes: number };
  /** Sends a heartbeat, if one is due. */
  notify(): void;
  /** Sends what has gathered. */
  flush(): void;
}

export class CommitPace {
  private readonly time: { readonly clock: Clock; readonly timers: Timers };
  private readonly group: PacedGroup;
  private gathering: Timer | undefined;
  /** Of the proposals that have gathered, those that somebody waits for. */
  private awaited = 0;
  /** Of the last commit, if no proposal came since. */
  private commitMs: number | undefined;
  /** A proposal that comes within this time after that commit is taken for the next one of a publisher who waits. */
  private soonMs = 0;
  private expectsProposal = false;
  private isWaiting = false;
  /** Such proposals that have left since all were committed last, and when the last of them did. */
  private sent = 0;
  private sentMs = 0;
  /** So many proposals are waited for; that pays if they are there before `expectedByMs`. */
  private expected = 0;
  private expectedByMs = 0;
  private misses = 0;
  private skipped = 0;

  constructor(time: CommitPace['time'], group: PacedGroup) {
    this.time = time;
    this.group = group;
  }

  /** Somebody waits for the commit of what has gathered. */
  get isAwaited(): boolean {
    return this.awaited > 0;
  }

  onAwaited(): void {
    if (this.awaited++ > 0 || this.commitMs === undefined) return;
    this.expectsProposal = this.time.clock.monotonicMs() - this.commitMs < this.soonMs;
  }

  /** At the end of a turn with proposals or a commit. `isCommitted`: all entries that have asked for a sync are. */
  onTurnEnd(isCommitted: boolean, receipts: ReceiptsDue = 'none'): void {
    const { bytes } = this.group.proposed;
    if (isCommitted && this.sent > 0) this.expect();
    if (bytes === 0 || bytes >= enoughBytes || receipts === 'now') this.group.flush();
    else if (receipts === 'behind') this.gather(waitMs);
    else if (this.awaited === 0) this.gather(lingerMs);
    else if (!isCommitted || this.expectsMore) this.gather(waitMs);
    else this.group.flush();
  }

  private get expectsMore(): boolean {
    return this.awaited < this.expected && this.time.clock.monotonicMs() < this.expectedByMs;
  }

  private expect(): void {
    const nowMs = this.time.clock.monotonicMs();
    const pays = this.misses < missesMax || ++this.skipped % probeEvery === 0;
    this.expected = pays ? this.sent + this.awaited : 0;
    this.expectedByMs = nowMs + (nowMs - this.sentMs);
    this.sent = 0;
    this.stopGathering();
  }

  private gather(ms: number): void {
    this.gathering ??= this.time.timers.after(
      ms,
      () => {
        this.gathering = undefined;
        this.group.flush();
      },
      'pacing',
    );
  }

  private stopGathering(): void {
    this.gathering?.clear();
    this.gathering = undefined;
  }

  /** What has gathered leaves. */
  onSending(): void {
    const nowMs = this.time.clock.monotonicMs();
    if (this.expected > 1) {
      const hasPaid = this.awaited >= this.expected && nowMs <= this.expectedByMs;
      this.misses = hasPaid ? 0 : this.misses + 1;
    }
    this.expected = 0;
    this.sent += this.awaited;
    this.awaited = 0;
    this.sentMs = nowMs;
    this.stopGathering();
    this.commitMs = undefined;
  }

  /** `mayBeLate`: nothing on the followers waits for this commit. */
  onCommit(mayBeLate = false): void {
    this.commitMs = this.time.clock.monotonicMs();
    this.soonMs = Math.min(Math.max(this.commitMs - this.sentMs, waitMs / 2), waitMs);
    if (!this.expectsProposal && !mayBeLate) this.group.notify();
    else if (!this.isWaiting) this.wait(mayBeLate ? lateNoticeMs : waitMs);
  }

  private wait(ms: number): void {
    this.isWaiting = true;
    this.time.timers.after(
      ms,
      () => {
        this.isWaiting = false;
        // What has gathered leaves in a moment, and tells of the commit.
        const isLeaving = this.awaited > 0 && this.group.proposed.bytes > 0;
        if (this.commitMs === undefined || isLeaving) return;
        if (this.time.clock.monotonicMs() - this.commitMs < this.soonMs) this.wait(ms);
        else this.group.notify();
      },
      'pacing',
    );
  }
}
