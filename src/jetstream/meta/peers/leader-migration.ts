/** `jetstream_cluster_migrate`: a server that cannot reach the hub of an account leads none of the account's groups. */
import type { ClusterContext } from '../cluster-context.ts';
import type { ClusterPart, LocalAsset } from '../cluster-part.ts';
import { accountOf } from '../group/assignment.ts';

export class LeaderMigration implements ClusterPart {
  private readonly cluster: Pick<ClusterContext, 'assets'>;
  private readonly cutOff = new Set<string>();

  constructor(cluster: Pick<ClusterContext, 'assets'>) {
    this.cluster = cluster;
  }

  onHubReach(account: string, isCutOff: boolean): void {
    if (isCutOff === this.cutOff.has(account)) return;
    if (isCutOff) this.cutOff.add(account);
    else this.cutOff.delete(account);
    for (const { assignment, replica } of this.cluster.assets.all())
      if (accountOf(assignment) === account) void replica?.group.abstain('cutOffFromHub', isCutOff);
  }

  /** Groups that are opened meanwhile. */
  onAssetChange({ assignment, replica }: LocalAsset): void {
    if (replica === undefined || replica.group.core.isObserver) return;
    if (this.cutOff.has(accountOf(assignment))) void replica.group.abstain('cutOffFromHub');
  }
}
