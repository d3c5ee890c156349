/**
 * Whether this server is cut off from its cluster, so that a load balancer should send its clients elsewhere.
 *
 * Taking all servers out of service helps nobody. So a server is not cut off while it reaches a majority of its own cluster, even
 * if that cannot elect a meta leader, or has lost its gateways or its hub. Neither is a server that has not had a leader since its
 * start: the other servers may be started, or able to find it, only once it is ready. Nor is a server whose missing peers have all ended.
 */

import type { PeerId } from '../../../raft/words.ts';
import type { ClusterContext } from '../cluster-context.ts';
import { majorityOf } from '../majority.ts';

type ClusterView = Pick<ClusterContext, 'name' | 'self' | 'meta' | 'peers' | 'groups'>;

/** In the words of /healthz. Undefined if the server is not cut off. */
export function cutOffError(
  cluster: ClusterView,
  hasEnded: (peer: PeerId) => boolean = () => false,
): string | undefined {
  const { name, self, meta, peers } = cluster;
  if (!meta.group.hadLeader || !meta.group.isStale) return undefined;
  const near = meta.group.core.members.peers.filter(
    (peer) => peer !== self && peers.table.get(peer)?.cluster === name,
  );
  const missing = near.filter((peer) => !isReached(cluster, peer));
  const servers = 1 + near.length;
  const reached = servers - missing.length;
  if (reached >= majorityOf(servers) || missing.every(hasEnded)) return undefined;
  return `JetStream is cut off from its cluster: it has no meta leader, and reaches only ${reached} of ${servers} servers, including itself`;
}

/** Pulses show a silent network within seconds. Other servers count until their reports have been missing for much longer. */
function isReached({ groups, peers }: ClusterView, peer: PeerId): boolean {
  const { pulses } = groups;
  if (pulses?.sendsPulses(peer) !== true) return peers.table.isOnline(peer);
  return pulses.contactWith(peer)?.isSilent === false;
}
