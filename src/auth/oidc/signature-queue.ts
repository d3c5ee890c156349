/**
 * Node verifies signatures in the thread pool that also serves the disk. Only a few are handed to it at a time, so that
 * a fleet that logs in does not hold up the journal. The others wait, and their source addresses take turns.
 */
import { LoginQueue, type WaitingLogin } from '../login-queue.ts';

export const signaturesAtOnce = 8;

interface Waiting extends WaitingLogin {
  start(): void;
}

export class SignatureQueue {
  private readonly queue = new LoginQueue<Waiting>();
  private running = 0;

  /** Resolves with undefined if the signature was not verified: too many wait, or the client has left. */
  run<Verdict>(
    address: string,
    isGone: () => boolean,
    verify: () => Promise<Verdict>,
  ): Promise<Verdict | undefined> {
    return new Promise((resolve) => {
      const start = () => resolve(verify().finally(() => this.onDone()));
      const drop = () => resolve(undefined);
      if (this.queue.add(address, { isGone, drop, start })) this.startNext();
      else drop();
    });
  }

  private onDone(): void {
    this.running--;
    this.startNext();
  }

  private startNext(): void {
    const login = this.running < signaturesAtOnce ? this.queue.next() : undefined;
    if (login === undefined) return;
    this.running++;
    login.start();
  }
}
