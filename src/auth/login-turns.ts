/**
 * A signature takes some tenths of a millisecond, and one turn of the event loop may find a thousand logins or handshakes that need
 * one. The first few of a turn start at once. The others wait by source address, and run as long work between other clients' input.
 *
 * Handshakes and logins have a queue each. Otherwise a client whose handshake is done would wait behind all those that have not begun
 * theirs, and give up with the work for it wasted.
 *
 * Accepting comes before handshakes. A turn accepts one connection, so with a handshake in each turn a fleet would wait in the
 * kernel's queue. That serves the oldest first, and the server would work only for clients that have given up. A login costs
 * little more than to accept a connection, and gains nothing by waiting.
 */
import { perOwner } from '../base/per-owner.ts';
import type { Scheduler } from '../platform/clock.ts';
import { workTurns } from '../platform/work-turns.ts';
import { LoginQueue, type WaitingLogin } from './login-queue.ts';

/** How many start in one turn without waiting. */
export const loginsPerTurn = 4;
/** After so many turns in a row that accepted a connection, only one turn in so many starts a handshake. */
export const acceptsPerHandshake = 16;

interface Waiting extends WaitingLogin {
  admit(): void;
}

export class LoginTurns {
  private readonly scheduler: Scheduler;
  private readonly acceptsPerStart: number;
  private readonly queue = new LoginQueue<Waiting>();
  private started = 0;
  /** Pieces of long work that were asked for. */
  private asked = 0;
  private readonly owner = Symbol('logins');

  constructor(scheduler: Scheduler, acceptsPerStart = Number.POSITIVE_INFINITY) {
    this.acceptsPerStart = acceptsPerStart;
    this.scheduler = scheduler;
  }

  /** True: the work may be done now. Otherwise the caller has to `wait`. */
  startsNow(): boolean {
    if (this.started >= loginsPerTurn || this.queue.size > 0 || this.isAccepting) return false;
    if (this.started++ === 0) this.scheduler.yieldThen(() => this.onTurn());
    return true;
  }

  /** False: too many wait, or the client has left. */
  wait(address: string, isGone: () => boolean): Promise<boolean> {
    return new Promise((resolve) => {
      const login = { isGone, drop: () => resolve(false), admit: () => resolve(true) };
      if (this.queue.add(address, login)) this.askForPieces();
      else resolve(false);
    });
  }

  private onTurn(): void {
    this.started = 0;
  }

  private get acceptStreak(): number {
    return this.scheduler.acceptStreak?.() ?? 0;
  }

  private get isAccepting(): boolean {
    return this.acceptStreak >= this.acceptsPerStart;
  }

  /** One for each login: the budget of long work says how many run in a turn, and the queue whose they are. */
  private askForPieces(): void {
    const wanted = Math.min(this.queue.size, this.isAccepting ? 1 : Number.POSITIVE_INFINITY);
    for (; this.asked < wanted; this.asked++) {
      void workTurns(this.scheduler)
        .nextOf(this.owner)
        .then(() => this.onPiece());
    }
  }

  private onPiece(): void {
    this.asked--;
    if (!this.isAccepting || this.acceptStreak % this.acceptsPerStart === 0)
      this.queue.next()?.admit();
    this.askForPieces();
  }
}

/** All listeners of an event loop share these. */
export const loginTurns = perScheduler();
export const handshakeTurns = perScheduler(acceptsPerHandshake);

function perScheduler(acceptsPerStart?: number): (scheduler: Scheduler) => LoginTurns {
  return perOwner((scheduler) => new LoginTurns(scheduler, acceptsPerStart));
}
