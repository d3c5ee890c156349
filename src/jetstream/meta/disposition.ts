/** Every server hears every API request. These rules say what this one does with it. */

import { raftTimes } from '../../raft/rules.ts';
import type { ApiError } from '../errors/api-error.ts';
import { apiError } from '../errors/error-table.ts';
import type { RaftGroup } from '../replication/driver/raft-group.ts';
import type { ClusterContext } from './cluster-context.ts';
import { type Assignment, isBeingRestored } from './group/assignment.ts';
import { missingDataError } from './loss/missing-data.ts';

type ClusterView = Pick<ClusterContext, 'js' | 'self' | 'meta' | 'assets' | 'peers'>;

/** Of a request: whose leader answers. Without a stream the meta leader does. */
export interface Addressee {
  readonly account: string;
  readonly stream?: string | undefined;
  readonly consumer?: string | undefined;
  /** The name of the one server that is asked, whatever it leads. */
  readonly server?: string | undefined;
}

/**
 * `unsettled`: it is assigned to this server, which may lead it in a moment. `leaderless`: nobody has led it for a while.
 * What is only `suspected` is said late, so that a leader which this server does not know can be first.
 */
export type Disposition =
  | 'handle'
  | 'none'
  | 'unsettled'
  | 'leaderless'
  | { readonly error: ApiError; readonly isSuspected: boolean };

export const suspicionMs = 500;

export function dispositionFor(
  cluster: ClusterView,
  { account, stream, consumer, server }: Addressee,
): Disposition {
  const { meta } = cluster;
  if (server) return server === cluster.js.host.serverName ? 'handle' : 'none';
  if (stream === undefined) return meta.leads ? 'handle' : withoutMetaLeader(cluster);
  const assignment = meta.proposed.find(account, stream, consumer);
  // What is only proposed is unknown to its members: none of them would answer.
  if (assignment === undefined || meta.applied.current(assignment) === undefined) {
    if (!meta.leads) return withoutMetaLeader(cluster);
    const hasStream = meta.proposed.stream(account, stream) !== undefined;
    return {
      error: apiError(hasStream && consumer ? 'JSConsumerNotFound' : 'JSStreamNotFound'),
      isSuspected: false,
    };
  }
  if (isBeingRestored(meta.applied.current(assignment)))
    return meta.leads ? { error: apiError('JSStreamNotFound'), isSuspected: false } : 'unsettled';
  if (assignment.group.peers.includes(cluster.self))
    return dispositionOfMember(cluster, assignment);
  if (meta.leads && isOffline(cluster, assignment))
    return { error: offlineError(assignment), isSuspected: true };
  return withoutMetaLeader(cluster);
}

function withoutMetaLeader(cluster: ClusterView): Disposition {
  if (!isLeaderless(cluster, cluster.meta.group)) return 'none';
  return { error: apiError('JSClusterNotAvail'), isSuspected: true };
}

function dispositionOfMember(cluster: ClusterView, assignment: Assignment): Disposition {
  const asset = cluster.assets.of(assignment);
  if (asset?.leads) return 'handle';
  const group = asset?.replica?.group;
  if (group !== undefined) {
    group.onNeeded();
    if (group.isElectingLate) return 'unsettled';
    if (isLeaderless(cluster, group)) return 'leaderless';
    return group.core.leader === '' || group.core.leader === cluster.self ? 'unsettled' : 'none';
  }
  if (cluster.assets.awaitsBackup(assignment))
    return { error: apiError('JSStreamNotFound'), isSuspected: false };
  const reason = cluster.assets.offlineReasonOf(assignment);
  if (reason === undefined) return 'unsettled';
  if (assignment.kind === 'stream' && reason === cluster.assets.missingReasonOf(assignment))
    return { error: missingDataError(reason), isSuspected: true };
  const name = assignment.kind === 'stream' ? 'JSStreamOfflineReason' : 'JSConsumerOfflineReason';
  return { error: apiError(name, reason), isSuspected: true };
}

/** No leader is known, though there was time to hear of one. */
function isLeaderless({ js, meta }: ClusterView, group: RaftGroup): boolean {
  const sinceMs = group.hadLeader ? meta.group.openedMs : group.openedMs;
  return group.core.leader === '' && js.host.clock.monotonicMs() - sinceMs > raftTimes.lostQuorum;
}

/** None of its servers is there. */
export function isOffline({ peers }: ClusterView, { group }: Assignment): boolean {
  return group.peers.every((peer) => !peers.table.isOnline(peer));
}

export function offlineError({ kind }: Assignment): ApiError {
  return apiError(kind === 'stream' ? 'JSStreamOffline' : 'JSConsumerOffline');
}
