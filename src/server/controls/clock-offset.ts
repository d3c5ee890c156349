import type { Clock } from '../../platform/clock.ts';

/** How far a test has moved the wall clock of JetStream. Durations and the monotonic clock are not affected. */
export class ClockOffset {
  ms = 0;

  addTo(clock: Clock): Clock {
    return {
      nowMs: () => clock.nowMs() + this.ms,
      nowNs: () => clock.nowNs() + BigInt(Math.round(this.ms * 1e6)),
      monotonicMs: () => clock.monotonicMs(),
      get doubtMs() {
        return clock.doubtMs ?? 0;
      },
      get setBackMs() {
        return clock.setBackMs ?? 0;
      },
    };
  }
}
