/** /ui/links: the servers and clusters that this one is connected to, or should be. */

import { joinHostPort } from '../../base/go-url.ts';
import type { Connection } from '../../connection/connection.ts';
import { clusterOf } from '../../jetstream/meta/cluster-of.ts';
import type { Query } from '../query.ts';
import type { Group } from '../survey/facts.ts';
import { groupOf } from '../survey/jsz-facts.ts';
import { lostGatewaysOf } from '../survey/own-server.ts';
import type { Dashboard } from './dashboard.ts';
import type { LinkRow, Links } from './documents.ts';
import { entriesPerStep, type ListRules, listPage, type Steps } from './list-page.ts';
import { addRates } from './rate-meter.ts';

type Link = Pick<LinkRow, 'kind' | 'name'> & { connection?: Connection };

const kindOrder: readonly LinkRow['kind'][] = ['route', 'gateway', 'hub', 'leaf node'];
const unconnected = {
  address: '',
  connections: 0,
  rttMs: 0,
  pendingBytes: 0,
  inRate: undefined,
  outRate: undefined,
};

const rules: ListRules<LinkRow, LinkRow> = {
  keys: {
    kind: ({ kind, name }) => `${kindOrder.indexOf(kind)}${name}`,
    name: (row) => row.name,
    rtt: (row) => row.rttMs,
    pending: (row) => row.pendingBytes,
    inRate: (row) => row.inRate,
    outRate: (row) => row.outRate,
  },
  textOf: ({ kind, name, address }) => `${kind}\n${name}\n${address}`,
  rowOf: (row) => row,
};

export function buildLinks(from: Dashboard, query: Query): Steps<Links> {
  const page = listPage(rowsOf(from), rules, query);
  return (function* () {
    return { ...(yield* page), meta: metaOf(from) };
  })();
}

function metaOf({ context, inspection }: Dashboard): Group | undefined {
  const meta = clusterOf(context.jetstream?.())?.peers.status.buildMeta();
  const group = groupOf(meta, 0);
  const members = inspection.roll.members();
  for (const replica of group?.replicas ?? [])
    replica.offline = members.some(({ name, loss }) => name === replica.name && loss !== undefined);
  return group;
}

function* linksOf({ context, inspection }: Dashboard): Generator<Link> {
  const named = (connection: Connection) => ({
    name: connection.link?.remoteName ?? '',
    connection,
  });
  const { outbound = [], inbound = [] } = context.gateways?.() ?? {};
  for (const { connection } of context.routes?.() ?? [])
    yield { kind: 'route', ...named(connection) };
  for (const { cluster, connection } of outbound)
    yield { kind: 'gateway', name: cluster.name, connection };
  for (const { clusterName: name, connection } of inbound)
    yield { kind: 'gateway', name, connection };
  for (const { connection } of context.leafNodes?.() ?? []) {
    yield { kind: connection.link?.spoke ? 'hub' : 'leaf node', ...named(connection) };
  }
  for (const { name, loss } of inspection.roll.members())
    if (loss !== undefined) yield { kind: 'route', name };
  for (const name of lostGatewaysOf(context)) yield { kind: 'gateway', name };
}

function* rowsOf(from: Dashboard): Generator<LinkRow | undefined> {
  const rows = new Map<string, LinkRow>();
  let looked = 0;
  for (const { kind, name, connection } of linksOf(from)) {
    const row = rows.get(`${kind} ${name}`) ?? { kind, name, ...unconnected };
    rows.set(`${kind} ${name}`, row);
    if (connection !== undefined) addConnection(from, row, connection);
    if (++looked % entriesPerStep === 0) yield undefined;
  }
  yield* rows.values();
}

function addConnection({ rates }: Dashboard, row: LinkRow, connection: Connection): void {
  row.connections++;
  row.address ||= joinHostPort(connection.remoteHost, connection.remotePort);
  row.rttMs = Math.max(row.rttMs, connection.rttMs);
  row.pendingBytes += connection.outbound.pendingBytes;
  row.inRate = addRates(row.inRate, rates.in.of(connection, connection.inMsgs));
  row.outRate = addRates(row.outRate, rates.out.of(connection, connection.outMsgs));
}
