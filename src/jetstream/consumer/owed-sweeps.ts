/**
 * In a cluster only the leader of a stream removes what its consumers are done with, and only while it knows all of
 * them and where they stand. Whatever is left undone for that reason is made up for by a sweep, as soon as possible.
 */
import { errorText } from '../../base/error-text.ts';
import { LeadershipLost } from '../groups/leadership-lost.ts';
import type { Stream } from '../stream/stream.ts';
import type { Consumer } from './consumer.ts';
import type { ConsumerCluster } from './consumer-cluster.ts';

/** `acked`: what consumers have passed. `unwanted`: also what is for none of them. */
export type SweepKind = 'acked' | 'unwanted';

export class OwedSweeps {
  /** Those whose state here is a guess: they neither serve alone, nor have they heard from their group. */
  readonly unsettled = new Set<Consumer>();
  private readonly stream: Stream;
  private readonly cluster: ConsumerCluster;
  private readonly sweep: (kind: SweepKind) => Promise<void>;
  private owed: SweepKind | undefined = 'acked';
  private isRunning = false;
  /** An acknowledgement has overtaken this message; 0: none has. */
  private awaited = 0;

  constructor(stream: Stream, cluster: ConsumerCluster, sweep: (kind: SweepKind) => Promise<void>) {
    this.stream = stream;
    this.cluster = cluster;
    this.sweep = sweep;
  }

  get mayRemove(): boolean {
    const { stream } = this;
    if (stream.closed || !stream.leads || this.unsettled.size > 0) return false;
    return this.cluster.knowsAll(stream);
  }

  /** Whether the message may be removed now. If not, it is looked at later. */
  allows(sequence: number): boolean {
    if (this.mayRemove) return !this.awaits(sequence);
    this.owed ??= 'acked';
    return false;
  }

  /** Whether a message that no consumer here is interested in must be stored all the same. */
  keepsUnwanted(): boolean {
    if (this.cluster.knowsAll(this.stream)) return false;
    this.owed = 'unwanted';
    return true;
  }

  private awaits(sequence: number): boolean {
    const { replica, store } = this.stream;
    if (replica === undefined || sequence <= store.state().lastSequence) return false;
    this.awaited = Math.min(this.awaited || sequence, sequence);
    return true;
  }

  /** The stream may have more messages. */
  onCommitted(): void {
    if (this.awaited === 0 || this.awaited > this.stream.store.state().lastSequence) return;
    this.awaited = 0;
    this.ask('acked');
  }

  ask(kind: SweepKind): void {
    if (this.owed !== 'unwanted') this.owed = kind;
    this.resume();
  }

  /** What stood in the way may be gone. */
  resume(): void {
    const { config, account } = this.stream;
    if (this.owed === undefined || this.isRunning || config.retention === 'limits') return;
    this.isRunning = true;
    account.js.host.scheduler.yieldThen(() => void this.run());
  }

  private async run(): Promise<void> {
    while (this.owed !== undefined && this.mayRemove) {
      const kind = this.owed;
      this.owed = undefined;
      const isDone = await this.sweep(kind).then(
        () => true,
        (error: unknown) => this.complain(error),
      );
      // It may have been cut short.
      if (!isDone || this.owed !== undefined) this.ask(kind);
      if (!isDone) break;
      for (const { kept } of this.stream.consumers.all) this.awaits(kept.deliveredStream);
    }
    this.isRunning = false;
  }

  private complain(error: unknown): false {
    const { account, name, closed } = this.stream;
    if (closed || error instanceof LeadershipLost) return false;
    account.js.host.logger.warn(
      `JetStream stream '${account.name} > ${name}' keeps messages that no consumer needs: ${errorText(error)}`,
    );
    return false;
  }
}
