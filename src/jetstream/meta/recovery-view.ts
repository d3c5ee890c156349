import type { RecoveryCluster } from '../recovery/recovery-cluster.ts';
import type { ClusterContext } from './cluster-context.ts';

type ClusterView = Pick<ClusterContext, 'self' | 'meta' | 'assets' | 'peers'>;

/** The cluster as `tnatsd restore` and `tnatsd repair` need it. */
export function recoveryViewOf({ self, meta, assets, peers }: ClusterView): RecoveryCluster {
  return {
    servers(account, stream) {
      const holders = meta.applied.stream(account, stream)?.group.peers ?? [];
      return meta.group.core.members.peers.map((peer) => ({
        name: peers.table.nameOf(peer),
        mayRespond: peers.table.isOnline(peer) && !peers.table.isForeign(peer),
        hasReplica: holders.includes(peer),
      }));
    },
    hasTombstone(account, stream, createdNs) {
      const id = { createdNs, group: '', sync: '' };
      return meta.keeper.tombstones.find(`${account} > ${stream}`, id, self) !== undefined;
    },
    revisit: (account, stream) => assets.revisit(account, stream),
    adoptionError: () => assets.adoptionError,
  };
}
