/** What the system account may ask of a cluster. */

import { field, type GoShape } from '../../../base/go-struct-decode.ts';
import { nameHash } from '../../../base/name-hash.ts';
import { omitEmpty } from '../../../base/omit-empty.ts';
import type { PeerId } from '../../../raft/words.ts';
import type { ApiCall, ApiResponse, Handled } from '../../api/api-call.ts';
import type { ApiHandler } from '../../api/api-handler.ts';
import { apiError } from '../../errors/error-table.ts';
import { accountOf, labelOf, type StreamAssignment } from '../group/assignment.ts';
import { type Peers, targetPeers } from '../place/peer-sets.ts';
import { adviseSystem } from '../status/cluster-advisories.ts';
import { withGroup } from './desired-group.ts';
import { assignedStream, type PeerParts, proposeCancel } from './peer-apis.ts';
import type { Reassignments } from './reassignments.ts';
import { moveOff, moveTo } from './regroup.ts';
import type { ServerRemoval } from './server-removal.ts';
import { stepDown } from './step-down.ts';

export interface OperatorApi extends Pick<ApiHandler, 'type' | 'whenFailed'> {
  /** Below `$JS.API.`. */
  readonly subject: string;
  /** Each server answers for itself; else only the meta leader listens. */
  readonly isForAll?: boolean;
  /** The account that the subject names may ask too, if it imports the subject. */
  readonly isForOwner?: boolean;
  handle(call: ApiCall): Handled;
}

const purgeWaitMs = 1000;

const texts = (...names: string[]) => names.map((name) => field(name, 'string'));
const shapes = {
  remove: { name: 'JSApiMetaServerRemoveRequest', fields: texts('peer', 'peer_id') },
  evacuate: { name: 'JSApiMetaServerEvacuateRequest', fields: texts('peer', 'peer_id') },
  rescue: { name: 'JSApiMetaRescueRequest', fields: [field('quorum_needed', 'int')] },
  move: {
    name: 'JSApiMetaServerStreamMoveRequest',
    fields: [
      ...texts('server', 'cluster', 'domain', 'tnatsd_to'),
      field('tags', { list: 'string' }),
    ],
  },
} satisfies Record<string, GoShape>;

interface MoveRequest {
  readonly server?: string;
  readonly cluster?: string;
  readonly domain?: string;
  readonly tags?: string[];
  /** Our addition: the name of the server that gets the replica. */
  readonly tnatsd_to?: string;
}

export function operatorApis(
  parts: PeerParts,
  reassignments: Reassignments,
  removal: ServerRemoval,
): OperatorApi[] {
  const { cluster } = parts;
  const speaker = { server: cluster.js.host.serverName, server_id: cluster.js.host.serverId };
  return [
    {
      subject: 'META.LEADER.STEPDOWN',
      type: 'meta_leader_stepdown_response',
      handle: (call) => stepDown(parts, call),
    },
    {
      subject: 'META.RESCUE',
      type: 'meta_rescue_response',
      isForAll: true,
      whenFailed: speaker,
      handle: (call) => rescue(parts, call, speaker),
    },
    {
      subject: 'SERVER.REMOVE',
      type: 'meta_server_remove_response',
      async handle(call) {
        const peer = decodeServerRequest(call, shapes.remove);
        // One that is on its way out is no member any more.
        removal.checkIdle();
        await removal.remove(checkMember(parts, peer));
        return { success: true };
      },
    },
    {
      subject: 'SERVER.EVACUATE',
      type: 'meta_server_evacuate_response',
      handle(call) {
        const peer = checkMember(parts, decodeServerRequest(call, shapes.evacuate));
        reassignments.evacuate(peer, reassignments.streamsOf(peer));
        return { success: true };
      },
    },
    {
      subject: 'ACCOUNT.STREAM.MOVE.*.*',
      type: 'stream_update_response',
      isForOwner: true,
      handle: (call) => proposeMove(parts, call),
    },
    {
      subject: 'ACCOUNT.STREAM.CANCEL_MOVE.*.*',
      type: 'stream_cancel_move_response',
      isForOwner: true,
      handle: (call) => proposeCancel(parts, call, namedStream(parts, call)),
    },
    {
      subject: 'ACCOUNT.PURGE.*',
      type: 'account_purge_response',
      handle: (call) => purgeAccount(parts, call.token(2)),
    },
  ];
}

function decodeServerRequest(call: ApiCall, shape: GoShape): PeerId {
  if (call.isEmpty) throw apiError('JSBadRequest');
  const { peer: name = '', peer_id: id } = call.decode(shape) as {
    peer?: string;
    peer_id?: string;
  };
  // By the hash, so that one can be named that was not heard since this server started.
  return id || nameHash(name);
}

function checkMember({ planner }: PeerParts, peer: PeerId): PeerId {
  if (!planner.members.includes(peer)) throw apiError('JSClusterServerNotMember');
  return peer;
}

function namedStream(parts: PeerParts, call: ApiCall): StreamAssignment {
  if (call.js.host.account(call.token(3)) === undefined) throw apiError('JSNoAccount');
  return assignedStream(parts, call.token(3), call.token(4));
}

function rescue({ cluster }: PeerParts, call: ApiCall, speaker: object): ApiResponse {
  if (call.isEmpty) throw apiError('JSBadRequest');
  const quorum = Number(call.decode(shapes.rescue).quorum_needed ?? 0);
  const { group } = cluster.meta;
  const before = group.core.quorum;
  const refusal = group.act((core, nowMs) => core.rescue(quorum, nowMs));
  if (refusal !== undefined) throw apiError('JSClusterRescue', refusal);
  cluster.js.host.logger.warn(
    `Unsafe quorum rescue applied, quorum lowered ${before} -> ${quorum} for 5m0s`,
  );
  const done = { ...speaker, prev_quorum: before, new_quorum: quorum };
  adviseSystem(cluster.js, 'SERVER.META_RESCUE', 'meta_rescue', {
    ...done,
    cluster: omitEmpty(cluster.name),
  });
  return done;
}

/** The stream's leader answers. */
function proposeMove(parts: PeerParts, call: ApiCall): undefined {
  const { cluster, planner, table } = parts;
  const request = call.decode(shapes.move) as MoveRequest;
  const stream = namedStream(parts, call);
  const peers = targetPeers(stream.group);
  const from = request.server ? serverToLeave(parts, request) : peers[0]!;
  if (!peers.includes(from)) throw apiError('JSClusterPeerNotMember');
  if (!stream.group.peers.some((id) => table.isOnline(id))) throw apiError('JSStreamOffline');
  if (request.tnatsd_to && request.tags?.length) throw apiError('JSBadRequest');
  const group = request.tnatsd_to
    ? moveTo(planner, stream, from, checkMember(parts, nameHash(request.tnatsd_to)))
    : moveOff(planner, stream, from, request.tags ?? []);
  const names = (ids: Peers) => `[${ids.map((id) => table.nameOf(id) || id).join(' ')}]`;
  cluster.js.host.logger.notice(
    `Requested move for stream '${labelOf(stream)}' R=${stream.config.num_replicas} from ${names(peers)} to ${names(targetPeers(group))}`,
  );
  const client = { ...call.requester.client, acc: accountOf(stream), svc: undefined };
  cluster.meta.propose({
    op: 'update',
    assignment: { ...withGroup(stream, group), ...call.requester, client },
  });
}

function serverToLeave(
  { planner }: PeerParts,
  { server = '', cluster, domain }: MoveRequest,
): PeerId {
  const id = nameHash(server);
  const peer = planner.peer(id);
  const isMeant = (!cluster || cluster === peer?.cluster) && (!domain || domain === peer?.domain);
  if (!isMeant || !planner.members.includes(id)) throw apiError('JSClusterServerNotMember');
  return id;
}

/** Answered when the lists have the streams no more, unless the quorum is slow. */
async function purgeAccount({ cluster, planner }: PeerParts, name: string): Promise<ApiResponse> {
  if (/[/\\]/.test(name))
    throw apiError('JSStreamGeneralError', 'account name can not contain path separators');
  const streams = [...cluster.meta.proposed.streams(name)];
  const consumers = streams.flatMap((stream) => planner.consumersOf(stream));
  cluster.js.host.logger.notice(
    `Purge request for account ${name} (streams: ${streams.length}, consumer: ${consumers.length}, hasAccount: ${streams.length > 0})`,
  );
  for (const one of [...consumers, ...streams]) {
    if (!cluster.meta.propose({ op: 'remove', assignment: withGroup(one, one.group) }))
      throw apiError('JSClusterNotAvail');
  }
  await cluster.changes.until(cluster.meta.appliedAll(), purgeWaitMs);
  return { initiated: true };
}
