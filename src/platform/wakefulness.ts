/**
 * Looks again before the loop goes to sleep. A sleeping thread is woken in 20 to 50 µs on an idle
 * machine, more in a virtual one; with one requester that is most of a round trip, and Go's scheduler
 * spins for the same reason. After a turn that wrote something the loop polls for `windowMs` more, as
 * long as that pays: most windows must have seen work come in time, else only one in `probeEvery` is
 * tried. A server whose clients are quiet, or slow to answer, does not spin.
 *
 * Bought with it: one requester from 0.85 to 1.4 times nats-server, 128 to 83 µs at the median.
 */
const windowMs = 0.1;
/** Wins and losses remembered; above zero spinning pays. */
const scoreMax = 8;
const lossWeight = 2;
const probeEvery = 64;

export class Wakefulness {
  private readonly nowMs: () => number;
  private readonly nextTurn: (callback: () => void) => void;
  private readonly look: () => void;
  private readonly reads: () => number;
  private running = false;
  private readsSeen = 0;
  private untilMs = 0;
  private score = 0;
  private skipped = 0;

  /** `nextTurn` runs its callback in the next turn without letting the loop sleep. `reads` counts what has arrived. */
  constructor(nowMs: () => number, nextTurn: (callback: () => void) => void, reads: () => number) {
    this.reads = reads;
    this.nowMs = nowMs;
    this.nextTurn = nextTurn;
    this.look = () => {
      if (this.nowMs() < this.untilMs) {
        this.nextTurn(this.look);
        return;
      }
      this.running = false;
      this.score = Math.max(this.score - lossWeight, -1);
    };
  }

  /** There was work, and more may come at once. */
  stayAwake(): void {
    const before = this.readsSeen;
    this.readsSeen = this.reads();
    if (this.running) {
      // Else the loop was busy with its own work, or somebody else had the core meanwhile, and needs it.
      const cameInTime = this.readsSeen > before && this.nowMs() < this.untilMs + windowMs;
      if (cameInTime) this.score = Math.min(this.score + 1, scoreMax);
      this.untilMs = this.nowMs() + windowMs;
      return;
    }
    if (this.score < 0 && ++this.skipped < probeEvery) return;
    this.skipped = 0;
    this.running = true;
    this.untilMs = this.nowMs() + windowMs;
    this.nextTurn(this.look);
  }
}
