/**
 * The configuration of a replica's store, as the log changes it. Every member applies each operation under the
 * configuration under which it was accepted; ordered-config.ts has the leader's side.
 *
 * A leader that is no tnatsd proposes no configuration. Then a member takes what the meta group has assigned, before it
 * applies the next entry of that leader.
 */

import { decodeStrictly } from '../../../base/go-struct-decode.ts';
import type { Lineage } from '../../../store/lineage.ts';
import { streamConfigShape } from '../../config/config-shapes.ts';
import { streamConfigOf } from '../../config/decode-config.ts';
import { offloadIdOf } from '../../config/offload-keys.ts';
import type { StreamConfig } from '../../config/stream-config.ts';
import type { Stream } from '../../local/stream.ts';
import { decodeLoggedConfig, encodeLoggedConfig, type LoggedConfig } from '../logged-config.ts';
import { type Assigned, isBefore, type MetaPosition, noPosition } from '../replica.ts';
import { ConfigStore, configText } from './config-store.ts';
import { lineageOfConfig, lineageOfEntry, removalsOfEntry, withLineage } from './logged-offload.ts';
import type { ReplicatedStore } from './replicated-store.ts';

export interface ConfigSource {
  /** Undefined: the meta group passes through states of the past, or has no such stream any more. */
  assigned(): Assigned<StreamConfig> | undefined;
  /** This server may know in a moment of assignments that it does not know yet. */
  isBehind(): boolean;
  /** Resolves when it is not any more, or after so long. */
  catchUp(withinMs: number): Promise<unknown>;
  /** The stream's log may have a later position. */
  onPosition?(): void;
}

export interface AppliedConfigParts {
  readonly stream: Stream;
  readonly store: ReplicatedStore;
  readonly source: ConfigSource;
  /** After a start the store has messages that the log has not reached yet. */
  isStoreAhead(): boolean;
  /** `hasOrphanedStubs` may have become true. */
  onChanged?(): void;
}

const metaWaitMs = 2000;
/** After so long without an entry this server may have stood still, and gives its routes a moment. */
const hangMs = 50;
const readRoutesMs = 3;

export class AppliedConfig<Parts extends AppliedConfigParts = AppliedConfigParts> {
  readonly files: ConfigStore;
  protected readonly parts: Parts;
  /** What holds where the log is applied. */
  protected logged: LoggedConfig | undefined;
  /** The configuration in `logged`. */
  private ordered: StreamConfig | undefined;
  /** What was compared last under a leader that orders nothing. */
  private compared: StreamConfig | undefined;
  private waitsForMeta = true;
  /** When the last entry of such a leader came up. */
  private unorderedMs = Number.NEGATIVE_INFINITY;

  constructor(parts: Parts, groupName: string) {
    this.parts = parts;
    this.files = new ConfigStore(parts.stream, groupName);
  }

  /** Before the first entry is applied. */
  open(): Promise<void> {
    return this.files.open();
  }

  /** A leader of the stream has had the assignments up to there. */
  get position(): MetaPosition {
    return this.logged?.position ?? noPosition;
  }

  /** What is assigned, unless the log has something newer. */
  protected get assigned(): Assigned<StreamConfig> | undefined {
    const assigned = this.parts.source.assigned();
    const { logged } = this;
    return assigned && logged && isBefore(assigned.position, logged.position)
      ? undefined
      : assigned;
  }

  /** An entry of the log. Undefined: it is done. Throws for what is no configuration. */
  apply(bytes: Buffer, index: number): Promise<void> | undefined {
    this.applyLineage(lineageOfEntry(bytes));
    this.parts.stream.offload?.ledger.learn(removalsOfEntry(bytes) ?? []);
    const logged = decodeLoggedConfig(bytes);
    return logged && this.applyLogged(logged, index);
  }

  /** Before the state of a snapshot. */
  applyAnnex(annex: Buffer, index: number): Promise<void> | undefined {
    const logged = decodeLoggedConfig(annex);
    this.logged = undefined;
    this.ordered = undefined;
    if (logged === undefined) return this.beforeEntry(0, index);
    const lineage = lineageOfConfig(logged.json);
    return (
      this.applyLogged(logged, index)?.then(() => this.applyLineage(lineage)) ??
      this.applyLineage(lineage)
    );
  }

  private applyLineage(lineage: Lineage | undefined): undefined {
    if (lineage !== undefined) this.parts.stream.offload?.history.apply(lineage);
  }

  /** `own`: the configuration itself, if this member has proposed it and waits for it. */
  protected applyLogged(
    logged: LoggedConfig,
    index: number,
    own?: StreamConfig,
  ): Promise<void> | undefined {
    const config = own ?? streamConfigOf(decodeStrictly(logged.json, streamConfigShape));
    this.logged = logged;
    this.ordered = config;
    this.parts.source.onPosition?.();
    this.compared = undefined;
    const isSame = !this.keepsOtherId && this.files.has(config);
    if (own === undefined && (this.hasSeen(index) || isSame)) return undefined;
    return this.use(config, index);
  }

  private get keepsOtherId(): boolean {
    const { offload } = this.parts.stream;
    const { ordered } = this;
    return offload !== undefined && ordered !== undefined && offload.id !== offloadIdOf(ordered);
  }

  /**
   * It has stubs, but the group has brought its messages back without this member, so their objects may be gone. Ask only when the
   * log is applied as far as the store.
   */
  get hasOrphanedStubs(): boolean {
    return this.keepsOtherId && this.parts.stream.offload?.mayHaveStubs === true;
  }

  /** Call it when the store was emptied. It gives up an offload id that it has kept for its stubs. */
  async onEmptied(): Promise<void> {
    if (this.keepsOtherId) await this.use(this.ordered!, this.files.index);
  }

  /** Call it when the log has reached the store. One that has lost its journal may have messages that are newer than its definition. */
  async onCompared(index: number): Promise<void> {
    const { ordered, files } = this;
    if (ordered !== undefined && index >= files.index && !files.has(ordered))
      await this.use(ordered, index);
  }

  private hasSeen(index: number): boolean {
    return index <= this.files.index || this.parts.isStoreAhead();
  }

  /** Limits have taken what the old ones take before the new ones count. */
  private async use(config: StreamConfig, index: number): Promise<void> {
    await this.parts.store.local.settled();
    await this.files.change(config, index);
    this.parts.onChanged?.();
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
      timers.after(readRoutesMs, () => scheduler.yieldThen(resolve), 'pacing'),
    );
    if (this.waitsForMeta) await source.catchUp(metaWaitMs);
    this.waitsForMeta = !source.isBehind();
    this.unorderedMs = clock.monotonicMs();
  }

  protected takeAssigned(index: number): Promise<void> | undefined {
    const { assigned } = this;
    if (assigned === undefined || assigned.config === this.compared) return undefined;
    const { config, position } = assigned;
    this.compared = config;
    if (this.files.has(config)) return undefined;
    this.ordered = config;
    this.logged = { term: 0, position, json: Buffer.from(configText(config)) };
    return this.use(config, Math.max(index, this.files.index));
  }

  encodeAnnex(): Buffer | undefined {
    const { logged } = this;
    const lineage = this.parts.stream.offload?.lineage;
    return logged && encodeLoggedConfig({ ...logged, json: withLineage(logged.json, lineage) });
  }
}
