import type { Clock, Jump } from '../../platform/clock.ts';
import { NodeClock } from '../../platform/node/node-clock.ts';

/** The servers' clocks follow the machine's only this closely. */
const toleranceMs = 5;
const roundingsMax = 10_000;

/** How far a test has moved the wall clock of JetStream. Durations and the monotonic clock are not affected. */
export class ClockOffset {
  private ms = 0;
  private lastFaultMs = 0;
  private readonly machine = new NodeClock();
  /** For each time to which deadlines were rounded up, the earliest of their exact times. */
  private readonly roundings = new Map<number, number>();

  get nowMs(): number {
    return this.machine.nowMs() + this.ms;
  }

  /** Goes a little further than `ms` if it would end between a deadline and the time to which that was rounded. */
  jump(ms: number): Jump {
    const endMs = this.nowMs + ms;
    let moreMs = 0;
    for (const [roundedMs, exactMs] of this.roundings) {
      if (exactMs > endMs + toleranceMs) continue;
      moreMs = Math.max(moreMs, Math.ceil(roundedMs + toleranceMs - endMs));
      this.roundings.delete(roundedMs);
    }
    this.ms += ms + moreMs;
    return { ms: ms + moreMs, lastFaultMs: this.lastFaultMs };
  }

  /** The test has cut off clients or leaders. */
  noteFault(): void {
    this.lastFaultMs = this.nowMs;
  }

  reset(): void {
    this.ms = 0;
    this.lastFaultMs = 0;
    this.roundings.clear();
  }

  private noteRounding(exactMs: number, roundedMs: number): void {
    const { roundings } = this;
    if (exactMs >= (roundings.get(roundedMs) ?? roundedMs)) return;
    roundings.set(roundedMs, exactMs);
    if (roundings.size > roundingsMax) roundings.delete(roundings.keys().next().value!);
  }

  addTo(clock: Clock): Clock {
    return {
      nowMs: () => clock.nowMs() + this.ms,
      nowNs: () => clock.nowNs() + BigInt(Math.round(this.ms * 1e6)),
      monotonicMs: () => clock.monotonicMs(),
      onRounded: (exactMs, roundedMs) => this.noteRounding(exactMs, roundedMs),
      get doubtMs() {
        return clock.doubtMs ?? 0;
      },
      get setBackMs() {
        return clock.setBackMs ?? 0;
      },
    };
  }
}
