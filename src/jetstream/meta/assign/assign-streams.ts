/** Changes of streams on the meta leader: it checks, places and proposes. Only errors are answered from here. */

import { goJson, JsonText } from '../../../base/go-json.ts';
import type { GoStructValue } from '../../../base/go-struct-decode.ts';
import { nameHash } from '../../../base/name-hash.ts';
import { rfc3339 } from '../../../base/rfc3339.ts';
import type { ApiCall, Handled } from '../../api/api-call.ts';
import type { StreamRequest } from '../../api/catalog.ts';
import { isOffloaded } from '../../config/feature-keys.ts';
import { reservedBytesOf } from '../../config/offload-keys.ts';
import type { StreamConfig } from '../../config/stream-config.ts';
import { limitsFor } from '../../context/account-tiers.ts';
import { apiError } from '../../errors/error-table.ts';
import { checkNewStreamLimits, noCapacityFor } from '../../local/account-limits.ts';
import {
  checkAmongStreams,
  checkStreamUpdate,
  checkWithId,
  isSameConfig,
} from '../../local/stream-changes.ts';
import type { ClusterContext } from '../cluster-context.ts';
import { isOffline, offlineError } from '../disposition.ts';
import { isBeingRestored, type StreamAssignment } from '../group/assignment.ts';
import { markedAsCreating } from '../loss/stream-creations.ts';
import { regroupStream } from '../peers/regroup.ts';
import { checkAddedFeatures } from '../place/needed-features.ts';
import { placeStream } from '../place/place-group.ts';
import {
  type AskedReplicas,
  askReplicas,
  checkClusterOffloads,
  whyNotWhole,
} from './offload-checks.ts';
import { asLeader, confirmUnchanged, isSettled } from './unchanged.ts';

type ClusterView = Pick<
  ClusterContext,
  'js' | 'self' | 'meta' | 'assets' | 'peers' | 'infos' | 'readers'
>;

/** Throws JSStreamNotFound. */
export function assignedStream(
  { meta }: ClusterView,
  call: ApiCall,
  name: string,
): StreamAssignment {
  const assignment = meta.proposed.stream(call.account.name, name);
  if (assignment === undefined || isBeingRestored(assignment)) throw apiError('JSStreamNotFound');
  return assignment;
}

export function proposeStream(
  cluster: ClusterView,
  call: ApiCall,
  request: StreamRequest,
  maySkip = true,
): Handled {
  const { account, requester } = call;
  const known = cluster.meta.proposed.stream(account.name, request.config.name);
  const config = checkWithId(account, request.config, known?.config, request.pedantic);
  if (known !== undefined) {
    if (isBeingRestored(known) || !isSameConfig(config, known.config))
      throw apiError('JSStreamNameExist');
    checkChangeable(cluster, known);
    if (maySkip && isSettled(cluster, known)) {
      return confirmUnchanged(cluster, known, () => proposeStream(cluster, call, request, false));
    }
  }
  const assignment = known
    ? { ...known, ...requester }
    : markedAsCreating(cluster.peers.table, newAssignment(cluster, call, config));
  cluster.meta.propose({ op: 'assign', assignment });
  return undefined;
}

function newAssignment(
  cluster: ClusterView,
  { account, requester }: ApiCall,
  config: StreamConfig,
): StreamAssignment {
  const { peers, js } = cluster;
  checkClusterOffloads(cluster, undefined, config);
  checkAmongStreams(account, config);
  checkNewStreamLimits(account, config);
  return {
    ...requester,
    kind: 'stream',
    stream: config.name,
    created: rfc3339(js.host.clock.nowNs()),
    config,
    group: placeStream(peers.planner, config, requester.client),
    sync: `$JSC.SYNC.${nameHash(account.ids.next())}`,
  };
}

function checkChangeable(cluster: ClusterView, known: StreamAssignment): void {
  if (known.unsupported !== undefined) throw apiError('JSStreamOfflineReason', known.unsupported);
  if (isOffline(cluster, known)) throw offlineError(known);
}

export function proposeStreamUpdate(
  cluster: ClusterView,
  call: ApiCall,
  request: StreamRequest,
  replicas?: AskedReplicas,
): Handled {
  const { account, requester } = call;
  const { config: given, pedantic } = request;
  const known = assignedStream(cluster, call, given.name);
  checkChangeable(cluster, known);
  const consumers = [
    ...cluster.meta.proposed.consumers(account.name, known.stream),
    ...cluster.readers.of(account.name, known.stream),
  ];
  const offload = replicas && { whyNotWhole: () => whyNotWhole(replicas, known) };
  const config = checkStreamUpdate(
    { account, config: known.config, consumers, offload },
    given,
    pedantic,
  );
  if (replicas === undefined && isOffloaded(known.config) && !isOffloaded(config)) {
    return askReplicas(cluster, known).then((asked) =>
      asLeader(cluster, () => proposeStreamUpdate(cluster, call, request, asked)),
    );
  }
  checkClusterOffloads(cluster, known.config, config);
  if (config.num_replicas > known.config.num_replicas) checkNewStreamLimits(account, config);
  else limitsFor(account, config.num_replicas);
  checkCapacityToGrow(cluster, known, config);
  checkAddedFeatures(cluster.peers.table, known.group, known.config, config);
  const group = regroupStream(cluster.peers.planner, known, config, requester.client);
  cluster.meta.propose({ op: 'update', assignment: { ...known, ...requester, config, group } });
  return undefined;
}

function checkCapacityToGrow(
  { peers }: ClusterView,
  known: StreamAssignment,
  config: StreamConfig,
): void {
  const more = Number(reservedBytesOf(config)) - Math.max(0, Number(reservedBytesOf(known.config)));
  const freeOn = (peer: string): number => peers.table.get(peer)?.free?.[config.storage] ?? more;
  if (known.group.peers.some((peer) => freeOn(peer) < more)) throw noCapacityFor(config);
}

export function proposeStreamRemoval(cluster: ClusterView, call: ApiCall, name: string): undefined {
  // A stream that is being restored can be deleted too, which cancels the restore.
  const known = cluster.meta.proposed.stream(call.account.name, name);
  if (known === undefined) throw apiError('JSStreamNotFound');
  const assignment = { ...known, ...call.requester, sync: '' };
  cluster.meta.propose({ op: 'remove', assignment });
}

/** The preferred server takes the backup; the others get the messages from it. */
export function proposeRestore(
  cluster: ClusterView,
  call: ApiCall,
  given: StreamConfig,
  state: GoStructValue,
): undefined {
  const { account } = call;

  const config = checkWithId(account, given, undefined, false);
  if (cluster.meta.proposed.stream(account.name, config.name) !== undefined) {
    throw apiError('JSStreamNameExistRestoreFailed');
  }
  const placed = newAssignment(cluster, call, config);
  const group = { ...placed.group, scale_up: true };
  const restore_state = new JsonText(goJson(state));
  // Any server may become the meta leader, and one that does not know the mark would never clear it.
  const isAtomic = cluster.meta.group.core.members.peers.every((peer) =>
    cluster.peers.table.hasFeature(peer, 'atomic_restore'),
  );
  const tnatsd_restoring = isAtomic ? (group.preferred ?? group.peers[0]) : undefined;
  const assignment = { ...placed, group, restore_state, tnatsd_restoring };
  cluster.meta.propose({ op: 'assign', assignment });
}
