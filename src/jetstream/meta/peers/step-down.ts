/** `LEADER.STEPDOWN` of the meta group, a stream or a consumer. */

import { goQuote } from '../../../base/go-quote.ts';
import { field, type GoShape } from '../../../base/go-struct-decode.ts';
import { shuffled } from '../../../base/shuffled.ts';
import type { PeerId } from '../../../raft/words.ts';
import type { ApiCall, ApiResponse } from '../../api/api-call.ts';
import { placementShape } from '../../config/config-shapes.ts';
import type { Placement } from '../../config/stream-config.ts';
import type { GroupView } from '../../context/membership.ts';
import { apiError } from '../../errors/error-table.ts';
import type { Stream } from '../../local/stream.ts';
import type { ClusterContext } from '../cluster-context.ts';
import type { LocalAsset } from '../cluster-part.ts';
import { hasTag } from '../place/peer.ts';
import { type Peers, union, without } from '../place/peer-sets.ts';
import type { PeerTable } from '../place/peer-table.ts';

const requestShape: GoShape = {
  name: 'JSApiLeaderStepdownRequest',
  fields: [field('placement', { struct: placementShape, pointer: true })],
};

/** Whether a peer has the leader's log, and is not being sent messages of the stream. */
export function isReadyToLead(
  { core }: GroupView,
  peer: PeerId,
  nowMs: number,
  stream?: Stream,
): boolean {
  return core.isCaughtUp(peer, nowMs) && !stream?.replica?.lagOf(peer);
}

type ClusterView = Pick<ClusterContext, 'meta' | 'handovers'>;

/** Without `asset` it is for the meta group. Throws JSClusterNoPeers if the leader stays. */
export async function stepDown(
  { cluster, table }: { readonly cluster: ClusterView; readonly table: PeerTable },
  call: ApiCall,
  asset?: LocalAsset,
): Promise<ApiResponse> {
  const group = asset === undefined ? cluster.meta.group : asset.replica?.group;
  if (group === undefined) return { success: true };
  const { placement } = (call.hasObject ? call.decode(requestShape) : {}) as {
    placement?: Placement;
  };
  const { random, clock } = call.js.host;
  const { peers } = group.core.members;
  const wanted = shuffled(candidates(table, peers, placement), random);
  const ready = wanted.filter((peer) =>
    isReadyToLead(group, peer, clock.monotonicMs(), asset?.stream),
  );
  // As in nats-server, another member leads if the wanted ones cannot.
  const others = without(union(peers, asset?.assignment.group.peers ?? []), [table.self]);
  const able = union(union(ready, wanted), others).filter(
    (peer) => group.rules.mayLead?.(peer) !== false,
  );
  const error = await cluster.handovers.handOver(group, able.length > 0 ? able : others, asset);
  if (error !== undefined) throw apiError('JSClusterNoPeers', error);
  return { success: true };
}

/** Throws JSClusterNoPeers. */
function candidates(table: PeerTable, members: Peers, placement: Placement | undefined): Peers {
  const { preferred, cluster, tags = [] } = placement ?? {};
  if (preferred) {
    const id = members.find((one) => table.nameOf(one) === preferred);
    if (id !== undefined && id !== table.self) return [id];
    const why = id === undefined ? 'not known' : 'is already leader';
    throw apiError('JSClusterNoPeers', `preferred server ${goQuote(preferred)} ${why}`);
  }
  const fitting = without(members, [table.self]).filter((id) => {
    const peer = table.get(id);
    if (peer === undefined || !table.isOnline(id)) return false;
    return (!cluster || peer.cluster === cluster) && tags.every((tag) => hasTag(peer, tag));
  });
  if (placement && fitting.length === 0)
    throw apiError('JSClusterNoPeers', 'no replacement peer connected');
  return fitting;
}
