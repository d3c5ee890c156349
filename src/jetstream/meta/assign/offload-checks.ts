/** What the meta leader checks before a stream begins or ends to be offloaded. */

import { invalidConfig } from '../../config/check-stream-config.ts';
import { isOffloaded } from '../../config/feature-keys.ts';
import { offloadKey, wantsOffload } from '../../config/offload-keys.ts';
import type { StreamConfig } from '../../config/stream-config.ts';
import type { ClusterContext } from '../cluster-context.ts';
import type { StreamAssignment } from '../group/assignment.ts';
import { holdersOf } from '../place/peer-sets.ts';

type ClusterView = Pick<ClusterContext, 'meta' | 'peers' | 'infos'>;

const shownNamesMax = 5;

/** Any server may become the meta leader, and one without the feature could not change the stream. Throws ApiError. */
export function checkClusterOffloads(
  { meta, peers: { table } }: Pick<ClusterView, 'meta' | 'peers'>,
  old: StreamConfig | undefined,
  next: StreamConfig,
): void {
  if (!wantsOffload(next) || (old !== undefined && wantsOffload(old) && isOffloaded(old))) return;
  const lacking = meta.group.core.members.peers
    .filter((peer) => !table.hasFeature(peer, 'offload'))
    .map((peer) => table.nameOf(peer) || peer)
    .sort();
  if (lacking.length === 0) return;
  const more = lacking.length > shownNamesMax ? ` and ${lacking.length - shownNamesMax} more` : '';
  throw invalidConfig(
    `metadata ${offloadKey.name} cannot be "s3", because these servers cannot offload streams: ${lacking.slice(0, shownNamesMax).join(', ')}${more}. Every server needs tnatsd 0.8.0 or later, and an offload block`,
  );
}

export interface AskedReplicas {
  readonly assignment: StreamAssignment;
  /** Undefined: all replicas have said that they have no stubs, and will make none. */
  readonly whyNotWhole: string | undefined;
}

export async function askReplicas(
  { infos, peers }: ClusterView,
  assignment: StreamAssignment,
): Promise<AskedReplicas> {
  const holders = holdersOf(assignment.group);
  const ends = await infos.storeEnds(assignment, holders);
  const reasons = holders.flatMap((peer) => {
    const name = peers.table.nameOf(peer) || peer;
    const end = ends.get(peer);
    if (end === undefined) return `the replica on ${name} does not respond`;
    return end.whyNotWhole === '' ? [] : `on ${name}, ${end.whyNotWhole}`;
  });
  return { assignment, whyNotWhole: reasons[0] };
}

/** `now` is the assignment after the replicas have responded. */
export function whyNotWhole(asked: AskedReplicas, now: StreamAssignment): string | undefined {
  return asked.assignment === now ? asked.whyNotWhole : 'the stream is being changed';
}
