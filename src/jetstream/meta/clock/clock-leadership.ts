/** A server whose clock is wrong does not lead a group in which a server with a right clock can. */
import type { PeerId } from '../../../raft/words.ts';
import type { RaftGroup } from '../../replication/driver/raft-group.ts';
import type { ClusterContext } from '../cluster-context.ts';
import type { ClusterPart, LocalAsset } from '../cluster-part.ts';

type ClusterView = Pick<ClusterContext, 'assets' | 'meta' | 'self'>;

const reason = 'wrong clock';

export class ClockLeadership implements ClusterPart {
  private readonly cluster: ClusterView;
  private readonly standingAside = new WeakSet<RaftGroup>();
  /** New groups that wait for this server as their first leader. Without it they would have none for seconds. */
  private readonly beginning = new WeakSet<RaftGroup>();
  private better: readonly PeerId[] = [];

  constructor(cluster: ClusterView) {
    this.cluster = cluster;
  }

  /** `better` names the servers that lead instead of this one. It is empty while this server's clock is right. */
  leaveTo(better: readonly PeerId[]): void {
    if (better.length === 0 && this.better.length === 0) return;
    const { assets, meta } = this.cluster;
    this.better = better;
    this.update(meta.group, false);
    for (const asset of assets.all()) {
      const group = asset.replica?.group;
      if (group !== undefined && group.applied > 0) this.beginning.delete(group);
      this.onAssetChange(asset);
    }
  }

  onAssetChange({ assignment, replica }: LocalAsset): void {
    if (replica === undefined) return;
    const { group } = replica;
    const { desired, preferred } = assignment.group;
    if (preferred === this.cluster.self && group.core.term === 0) this.beginning.add(group);
    this.update(group, desired !== undefined || this.beginning.has(group));
  }

  /** A group that is new or is being moved may need this very server as its leader, which then works with the cluster's time. */
  private update(group: RaftGroup, isNeeded: boolean): void {
    const { standingAside, better } = this;
    const holds = !isNeeded && better.some((peer) => group.core.members.peers.includes(peer));
    if (holds === standingAside.has(group)) return;
    if (holds) standingAside.add(group);
    else standingAside.delete(group);
    void group.standAside(reason, holds);
  }
}
