/** What an account may ask about the servers of its streams and consumers. */

import { field } from '../../../base/go-struct-decode.ts';
import { nameHash } from '../../../base/name-hash.ts';
import type { PeerId } from '../../../raft/words.ts';
import type { ApiCall, ApiResponse } from '../../api/api-call.ts';
import type { ApiHandler } from '../../api/api-handler.ts';
import { apiError } from '../../errors/error-table.ts';
import type { ClusterContext } from '../cluster-context.ts';
import type { Assignment, MetaOp, StreamAssignment } from '../group/assignment.ts';
import { involvedPeers, targetPeers } from '../place/peer-sets.ts';
import type { PeerTable } from '../place/peer-table.ts';
import type { Planner } from '../place/place-group.ts';
import { cancelChange } from './regroup.ts';
import {
  type Parting,
  replaceInConsumer,
  replaceInStream,
  withConsumers,
} from './replace-peers.ts';
import { stepDown } from './step-down.ts';

type ClusterView = Pick<
  ClusterContext,
  'js' | 'name' | 'meta' | 'changes' | 'assets' | 'handovers'
>;

export interface PeerParts {
  readonly cluster: ClusterView;
  readonly table: PeerTable;
  readonly planner: Planner;
}

export function peerApis(parts: PeerParts): ApiHandler[] {
  const api = (
    subject: string,
    type: string,
    responder: 'meta' | 'stream' | 'consumer',
    handle: ApiHandler['handle'],
  ): ApiHandler => ({
    subjects: [subject],
    type: `${type}_response`,
    responder,
    handle,
  });
  const stepDownOf = (call: ApiCall, stream: string, consumer?: string) => {
    const { meta, assets } = parts.cluster;
    const assignment = meta.applied.find(call.account.name, stream, consumer);
    const asset = assignment && assets.of(assignment);
    return asset === undefined ? { success: true } : stepDown(parts, call, asset);
  };
  return [
    api('STREAM.LEADER.STEPDOWN.*', 'stream_leader_stepdown', 'stream', (call) => {
      return stepDownOf(call, call.stream(call.token(3)).name);
    }),
    api('CONSUMER.LEADER.STEPDOWN.*.*', 'consumer_leader_stepdown', 'consumer', (call) => {
      const consumer = call.stream(call.token(3)).consumers.get(call.token(4));
      if (consumer === undefined) throw apiError('JSConsumerNotFound');
      return stepDownOf(call, call.token(3), consumer.name);
    }),
    api('STREAM.CANCEL_MOVE.*', 'stream_cancel_move', 'meta', (call) =>
      proposeCancel(parts, call, assignedStream(parts, call.account.name, call.token(2))),
    ),
    api('STREAM.PEER.REMOVE.*', 'stream_remove_peer', 'meta', (call) =>
      partFromStream(parts, call, 'drop'),
    ),
    api('STREAM.PEER.EVACUATE.*', 'stream_evacuate_peer', 'meta', (call) =>
      partFromStream(parts, call, 'evacuate'),
    ),
    api('CONSUMER.PEER.REMOVE.*.*', 'consumer_remove_peer', 'meta', (call) =>
      partFromConsumer(parts, call, 'drop'),
    ),
    api('CONSUMER.PEER.EVACUATE.*.*', 'consumer_evacuate_peer', 'meta', (call) =>
      partFromConsumer(parts, call, 'evacuate'),
    ),
  ];
}

/** Throws ApiError for one that is not there, or that this server does not understand. */
export function assignedStream(
  { cluster }: PeerParts,
  account: string,
  name: string,
): StreamAssignment {
  const stream = cluster.meta.proposed.stream(account, name);
  if (stream === undefined) throw apiError('JSStreamNotFound');
  if (stream.unsupported !== undefined) throw apiError('JSStreamOfflineReason', stream.unsupported);
  return stream;
}

/** The stream's leader answers. */
export function proposeCancel(
  { cluster, planner }: PeerParts,
  call: ApiCall,
  stream: StreamAssignment,
): undefined {
  const { subject, reply } = call.requester;
  cluster.meta.propose({
    op: 'update',
    assignment: { ...cancelChange(planner, stream), subject, reply },
  });
}

function partFromStream(parts: PeerParts, call: ApiCall, how: Parting): ApiResponse {
  const named = namedPeer(call, 'Stream', how);
  const stream = assignedStream(parts, call.account.name, call.token(3));
  const next = replaceInStream(parts.planner, stream, peerOf(stream, named), how);
  if (next === undefined || targetPeers(next.group).length < stream.config.num_replicas)
    throw apiError('JSPeerRemap');
  return propose(parts, withConsumers(parts.planner, next));
}

function partFromConsumer(parts: PeerParts, call: ApiCall, how: Parting): ApiResponse {
  const named = namedPeer(call, 'Consumer', how);
  const stream = assignedStream(parts, call.account.name, call.token(3));
  const consumer = parts.cluster.meta.proposed.consumer(
    call.account.name,
    stream.stream,
    call.token(4),
  );
  if (consumer === undefined) throw apiError('JSConsumerNotFound');
  const next = replaceInConsumer(parts.planner, stream, consumer, peerOf(consumer, named), how);
  if (next === undefined) throw apiError('JSPeerRemap');
  return propose(parts, [{ op: 'assign', assignment: next }]);
}

function propose({ cluster }: PeerParts, ops: readonly MetaOp[]): ApiResponse {
  if (!ops.every((op) => cluster.meta.propose(op))) throw apiError('JSPeerRemap');
  return { success: true };
}

function namedPeer(call: ApiCall, kind: 'Stream' | 'Consumer', how: Parting): string {
  const name = `JSApi${kind}${how === 'drop' ? 'Remove' : 'Evacuate'}PeerRequest`;
  const { peer } = (
    call.isEmpty ? {} : call.decode({ name, fields: [field('peer', 'string')] })
  ) as { peer?: string };
  if (!peer) throw apiError('JSBadRequest');
  return peer;
}

/** By its name or its id. */
function peerOf({ group }: Assignment, named: string): PeerId {
  const peer = [nameHash(named), named].find((id) => involvedPeers(group).includes(id));
  if (peer === undefined) throw apiError('JSClusterPeerNotMember');
  return peer;
}
