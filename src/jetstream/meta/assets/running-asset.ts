/** A stream or consumer that follows its assignment: alone, or as a member of the group that it names. */

import { raftTimes } from '../../../raft/rules.ts';
import { insistsOnSync } from '../../config/feature-keys.ts';
import type { Consumer } from '../../consumer/consumer.ts';
import { keepingOffloadId } from '../../local/offloaded-stream.ts';
import type { Stream } from '../../local/stream.ts';
import { begin, updateStream } from '../../local/stream-life.ts';
import { recordLog, replayConsumerLog } from '../../replication/consumer/consumer-log.ts';
import { ConsumerReplica } from '../../replication/consumer/consumer-replica.ts';
import type { FormerLog } from '../../replication/driver/former-log.ts';
import type { RaftGroupRules } from '../../replication/driver/group-rules.ts';
import type { RaftTransport } from '../../replication/driver/raft-transport.ts';
import type { Replica, ReplicaParts } from '../../replication/replica.ts';
import { configText } from '../../replication/stream/config-store.ts';
import { replayStreamLog } from '../../replication/stream/replay-stream-log.ts';
import { StreamReplica } from '../../replication/stream/stream-replica.ts';
import type { LocalAsset } from '../cluster-part.ts';
import {
  type Assignment,
  accountOf,
  isBeingRestored,
  logNameOf,
  type StreamAssignment,
} from '../group/assignment.ts';
import { hasLongestCopy } from '../peers/longest-copy.ts';
import { isOnlyHolder, isSingle, sourceOf } from '../place/peer-sets.ts';
import type { AssetRecord } from './asset-record.ts';
import { assignedConsumerConfig, runningConfig, streamConfigSource } from './assigned-config.ts';
import { lastSequenceOfLeader } from './stream-caught-up.ts';

const takeoverMs = 1000;

export class RunningAsset implements LocalAsset {
  assignment: Assignment;
  readonly stream: Stream;
  readonly consumer: Consumer | undefined;
  /** The group whose log may have more than the files. It need not be open, nor assigned any more. */
  logName: string | undefined;
  /** That log, once its group has ended here. */
  private formerLog: FormerLog | undefined;
  private readonly record: AssetRecord;
  readonly wasThere: boolean;
  private tookOverMs = Number.NEGATIVE_INFINITY;

  constructor(
    record: AssetRecord,
    assignment: Assignment,
    what: { stream: Stream; consumer?: Consumer; wasThere: boolean; logName: string | undefined },
  ) {
    this.record = record;
    this.assignment = assignment;
    this.stream = what.stream;
    this.consumer = what.consumer;
    this.wasThere = what.wasThere;
    this.logName = what.logName;
  }

  get replica(): Replica | undefined {
    const { replica } = this.consumer ?? this.stream;
    return replica instanceof StreamReplica || replica instanceof ConsumerReplica
      ? replica
      : undefined;
  }

  get leads(): boolean {
    return (this.consumer ?? this.stream).leads;
  }

  get hasJustTakenOver(): boolean {
    return this.leads && this.stream.host.clock.monotonicMs() - this.tookOverMs < takeoverMs;
  }

  /**
   * Leaves a group that is not its own any more. Its log is removed when the files have all that only this server knows
   * of it. Rejects with the error of the disk; it can be tried again.
   */
  async leaveFormerGroup(assignment: Assignment): Promise<void> {
    const { logName, consumer } = this;
    const { groups, assets, self } = this.record.cluster;
    if (logName === undefined || logName === logNameOf(assignment.group)) return;
    this.assignment = assignment;
    await assets.groupFolders.idle();
    this.formerLog ??= await (this.replica?.leave() ?? groups.openFormerLog(logName));
    const { formerLog } = this;
    if (formerLog?.isApplied === false && isOnlyHolder(assignment, self))
      await this.replay(formerLog);
    if (consumer !== undefined && !consumer.isLeader) await recordLog(consumer, undefined);
    await formerLog?.destroy();
    assets.groupFolders.forget(logName);
    this.logName = undefined;
    this.formerLog = undefined;
  }

  private async replay(log: FormerLog): Promise<void> {
    const { stream, consumer } = this;
    const source = streamConfigSource(this.record.cluster, () => this.assignment);
    if (consumer === undefined) await replayStreamLog(stream, log, source);
    // A consumer that has continued alone is ahead of its log.
    else if (!consumer.isLeader) await replayConsumerLog(consumer, log);
  }

  /** Runs alone, or joins the group that is its own. It has left any other. */
  async follow(assignment: Assignment): Promise<void> {
    const { group } = assignment;
    const name = logNameOf(group);
    this.assignment = assignment;
    if (assignment.kind === 'stream') this.stream.setWithheld(isBeingRestored(assignment));
    const isAlone = this.replica === undefined && (name === undefined || this.leads);
    if (isAlone && assignment.kind === 'stream') await this.configureAlone(assignment);
    if (assignment.kind === 'stream' && this.stream.leaveDueGap !== undefined) {
      if (name === undefined) await this.stream.leaveDueGap();
      this.stream.leaveDueGap = undefined;
    }
    if (name === undefined) this.beginAlone();
    else if (this.replica === undefined) await this.join();
    if (this.replica?.group.maySleep === false) this.replica.group.wake();
    if (this.replica instanceof StreamReplica) await this.replica.config.follow();
    if (this.record.newGroup === group.name) this.record.newGroup = undefined;
    this.onChange();
  }

  /** A member of a group gets its configuration by the group's log. */
  private async configureAlone(assignment: StreamAssignment): Promise<void> {
    const config = runningConfig(assignment);
    if (configText(this.stream.config) !== configText(keepingOffloadId(this.stream, config)))
      await updateStream(this.stream, config);
  }

  private beginAlone(): void {
    if (this.leads) return;
    if (this.consumer === undefined) begin(this.stream);
    else this.consumer.beginAlone();
    this.onLeader(true);
  }

  private async join(): Promise<void> {
    const { assignment, consumer, stream } = this;
    const { groups, system, assets, meta, peers, checks, handovers, changes } = this.record.cluster;
    const rules = this.rules();
    const parts: ReplicaParts = {
      groups,
      system,
      rules,
      checks,
      hasFeature: (peer, feature) => peers.table.hasFeature(peer, feature),
      isKnown: (peer) => peers.table.nameOf(peer) !== '',
      isMixed: () => this.assignment.group.peers.some((peer) => peers.table.isForeign(peer)),
      handover: handovers.of(this),
      onLeader: (leads) => this.onLeader(leads),
      onChange: () => this.onChange(),
    };
    await assets.groupFolders.claim(rules.name);
    // It is staged before anything of the log, and a write that fails is repeated.
    if (consumer !== undefined && this.logName !== rules.name)
      recordLog(consumer, rules.name).catch(() => {});
    this.logName = rules.name;
    if (assignment.kind === 'stream') {
      const source = streamConfigSource(this.record.cluster, () => this.assignment);
      await StreamReplica.open(stream, {
        ...parts,
        syncSubject: assignment.sync,
        source,
        isForeign: (peer) => peers.table.isForeign(peer),
        isOnline: (peer) => peers.table.isOnline(peer),
        lastSequenceOfLeader: () => lastSequenceOfLeader(this.record.cluster, stream),
        hasLongestCopy: () => hasLongestCopy(this.record.cluster, this),
        hasAssignmentsOf: (ms) =>
          meta.state === 'current' &&
          (meta.leads || meta.group.lastContactMs > ms + raftTimes.heartbeat),
      });
    } else if (consumer !== undefined) {
      const assigned = () => assignedConsumerConfig(meta, this.assignment);
      await ConsumerReplica.open(consumer, { ...parts, assigned, assignments: changes });
    }
    // A campaign before the first entry deposes nobody.
    this.replica?.group.act((core, nowMs) => {
      const isFirst = rules.isPreferred && !rules.isNew && core.term === 0;
      if (isFirst || (rules.origin === 'source' && core.lastIndex === 1)) core.campaignSoon(nowMs);
    });
  }

  private rules(): RaftGroupRules {
    const { self, transports, meta } = this.record.cluster;
    const { name, store, preferred, desired } = this.assignment.group;
    const peers = this.firstMembers();
    const isMember = peers.includes(self);
    const transport = transports.of(accountOf(this.assignment));
    const isOnly = isMember && peers.length === 1;
    return {
      name,
      isManaged: true,
      servers: () =>
        meta.group.isCurrent ? meta.applied.current(this.assignment)?.group.peers : undefined,
      isNew: isMember && (this.record.newGroup === name || (isOnly && this.leads)),
      peers: { size: peers.length, peers, extension: 0 },
      isPreferred: isOnly || (isMember && (desired?.preferred ?? preferred) === self),
      origin: peers.length > 1 && desired === undefined ? this.origin() : undefined,
      inMemory: store === 'memory',
      notesSources: this.assignment.kind === 'stream',
      hasLostPreferred: () => {
        const first = desired?.preferred ?? preferred;
        return first !== undefined && !this.record.cluster.peers.table.isOnline(first);
      },
      mayLead: (peer) => this.maySucceed(peer),
      allowsEarly: () => this.allowsEarly(),
      isSingle: () => isSingle(this.assignment.group),
      onElectedInDoubt: (hasHistory) => this.onElectedInDoubt(hasHistory),
      areAll: (members) => this.areAll(members),
      transport: isOnly ? this.quietUntilSnapshot(transport) : transport,
    };
  }

  /** What is kept in memory is expected to end with its servers. */
  private onElectedInDoubt(hasHistory: boolean): void {
    const { assignment } = this;
    const { creations, losses } = this.record.cluster;
    if (assignment.group.store === 'memory') return;
    const isStream = assignment.kind === 'stream';
    const hasRun =
      isStream && assignment.group.desired === undefined && creations.isKnownAsCreated(assignment);
    if (hasHistory || hasRun) losses.add(isStream ? 'election' : 'consumer election', assignment);
  }

  private maySucceed(peer: string): boolean {
    return !this.record.cluster.peers.table.isLeaving(peer) && !this.stream.replica?.lagOf(peer);
  }

  /** A group that is moved or scaled has more members than will stay. */
  private allowsEarly(): boolean {
    const { config } = this.stream;
    const replicas = this.consumer?.config.num_replicas || config.num_replicas;
    return replicas >= 3 && this.assignment.group.desired === undefined && !insistsOnSync(config);
  }

  private origin(): RaftGroupRules['origin'] {
    const { assignment } = this;
    const source = sourceOf(assignment);
    if (this.leads) return 'source';
    if (source === this.record.cluster.self) return this.wasThere ? 'source' : undefined;
    const hasGrown = assignment.kind === 'stream' || assignment.group.scale_up === true;
    return source !== undefined && hasGrown ? 'empty' : undefined;
  }

  private areAll(members: readonly string[]): boolean {
    const { peers, desired } = this.assignment.group;
    return desired === undefined && peers.every((peer) => members.includes(peer));
  }

  /**
   * Only a snapshot reveals messages that are older than the group. The learners of a restored stream are listening
   * already, and one that received the log from its first entry would never ask for that snapshot.
   */
  private quietUntilSnapshot(transport: RaftTransport): RaftTransport {
    if (this.consumer !== undefined || this.stream.store.state().lastSequence === 0)
      return transport;
    const isQuiet = (group = this.replica?.group): boolean =>
      group?.snapshots.index === 0 && group.core.members.size === 1;
    return {
      join(name, listener) {
        const link = transport.join(name, listener);
        return {
          send: (outgoing) => isQuiet() || link.send(outgoing),
          forward: (op) => link.forward(op),
          lead: (leads) => link.lead(leads),
          close: () => link.close(),
        };
      },
    };
  }

  /**
   * The peers that hold the data. The others begin as learners, because they could otherwise elect a leader without data.
   */
  private firstMembers(): readonly string[] {
    const { assignment } = this;
    const { peers, preferred, desired } = assignment.group;
    if (desired?.members !== undefined) return desired.members;
    if (assignment.kind !== 'stream' || !assignment.restore_state || preferred === undefined)
      return peers;
    return preferred !== this.record.cluster.self || this.wasThere ? [preferred] : peers;
  }

  private onLeader(leads: boolean): void {
    if (this.record.running !== this) return;
    if (leads && (this.replica?.group.core.term ?? 0) > 1)
      this.tookOverMs = this.stream.host.clock.monotonicMs();
    this.record.cluster.notify((part) => part.onAssetLeader?.(this, leads));
    this.record.responses.settle(this);
  }

  private onChange(): void {
    if (this.record.running !== this) return;
    this.record.cluster.notify((part) => part.onAssetChange?.(this));
    this.record.responses.settle(this);
  }
}
