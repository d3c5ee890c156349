/** Lets a replicated stream serve while this member leads its group, and hands that over. */

import { hasFeatureFlag } from '../../../options/feature-flags.ts';
import type { RemovalReason } from '../../../store/stream-store.ts';
import type { ApiError } from '../../errors/api-error.ts';
import { publishErrors, storeFailed } from '../../stream/publish-errors.ts';
import { settledSoon } from '../../stream/settled-soon.ts';
import type { StreamChecks } from '../check/stream-checks.ts';
import { HandoverNotes, proposeNotes } from '../handover-notes.ts';
import type { MemberFeatures } from '../member-features.ts';
import type { ReplicaParts } from '../replica.ts';
import { drainStream } from './drain-stream.ts';
import type { OrderedConfig } from './ordered-config.ts';
import { Proposals } from './proposals.ts';
import type { ReplicaReads } from './replica-reads.ts';
import { MessageServer } from './serve-messages.ts';
import { leaderlessSubject } from './sync-request.ts';
import type { FetchHost } from './tail-fetch.ts';

export interface LeadershipHost extends FetchHost {
  readonly parts: FetchHost['parts'] & ReplicaParts;
  readonly config: OrderedConfig;
  readonly checks: StreamChecks;
  readonly features: MemberFeatures;
  readonly reads: ReplicaReads;
  readonly error: string | undefined;
  readonly isEnding: boolean;
}

/** The shortest time between transfers of leadership when no member can store messages. */
const transferEveryMs = 30_000;
/** The refusals that come from this server's limits or disk. */
const localRefusals = [publishErrors.insufficient.errCode, storeFailed('').errCode];

export class StreamLeadership {
  readonly notes = new HandoverNotes();
  /** Serves messages to other members while this one leads. */
  server: MessageServer | undefined;
  /** Does the same while the group has no leader. */
  private standIn: MessageServer | undefined;
  private readonly host: LeadershipHost;
  private transferredMs = Number.NEGATIVE_INFINITY;

  constructor(host: LeadershipHost) {
    this.host = host;
  }

  /**
   * Responds to all messages that it accepted alone, and waits for the commit under way, before the store switches
   * to replication.
   */
  async stopServingAlone(): Promise<void> {
    const { stream, store, committer, parts } = this.host;
    while (store.local.isLagging) await store.local.settled().catch(() => {});
    if (stream.leads) {
      stream.ingest.inherited = await drainStream(stream, parts.handover);
      await committer.settled().catch(() => {});
    }
    while (store.local.stagedCount > 0 || store.local.isLagging)
      await store.local.settled().catch(() => {});
    stream.ingest.abandon();
  }

  begin(): void {
    const { stream, group, applier, store, config } = this.host;
    const { term } = group.core;
    applier.position = store.local.tailSequence;
    stream.ingest.inherited = [...stream.ingest.inherited, ...this.notes.take()];
    const configured = config.lead();
    // The last leader may have confirmed the long change that is still under way here.
    const caughtUp = store.isLagging ? store.local.settled().catch(() => {}) : undefined;
    const ready = caughtUp?.then(() => configured) ?? configured;
    if (ready === undefined) this.lead();
    else void ready.then(() => group.leads && group.core.term === term && this.lead());
  }

  private lead(): void {
    const { stream, store, group, parts, applier, checks } = this.host;
    if (group.isHandingOver) return;
    const lastSequence = store.local.tailSequence;
    store.proposals = new Proposals(
      group,
      stream.name,
      { lastSequence, failed: applier.failed },
      () => hasFeatureFlag(stream.host.options, 'js_raft_delete_range'),
    );
    store.releaseSchedules();
    checks.onLeader(true);
    this.server = new MessageServer(stream, group, parts.system, parts.syncSubject);
    stream.setLeads(true);
    this.host.features.watch(stream, checks.label);
    for (const subject of store.expiry.markersDue.subjects) stream.ingest.onMarkerDue(subject);
    stream.ingest.onCommitted();
    // Only a snapshot tells others of messages that are older than the group.
    if (group.snapshots.index === 0 && lastSequence > 0) void group.snapshots.take();
    if (!this.host.isEnding) parts.onLeader(true);
  }

  /** A replica with an error may never confirm its messages, so it waits only briefly. */
  async drain(): Promise<void> {
    const { stream, group, parts } = this.host;
    if (this.host.error !== undefined) {
      void parts.handover.hold();
      stream.setLeads(false);
      return settledSoon(stream);
    }
    const notes = await drainStream(stream, parts.handover);
    // The only member is its own successor, perhaps without a log.
    if (group.core.members.size === 1) stream.ingest.inherited = notes;
    else proposeNotes(group, notes);
  }

  end(): void {
    const { stream, store, group, parts, reads, config, checks } = this.host;
    store.proposals?.abandon();
    store.proposals = undefined;
    this.server?.close();
    this.server = undefined;
    stream.setLeads(false);
    stream.ingest.abandon();
    if (group.core.members.size > 1) stream.ingest.inherited = [];
    reads.endTerm();
    config.endChange();
    checks.onLeader(false);
    store.expiry.isProposed = false;
    if (!this.host.isEnding) parts.onLeader(false);
  }

  /** Called when limits or the disk refuse a message. If the reason is on this server, another server may be able to store it. */
  onRefused({ errCode }: ApiError): void {
    const { stream, group } = this.host;
    const { clock, scheduler } = stream.host;
    const nowMs = clock.monotonicMs();
    if (!localRefusals.includes(errCode) || nowMs - this.transferredMs < transferEveryMs) return;
    // meta/full-disks.ts knows whether another server has space.
    if (stream.account.js.lacksDiskSpace?.(stream.account.name, stream.name)) return;
    this.transferredMs = nowMs;
    // The publisher is told first.
    scheduler.yieldThen(() => scheduler.endOfTurn(() => void group.stepDown()));
  }

  onRemoved(sequence: number, reason: RemovalReason): void {
    const { proposals, config } = this.host.store;
    if ((reason !== 'age' && reason !== 'ttl') || config.subjectDeleteMarkerTtlNs <= 0n) return;
    proposals?.remove({ sequence, erase: false, isAsked: false });
  }

  updateStandIn(): void {
    const { stream, group, parts, isEnding } = this.host;
    if (group.core.leader === '' && group.core.lastIndex > 0 && !isEnding) {
      const subject = leaderlessSubject(parts.syncSubject);
      this.standIn ??= new MessageServer(stream, group, parts.system, subject);
    } else {
      this.standIn?.close();
      this.standIn = undefined;
    }
  }
}
