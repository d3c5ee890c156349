import type { RecoveryCluster } from '../recovery/recovery-cluster.ts';
import type { ClusterContext } from './cluster-context.ts';
import { accountOf } from './group/assignment.ts';

type ClusterView = Pick<
  ClusterContext,
  'self' | 'meta' | 'assets' | 'peers' | 'creations' | 'losses'
>;

/** The cluster as `tnatsd restore` and `tnatsd repair` need it. */
export function recoveryViewOf(cluster: ClusterView): RecoveryCluster {
  const { self, meta, assets, peers, creations, losses } = cluster;
  const missing = (account: string, stream: string) =>
    [...assets.missingStreams()].find((one) => one.stream === stream && accountOf(one) === account);
  return {
    servers(account, stream) {
      const holders = meta.applied.stream(account, stream)?.group.peers ?? [];
      return meta.group.core.members.peers.map((peer) => ({
        name: peers.table.nameOf(peer),
        mayRespond: peers.table.isOnline(peer) && !peers.table.isForeign(peer),
        isForeign: peers.table.isForeign(peer),
        hasReplica: holders.includes(peer),
      }));
    },
    hasTombstone(account, stream, createdNs) {
      const id = { createdNs, group: '', sync: '' };
      return meta.keeper.tombstones.find(`${account} > ${stream}`, id, self) !== undefined;
    },
    revisit: (account, stream) => assets.revisit(account, stream),
    adoptionError: () => assets.adoptionError,
    isMissing: (account, stream) => missing(account, stream) !== undefined,
    mayHaveLost: (account, stream) => losses.has(account, stream),
    async acceptLoss(account, stream) {
      const lost = missing(account, stream);
      if (lost !== undefined) await creations.beginAgain(lost);
      if (losses.has(account, stream) && !(await losses.dismiss(account, stream)))
        throw new Error('the server cannot write: check its disk, and repeat the command');
    },
  };
}
