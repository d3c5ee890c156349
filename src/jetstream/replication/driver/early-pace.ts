/**
 * Decides which kind of confirmation a leader asks its members for. Early confirmations alone are enough only while all
 * members keep up. So when a majority has an entry, the others get a few milliseconds. If that is not enough, the leader asks
 * for a sync as well, and commits by whichever comes first. It goes back when an entry passes the same test, which delays
 * nothing meanwhile. If a member stays behind, early confirmations are useless, and the group works exactly as it does by
 * default.
 */
import type { Timer } from '../../../platform/clock.ts';
import type { EarlyRequest } from '../../../raft/effects.ts';
import type { EarlyMemberParts } from './early-member.ts';

const patienceMs = 3;
const awayMs = 250;

type PaceParts = Omit<EarlyMemberParts, 'writes' | 'isAllowed' | 'send'>;

export class EarlyPace {
  request: EarlyRequest | undefined = 'beside a sync';
  private readonly parts: PaceParts;
  private readonly isAble: () => boolean;
  /** The last index that was tested. */
  private index = 0;
  /** An index that some member has lacked since that time. */
  private late = { index: 0, sinceMs: 0 };
  private timer: Timer | undefined;

  constructor(parts: PaceParts, isAble: () => boolean) {
    this.parts = parts;
    this.isAble = isAble;
  }

  private get needsNoSync(): boolean {
    return this.request === 'instead of a sync';
  }

  onStep(): void {
    const { core, timers, scheduler } = this.parts;
    if (core.role !== 'leader') {
      if (this.index > 0) this.reset();
      return;
    }
    if (this.timer !== undefined || !(this.needsNoSync || this.isAble())) return;
    const index = core.writtenBy(core.quorum);
    if (index <= this.index) return;
    this.index = index;
    if (this.everybodyHas >= index) {
      this.onInTime();
      return;
    }
    // Timers come before the sockets, which may have the missing confirmation.
    const timer = timers.after(
      patienceMs,
      () => scheduler.endOfTurn(() => this.timer === timer && this.decide()),
      'pacing',
    );
    this.timer = timer;
  }

  /** The highest committed index that all members have written. */
  private get everybodyHas(): number {
    const { core } = this.parts;
    return Math.min(core.commitIndex, core.writtenBy(core.members.peers.length));
  }

  private decide(): void {
    this.timer = undefined;
    if (this.everybodyHas >= this.index) this.onInTime();
    else this.onLate();
    this.onStep();
  }

  private onInTime(): void {
    this.request = this.isAble() ? 'instead of a sync' : 'beside a sync';
  }

  private onLate(): void {
    const { parts, needsNoSync } = this;
    const nowMs = parts.clock.monotonicMs();
    if (this.everybodyHas >= this.late.index) this.late = { index: this.index, sinceMs: nowMs };
    this.request = nowMs - this.late.sinceMs < awayMs ? 'beside a sync' : undefined;
    if (!needsNoSync) return;
    parts.shared.fallbacks++;
    parts.whenStored([]);
    // It makes each member sync and confirm its whole log.
    parts.act((core, nowMs) => core.heartbeat(nowMs));
  }

  reset(): void {
    this.timer?.clear();
    this.timer = undefined;
    this.request = 'beside a sync';
    this.index = 0;
    this.late = { index: 0, sinceMs: 0 };
  }
}
