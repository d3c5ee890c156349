/**
 * A signature takes some tenths of a millisecond, and one turn of the event loop may find a thousand logins or handshakes that need
 * one. The first few of a turn start at once. The others wait by source address, and run as long work between other clients' input.
 */
import type { Scheduler } from '../platform/clock.ts';
import { workTurns } from '../platform/work-turns.ts';
import { LoginQueue, type WaitingLogin } from './login-queue.ts';

/** How many start in one turn without waiting, and how many wait for a turn of long work. */
export const loginsPerTurn = 4;
const owner = Symbol('logins');

interface Waiting extends WaitingLogin {
  admit(): void;
}

export class LoginTurns {
  private readonly scheduler: Scheduler;
  private readonly queue = new LoginQueue<Waiting>();
  private started = 0;
  private pieces = 0;

  constructor(scheduler: Scheduler) {
    this.scheduler = scheduler;
  }

  /** True: the work may be done now. Otherwise the caller has to `wait`. */
  startsNow(): boolean {
    if (this.started >= loginsPerTurn || this.queue.size > 0) return false;
    if (this.started++ === 0) this.scheduler.yieldThen(() => this.onTurn());
    return true;
  }

  /** False: too many wait, or the client has left. */
  wait(address: string, isGone: () => boolean): Promise<boolean> {
    return new Promise((resolve) => {
      const login = { isGone, drop: () => resolve(false), admit: () => resolve(true) };
      if (this.queue.add(address, login)) this.schedule();
      else resolve(false);
    });
  }

  private onTurn(): void {
    this.started = 0;
  }

  private schedule(): void {
    while (this.pieces < Math.min(loginsPerTurn, this.queue.size)) {
      this.pieces++;
      void workTurns(this.scheduler)
        .nextOf(owner)
        .then(() => this.admitNext());
    }
  }

  private admitNext(): void {
    this.pieces--;
    this.queue.next()?.admit();
    this.schedule();
  }
}

const turnsOf = new WeakMap<Scheduler, LoginTurns>();

/** All listeners of an event loop share these. */
export function loginTurns(scheduler: Scheduler): LoginTurns {
  let turns = turnsOf.get(scheduler);
  if (turns === undefined) turnsOf.set(scheduler, (turns = new LoginTurns(scheduler)));
  return turns;
}
