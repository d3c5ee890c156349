/**
 * Ends consumers that nobody uses, and resumes those that were paused. A push consumer is in use while
 * somebody listens; a pull consumer while requests wait, and for its threshold after the last request,
 * delivery or acknowledgement, and after what is pending came due. Behaviour of nats-server's
 * deleteNotActive.
 */

import { nextBackoffMs } from '../../../platform/backoff.ts';
import { afterWallTime, type Jump, type Timer } from '../../../platform/clock.ts';
import { afterDuration } from '../../../platform/timer-kinds.ts';
import type { ConsumerConfig } from '../../config/consumer-config.ts';
import type { ConsumerContext } from '../consumer-context.ts';
import type { Target } from './deliveries.ts';
import type { LeaderContext } from './leader-context.ts';

type ConsumerView = Pick<
  ConsumerContext,
  | 'host'
  | 'config'
  | 'createdNs'
  | 'settings'
  | 'state'
  | 'events'
  | 'isAssigned'
  | 'isPaused'
  | 'closed'
  | 'nowMs'
  | 'steadyMs'
  | 'onUnused'
>;
type LeaderView = Pick<LeaderContext, 'signal'>;

const ephemeralMs = 5000;
/**
 * Pull consumers, and consumers with the default threshold, live longer by a random time of at least
 * this.
 */
const spreadFromMs = 100;
const spreadMs = 900;
const askAgainMs = { first: 30_000, most: 300_000 };

export class ConsumerLife {
  private readonly consumer: ConsumerView;
  private readonly leader: LeaderView;
  private readonly target: Target;
  /** 0: for ever. */
  private thresholdMs = 0;
  /** The random part of it. */
  private jitterMs = 0;
  private askAgainMs = askAgainMs.first;
  private timer: Timer | null = null;
  /** The timer waits for a pending message to come due, which an acknowledgement cuts short. */
  private awaitsPending = false;
  private pauseTimer: Timer | null = null;

  constructor(consumer: ConsumerView, leader: LeaderView, target: Target) {
    this.consumer = consumer;
    this.leader = leader;
    this.target = target;
  }

  open(): void {
    this.setThreshold();
    const { pull, push } = this.target;
    if (pull !== null || push?.active === false) this.arm(this.thresholdMs);
    this.armPause();
  }

  close(): void {
    this.timer?.clear();
    this.timer = null;
    this.pauseTimer?.clear();
  }

  applyConfig(old: ConsumerConfig): void {
    const { config, events, isPaused } = this.consumer;
    if (old.inactive_threshold !== config.inactive_threshold) {
      this.setThreshold();
      this.arm(this.thresholdMs);
    }
    if (old.pause_until === config.pause_until) return;
    this.armPause();
    events.paused(isPaused, config.pause_until);
  }

  private setThreshold(): void {
    const { consumer } = this;
    const { random } = consumer.host;
    const spread = spreadFromMs + random.below(spreadMs);
    const threshold = Number(consumer.config.inactive_threshold ?? 0n) / 1e6;
    // nats-server adds jitter to its own default too, but still reports it as five seconds.
    const spreads =
      this.target.pull !== null || (threshold === ephemeralMs && !consumer.config.durable_name);
    this.jitterMs = threshold > 0 && spreads ? spread : 0;
    this.thresholdMs = Math.max(0, threshold) + this.jitterMs;
  }

  // ---- pause ----

  private armPause(): void {
    this.pauseTimer?.clear();
    this.pauseTimer = null;
    const { consumer } = this;
    if (!consumer.isPaused) return;
    const ms = Math.max(1, consumer.settings.pauseUntilMs - consumer.nowMs);
    this.pauseTimer = afterWallTime(consumer.host.timers, ms, () => {
      this.pauseTimer = null;
      if (consumer.closed) return;
      if (consumer.isPaused) {
        this.armPause();
        return;
      }
      consumer.events.paused(false, consumer.config.pause_until);
      this.leader.signal();
    });
  }

  // ---- inactivity ----

  onInterest(interest: boolean): void {
    if (!interest && this.timer !== null) return;
    this.timer?.clear();
    this.timer = null;
    if (!interest) this.arm(this.thresholdMs);
  }

  onActivity(): void {
    if (this.thresholdMs === 0) return;
    const { pull } = this.target;
    if (pull !== null) pull.lastActivityMs = this.consumer.steadyMs;
    if (pull === null ? this.timer !== null : this.awaitsPending) this.arm(this.thresholdMs);
  }

  private arm(ms: number): void {
    this.awaitsPending = false;
    this.timer?.clear();
    this.timer = null;
    if (ms <= 0 || this.consumer.closed) return;
    this.timer = afterDuration(
      this.consumer.host,
      ms,
      () => {
        this.timer = null;
        this.check();
      },
      (jump) => this.skip(jump),
    );
  }

  /**
   * How much of a test's jump counts as idle time. A worker that waits would have kept pulling, and one that was cut off would
   * have come back. The jitter is dropped, so that the same jump always has the same result.
   */
  private skip({ ms, lastFaultMs }: Jump): number {
    const { pull } = this.target;
    if (Number(this.consumer.createdNs) / 1e6 <= lastFaultMs || pull?.hasWaiting()) return 0;
    if (pull !== null) pull.lastActivityMs -= ms;
    const { jitterMs } = this;
    this.thresholdMs -= jitterMs;
    this.jitterMs = 0;
    return ms + jitterMs;
  }

  private check(): void {
    const { consumer } = this;
    if (consumer.closed || this.thresholdMs === 0) return;
    if (this.target.push?.active === true) return;
    const moreMs = this.target.pull === null ? 0 : this.pullMoreMs();
    if (moreMs > 0) this.arm(moreMs);
    else this.end();
    this.awaitsPending = moreMs > this.thresholdMs;
  }

  /** The disk may refuse the deletion, and in a cluster it is a request that may get lost. */
  private end(): void {
    this.arm(this.askAgainMs);
    this.askAgainMs = nextBackoffMs(askAgainMs, this.askAgainMs);
    this.consumer.onUnused();
  }

  /** How much longer a pull consumer lives; 0: it ends. */
  private pullMoreMs(): number {
    const { consumer, thresholdMs } = this;
    const pull = this.target.pull!;
    pull.sweep(true);
    if (pull.waiting.size > 0) return thresholdMs;
    const idleMs = consumer.steadyMs - pull.lastActivityMs;
    if (idleMs < thresholdMs) return thresholdMs - idleMs;
    return this.pendingMoreMs(consumer.nowMs);
  }

  /** A client that works on a message may stay silent until the acknowledgement is due. */
  private pendingMoreMs(nowMs: number): number {
    const { state, settings } = this.consumer;
    const { pending } = state;
    const { backoffMs, ackWaitMs } = settings;
    let moreMs = 0;
    for (let slot = 0; slot < pending.slots; slot++) {
      if (!pending.isLive(slot)) continue;
      const again = state.redeliveries.get(pending.sequence(slot)) ?? 0;
      const waitMs = backoffMs[Math.min(again, backoffMs.length - 1)] ?? ackWaitMs;
      moreMs = Math.max(moreMs, pending.stamp(slot) + waitMs + 1 + this.thresholdMs - nowMs);
    }
    return moreMs;
  }
}
