/**
 * The clock of JetStream on a server in a cluster. It shows the machine's wall clock for as long as that agrees with the
 * cluster's time. Otherwise it counts on from the cluster's time with the monotonic clock, which nobody can set. So a jump
 * of the wall clock has no effect until the other servers have confirmed it (meta/clock/clock-watch.ts).
 *
 * Times are kept as offsets: a time minus this server's monotonic clock. An offset stays the same while time passes.
 */
import type { Clock } from '../../platform/clock.ts';

/** Clocks that differ by no more than this count as the same. */
export const clockToleranceMs = 5000;

export interface ClockSetting {
  /** The time that this server believes in. */
  readonly offsetMs: number;
  /** The wall clock is used instead, while it stays within the tolerance of that time. */
  readonly followsWall: boolean;
  /** Added to that time while another server may be right with a later one. */
  readonly leadMs: number;
  /** See `Clock.doubtMs`. */
  readonly doubtMs: number;
}

export class ClusterClock implements Clock {
  /** Called once for each jump, by whoever reads the clock next. It must not do more than start a timer. */
  onJump: (() => void) | undefined;
  setBackMs = 0;
  private readonly machine: Clock;
  /** Undefined: the wall clock is used whatever it does. */
  private setting: ClockSetting | undefined;
  private seenWallOffsetMs: number;

  constructor(machine: Clock) {
    this.machine = machine;
    this.seenWallOffsetMs = this.wallOffsetMs;
    this.setting = {
      offsetMs: this.seenWallOffsetMs,
      followsWall: true,
      leadMs: 0,
      doubtMs: Number.POSITIVE_INFINITY,
    };
  }

  get doubtMs(): number {
    return this.setting?.doubtMs ?? 0;
  }

  get wallOffsetMs(): number {
    return this.machine.nowMs() - this.machine.monotonicMs();
  }

  /** The time that this server believes in, without the lead. */
  get ownOffsetMs(): number {
    const { wallOffsetMs } = this;
    return wallOffsetMs + this.correctionMs(wallOffsetMs) - (this.setting?.leadMs ?? 0);
  }

  nowMs(): number {
    const wallMs = this.machine.nowMs();
    return wallMs + this.correctionMs(wallMs - this.machine.monotonicMs());
  }

  nowNs(): bigint {
    const wallNs = this.machine.nowNs();
    const correctionMs = this.correctionMs(Number(wallNs) / 1e6 - this.machine.monotonicMs());
    return correctionMs === 0 ? wallNs : wallNs + BigInt(Math.round(correctionMs * 1e6));
  }

  monotonicMs(): number {
    return this.machine.monotonicMs();
  }

  /** Returns whether timers that were started by this clock are out of date now. */
  set(setting: ClockSetting | undefined): boolean {
    const { wallOffsetMs, doubtMs } = this;
    const beforeMs = this.correctionMs(wallOffsetMs);
    this.setting = setting;
    const stepMs = this.correctionMs(wallOffsetMs) - beforeMs;
    if (stepMs < -clockToleranceMs) this.setBackMs -= stepMs;
    return Math.abs(stepMs) > 1000 || Math.abs(this.doubtMs - doubtMs) > 1000;
  }

  /** What has to be added to a reading of the wall clock. */
  private correctionMs(wallOffsetMs: number): number {
    const { setting } = this;
    if (setting === undefined) return 0;
    if (Math.abs(wallOffsetMs - this.seenWallOffsetMs) > clockToleranceMs) {
      this.seenWallOffsetMs = wallOffsetMs;
      this.onJump?.();
    }
    const errorMs = setting.offsetMs - wallOffsetMs;
    const isWallUsed = setting.followsWall && Math.abs(errorMs) <= clockToleranceMs;
    return isWallUsed ? setting.leadMs : errorMs + setting.leadMs;
  }
}
