/**
 * Logins that wait for something scarce: the bcrypt thread or an authorization service. Source addresses take turns, so one
 * host with thousands of logins does not keep the others out.
 */
import { FairQueue } from '../base/fair-queue.ts';

/** Beyond this many waiting logins, only addresses that have none waiting get a place. */
export const waitingLoginsMax = 8192;
const placesForNewAddresses = 1024;
/** A full queue is searched for clients that have left once in so many logins, because the search takes long. */
const loginsPerSweep = 256;

export interface WaitingLogin {
  /** Nobody waits for the result any more. */
  isGone(): boolean;
  /** It has left the queue without getting its turn. */
  drop(): void;
}

export class LoginQueue<Login extends WaitingLogin> {
  private readonly queue = new FairQueue<string, Login>();
  private untilSweep = 0;

  get size(): number {
    return this.queue.size;
  }

  /** False: the queue is full. */
  add(address: string, login: Login): boolean {
    const { queue } = this;
    const max = waitingLoginsMax + (queue.has(address) ? 0 : placesForNewAddresses);
    if (queue.size >= max && this.untilSweep-- <= 0) {
      this.untilSweep = loginsPerSweep;
      for (const gone of queue.retain((one) => !one.isGone())) gone.drop();
    }
    if (queue.size >= max) return false;
    queue.push(address, login);
    return true;
  }

  /** The next one that is still waited for. */
  next(): Login | undefined {
    for (let login = this.queue.shift(); login !== undefined; login = this.queue.shift()) {
      if (!login.isGone()) return login;
      login.drop();
    }
    return undefined;
  }

  dropAll(): void {
    for (const login of this.queue.retain(() => false)) login.drop();
  }
}
