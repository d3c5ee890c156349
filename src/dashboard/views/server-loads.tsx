/** What each server has to do and to store, for judging the balance. */
import type { LoadRow } from '../../monitor/survey/rows.ts';
import { bytes, compact, count } from '../format.ts';
import { Badge, Note, Share, Text } from '../parts/layout.tsx';
import { ServerList } from '../parts/server-list.tsx';
import { type Column, numberColumn, textColumn } from '../parts/table.tsx';

const usageOf = (usage: LoadRow['store']): string =>
  usage ? `${bytes(usage.used)} of ${bytes(usage.max)}` : '–';

const columns: Column<LoadRow>[] = [
  textColumn(
    'Server',
    ({ name, isDraining }) => (
      <span class="badges">
        <Text of={name} /> {isDraining && <Badge tone="warn">drain</Badge>}
      </span>
    ),
    'name',
  ),
  numberColumn(
    'Load',
    ({ load, loadMax }) => (
      <>
        {compact(load)} <Share part={load} of={loadMax} />
      </>
    ),
    'load',
  ),
  numberColumn(
    'Main thread',
    ({ busyShare }) => (busyShare === undefined ? '–' : `${Math.round(100 * busyShare)} %`),
    'busy',
  ),
  numberColumn('Stream replicas', (row) => count(row.replicas), 'replicas'),
  numberColumn('Disk', (row) => usageOf(row.store), 'store'),
  numberColumn('Memory', (row) => usageOf(row.memory), 'memory'),
];

export function ServerLoads() {
  return (
    <ServerList
      name="loads"
      label="Load and storage"
      columns={columns}
      sort="name"
      empty="No server with JetStream was examined."
    >
      <Note>
        The load is the messages stored and delivered per second. Large messages count more, and
        followers about half.
      </Note>
    </ServerList>
  );
}
