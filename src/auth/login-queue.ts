/**
 * Logins that wait for something scarce: the bcrypt thread or an authorization service. Source addresses take turns, so one
 * host with thousands of logins does not keep the others out.
 *
 * Clients wait for a few seconds only. In a queue that is longer than that, the oldest login is always about to leave, and serving it
 * lets nobody in. So when many have left before their turn, the newest logins are moved to the front.
 */
import { FairQueue } from '../base/fair-queue.ts';

/** Beyond this many waiting logins, only addresses that have none waiting get a place. */
export const waitingLoginsMax = 8192;
const placesForNewAddresses = 1024;
/** A full queue is searched for clients that have left once in so many logins, because the search takes long. */
const loginsPerSweep = 256;
/** After so many clients have left before their turn, the newest logins go first. */
export const leaversPerReorder = 32;

export interface WaitingLogin {
  /** Nobody waits for the result any more. */
  isGone(): boolean;
  /** It has left the queue without getting its turn. */
  drop(): void;
}

interface Place<Login> {
  readonly address: string;
  readonly login: Login;
  readonly arrival: number;
}

export class LoginQueue<Login extends WaitingLogin> {
  private readonly queue = new FairQueue<string, Place<Login>>();
  private arrivals = 0;
  private leavers = 0;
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
      for (const gone of queue.retain((one) => !one.login.isGone())) gone.login.drop();
    }
    if (queue.size >= max) return false;
    queue.push(address, { address, login, arrival: this.arrivals++ });
    return true;
  }

  /** The next one that is still waited for. */
  next(): Login | undefined {
    for (let place = this.queue.shift(); place !== undefined; place = this.queue.shift()) {
      const { login } = place;
      if (!login.isGone()) return login;
      login.drop();
      if (++this.leavers >= leaversPerReorder) this.putNewestFirst();
    }
    return undefined;
  }

  dropAll(): void {
    for (const { login } of this.queue.retain(() => false)) login.drop();
  }

  private putNewestFirst(): void {
    this.leavers = 0;
    const places = this.queue.retain(() => false).sort((a, b) => b.arrival - a.arrival);
    for (const place of places) {
      if (place.login.isGone()) place.login.drop();
      else this.queue.push(place.address, place);
    }
  }
}
