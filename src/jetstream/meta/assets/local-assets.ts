/**
 * Brings the streams and consumers of this server in line with the assignments. An op only marks what it is about;
 * the work compares what is there with what is assigned by then (reconcile/). So a start, a catch-up, a snapshot,
 * an account that comes late and a second try after a failure all take the same way.
 */

import type { Consumer } from '../../consumer/consumer.ts';
import { streamNamesOf } from '../../context/stored-streams.ts';
import { DeletedStreams } from '../../recovery/deleted-streams.ts';
import { Quarantine } from '../../replication/quarantine.ts';
import type { StreamContext } from '../../stream/stream-context.ts';
import { reportUnused } from '../assign/member-requests.ts';
import type { AssetDirectory, ClusterContext } from '../cluster-context.ts';
import type { LocalAsset } from '../cluster-part.ts';
import {
  type Assignment,
  accountOf,
  isReplicated,
  logNameOf,
  type MetaOp,
  type StreamAssignment,
} from '../group/assignment.ts';
import type { AssignmentFollower, OpOrigin } from '../group/assignment-follower.ts';
import type { Assignments } from '../group/assignments.ts';
import { isConfirmed, mayFollow } from '../group/meta-state.ts';
import { isOnlyHolder } from '../place/peer-sets.ts';
import { GroupFolders } from '../reconcile/group-folders.ts';
import type { ClusterKnowledge } from '../reconcile/run.ts';
import { type ReconcilerParts, StreamReconciler } from '../reconcile/stream-reconciler.ts';
import { respondForAbsent } from './absent-members.ts';
import type { AssetRecord } from './asset-record.ts';
import { whenInEffect } from './consumer-in-effect.ts';
import { KnownConsumers } from './known-consumers.ts';

/** The name of a stream has no dot. */
const keyOf = (account: string, stream: string): string => `${stream}.${account}`;

export class LocalAssets implements AssetDirectory, AssignmentFollower {
  readonly groupFolders: GroupFolders;
  readonly deletedStreams: DeletedStreams;
  private readonly parts: ReconcilerParts;
  private readonly cluster: ClusterContext;
  private readonly reconcilers = new Map<string, StreamReconciler>();
  private readonly due = new Set<StreamReconciler>();
  private working = 0;
  private readonly known: KnownConsumers;

  constructor(cluster: ClusterContext) {
    const { committer, storeDir, host } = cluster.js;
    const { disk, clock, logger } = host;
    const view = viewOf(cluster);
    const quarantine = new Quarantine({ disk, clock, logger, committer, storeDir });
    this.cluster = cluster;
    this.known = new KnownConsumers(cluster);
    this.deletedStreams = new DeletedStreams(cluster.js);
    this.groupFolders = new GroupFolders({
      disk,
      logger,
      quarantine,
      view,
      storeDir,
      path: cluster.groupsPath,
      inUse: () => groupsInUse(cluster),
      isBusy: () => this.working > 0,
      mayNeedFormerLogs: () => this.mayNeedFormerLogs(),
    });
    this.parts = {
      cluster,
      view,
      quarantine,
      deletedStreams: this.deletedStreams,
      groupFolders: this.groupFolders,
      complete: this.known.complete,
      revisit: (account, stream) => this.revisit(account, stream),
    };
  }

  of(assignment: Assignment): LocalAsset | undefined {
    return this.recordOf(assignment)?.running;
  }

  *all(): Generator<LocalAsset> {
    for (const reconciler of this.reconcilers.values()) {
      for (const { running } of reconciler.records()) if (running !== undefined) yield running;
    }
  }

  errorOf(assignment: Assignment): string | undefined {
    return this.recordOf(assignment)?.error;
  }

  /** Of a stream that the cluster is to adopt, and has not. */
  get adoptionError(): string | undefined {
    for (const reconciler of this.reconcilers.values()) {
      const {
        isOffered,
        label,
        error = 'waiting for a response from the meta leader',
      } = reconciler.streamRecord;
      if (isOffered) return `JetStream stream '${label}' has not been adopted: ${error}`;
    }
    return undefined;
  }

  offlineReasonOf(assignment: Assignment): string | undefined {
    const ofStream = this.cluster.js.account(accountOf(assignment))?.offline.get(assignment.stream);
    const missing = this.missingReasonOf(assignment);
    return assignment.unsupported ?? ofStream ?? missing ?? this.errorOf(assignment);
  }

  missingReasonOf(assignment: Assignment): string | undefined {
    const record = this.reconcilerOf(assignment)?.streamRecord;
    return record?.isMissing === true ? record.error : undefined;
  }

  *missingStreams(): Generator<StreamAssignment> {
    for (const { streamRecord } of this.reconcilers.values()) {
      const wanted = streamRecord.isMissing ? streamRecord.wanted : undefined;
      if (wanted !== undefined) yield wanted;
    }
  }

  get isIdle(): boolean {
    return this.working === 0 && this.due.size === 0;
  }

  awaitsBackup(assignment: Assignment): boolean {
    return this.reconcilerOf(assignment)?.restore?.state === 'taking';
  }

  isChanging(assignment: Assignment): boolean {
    const record = this.recordOf(assignment);
    return (
      record?.running !== undefined &&
      record.error === undefined &&
      record.running.assignment !== record.wanted
    );
  }

  async isInEffect(assignment: Assignment): Promise<boolean> {
    const record = this.recordOf(assignment);
    if (record?.running === undefined) return false;
    return whenInEffect(this.cluster, record.running, record.assignedAt, 0);
  }

  private recordOf(assignment: Assignment): AssetRecord | undefined {
    return this.reconcilerOf(assignment)?.find(assignment);
  }

  private reconcilerOf(assignment: Assignment): StreamReconciler | undefined {
    return this.reconcilers.get(keyOf(accountOf(assignment), assignment.stream));
  }

  private reconciler(account: string, stream: string): StreamReconciler {
    const key = keyOf(account, stream);
    const reconciler =
      this.reconcilers.get(key) ?? new StreamReconciler(this.parts, account, stream);
    this.reconcilers.set(key, reconciler);
    this.due.add(reconciler);
    return reconciler;
  }

  /** Undefined: this server has nothing to do with its stream. */
  private mark(assignment: Assignment): AssetRecord | undefined {
    const { js, self } = this.cluster;
    const { stream, group } = assignment;
    const account = accountOf(assignment);
    const isHere =
      group.peers.includes(self) ||
      this.reconcilers.has(keyOf(account, stream)) ||
      js.account(account)?.streams.has(stream);
    if (!isHere) return undefined;
    const reconciler = this.reconciler(account, stream);
    if (assignment.kind === 'consumer') this.known.onAssigned(reconciler.streamRecord);
    return reconciler.mark(assignment);
  }

  // ---- what happens ----

  onApplied(op: MetaOp, before: Assignment | undefined, origin: OpOrigin): void {
    const { cluster } = this;
    const { assignment } = op;
    this.mark(assignment)?.note(op, before, origin);
    if (before !== undefined) this.groupFolders.askForSweep();
    if (origin.age === 'replayed') return;
    if (op.op === 'remove' && assignment.kind === 'stream') {
      const reconciler = this.reconcilers.get(keyOf(accountOf(assignment), assignment.stream));
      for (const { responses, running } of reconciler?.records() ?? [])
        responses.onRemoved(assignment, running);
      cluster.handovers.onStreamDeleted(assignment);
    }
    if (op.op === 'remove' && assignment.kind === 'consumer')
      this.of(assignment)?.stream.consumers.retention.sweeps.onConsumerUnassigned();
    if (op.op === 'remove' && cluster.meta.leads)
      void respondForAbsent(cluster, assignment, this.of(assignment)?.replica?.group.core.leader);
    const account = cluster.js.account(accountOf(assignment));
    if (before === undefined && assignment.kind === 'stream' && account !== undefined) {
      cluster.js.upstreams.onStream({ name: assignment.stream, account });
    }
  }

  /** A snapshot has taken the place of `before`. */
  onReplaced(before: Assignments, origin: OpOrigin): void {
    const { applied } = this.cluster.meta;
    for (const assignment of before.all()) {
      const record = this.mark(assignment);
      if (applied.current(assignment) === undefined) record?.history.end('unexplained', origin);
    }
    for (const assignment of applied.all())
      this.mark(assignment)?.note({ op: 'assign', assignment }, before.current(assignment), origin);
    this.groupFolders.askForSweep();
  }

  /** From now on what has no assignment is an orphan. */
  onConfirmed(): void {
    const { js } = this.cluster;
    for (const reconciler of this.reconcilers.values())
      this.reconciler(reconciler.accountName, reconciler.name).markStream();
    for (const name of js.accounts.keys()) this.onAccount(name);
    for (const name of new Set(js.unserved.map(({ account }) => account)))
      void this.visitUnserved(name);
  }

  /** It may have been purged while this server was away. */
  private async visitUnserved(account: string): Promise<void> {
    const { host, storeDir } = this.cluster.js;
    for (const name of await streamNamesOf(host.disk, `${storeDir}/${account}`).catch(() => []))
      this.revisit(account, name);
  }

  onAccount(name: string): void {
    const { js, meta } = this.cluster;
    const account = js.account(name);
    if (meta.hasCaughtUp) account?.cleanups.resume(account);
    for (const stream of account ? [...account.streams.keys(), ...account.offline.keys()] : [])
      this.reconciler(name, stream).markStream();
    for (const assignment of meta.applied.streams(name)) this.mark(assignment);
    this.proceed();
  }

  revisit(account: string, stream: string): void {
    this.reconciler(account, stream).markStream();
    this.proceed();
  }

  /** Begins the work that is due, if the assignments can be followed. */
  proceed(): void {
    const { meta, clockWatch, isStopped } = this.cluster;
    if (isStopped || !mayFollow(meta.state) || !clockWatch.allowsStreams) return;
    for (const reconciler of this.due) {
      this.due.delete(reconciler);
      if (reconciler.isWorking) continue;
      this.working++;
      void reconciler.work().then(() => this.onWorked(reconciler));
    }
    this.groupFolders.sweepIfDue();
    this.known.proceed();
  }

  private onWorked(reconciler: StreamReconciler): void {
    this.working--;
    this.known.onReconciled(reconciler.records());
    this.cluster.changes.notify();
    if (reconciler.isWorking) return;
    if (reconciler.isMarked) {
      this.due.add(reconciler);
      this.proceed();
    } else if (reconciler.isEmpty)
      this.reconcilers.delete(keyOf(reconciler.accountName, reconciler.name));
    this.groupFolders.sweepIfDue();
  }

  /** What does not run has not said yet which log its files name. */
  private mayNeedFormerLogs(): boolean {
    const { meta, self } = this.cluster;
    for (const assignment of meta.applied.all()) {
      if (!isOnlyHolder(assignment, self)) continue;
      const running = this.recordOf(assignment)?.running;
      if (running === undefined || running.logName !== logNameOf(assignment.group)) return true;
    }
    return false;
  }

  // ---- ConsumerCluster ----

  knowsAll(stream: StreamContext): boolean {
    return this.known.knowsAll(stream);
  }

  onUnused({ stream, name }: Pick<Consumer, 'stream' | 'name'>): void {
    const assignment = this.cluster.meta.applied.consumer(stream.account.name, stream.name, name);
    const asset = assignment && this.of(assignment);
    if (asset !== undefined) reportUnused(this.cluster, asset.assignment);
  }
}

function viewOf(cluster: ClusterContext): ClusterKnowledge {
  const { meta, self } = cluster;
  return {
    self,
    mayAct: () => mayFollow(meta.state) && !cluster.isStopped,
    isCaughtUp: () => isConfirmed(meta.state),
    hasGroupFolder: (name) => cluster.assets.groupFolders.wasFound(name),
    mayBeUncreated: (stream, tenure) => cluster.creations.mayBeUncreated(stream, tenure),
    tombstoneOf: (scope, id) => meta.keeper.tombstones.find(scope, id, self),
    hasAskedForTombstones: () => meta.keeper.hasAsked,
    askForTombstones: () => meta.keeper.ask(),
  };
}

function groupsInUse({ meta, groups, self }: ClusterContext): Set<string> {
  const names = new Set(groups.all.keys());
  for (const { group } of meta.applied.all())
    if (isReplicated(group) && group.peers.includes(self)) names.add(group.name);
  return names;
}
