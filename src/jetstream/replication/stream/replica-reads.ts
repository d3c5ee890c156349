/** Decides when a replica may answer reads, and lets them wait for the writes that a client may already know of. */

import type { Timer } from '../../../platform/clock.ts';
import { allowsStaleReads } from '../../config/feature-keys.ts';
import type { ReplicaRights } from '../../context/replica-state.ts';
import type { Stream } from '../../local/stream.ts';
import type { LogPoint } from '../../stream/stream-context.ts';
import type { RaftGroup } from '../driver/raft-group.ts';
import { AcknowledgedWait } from './acknowledged-wait.ts';
import { ReadBarrier } from './read-barrier.ts';

export interface ReadsHost {
  readonly stream: Stream;
  readonly store: { readonly isLagging: boolean };
  readonly group: RaftGroup;
  readonly rights: ReplicaRights;
  readonly isEnding: boolean;
  readonly parts: { readonly lastSequenceOfLeader: () => Promise<number | undefined> };
  passBarrier(read: (isCurrent: boolean) => void): void;
  reach(point: LogPoint, withinMs: number): Promise<boolean>;
}

/** How often a follower checks whether it may answer direct gets, as in nats-server. */
const joinReadsMs = 2000;

export class ReplicaReads {
  private readonly host: ReadsHost;
  /** The barrier of the term in which this member leads. It is created by the first strong read. */
  private barrier: ReadBarrier | undefined;
  private acknowledged: AcknowledgedWait | undefined;
  private joinTimer: Timer | undefined;
  private waiting = 0;

  constructor(host: ReadsHost) {
    this.host = host;
  }

  passBarrier(read: (isCurrent: boolean) => void): void {
    const { stream, store, group } = this.host;
    const isCatchingUp = !stream.leads && store.isLagging;
    if (group.leads && !isCatchingUp)
      (this.barrier ??= new ReadBarrier(stream.host, group)).pass(read);
    else read(false);
  }

  whenAcknowledgedAreHere(done: (isCurrent: boolean) => void): void {
    const { stream, parts } = this.host;
    const { lastSequenceOfLeader } = parts;
    this.acknowledged ??= new AcknowledgedWait({
      stream,
      replica: this.host,
      lastSequenceOfLeader,
    });
    this.acknowledged.pass(done);
  }

  onStep(): void {
    this.barrier?.onStep();
    const { leads, core } = this.host.group;
    if (!leads && (core.leader === '' || !core.isLevel)) this.leaveIfStale();
  }

  endTerm(): void {
    const { barrier } = this;
    this.barrier = undefined;
    barrier?.close();
  }

  get isTooStale(): boolean {
    return this.host.group.isStale && !allowsStaleReads(this.host.stream.config);
  }

  /** It would refuse every get, so it lets the other replicas have them. */
  leaveIfStale(): void {
    const { stream, group } = this.host;
    if (!group.leads && stream.directGet.isStarted && this.isTooStale) this.leave();
  }

  /** Call it again and again while this server cannot store messages. */
  leaveToOthers(): void {
    const { group } = this.host;
    if (group.core.role !== 'leader' && group.hearsLeader) this.leave();
  }

  /** Stops taking direct gets until `joinSoon` finds that it may. */
  leave(): void {
    this.host.stream.directGet.stop();
    this.joinSoon();
  }

  joinSoon(): void {
    const { stream, group, isEnding } = this.host;
    if (isEnding) return;
    this.joinTimer?.clear();
    this.joinTimer = stream.host.timers.after(joinReadsMs, () => {
      const isNear = group.applied >= group.core.commitIndex * 0.9;
      const mayServe = this.host.rights.reads === 'all' && !stream.mirror?.withholdsGets;
      if (group.isCurrent && isNear && mayServe && (group.leads || !this.isTooStale))
        stream.directGet.start();
      else this.joinSoon();
    });
  }

  get isWaitingForLog(): boolean {
    return this.waiting > 0;
  }

  async reach({ index = 0, lastSequence = 0 }: LogPoint, withinMs: number): Promise<boolean> {
    const { group, stream } = this.host;
    const isThere = (): boolean =>
      !stream.closed && group.applied >= index && stream.store.state().lastSequence >= lastSequence;
    this.waiting++;
    const isReached = await group.changes.until(isThere, withinMs);
    this.waiting--;
    return isReached;
  }

  close(): void {
    this.joinTimer?.clear();
  }
}
