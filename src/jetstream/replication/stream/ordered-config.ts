/**
 * The configuration of a replicated stream, in order with its messages. The meta group says what it is to be. The
 * stream's leader proposes that in the stream's own log, and accepts no message until the entry is applied. So every
 * member applies each operation under the configuration under which it was accepted (applied-config.ts), however far it
 * lags in either log.
 *
 * The entry also says how far the leader has applied the meta group's log. It is repeated when that is news for the consumers of
 * an interest stream (meta/assets/known-consumers.ts).
 */

import type { Timer } from '../../../platform/clock.ts';
import { entryTypes } from '../../../raft/entry-list.ts';
import type { Lineage } from '../../../store/lineage.ts';
import type { RangeSet } from '../../../store/range-set.ts';
import type { StreamConfig } from '../../config/stream-config.ts';
import { keepingOffloadId } from '../../local/offloaded-stream.ts';
import { certainTime, extendsMaxAge } from '../../stream/expiry-time.ts';
import type { RaftGroup } from '../driver/raft-group.ts';
import { encodeLoggedConfig, type LoggedConfig } from '../logged-config.ts';
import type { Assigned, ReplicaParts } from '../replica.ts';
import { AppliedConfig, type AppliedConfigParts } from './applied-config.ts';
import { configText } from './config-store.ts';
import { encodeLineageEntry, encodeRemovalsEntry } from './logged-offload.ts';

export interface OrderedConfigParts extends AppliedConfigParts, Pick<ReplicaParts, 'hasFeature'> {
  readonly group: RaftGroup;
}

/** A leader's change of configuration, from its proposal until it is applied or the term ends. */
interface Change {
  readonly config: StreamConfig;
  readonly json: Buffer;
  readonly done: Promise<void>;
  resolve(): void;
  /** Lets messages in again. */
  release(): void;
}

/** A follower that was out of touch reads old heartbeats first. */
const settledMs = 1000;
const retryMs = 250;

export class OrderedConfig extends AppliedConfig<OrderedConfigParts> {
  private change: Change | undefined;
  private retry: Timer | undefined;
  /** The leader is to propose an entry even if the configuration stays. */
  private isPositionDue = false;

  constructor(parts: OrderedConfigParts) {
    super(parts, parts.group.name);
  }

  /** The file has no checksum. An index beyond a sound log is damage, and would make this member skip later changes. */
  override async open(): Promise<void> {
    await super.open();
    const { lastIndex, isInDoubt } = this.parts.group.core;
    if (this.files.index > lastIndex && !isInDoubt) this.files.index = 0;
  }

  /**
   * Whether this server's clock decides when messages expire. It does on the leader, and on a follower without lag whose leader
   * does not log expiry.
   */
  get expiresByClock(): boolean {
    const { group, stream, store } = this.parts;
    // An expiry behind a change that turns out to be long would hold up the log until its end.
    if (group.leads)
      return store.proposals !== undefined && store.purges.size === 0 && this.change === undefined;
    const currentMs = stream.host.clock.monotonicMs() - group.currentSinceMs;
    const isSettled = group.isCurrent && currentMs >= settledMs;
    return isSettled && !this.isLeaderOrdering;
  }

  private get isLeaderOrdering(): boolean {
    const { group, hasFeature } = this.parts;
    const { term, leader } = group.core;
    return this.logged?.term === term || hasFeature(leader, 'ordered_config');
  }

  /** The assignment may have changed. On a leader it resolves when the stream follows it, or the term is over. */
  async follow(): Promise<void> {
    const { group, store } = this.parts;
    if (this.assigned === undefined) this.followLater();
    if (store.purges.size > 0 && this.differs(this.assigned))
      await Promise.allSettled(store.purges);
    while (group.leads) {
      const { assigned } = this;
      const isDue = this.differs(assigned) || (this.isPositionDue && assigned !== undefined);
      if (this.change === undefined && store.isLagging && this.differs(assigned)) {
        // Publishers wait from the proposal until it is applied, which would be after the long change.
        await store.local.settled().catch(() => {});
        continue;
      }
      if (this.change === undefined && isDue) {
        this.finishExpiry();
        this.propose();
      }
      if (this.change === undefined) return this.files.finished;
      await this.change.done;
    }
    if (this.isLeaderOrdering || !group.isCurrent || !this.differs(this.assigned)) return;
    void group.queue.pause(() => this.takeAssigned(group.applied));
  }

  /** The meta group will have caught up without a change of this assignment. */
  private followLater(): void {
    const { group, stream } = this.parts;
    if (group.isClosed || !(group.leads || (group.isCurrent && !this.isLeaderOrdering))) return;
    this.retry ??= stream.host.timers.after(retryMs, () => {
      this.retry = undefined;
      void this.follow();
    });
  }

  close(): void {
    this.retry?.clear();
  }

  private differs(assigned: Assigned<StreamConfig> | undefined): boolean {
    return assigned !== undefined && !this.files.has(assigned.config);
  }

  // ---- the leader ----

  /** The first proposal of a term. Undefined: the configuration stays; else it resolves as `follow`. */
  lead(): Promise<void> | undefined {
    this.propose();
    const followed = this.follow();
    return this.change && followed;
  }

  /** If this member leads, the log gets the position that its assignments have now. */
  proposePosition(): void {
    if (!this.parts.group.leads) return;
    this.isPositionDue = true;
    void this.follow();
  }

  get term(): number {
    return this.parts.group.core.term;
  }

  proposeRemovals(removed: RangeSet): void {
    this.parts.group.propose(encodeRemovalsEntry(removed), entryTypes.config);
  }

  proposeLineage(lineage: Lineage): void {
    this.parts.group.propose(encodeLineageEntry(lineage), entryTypes.config);
  }

  /** A new leader does not do this, because the limit may have been raised long before its term. */
  private finishExpiry(): void {
    const { stream, group, store } = this.parts;
    const { assigned } = this;
    if (assigned !== undefined && extendsMaxAge(stream.config, assigned.config))
      store.expiry.proposeThrough(group, certainTime(stream.host.clock));
  }

  private propose(): void {
    const { stream, group } = this.parts;
    const { assigned } = this;
    const position = assigned?.position ?? this.position;
    this.isPositionDue = assigned === undefined;
    const config = keepingOffloadId(stream, assigned?.config ?? stream.config);
    const json = Buffer.from(configText(config));
    const logged = { term: group.core.term, position, json };
    group.propose(encodeLoggedConfig(logged), entryTypes.config);
    if (!this.differs(assigned)) return;
    const release = stream.ingest.deferAll();
    const { promise: done, resolve } = Promise.withResolvers<void>();
    this.change = { config, json, done, resolve, release };
  }

  /** Also when the term is over. */
  endChange(): void {
    const { change } = this;
    this.change = undefined;
    change?.release();
    change?.resolve();
  }

  protected override applyLogged(logged: LoggedConfig, index: number): Promise<void> | undefined {
    const own = this.change?.json.equals(logged.json) === true ? this.change.config : undefined;
    return super.applyLogged(logged, index, own)?.then(() => this.endChange());
  }
}
