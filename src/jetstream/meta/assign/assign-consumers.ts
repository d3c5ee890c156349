/** Changes of consumers on the meta leader: it checks, places and proposes. Their leaders answer, except to a pause. */

import { nameHash } from '../../../base/name-hash.ts';
import { parseRfc3339, rfc3339 } from '../../../base/rfc3339.ts';
import type { ApiCall, Handled } from '../../api/api-call.ts';
import type { ConfigChange, ConsumerCreateRequest } from '../../api/catalog.ts';
import { checkIdentity, keepUnchangeable, makeSourcingDurable } from '../../api/consumer-create.ts';
import { setConsumerLevel } from '../../config/asset-metadata.ts';
import { sameConsumerConfig } from '../../config/check-consumer-update.ts';
import type { ConsumerConfig } from '../../config/consumer-config.ts';
import { consumerRules } from '../../context/account-tiers.ts';
import { apiError } from '../../errors/error-table.ts';
import { type ConsumerRequest, checkConsumerRequest } from '../../local/add-consumer.ts';
import type { JsAccount } from '../../local/js-account.ts';
import type { ClusterContext } from '../cluster-context.ts';
import { isOffline, offlineError } from '../disposition.ts';
import type { ConsumerAssignment, StreamAssignment } from '../group/assignment.ts';
import { regroupConsumer } from '../peers/regroup.ts';
import { checkAddedFeatures } from '../place/needed-features.ts';
import { placeConsumer } from '../place/place-group.ts';
import { assignedStream } from './assign-streams.ts';
import { confirmUnchanged, isSettled } from './unchanged.ts';

type ClusterView = Pick<
  ClusterContext,
  'js' | 'self' | 'meta' | 'assets' | 'peers' | 'infos' | 'changes' | 'readers'
>;

/** How long the answer to a pause waits for the quorum, and then for the consumer's leader. */
const pauseWaitMs = { applied: 10_000, followed: 1000 } as const;

export function proposeConsumer(
  cluster: ClusterView,
  call: ApiCall,
  request: ConsumerCreateRequest,
  maySkip = true,
): Handled {
  const { meta, peers, js } = cluster;
  const { account, requester } = call;
  // The request stays as it came, for a second try.
  const requested = { ...request, config: { ...request.config } };
  const stream = assignedStream(cluster, call, request.stream);
  if (stream.unsupported !== undefined) throw apiError('JSStreamOfflineReason', stream.unsupported);
  if (requested.config.direct) makeSourcingDurable(requested.config);
  checkIdentity(call, parseRfc3339(stream.created) ?? 0n, requested.config);
  const name = request.name || nameHash(account.ids.next());
  const known = meta.proposed.consumer(account.name, stream.stream, name);
  refuseUnsupported(known);
  keepUnchangeable(known?.config, requested.config);
  setConsumerLevel(requested.config);
  const config = checkRequest(cluster, account, stream, requested);
  if (known !== undefined && isOffline(cluster, known)) throw offlineError(known);
  checkAddedFeatures(peers.table, stream.group, known?.config, config);
  if (
    maySkip &&
    known !== undefined &&
    !config.sourcing &&
    isSettled(cluster, known) &&
    sameConsumerConfig(config, known.config)
  ) {
    return confirmUnchanged(cluster, known, () => proposeConsumer(cluster, call, request, false));
  }
  const group = known
    ? regroupConsumer(peers.planner, stream, known, config)
    : placeConsumer(peers.planner, stream, config);
  const created = known?.created ?? rfc3339(js.host.clock.nowNs());
  meta.propose({
    op: 'assign',
    assignment: {
      ...requester,
      kind: 'consumer',
      stream: stream.stream,
      name,
      created,
      config,
      group,
    },
  });
  return undefined;
}

function checkRequest(
  { meta, readers }: ClusterView,
  account: JsAccount,
  { stream, config }: StreamAssignment,
  request: ConsumerRequest,
): ConsumerConfig {
  return checkConsumerRequest(request, {
    rules: consumerRules({ account, config }, request.config),
    known: (name) => meta.proposed.consumer(account.name, stream, name)?.config,
    neighbours: () => [
      ...meta.proposed.consumers(account.name, stream),
      ...readers.of(account.name, stream),
    ],
    hasInterest: (subject) => account.client.hasInterest(subject),
    streams: () => account.configs(),
  });
}

/** A change would drop what this server does not understand. */
function refuseUnsupported(known: ConsumerAssignment | undefined): void {
  if (known?.unsupported !== undefined)
    throw apiError('JSConsumerOfflineReason', known.unsupported);
}

/** Throws ApiError. */
export function assignedConsumer(
  cluster: ClusterView,
  call: ApiCall,
  stream: string,
  name: string,
): ConsumerAssignment {
  assignedStream(cluster, call, stream);
  const assignment = cluster.meta.proposed.consumer(call.account.name, stream, name);
  if (assignment === undefined) throw apiError('JSConsumerNotFound');
  return assignment;
}

export function proposeConsumerRemoval(
  cluster: ClusterView,
  call: ApiCall,
  stream: string,
  name: string,
): undefined {
  cluster.meta.propose({
    op: 'remove',
    assignment: { ...assignedConsumer(cluster, call, stream, name), ...call.requester },
  });
}

/** Resolves when it holds, so that nothing is delivered after the answer to a pause. */
export async function proposeConsumerChange(
  cluster: ClusterView,
  known: ConsumerAssignment,
  change: ConfigChange,
): Promise<ConsumerConfig | undefined> {
  const { meta, changes, infos } = cluster;

  refuseUnsupported(known);
  const config = change(known.config);
  const assignment = { ...known, config, subject: undefined, reply: undefined };
  if (!meta.propose({ op: 'assign', assignment })) return undefined;
  const isApplied = meta.appliedAll();
  if (!(await changes.until(isApplied, pauseWaitMs.applied))) return undefined;
  if (!isOffline(cluster, known)) await infos.ask(known, pauseWaitMs.followed);
  return config;
}
