/**
 * Sends requests to other servers, and to this one, in the system account. One subscription receives all
 * responses.
 */
import type { InternalClient } from '../../deliver/internal-client.ts';
import { backoffsWithin } from '../../platform/backoff.ts';
import { Waits } from '../../platform/waits.ts';
import type { JetStreamHost } from '../context/jetstream-host.ts';

/** Requests beyond this many get no response. */
const openMax = 65_536;

export class Questions {
  private readonly system: InternalClient;
  private readonly delays: Waits;
  private readonly prefix: string;
  private readonly open = new Map<string, (payload: Buffer) => void>();
  private asked = 0;

  constructor(system: InternalClient, { random, timers }: JetStreamHost) {
    this.system = system;
    this.delays = new Waits(timers);
    this.prefix = `$JSC.R.${random.bytes(6).toString('base64url')}.`;
    system.subscribe(`${this.prefix}*`, (subject, _reply, _header, payload) =>
      this.open.get(subject)?.(payload),
    );
  }

  /**
   * Resolves when `onResponse` says that it has enough, or the time is over. `subject` is a wire subject. With
   * `againAfterMs` the request is repeated at growing intervals, because a server may not have subscribed yet.
   */
  async ask(
    subject: string,
    payload: Buffer,
    timeoutMs: number,
    onResponse: (payload: Buffer) => boolean,
    againAfterMs = timeoutMs,
  ): Promise<void> {
    if (this.open.size >= openMax) return;
    const reply = this.prefix + String(++this.asked);
    const enough = new Promise<void>((resolve) => {
      this.open.set(reply, (response) => {
        if (!onResponse(response)) return;
        this.open.delete(reply);
        resolve();
      });
    });
    for (const waitMs of backoffsWithin(againAfterMs, timeoutMs)) {
      this.system.publish(subject, payload, { reply });
      if (!(await this.delays.wait(waitMs, enough)) || !this.open.has(reply)) break;
    }
    this.open.delete(reply);
  }

  stop(): void {
    this.delays.stop();
  }
}
