/** Hot: the times of a stream's messages: the clock is read once per turn, and times ascend strictly, whatever it does. */
import { nanosToBigInt, setNanosFromBigInt } from '../../base/nanos.ts';
import type { Clock, Scheduler } from '../../platform/clock.ts';

/** Which sequence and time a message gets; zeros: the next, now. */
export interface Place {
  readonly sequence: number;
  readonly timeHi: number;
  readonly timeLo: number;
}

/** A literal would share its shape with others that have larger numbers. V8 then compiles those who read it again and again. */
export const nextPlace: Place = new (class {
  readonly sequence = 0;
  readonly timeHi = 0;
  readonly timeLo = 0;
})();

export class IngestClock {
  private readonly clock: Clock;
  private readonly scheduler: Scheduler;
  private readonly now = { hi: 0, lo: 0 };
  /** Milliseconds since 1970 of this turn, after `read`. */
  nowMs = 0;
  /** Counts the turns in which the clock was read. */
  turn = 0;
  private isRead = false;
  /** Of the last message. */
  private lastHi = 0;
  private lastLo = 0;
  private readonly onTurnEnd = (): void => {
    this.isRead = false;
  };

  constructor(clock: Clock, scheduler: Scheduler) {
    this.clock = clock;
    this.scheduler = scheduler;
  }

  /** The last message that is there already. */
  startAfter(hi: number, lo: number): void {
    this.lastHi = hi;
    this.lastLo = lo;
  }

  read(): void {
    if (this.isRead) return;
    this.isRead = true;
    this.turn++;
    const ns = this.clock.nowNs();
    setNanosFromBigInt(this.now, ns);
    this.nowMs = Number(ns / 1000n) / 1000;
    this.scheduler.endOfTurn(this.onTurnEnd);
  }

  nowNs(): bigint {
    this.read();
    return nanosToBigInt(this.now.hi, this.now.lo);
  }

  /** Sets the time of the next message: the given one, or the clock's, but above that of the last one. After `read`. */
  stamp(place: Place, into: { timeHi: number; timeLo: number }): void {
    let hi = place.timeHi;
    let lo = place.timeLo;
    if (hi === 0 && lo === 0) {
      hi = this.now.hi;
      lo = this.now.lo;
      if (hi < this.lastHi || (hi === this.lastHi && lo <= this.lastLo)) {
        hi = this.lastHi;
        lo = (this.lastLo + 1) >>> 0;
        if (lo === 0) hi++;
      }
    }
    this.lastHi = hi;
    this.lastLo = lo;
    into.timeHi = hi;
    into.timeLo = lo;
  }
}
