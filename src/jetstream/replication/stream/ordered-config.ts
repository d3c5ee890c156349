/**
 * The configuration of a replicated stream, in order with its messages. The meta group says what it is to be. The
 * stream's leader proposes that in the stream's own log, and accepts no message until the entry is applied. So every
 * member applies each operation under the configuration under which it was accepted, however far it lags in either log.
 *
 * A leader that is no tnatsd proposes nothing. Then a member takes what the meta group has assigned, before it applies
 * the next entry of that leader.
 */
import { decodeStrictly } from '../../../base/go-struct-decode.ts';
import type { Timer } from '../../../platform/clock.ts';
import { entryTypes } from '../../../raft/entry-list.ts';
import { streamConfigShape } from '../../config/config-shapes.ts';
import { streamConfigOf } from '../../config/decode-config.ts';
import type { StreamConfig } from '../../config/stream-config.ts';
import type { Stream } from '../../local/stream.ts';
import type { RaftGroup } from '../driver/raft-group.ts';
import { decodeLoggedConfig, encodeLoggedConfig, type LoggedConfig } from '../logged-config.ts';
import { type Assigned, isBefore, type ReplicaParts } from '../replica.ts';
import { ConfigStore, configText } from './config-store.ts';
import type { ReplicatedStore } from './replicated-store.ts';

export interface ConfigSource {
  /** Undefined: the meta group passes through states of the past, or has no such stream any more. */
  assigned(): Assigned<StreamConfig> | undefined;
  /** This server may know in a moment of assignments that it does not know yet. */
  isBehind(): boolean;
  /** Resolves when it is not any more, or after so long. */
  catchUp(withinMs: number): Promise<unknown>;
}

export interface OrderedConfigParts extends Pick<ReplicaParts, 'hasFeature'> {
  readonly stream: Stream;
  readonly store: ReplicatedStore;
  readonly group: RaftGroup;
  readonly source: ConfigSource;
  /** After a start the store has messages that the log has not reached yet. */
  isStoreAhead(): boolean;
}

/** Of a leader, from the proposal of another configuration until it is applied or the term is over. */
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
const metaWaitMs = 2000;
/** After so long without an entry this server may have stood still, and gives its routes a moment. */
const hangMs = 50;
const readRoutesMs = 3;

export class OrderedConfig {
  private readonly parts: OrderedConfigParts;
  private readonly files: ConfigStore;
  /** What holds where the log is applied. */
  private logged: LoggedConfig | undefined;
  private change: Change | undefined;
  /** What was compared last under a leader that orders nothing. */
  private compared: StreamConfig | undefined;
  private retry: Timer | undefined;
  private waitsForMeta = true;
  /** When the last entry of such a leader came up. */
  private unorderedMs = Number.NEGATIVE_INFINITY;

  constructor(parts: OrderedConfigParts) {
    this.parts = parts;
    this.files = new ConfigStore(parts.stream, parts.group.name);
  }

  /** Before the group starts. */
  open(): Promise<void> {
    return this.files.open();
  }

  /** This server's clock says when messages expire: it leads, or its leader does not say so, and it lags in nothing. */
  get expiresByClock(): boolean {
    const { group, stream, store } = this.parts;
    if (group.leads) return store.proposals !== undefined;
    const currentMs = stream.host.clock.monotonicMs() - group.currentSinceMs;
    const isSettled = group.isCurrent && currentMs >= settledMs;
    return isSettled && !this.isLeaderOrdering;
  }

  private get isLeaderOrdering(): boolean {
    const { group, hasFeature } = this.parts;
    const { term, leader } = group.core;
    return this.logged?.term === term || hasFeature(leader, 'ordered_config');
  }

  /** What is assigned, unless the log has something newer. */
  private get assigned(): Assigned<StreamConfig> | undefined {
    const assigned = this.parts.source.assigned();
    const { logged } = this;
    return assigned && logged && isBefore(assigned.position, logged.position)
      ? undefined
      : assigned;
  }

  /** The assignment may have changed. On a leader it resolves when the stream follows it, or the term is over. */
  async follow(): Promise<void> {
    const { group } = this.parts;
    if (this.assigned === undefined) this.followLater();
    while (group.leads) {
      if (this.change === undefined && this.differs(this.assigned)) this.propose();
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

  private propose(): void {
    const { stream, group } = this.parts;
    const { assigned } = this;
    const position = assigned?.position ?? this.logged?.position ?? { term: 0, index: 0 };
    const config = assigned?.config ?? stream.config;
    const json = Buffer.from(configText(config));
    const logged = { term: group.core.term, position, json };
    group.propose(encodeLoggedConfig(logged), entryTypes.config);
    if (!this.differs(assigned)) return;
    const release = stream.ingest.hold();
    let resolve = (): void => {};
    const done = new Promise<void>((resolved) => (resolve = resolved));
    this.change = { config, json, done, resolve, release };
  }

  /** Also when the term is over. */
  endChange(): void {
    const { change } = this;
    this.change = undefined;
    change?.release();
    change?.resolve();
  }

  // ---- every member ----

  /** An entry of the log. Undefined: it is done. Throws for what is no configuration. */
  apply(bytes: Buffer, index: number): Promise<void> | undefined {
    const logged = decodeLoggedConfig(bytes);
    return logged && this.applyLogged(logged, index);
  }

  /** Before the state of a snapshot. */
  applyAnnex(annex: Buffer, index: number): Promise<void> | undefined {
    const logged = decodeLoggedConfig(annex);
    this.logged = undefined;
    return logged ? this.applyLogged(logged, index) : this.beforeEntry(0, index);
  }

  private applyLogged(logged: LoggedConfig, index: number): Promise<void> | undefined {
    const own = this.change?.json.equals(logged.json) === true ? this.change.config : undefined;
    const config = own ?? streamConfigOf(decodeStrictly(logged.json, streamConfigShape));
    this.logged = logged;
    this.compared = undefined;
    if (own === undefined && (this.hasSeen(index) || this.files.has(config))) return undefined;
    return this.use(config, index).then(() => this.endChange());
  }

  private hasSeen(index: number): boolean {
    return index <= this.files.index || this.parts.isStoreAhead();
  }

  /** Limits have taken what the old ones take before the new ones count. */
  private async use(config: StreamConfig, index: number): Promise<void> {
    await this.parts.store.local.settled();
    await this.files.change(config, index);
  }

  /** Before the operations of an entry. Undefined: they may be applied. */
  beforeEntry(term: number, index: number): Promise<void> | undefined {
    if (term === this.logged?.term || this.hasSeen(index)) return undefined;
    const { source, stream } = this.parts;
    const nowMs = stream.host.clock.monotonicMs();
    const mayHaveHung = nowMs - this.unorderedMs > hangMs;
    this.unorderedMs = nowMs;
    if (!source.isBehind()) this.waitsForMeta = true;
    if (!mayHaveHung && !(source.isBehind() && this.waitsForMeta))
      return this.takeAssigned(index - 1);
    return this.awaitMeta().then(() => this.takeAssigned(index - 1));
  }

  /** What the meta leader has sent before may lie unread on another route. A meta group that stays behind is waited for once. */
  private async awaitMeta(): Promise<void> {
    const { source, stream } = this.parts;
    const { timers, clock, scheduler } = stream.host;
    // The timer may be due before the sockets are looked at again.
    await new Promise<void>((resolve) =>
      timers.after(readRoutesMs, () => scheduler.yieldThen(resolve)),
    );
    if (this.waitsForMeta) await source.catchUp(metaWaitMs);
    this.waitsForMeta = !source.isBehind();
    this.unorderedMs = clock.monotonicMs();
  }

  private takeAssigned(index: number): Promise<void> | undefined {
    const { assigned } = this;
    if (assigned === undefined || assigned.config === this.compared) return undefined;
    const { config, position } = assigned;
    this.compared = config;
    if (this.files.has(config)) return undefined;
    this.logged = { term: 0, position, json: Buffer.from(configText(config)) };
    return this.use(config, Math.max(index, this.files.index));
  }

  encodeAnnex(): Buffer | undefined {
    return this.logged && encodeLoggedConfig(this.logged);
  }
}
