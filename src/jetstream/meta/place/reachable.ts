import { nameHash } from '../../../base/name-hash.ts';
import type { PeerId } from '../../../raft/words.ts';
import type { ClusterContext } from '../cluster-context.ts';

type ClusterView = Pick<ClusterContext, 'host' | 'name' | 'self' | 'peers'>;

/** A route leads to the server, or it is in another cluster and was heard lately. */
export function isReachable({ self, host, name, peers }: ClusterView, peer: PeerId): boolean {
  if (peer === self) return true;
  // A message may arrive while the cluster is being opened.
  const known = peers?.table.get(peer);
  if (known !== undefined && known.cluster !== name) return peers.table.isOnline(peer);
  const routed = host.routedServers();
  return routed.some((one) => (known ? one.name === known.name : nameHash(one.name) === peer));
}
