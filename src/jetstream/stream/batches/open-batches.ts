/** What the batches of all streams of a server share: how many may be open, and what they hold in memory. */

import { perOwner } from '../../../base/per-owner.ts';
import { afterWallTime, type Jump, type Timer } from '../../../platform/clock.ts';
import type { JetStreamContext } from '../../context/jetstream-context.ts';

export interface OpenBatches {
  atomic: number;
  /** Bytes of messages in atomic batches that are not committed. */
  atomicBytes: number;
  fast: number;
}

/** Above this an atomic batch cannot take another message. */
export const atomicBytesMax = 256 * 1024 * 1024;

const timeoutMs = 10_000;
export const openBatches = perOwner(
  (_js: JetStreamContext): OpenBatches => ({ atomic: 0, atomicBytes: 0, fast: 0 }),
);

/**
 * Ends a batch that nobody goes on with. Every message puts the end off, so that only a time is noted then: the
 * timer looks at it when it fires.
 */
export class IdleTimer {
  private readonly js: JetStreamContext;
  private readonly onIdle: () => void;
  private timer: Timer | undefined;
  private dueMs = 0;

  constructor(js: JetStreamContext, onIdle: () => void) {
    this.js = js;
    this.onIdle = onIdle;
  }

  /** Idle time begins anew. */
  restart(idleMs: number): void {
    const { clock, timers } = this.js.host;
    this.dueMs = clock.monotonicMs() + idleMs;
    this.timer ??= afterWallTime(timers, idleMs, (jump) => this.poll(jump));
  }

  private poll(jump: Jump | undefined): void {
    const { clock, timers } = this.js.host;
    this.timer = undefined;
    this.dueMs -= jump?.ms ?? 0;
    const left = this.dueMs - clock.monotonicMs();
    if (left > 0) this.timer = afterWallTime(timers, Math.ceil(left), (next) => this.poll(next));
    else this.onIdle();
  }

  clear(): void {
    this.timer?.clear();
    this.timer = undefined;
  }
}

export interface BatchLimits {
  readonly atomicPerStream: number;
  readonly atomicTotal: number;
  readonly fastPerStream: number;
  readonly fastTotal: number;
  /** Messages in an atomic batch. */
  readonly size: number;
  readonly timeoutMs: number;
}

export function batchLimits(js: JetStreamContext): BatchLimits {
  const { limits } = js.host.options.jetstream;
  const or = (value: number, byDefault: number): number => (value > 0 ? value : byDefault);
  const timeout = limits.maxBatchTimeoutNs;
  return {
    atomicPerStream: or(limits.maxBatchInflightPerStream, 50),
    atomicTotal: or(limits.maxBatchInflightTotal, 1000),
    fastPerStream: or(limits.maxBatchInflightPerStream, 1000),
    fastTotal: or(limits.maxBatchInflightTotal, 50_000),
    size: or(limits.maxBatchSize, 1000),
    timeoutMs: timeout > 0n ? Number(timeout) / 1e6 : timeoutMs,
  };
}
