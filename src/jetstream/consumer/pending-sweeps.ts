/**
 * What retention could not remove when it was due is made up for by a sweep, as soon as possible. That happens when a commit
 * fails, which takes its removals with it while consumers keep their acknowledgements. And it happens in a cluster, where only
 * the leader of a stream removes, and only while it knows all consumers and where they stand.
 */

import { errorText } from '../../base/error-text.ts';
import type { Timer } from '../../platform/clock.ts';
import type { ConsumerSettings } from '../config/consumer-settings.ts';
import { LeadershipLost } from '../errors/leadership-lost.ts';
import type { StreamContext } from '../stream/stream-context.ts';
import type { ConsumerCluster } from './consumer-cluster.ts';
import type { DeliveryState } from './state/delivery-state.ts';

/**
 * Each covers those before it. `acked`: what consumers have passed. `inherited`: what an earlier leader, or this server before its
 * start, may have owed. `unwanted`: all that is for no consumer.
 */
const sweepKinds = ['acked', 'inherited', 'unwanted'] as const;
export type SweepKind = (typeof sweepKinds)[number];

/** A consumer, as far as it keeps messages in its stream. */
export interface Retaining {
  readonly committed: DeliveryState;
  readonly settings: ConsumerSettings;
  readonly createdNs: bigint;
}

/** Looks at the messages from a sequence on; resolves when their removal is durable. */
type Sweep = (kind: SweepKind, from: number) => Promise<void>;

const retryMs = 1000;

/** The smallest sweep that covers all that was added. */
class Debt {
  kind: SweepKind | undefined = undefined;
  from = 0;

  add(kind: SweepKind, from: number): void {
    if (this.kind === undefined || from < this.from) this.from = from;
    if (sweepKinds.indexOf(kind) >= sweepKinds.indexOf(this.kind ?? kind)) this.kind = kind;
  }

  clear(): void {
    this.kind = undefined;
  }
}

export class PendingSweeps {
  /** Those whose state here is a guess: they neither serve alone, nor have they heard from their group. */
  readonly unsettled = new Set<Retaining>();
  private readonly stream: StreamContext;
  private readonly cluster: ConsumerCluster | undefined;
  private readonly consumers: ReadonlySet<Retaining>;
  private readonly sweep: Sweep;
  private readonly pending = new Debt();
  /** Removals that may not be on disk yet. */
  private readonly unsure = new Debt();
  /** The pause after a failure. */
  private retry: Timer | undefined = undefined;
  private isRunning = false;
  /** Since the last sweep that worked. */
  private hasComplained = false;
  /** An acknowledgement has overtaken this message; 0: none has. */
  private awaited = 0;

  constructor(
    stream: StreamContext,
    consumers: ReadonlySet<Retaining>,
    cluster: ConsumerCluster | undefined,
    sweep: Sweep,
  ) {
    this.consumers = consumers;
    this.stream = stream;
    this.cluster = cluster;
    this.sweep = sweep;
    if (this.cluster !== undefined) this.pending.add('inherited', 1);
  }

  get mayRemove(): boolean {
    const { stream, cluster } = this;
    if (stream.closed) return false;
    if (cluster === undefined) return true;
    return stream.leads && this.unsettled.size === 0 && cluster.knowsAll(stream);
  }

  /** Whether the message may be removed now. If not, it is looked at later. */
  allows(sequence: number): boolean {
    if (this.mayRemove) return !this.awaits(sequence);
    this.pending.add('acked', 1);
    return false;
  }

  /** Whether a message that no consumer here is interested in must be stored all the same. */
  keepsUnwanted(): boolean {
    if (this.cluster === undefined || this.cluster.knowsAll(this.stream)) return false;
    this.pending.add('unwanted', 1);
    return true;
  }

  private awaits(sequence: number): boolean {
    const { replica, store } = this.stream;
    if (replica === undefined || sequence <= store.state().lastSequence) return false;
    this.awaited = Math.min(this.awaited || sequence, sequence);
    return true;
  }

  /** The removal of this message waits for a commit. */
  onStaged(kind: SweepKind, sequence: number): void {
    this.unsure.add(kind, sequence);
  }

  /** Removals may be durable, and the stream may have more messages. */
  onCommitted(): void {
    const { store } = this.stream;
    if (this.unsure.kind !== undefined && store.stagedCount === 0) this.unsure.clear();
    if (this.awaited === 0 || this.awaited > store.state().lastSequence) return;
    this.awaited = 0;
    this.ask('acked');
  }

  onFailed(): void {
    const { kind, from } = this.unsure;
    this.unsure.clear();
    if (kind !== undefined) this.askLater(kind, from);
  }

  onSweepFailed(kind: SweepKind, from: number, error: unknown): void {
    this.askLater(kind, from);
    const { account, name, closed } = this.stream;
    if (closed || this.hasComplained || error instanceof LeadershipLost) return;
    this.hasComplained = true;
    account.host.logger.warn(
      `JetStream stream '${account.name} > ${name}' keeps messages that no consumer needs: ${errorText(error)}`,
    );
  }

  ask(kind: SweepKind): void {
    this.pending.add(kind, 1);
    this.resume();
  }

  private askLater(kind: SweepKind, from: number): void {
    this.pending.add(kind, from);
    if (this.stream.closed) return;
    this.retry ??= this.stream.host.timers.after(retryMs, () => {
      this.retry = undefined;
      this.resume();
    });
  }

  /** What stood in the way may be gone. */
  resume(): void {
    const { config, account } = this.stream;
    if (this.pending.kind === undefined || this.isRunning || config.retention === 'limits') return;
    this.isRunning = true;
    account.host.scheduler.yieldThen(() => void this.run());
  }

  stop(): void {
    this.retry?.clear();
  }

  private async run(): Promise<void> {
    const { pending } = this;
    while (pending.kind !== undefined && this.retry === undefined && this.mayRemove) {
      const { kind, from } = pending;
      pending.clear();
      try {
        await this.sweep(kind, from);
      } catch (error) {
        this.onSweepFailed(kind, from, error);
        break;
      }
      this.hasComplained = false;
      // It may have been cut short.
      if (pending.kind !== undefined) pending.add(kind, from);
      for (const { committed } of this.consumers) this.awaits(committed.deliveredStream);
    }
    this.isRunning = false;
  }
}
