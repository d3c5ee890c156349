/**
 * Proposes the checks of a group during one term: what has changed, a few times a minute; old messages, in a slow pass;
 * and once more whatever has shown a difference. A group in which nothing happens writes nothing.
 */
import type { Timer, Timers } from '../../../platform/clock.ts';
import { entryTypes } from '../../../raft/entry-list.ts';
import type { RaftGroup } from '../driver/raft-group.ts';
import { type Check, encodeCheck } from './check-entry.ts';
import type { CheckPace } from './check-pace.ts';
import { showsDifference, type Verdict } from './verdict.ts';

/** What is to be compared. All members keep it, so that the next leader goes on where this one was. */
export interface CheckPlan {
  /** The time until the next pass, if the plan has passes. */
  readonly untilPassMs?: number;
  /** A few times a minute: which kinds of checks are due. */
  beginRound(): { readonly recent: boolean; readonly pass: boolean };
  /** `isLast`: no other of this kind follows in this round. Never rejects. */
  next(kind: 'recent' | 'pass'): Promise<{ check: Check; isLast: boolean } | undefined>;
}

export interface CheckLeaderParts {
  readonly group: RaftGroup;
  readonly plan: CheckPlan;
  readonly pace: CheckPace;
  readonly timers: Timers;
  /** See `ReplicaCheck.dispute`. */
  dispute(): Check | undefined;
  /** Members that can answer, this one included. */
  answerers(): number;
}

const roundMs = 15_000;
/** What was only late on one member is over by then. */
const repeatAfterMs = 3000;

export class CheckLeader {
  private readonly parts: CheckLeaderParts;
  private rounds: Timer | undefined;
  private nextPass: Timer | undefined;
  /** From a difference until its repeat is judged. Nothing else is checked meanwhile. */
  private repeat: Timer | undefined;
  private isEnded = false;
  private readonly turns = {
    recent: (): Promise<void> => this.takeTurn('recent'),
    pass: (): Promise<void> => this.takeTurn('pass'),
  };

  constructor(parts: CheckLeaderParts) {
    this.parts = parts;
    this.wake();
  }

  /** The rounds stop while the group sleeps, and nothing is left to compare. */
  wake(): void {
    this.rounds ??= this.parts.timers.every(roundMs, () => this.beginRound());
  }

  private sleep(): void {
    const { plan, timers } = this.parts;
    this.clearTimers();
    if (plan.untilPassMs !== undefined)
      this.nextPass = timers.after(plan.untilPassMs, () => this.wake());
  }

  private clearTimers(): void {
    this.rounds?.clear();
    this.nextPass?.clear();
    this.rounds = undefined;
  }

  private beginRound(): void {
    const { plan, pace } = this.parts;
    if (this.parts.answerers() < 2 || this.repeat !== undefined) return;
    const dispute = this.parts.dispute();
    const { recent, pass } = plan.beginRound();
    if (dispute !== undefined) this.propose({ ...dispute, passNext: undefined, isRepeat: true });
    else if (recent) pace.ask('recent', this.turns.recent);
    if (dispute === undefined && pass) pace.ask('pass', this.turns.pass);
    if (!(dispute ?? (recent || pass)) && this.parts.group.core.isAsleep) this.sleep();
  }

  private async takeTurn(kind: 'recent' | 'pass'): Promise<void> {
    const { plan, pace } = this.parts;
    const next = this.isEnded || this.repeat !== undefined ? undefined : await plan.next(kind);
    if (next === undefined || this.isEnded) return;
    this.propose(next.check);
    if (!next.isLast) pace.ask(kind, this.turns[kind]);
  }

  private propose(check: Check): void {
    this.parts.group.propose(encodeCheck(check), entryTypes.check);
  }

  onVerdict(verdict: Verdict, check: Check): void {
    if (check.isRepeat) this.repeat = undefined;
    else if (showsDifference(verdict)) {
      this.repeat ??= this.parts.timers.after(repeatAfterMs, () =>
        this.propose({ ...check, passNext: undefined, isRepeat: true }),
      );
    }
  }

  end(): void {
    this.isEnded = true;
    this.clearTimers();
    this.repeat?.clear();
  }
}
