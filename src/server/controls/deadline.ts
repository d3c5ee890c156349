/** The waits of the controls. They use real time, whatever the test does with its own timers. */
import { NodeClock } from '../../platform/node/node-clock.ts';
import { nodeTimers } from '../../platform/node/node-timers.ts';
import { sleep } from '../../platform/waits.ts';
import { durationMs } from './arguments.ts';

/** Test runners give up after five seconds, and would not show what the wait has seen. */
const defaultMs = 4000;
/** An election takes up to nine seconds, and may have to be repeated. */
export const electionMs = 20_000;
const lookEveryMs = 2;
const clock = new NodeClock();

/** Makes the deadline of one call. `what` is the call, as the test has written it. */
export type StartDeadline = (what: string, timeout: unknown, usualMs?: number) => Deadline;

export interface WaitedFor {
  readonly isClosed: boolean;
  /** What the test has done to the servers, which may be why a wait fails. */
  readonly faults: readonly string[];
}

export class Deadline {
  private readonly what: string;
  private readonly limitMs: number;
  private readonly beganMs = clock.monotonicMs();
  private readonly servers: WaitedFor;

  constructor(servers: WaitedFor, what: string, timeout: unknown, usualMs = defaultMs) {
    this.servers = servers;
    this.what = what;
    this.limitMs = durationMs('the timeout', timeout ?? usualMs);
  }

  get elapsedMs(): number {
    return clock.monotonicMs() - this.beganMs;
  }

  /** Throws if the time is over, or the servers are closed. */
  check(seen: string): void {
    if (this.servers.isClosed)
      throw new Error(`${this.what} was still waiting when the servers were closed`);
    if (this.elapsedMs > this.limitMs)
      throw new Error(
        `${this.what} timed out after ${this.limitMs / 1000} s: ${[seen, ...this.servers.faults].join('. ')}`,
      );
  }

  /** `look` says what it sees instead of what is wanted, or returns undefined. */
  async until(look: () => string | undefined): Promise<void> {
    for (let seen = look(); seen !== undefined; seen = look()) {
      this.check(seen);
      await sleep(nodeTimers, lookEveryMs);
    }
  }
}

/** The first few of some names, for an error message. */
export function namesOrNone(names: Iterable<string>): string {
  const all = [...new Set(names)];
  const more = all.length > 10 ? ` and ${all.length - 10} more` : '';
  return all.length === 0 ? 'none' : all.slice(0, 10).join(', ') + more;
}
