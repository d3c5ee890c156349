/** Keeps a `Migration` for each group that this server leads and whose peers change. */
import type { PeerId } from '../../../raft/words.ts';
import type { ClusterContext } from '../cluster-context.ts';
import type { ClusterPart, LocalAsset } from '../cluster-part.ts';
import type { PeerTable } from '../place/peer-table.ts';
import { isChanging, Migration } from './migration.ts';
import type { ChangeStatus } from './next-step.ts';

type ClusterView = Pick<
  ClusterContext,
  'js' | 'self' | 'system' | 'meta' | 'assets' | 'questions' | 'handovers'
>;

export class Migrations implements ClusterPart {
  private readonly cluster: ClusterView;
  private readonly table: PeerTable;
  private readonly running = new Map<LocalAsset, Migration>();

  constructor(cluster: ClusterView, table: PeerTable) {
    this.cluster = cluster;
    this.table = table;
  }

  statusOf(asset: LocalAsset | undefined): ChangeStatus | undefined {
    return asset && this.running.get(asset)?.status;
  }

  isBeingFilled(asset: LocalAsset, peer: PeerId): boolean {
    return this.running.get(asset)?.isBeingFilled(peer) === true;
  }

  onAssetChange(asset: LocalAsset): void {
    if (asset.consumer === undefined) this.wakeConsumersOf(asset);
    const raft = asset.replica?.group;
    const isNeeded = raft?.leads === true && isChanging(asset.assignment, raft);
    if (!isNeeded || this.running.get(asset)?.raft !== raft) this.onAssetGone(asset);
    if (!isNeeded) return;
    const migration =
      this.running.get(asset) ?? new Migration(this.cluster, this.table, asset, raft);
    this.running.set(asset, migration);
    migration.reconcileSoon();
  }

  /** They wait for the steps of their stream. */
  private wakeConsumersOf({ stream, assignment }: LocalAsset): void {
    if (assignment.group.desired === undefined) return;
    const { meta, assets } = this.cluster;
    for (const one of meta.applied.consumers(stream.account.name, stream.name)) {
      const consumer = assets.of(one);
      if (consumer !== undefined) this.running.get(consumer)?.reconcileSoon();
    }
  }

  onAssetLeader(asset: LocalAsset): void {
    this.onAssetChange(asset);
  }

  onAssetGone(asset: LocalAsset): void {
    this.running.get(asset)?.stop();
    this.running.delete(asset);
  }

  stop(): void {
    for (const asset of this.running.keys()) this.onAssetGone(asset);
  }
}
