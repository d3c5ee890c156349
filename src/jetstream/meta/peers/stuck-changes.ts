/** Finds the changes of peers on this server that their groups cannot finish, and asks the meta leader to restart them. */
import type { Timer } from '../../../platform/clock.ts';
import { raftTimes } from '../../../raft/rules.ts';
import type { ClusterContext } from '../cluster-context.ts';
import type { ClusterPart, LocalAsset } from '../cluster-part.ts';
import { type Assignment, accountOf } from '../group/assignment.ts';
import { holdersOf, isSameSet, isSingle } from '../place/peer-sets.ts';
import { type RestartRequest, restartSubject } from './restart-change.ts';

type ClusterView = Pick<
  ClusterContext,
  'js' | 'self' | 'system' | 'meta' | 'questions' | 'changes' | 'isStopped'
>;

const pollMs = 500;
/** Longer than a change of leader. The meta leader also checks that the other server is silent. */
const stalledMs = 1000;
/** A meta leader of another version never responds. */
const asking = { times: 60, responseMs: 1000 } as const;
const catchUpMs = 3_600_000;

export class StuckChanges implements ClusterPart {
  private readonly cluster: ClusterView;
  /** The moves of single replicas, with when their groups last worked. */
  private readonly moving = new Map<LocalAsset, number>();
  private timer: Timer | undefined;

  constructor(cluster: ClusterView) {
    this.cluster = cluster;
    void this.reportForgotten();
  }

  private get nowMs(): number {
    return this.cluster.js.host.clock.monotonicMs();
  }

  onAssetChange(asset: LocalAsset): void {
    const { group } = asset.assignment;
    if (!isSingle(group) || group.peers.length === 1) this.moving.delete(asset);
    else if (!this.moving.has(asset)) this.moving.set(asset, this.nowMs);
    this.pollLater();
  }

  onAssetGone(asset: LocalAsset): void {
    this.moving.delete(asset);
  }

  stop(): void {
    this.moving.clear();
    this.timer?.clear();
  }

  private pollLater(): void {
    if (this.moving.size === 0) return;
    this.timer ??= this.cluster.js.host.timers.after(pollMs, () => {
      this.timer = undefined;
      for (const [asset, workedMs] of this.moving) {
        const reason = this.whyStuck(asset);
        if (reason === undefined) this.moving.set(asset, this.nowMs);
        else if (this.nowMs - workedMs >= stalledMs)
          this.cluster.system.publish(restartSubject, this.encode(asset.assignment, reason));
      }
      this.pollLater();
    });
  }

  /** A leader that can change its members removes a silent one by itself. A copy that may lack something must not go on alone. */
  private whyStuck({ replica, stream, assignment }: LocalAsset): 'stalled' | 'removed' | undefined {
    if (replica === undefined || replica.error !== undefined || stream.replica?.lag)
      return undefined;
    const { core, lastContactMs } = replica.group;
    const { self } = this.cluster;
    if (core.isInDoubt) return undefined;
    const { group } = assignment;
    const hasOnlyCopy = group.store === 'memory' && isSameSet(holdersOf(group), [self]);
    if (hasOnlyCopy && !core.members.peers.includes(self)) return 'removed';
    const isStalled =
      core.role === 'leader'
        ? !core.canChangeMembers
        : core.leader === '' || this.nowMs - lastContactMs > raftTimes.live;
    return isStalled ? 'stalled' : undefined;
  }

  /** What was in memory, and was changing before this server started, counts it as a holder wrongly. */
  private async reportForgotten(): Promise<void> {
    const { cluster } = this;
    const { meta, changes, self } = cluster;
    while (!(await changes.until(() => meta.hasCaughtUp, catchUpMs))) if (cluster.isStopped) return;
    for (const one of meta.applied.all()) {
      const { group } = one;
      if (
        group.store === 'memory' &&
        group.desired !== undefined &&
        holdersOf(group).includes(self)
      )
        void this.insist(this.encode(one, 'forgotten'));
    }
  }

  private async insist(request: Buffer): Promise<void> {
    const { cluster } = this;
    let isDone = false;
    for (let i = 0; i < asking.times && !isDone && !cluster.isStopped; i++)
      await cluster.questions.ask(
        restartSubject,
        request,
        asking.responseMs,
        () => (isDone = true),
      );
  }

  private encode(one: Assignment, reason: RestartRequest['reason']): Buffer {
    const request: RestartRequest = {
      account: accountOf(one),
      stream: one.stream,
      consumer: one.kind === 'consumer' ? one.name : undefined,
      group: one.group.name,
      peer: this.cluster.self,
      reason,
    };
    return Buffer.from(JSON.stringify(request));
  }
}
