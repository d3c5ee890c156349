/**
 * A signature takes some tenths of a millisecond, and one turn of the event loop may find a thousand logins or handshakes that need
 * one. The first few of a turn start at once. The others wait by source address, and run as long work between other clients' input.
 *
 * Handshakes and logins have a queue each. Otherwise a client whose handshake is done would wait behind all those that have not begun
 * theirs, and give up with the work for it wasted.
 */
import type { Scheduler } from '../platform/clock.ts';
import { workTurns } from '../platform/work-turns.ts';
import { LoginQueue, type WaitingLogin } from './login-queue.ts';

/** How many start in one turn without waiting. */
export const loginsPerTurn = 4;

interface Waiting extends WaitingLogin {
  admit(): void;
}

export class LoginTurns {
  private readonly scheduler: Scheduler;
  private readonly queue = new LoginQueue<Waiting>();
  private started = 0;
  private readonly owner = Symbol('logins');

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
      if (this.queue.add(address, login)) void this.admitOne();
      else resolve(false);
    });
  }

  private onTurn(): void {
    this.started = 0;
  }

  /** Each login brings one piece of work. The queue decides whose it is. */
  private async admitOne(): Promise<void> {
    await workTurns(this.scheduler).nextOf(this.owner);
    this.queue.next()?.admit();
  }
}

/** All listeners of an event loop share these. */
export const loginTurns = perScheduler();
export const handshakeTurns = perScheduler();

function perScheduler(): (scheduler: Scheduler) => LoginTurns {
  const turnsOf = new WeakMap<Scheduler, LoginTurns>();
  return (scheduler) => {
    let turns = turnsOf.get(scheduler);
    if (turns === undefined) turnsOf.set(scheduler, (turns = new LoginTurns(scheduler)));
    return turns;
  };
}
