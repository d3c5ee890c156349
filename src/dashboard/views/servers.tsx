import type { LinkRow } from '../../monitor/dashboard/documents.ts';
import { bytes, compact, count, millis } from '../format.ts';
import { Badge, Card } from '../parts/layout.tsx';
import { Replicas } from '../parts/replicas.tsx';
import { ServerList } from '../parts/server-list.tsx';
import { type Column, numberColumn, textColumn } from '../parts/table.tsx';
import type { ViewProps } from '../state/route.ts';
import { useDocument } from '../state/use-document.ts';
import { BalancePlan } from './balance-plan.tsx';
import { ClusterServers } from './cluster-servers.tsx';
import { Moves } from './moves.tsx';
import { ServerLoads } from './server-loads.tsx';
import { ServerMap } from './server-map.tsx';

const columns: Column<LinkRow>[] = [
  textColumn('Name', (row) => row.name, 'name'),
  textColumn('Kind', (row) => row.kind, 'kind'),
  textColumn('Address', (row) => row.address || <Badge tone="bad">offline</Badge>),
  numberColumn('Connections', (row) => count(row.connections)),
  numberColumn('In/s', (row) => compact(row.inRate), 'inRate'),
  numberColumn('Out/s', (row) => compact(row.outRate), 'outRate'),
  numberColumn(
    'Pending',
    (row) => (row.connections > 0 ? bytes(row.pendingBytes) : '–'),
    'pending',
  ),
  numberColumn('RTT', (row) => (row.connections > 0 ? millis(row.rttMs) : '–'), 'rtt'),
];

export function Servers({ status }: ViewProps) {
  const { value: links } = useDocument('links', {});
  const meta = links?.meta && (
    <span>
      JetStream <Replicas group={links.meta} self={status.name} />
    </span>
  );
  return (
    <>
      {status.cluster && <ClusterServers status={status} />}
      {links?.meta && <ServerLoads />}
      {status.cluster && <BalancePlan />}
      {links?.meta && <Moves status={status} />}
      <Card title="Map" tools={meta}>
        {links && <ServerMap status={status} links={links} />}
      </Card>
      <ServerList
        name="links"
        label="Links"
        columns={columns}
        sort="kind"
        empty="This server has no routes, gateways or leaf nodes."
      />
    </>
  );
}
