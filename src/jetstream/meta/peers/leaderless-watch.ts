/** Groups without a leader: those that only lack members which an operator has removed go on, the others are told of. */

import type { Timer } from '../../../platform/clock.ts';
import { raftTimes } from '../../../raft/rules.ts';
import type { ClusterContext } from '../cluster-context.ts';
import type { ClusterPart, LocalAsset } from '../cluster-part.ts';
import { labelOf } from '../group/assignment.ts';
import { hasLostMajority, isLasting } from '../loss/given-up.ts';
import { holdersOf, without } from '../place/peer-sets.ts';
import type { ClusterAdvisories } from '../status/cluster-advisories.ts';

type ClusterView = Pick<ClusterContext, 'js' | 'self' | 'meta' | 'losses'>;

const pollMs = 1000;
const notifyAgainMs = 20_000;

export class LeaderlessWatch implements ClusterPart {
  private readonly cluster: ClusterView;
  private readonly advisories: ClusterAdvisories;
  /** With when it is told that they have no quorum. */
  private readonly leaderless = new Map<LocalAsset, number>();
  private timer: Timer | undefined;

  constructor(cluster: ClusterView, advisories: ClusterAdvisories) {
    this.cluster = cluster;
    this.advisories = advisories;
  }

  onAssetChange(asset: LocalAsset): void {
    if (asset.replica?.group.core.leader !== '') this.leaderless.delete(asset);
    else if (!this.leaderless.has(asset)) {
      this.leaderless.set(asset, this.cluster.js.host.clock.monotonicMs() + raftTimes.lostQuorum);
      this.pollLater();
    }
  }

  onAssetGone(asset: LocalAsset): void {
    this.leaderless.delete(asset);
  }

  stop(): void {
    this.leaderless.clear();
    this.timer?.clear();
  }

  private pollLater(): void {
    const { timers, clock, logger } = this.cluster.js.host;
    this.timer ??= timers.after(pollMs, () => {
      this.timer = undefined;
      for (const [asset, notifyMs] of this.leaderless) {
        if (asset.replica?.group.isElectingLate) continue;
        this.evictRemoved(asset);
        // A unanimous election may have waited for current assignments.
        asset.replica?.group.act((core, nowMs) => core.recountVotes(nowMs));
        if (!this.leaderless.has(asset)) continue;
        if (clock.monotonicMs() < notifyMs) continue;
        this.leaderless.set(asset, clock.monotonicMs() + notifyAgainMs);
        const { assignment } = asset;
        logger.warn(
          `JetStream cluster ${assignment.kind} '${labelOf(assignment)}' has NO quorum, stalled`,
        );
        this.advisories.quorumLost(asset);
      }
      if (this.leaderless.size > 0) this.pollLater();
    });
  }

  private evictRemoved({ assignment, replica }: LocalAsset): void {
    const { meta, js, self, losses } = this.cluster;
    const group = meta.applied.current(assignment)?.group;
    // An assignment that is out of date may name as removed who has come back since.
    if (!meta.group.isCurrent || !group?.peers.includes(self)) return;
    const removed = without(group.desired?.removed ?? [], group.peers);
    if (removed.length === 0) return;
    const eviction = { removed, holders: holdersOf(group) };
    const wasMember = replica?.group.core.members.peers.includes(self);
    const evicted = replica?.group.act((core, nowMs) => core.evict(eviction, nowMs)) ?? [];
    if (evicted.length === 0) return;
    js.host.logger.notice(
      `JetStream cluster evicted peers [${evicted.join(' ')}] for ${assignment.kind} '${labelOf(assignment)}'`,
    );
    if (isLasting(assignment) && (!wasMember || hasLostMajority(group)))
      losses.add(assignment.kind === 'stream' ? 'removal' : 'consumer removal', assignment);
  }
}
