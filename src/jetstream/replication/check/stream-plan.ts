/** Which messages of a stream are compared next. */
import type { Clock } from '../../../platform/clock.ts';
import type { StreamStore } from '../../../store/stream-store.ts';
import type { Check } from './check-entry.ts';
import type { CheckPlan } from './check-leader.ts';
import type { CheckPace } from './check-pace.ts';
import { readRange } from './message-digest.ts';

export interface StreamPlanParts {
  readonly clock: Clock;
  readonly pace: CheckPace;
  store(): StreamStore;
  /** The index that the group has applied. */
  applied(): number;
}

/** Of the newest sequences: a round that finds more leaves the older ones to the pass. */
const recentMax = 50_000;
/** So many of them are compared again for a member that asks. */
const recentOfWanted = 2048;
export const passEveryMs = 24 * 3_600_000;

export class StreamPlan implements CheckPlan {
  private readonly parts: StreamPlanParts;
  /** Up to here the log has nothing that was not compared. */
  private checkedIndex = 0;
  /** Where each kind goes on; for the pass 0 while none is under way. */
  private readonly from = { recent: 1, pass: 0 };
  private recentLast = 0;
  private passDueMs = 0;

  constructor(parts: StreamPlanParts) {
    this.parts = parts;
  }

  /** On every member. A leader has come further by then. */
  onCheck({ first, last, passNext, isRepeat }: Check, index: number, leads: boolean): void {
    const { from } = this;
    const isRecent = passNext === undefined && !isRepeat;
    if (isRecent || index === this.checkedIndex + 1) this.checkedIndex = index;
    if (leads || isRepeat) return;
    if (passNext === undefined) from.recent = last + 1;
    else from.pass = passNext;
    if (passNext !== undefined && first === 1) this.notePassBegun();
  }

  onWanted(): void {
    const { lastSequence } = this.parts.store().state();
    this.from.recent = Math.max(1, Math.min(this.from.recent, lastSequence - recentOfWanted + 1));
    this.checkedIndex = 0;
    this.passDueMs = 0;
  }

  beginRound(): { recent: boolean; pass: boolean } {
    const { from, parts } = this;
    this.recentLast = parts.store().state().lastSequence;
    if (from.recent <= this.recentLast - recentMax) {
      from.recent = this.recentLast - recentMax + 1;
      this.passDueMs = 0;
    }
    if (from.pass === 0 && this.passDueMs <= parts.clock.monotonicMs()) {
      this.notePassBegun();
      // Where this round compares everything, that is the pass.
      from.pass = from.recent > 1 ? 1 : 0;
    }
    const hasChanged = parts.applied() > this.checkedIndex || from.recent <= this.recentLast;
    return { recent: hasChanged, pass: from.pass > 0 };
  }

  get untilPassMs(): number {
    return Math.max(0, this.passDueMs - this.parts.clock.monotonicMs());
  }

  private notePassBegun(): void {
    this.passDueMs = this.parts.clock.monotonicMs() + passEveryMs;
  }

  async next(kind: 'recent' | 'pass'): Promise<{ check: Check; isLast: boolean } | undefined> {
    const { from, parts, recentLast } = this;
    const first = from[kind];
    // Also loads the messages, so that the leader's log need not wait for the disk.
    const reading = first > 0 ? await readRange(parts.store(), first, recentLast) : undefined;
    if (reading === undefined) return undefined;
    const { last, messages, bytes } = reading;
    const isLast = last >= recentLast;
    parts.pace.spend(0, messages / 2, bytes / 2);
    if (from[kind] === first) from[kind] = kind === 'pass' && isLast ? 0 : last + 1;
    const passNext = kind === 'pass' ? from.pass : undefined;
    return { check: { first, last, passNext, isRepeat: false }, isLast };
  }
}
