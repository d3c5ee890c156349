/** The catalog of a cluster, on its meta leader. It proposes changes and knows the names; for infos it asks the leaders. */

import { parseObject } from '../../../base/foreign-json.ts';
import { JsonText } from '../../../base/go-json.ts';
import type { Catalog, Description, Listed } from '../../api/catalog.ts';
import type { ClusterContext } from '../cluster-context.ts';
import { isOffline } from '../disposition.ts';
import type { Assignment } from '../group/assignment.ts';
import { accountOf, isBeingRestored } from '../group/assignment.ts';
import {
  assignedConsumer,
  proposeConsumer,
  proposeConsumerChange,
  proposeConsumerRemoval,
} from './assign-consumers.ts';
import {
  assignedStream,
  proposeRestore,
  proposeStream,
  proposeStreamRemoval,
  proposeStreamUpdate,
} from './assign-streams.ts';

type ClusterView = Pick<
  ClusterContext,
  'js' | 'self' | 'meta' | 'assets' | 'peers' | 'infos' | 'changes' | 'readers'
>;

const gatherMs = 4000;

export function metaCatalog(cluster: ClusterView): Catalog {
  const listed = (one: Assignment, name: string): Listed => ({
    name,
    describe: () => describe(cluster, one, name),
  });
  return {
    isClustered: true,
    createStream: (call, request) => proposeStream(cluster, call, request),
    updateStream: (call, request) => proposeStreamUpdate(cluster, call, request),
    deleteStream: (call, name) => proposeStreamRemoval(cluster, call, name),
    restoreStream: (call, config, state) => proposeRestore(cluster, call, config, state),
    createConsumer: (call, request) => proposeConsumer(cluster, call, request),
    deleteConsumer: (call, stream, name) => proposeConsumerRemoval(cluster, call, stream, name),
    consumerConfig: (call, stream, name) => assignedConsumer(cluster, call, stream, name).config,
    changeConsumer: (call, stream, name, change) =>
      proposeConsumerChange(cluster, assignedConsumer(cluster, call, stream, name), change),
    streams: ({ account }) =>
      [...cluster.meta.applied.streams(account.name)]
        .filter((one) => !isBeingRestored(one))
        .map((one) => ({
          ...listed(one, one.stream),
          config: one.config,
        })),
    consumers(call, stream, forInfos) {
      // As in nats-server, the infos of a stream that is not there are an empty list.
      if (!forInfos) assignedStream(cluster, call, stream);
      const { applied } = cluster.meta;
      const account = call.account.name;
      const readers = cluster.readers.listed(account, stream);
      return [
        ...[...applied.consumers(account, stream)].map((one) => listed(one, one.name)),
        ...readers.filter(({ name }) => applied.consumer(account, stream, name) === undefined),
      ];
    },
  };
}

async function describe(
  cluster: ClusterView,
  assignment: Assignment,
  name: string,
): Promise<Description> {
  const { infos, meta } = cluster;
  if (isOffline(cluster, assignment))
    return { info: infos.withoutState(assignment), isMissing: true };
  const json = await infos.ask(assignment, gatherMs);
  const reported: { offline_reason?: unknown } | undefined = parseObject(json);
  if (reported === undefined) return { isMissing: meta.applied.current(assignment) !== undefined };
  if (typeof reported.offline_reason === 'string')
    return { isMissing: true, reason: reported.offline_reason };
  // The text is passed on, for its 64-bit numbers. A nats-server counts only the consumers that it runs itself.
  const count = () => `"consumer_count":${infos.consumerCount(accountOf(assignment), name)}`;
  return {
    info: new JsonText(json.trim().replace(/"consumer_count":\d+/, count)),
    isMissing: false,
  };
}
