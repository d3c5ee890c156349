/** Changes of streams on the meta leader: it checks, places and proposes. Only errors are answered from here. */

import { goJson, JsonText } from '../../../base/go-json.ts';
import { nameHash } from '../../../base/name-hash.ts';
import { rfc3339 } from '../../../base/rfc3339.ts';
import type { ApiAnswer, ApiCall, ApiHandler } from '../../api/api-call.ts';
import { askedStream, streamCreate } from '../../api/stream-create.ts';
import { streamDelete } from '../../api/stream-delete.ts';
import { askedRestore, streamRestore } from '../../api/stream-restore.ts';
import { askedUpdate, streamUpdate } from '../../api/stream-update.ts';
import { checkStreamConfig } from '../../config/check-stream-config.ts';
import type { StreamConfig } from '../../config/stream-config.ts';
import { limitsFor } from '../../context/account-tiers.ts';
import { apiError } from '../../errors/error-table.ts';
import { checkNewStreamLimits, noRoomFor } from '../../local/account-limits.ts';
import { checkAmongStreams, checkStreamUpdate, isSameConfig } from '../../local/stream-changes.ts';
import type { ClusterContext } from '../cluster-context.ts';
import type { StreamAssignment } from '../group/assignment.ts';
import { isOffline, offlineError } from '../who-answers.ts';
import { answerUnchanged, isSettled } from './unchanged.ts';

export function streamChanges(cluster: ClusterContext): ApiHandler[] {
  return [
    { ...streamCreate, handle: (call) => proposeCreate(cluster, call) },
    { ...streamUpdate, handle: (call) => proposeUpdate(cluster, call) },
    { ...streamDelete, handle: (call) => proposeDelete(cluster, call) },
    { ...streamRestore, handle: (call) => proposeRestore(cluster, call) },
  ];
}

/** Throws JSStreamNotFound. */
export function assignedStream(
  { meta }: ClusterContext,
  call: ApiCall,
  name = call.token(2),
): StreamAssignment {
  const assignment = meta.proposed.stream(call.account.name, name);
  if (assignment === undefined) throw apiError('JSStreamNotFound');
  return assignment;
}

function proposeCreate(
  cluster: ClusterContext,
  call: ApiCall,
  maySkip = true,
): Promise<ApiAnswer | undefined> | undefined {
  const { account, requester } = call;
  const { config: given, pedantic } = askedStream(call);
  const config = checkStreamConfig(given, account.checkContext(), pedantic);
  const known = cluster.meta.proposed.stream(account.name, config.name);
  if (known !== undefined) {
    if (!isSameConfig(config, known.config)) throw apiError('JSStreamNameExist');
    checkChangeable(cluster, known);
    if (maySkip && isSettled(cluster, known)) {
      return answerUnchanged(cluster, known).then(
        (answer) =>
          answer ?? (cluster.meta.leads ? proposeCreate(cluster, call, false) : undefined),
      );
    }
  }
  const assignment = known ? { ...known, ...requester } : newAssignment(cluster, call, config);
  cluster.meta.propose({ op: 'assign', assignment });
  return undefined;
}

function newAssignment(
  { peers, js }: ClusterContext,
  { account, requester }: ApiCall,
  config: StreamConfig,
): StreamAssignment {
  checkAmongStreams(account, config);
  checkNewStreamLimits(account, config);
  return {
    ...requester,
    kind: 'stream',
    stream: config.name,
    created: rfc3339(js.host.clock.nowNs()),
    config,
    group: peers.placeStream(config, requester.client),
    sync: `$JSC.SYNC.${nameHash(account.ids.next())}`,
  };
}

function checkChangeable(cluster: ClusterContext, known: StreamAssignment): void {
  if (known.unsupported !== undefined) throw apiError('JSStreamOfflineReason', known.unsupported);
  if (isOffline(cluster, known)) throw offlineError(known);
}

function proposeUpdate(cluster: ClusterContext, call: ApiCall): undefined {
  const { account, requester } = call;
  const { config: given, pedantic } = askedUpdate(call);
  const known = assignedStream(cluster, call);
  checkChangeable(cluster, known);
  const consumers = cluster.meta.proposed.consumers(account.name, known.stream);
  const config = checkStreamUpdate({ account, config: known.config, consumers }, given, pedantic);
  if (config.num_replicas > known.config.num_replicas) checkNewStreamLimits(account, config);
  else limitsFor(account, config.num_replicas);
  checkRoomToGrow(cluster, known, config);
  const group = cluster.peers.regroupStream(known, config, requester.client);
  cluster.meta.propose({ op: 'update', assignment: { ...known, ...requester, config, group } });
}

function checkRoomToGrow(
  { peers }: ClusterContext,
  known: StreamAssignment,
  config: StreamConfig,
): void {
  const more = Number(config.max_bytes) - Math.max(0, Number(known.config.max_bytes));
  const freeOn = (peer: string): number => peers.table.get(peer)?.free?.[config.storage] ?? more;
  if (known.group.peers.some((peer) => freeOn(peer) < more)) throw noRoomFor(config);
}

function proposeDelete(cluster: ClusterContext, call: ApiCall): undefined {
  if (!call.isEmpty) throw apiError('JSNotEmptyRequest');
  const assignment = { ...assignedStream(cluster, call), ...call.requester, sync: '' };
  cluster.meta.propose({ op: 'remove', assignment });
}

/** The preferred server takes the backup; the others get the messages from it. */
function proposeRestore(cluster: ClusterContext, call: ApiCall): undefined {
  const { account } = call;
  const { config: given, state } = askedRestore(call);
  const config = checkStreamConfig(given, account.checkContext());
  if (cluster.meta.proposed.stream(account.name, config.name) !== undefined) {
    throw apiError('JSStreamNameExistRestoreFailed');
  }
  const placed = newAssignment(cluster, call, config);
  const group = { ...placed.group, scale_up: true };
  const restore_state = new JsonText(goJson(state));
  cluster.meta.propose({ op: 'assign', assignment: { ...placed, group, restore_state } });
}
