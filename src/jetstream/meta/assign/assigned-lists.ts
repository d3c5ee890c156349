/** NAMES and LIST on the meta leader. It knows the names; for the infos it asks the leaders. */

import { parseObject } from '../../../base/foreign-json.ts';
import { JsonText } from '../../../base/go-json.ts';
import { omitEmpty } from '../../../base/omit-empty.ts';
import type { ApiAnswer, ApiCall, ApiHandler } from '../../api/api-call.ts';
import { consumerList } from '../../api/consumer-list.ts';
import { consumerNames } from '../../api/consumer-names.ts';
import { listLimit, namesLimit, namesRequest, type Page, pageOf } from '../../api/paged.ts';
import { shapes } from '../../api/request-shapes.ts';
import { streamList } from '../../api/stream-list.ts';
import { captures, streamNames } from '../../api/stream-names.ts';
import type { ClusterContext } from '../cluster-context.ts';
import { type Assignment, accountOf } from '../group/assignment.ts';
import { isOffline } from '../who-answers.ts';
import { assignedStream } from './assign-streams.ts';

const gatherMs = 4000;

const nameOf = (one: Assignment): string => (one.kind === 'stream' ? one.stream : one.name);
const sorted = (all: Iterable<Assignment>): Assignment[] =>
  [...all].sort((a, b) => (nameOf(a) < nameOf(b) ? -1 : 1));

export function assignedLists(cluster: ClusterContext): ApiHandler[] {
  const streams = (call: ApiCall, limit: number, shape = shapes.names): Page<Assignment> => {
    const { offset = 0, subject = '' } = namesRequest(call, shape);
    const all = [...cluster.meta.applied.streams(call.account.name)];
    return pageOf(sorted(all.filter(({ config }) => captures(config, subject))), offset, limit);
  };
  const consumers = (call: ApiCall, limit: number): Page<Assignment> => {
    const { offset = 0 } = namesRequest(call, shapes.consumers);
    return pageOf(
      sorted(cluster.meta.applied.consumers(call.account.name, call.token(2))),
      offset,
      limit,
    );
  };
  return [
    {
      ...streamNames,
      handle(call) {
        const { items, ...page } = streams(call, namesLimit);
        return { ...page, streams: page.total === 0 ? null : items.map(nameOf) };
      },
    },
    {
      ...consumerNames,
      handle(call) {
        const { items, ...page } = consumers(call, namesLimit);
        assignedStream(cluster, call);
        return { ...page, consumers: items.map(nameOf) };
      },
    },
    {
      ...streamList,
      handle: (call) => gather(cluster, 'streams', streams(call, listLimit, shapes.list)),
    },
    { ...consumerList, handle: (call) => gather(cluster, 'consumers', consumers(call, listLimit)) },
  ];
}

interface Gathered {
  readonly name: string;
  readonly info?: object;
  readonly isMissing: boolean;
  readonly reason?: string;
}

async function gather(
  cluster: ClusterContext,
  key: string,
  { items, ...page }: Page<Assignment>,
): Promise<ApiAnswer> {
  const all = await Promise.all(items.map((one) => gatherOne(cluster, one)));
  const offline = new Map<string, string>();
  for (const { name, reason } of all) if (reason !== undefined) offline.set(name, reason);
  return {
    ...page,
    // As nats-server says it.
    total: items.length === 0 ? 0 : page.total,
    [key]: all.flatMap(({ info }) => info ?? []),
    missing: omitEmpty(all.filter(({ isMissing }) => isMissing).map(({ name }) => name)),
    offline: omitEmpty(offline),
  };
}

async function gatherOne(cluster: ClusterContext, assignment: Assignment): Promise<Gathered> {
  const { infos, meta } = cluster;
  const name = nameOf(assignment);
  if (isOffline(cluster, assignment))
    return { name, info: infos.withoutState(assignment), isMissing: true };
  const json = await infos.ask(assignment, gatherMs);
  const told: { offline_reason?: unknown } | undefined = parseObject(json);
  if (told === undefined)
    return { name, isMissing: meta.applied.current(assignment) !== undefined };
  if (typeof told.offline_reason === 'string')
    return { name, isMissing: true, reason: told.offline_reason };
  // The text is passed on, for its 64-bit numbers. A nats-server counts only the consumers that it runs itself.
  const count = () => `"consumer_count":${meta.applied.consumerCount(accountOf(assignment), name)}`;
  return {
    name,
    info: new JsonText(json.trim().replace(/"consumer_count":\d+/, count)),
    isMissing: false,
  };
}
