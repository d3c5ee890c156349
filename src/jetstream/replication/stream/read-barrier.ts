/**
 * Hot: lets a read pass when the store of this leader has every write that was acknowledged before the read came. That is so when
 * a majority has answered a round that began after it (raft/read-rounds.ts), and all is applied that was committed then.
 * This is Raft's ReadIndex.
 * Budget: one heartbeat for all reads of a round, one small object per read. Guarded by the bench row `js-r3-kv-get-strong`.
 *
 * One round is in flight at a time, and reads that come meanwhile share the next. A round that gets no answer is overtaken by a
 * later one. Time only ever makes a read fail.
 */
import type { Timer } from '../../../platform/clock.ts';
import type { JetStreamHost } from '../../context/jetstream-host.ts';
import type { RaftGroup } from '../driver/raft-group.ts';

type GroupView = Pick<RaftGroup, 'core' | 'applied' | 'act' | 'changes'>;
type Read = (isCurrent: boolean) => void;

interface Round {
  readonly number: number;
  readonly commitIndex: number;
  readonly beganMs: number;
  readonly reads: readonly Read[];
}

export const readsWaitingMax = 10_000;
const majorityWithinMs = 2000;
const repeatMs = 250;

export class ReadBarrier {
  private readonly host: Pick<JetStreamHost, 'clock' | 'timers' | 'scheduler'>;
  private readonly group: GroupView;
  /** For the next round. */
  private gathered: Read[] = [];
  private readonly rounds: Round[] = [];
  private waiting = 0;
  private isAsked = false;
  private timer: Timer | undefined;
  private isClosed = false;

  /** For one term, from the moment in which the group leads. */
  constructor(host: ReadBarrier['host'], group: GroupView) {
    this.host = host;
    this.group = group;
  }

  /** `read` runs at the end of this turn or later; at once if too many wait. */
  pass(read: Read): void {
    if (this.waiting >= readsWaitingMax) {
      read(false);
      return;
    }
    this.waiting++;
    this.gathered.push(read);
    this.timer ??= this.host.timers.every(repeatMs, this.onTimer);
    if (this.rounds.length === 0) this.advanceSoon();
  }

  /** The group has taken a step. */
  onStep(): void {
    if (this.rounds.length > 0 && this.isPassed(this.rounds[0]!)) this.advanceSoon();
  }

  private isPassed({ number, commitIndex }: Round): boolean {
    const { core, applied } = this.group;
    return applied >= commitIndex && core.isRoundConfirmed(number);
  }

  private advanceSoon(): void {
    if (this.isAsked) return;
    this.isAsked = true;
    this.host.scheduler.endOfTurn(this.advance);
  }

  private readonly advance = (): void => {
    const { rounds } = this;
    this.isAsked = false;
    while (rounds.length > 0 && this.isPassed(rounds[0]!)) this.end(rounds.shift()!.reads, true);
    if (rounds.length === 0 && this.gathered.length > 0) this.beginRound();
  };

  private beginRound(): void {
    const { group, gathered: reads } = this;
    const { commitIndex } = group.core;
    this.gathered = [];
    const number = group.act((core, nowMs) => core.beginRound(nowMs)) ?? 0;
    if (number === 0 || this.isClosed) this.end(reads, false);
    else this.rounds.push({ number, commitIndex, beganMs: this.host.clock.monotonicMs(), reads });
    this.onStep();
  }

  private readonly onTimer = (): void => {
    const { rounds } = this;
    const nowMs = this.host.clock.monotonicMs();
    this.advance();
    while (rounds.length > 0 && nowMs - rounds[0]!.beganMs >= majorityWithinMs)
      this.end(rounds.shift()!.reads, false);
    if (this.waiting === 0) this.stopTimer();
    else if (nowMs - (rounds.at(-1)?.beganMs ?? 0) >= repeatMs / 2) this.beginRound();
  };

  private end(reads: readonly Read[], isCurrent: boolean): void {
    this.waiting -= reads.length;
    for (const read of reads) read(isCurrent);
    // A handover waits for the reads, and the group may take no further step.
    this.group.changes.notify();
  }

  private stopTimer(): void {
    this.timer?.clear();
    this.timer = undefined;
  }

  /** The term is over. */
  close(): void {
    this.isClosed = true;
    this.stopTimer();
    for (const { reads } of this.rounds.splice(0)) this.end(reads, false);
    this.end(this.gathered.splice(0), false);
  }
}
