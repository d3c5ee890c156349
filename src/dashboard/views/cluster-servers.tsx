/** The servers of the cluster, with what each leads, or what is down with it. */
import type { Status } from '../../monitor/dashboard/documents.ts';
import type { ServerRow } from '../../monitor/survey/rows.ts';
import { count, duration } from '../format.ts';
import { Badge, Text } from '../parts/layout.tsx';
import { ServerList } from '../parts/server-list.tsx';
import { type Column, minorColumn, numberColumn, textColumn } from '../parts/table.tsx';
import { linkTo } from '../state/route.ts';

const states = {
  examined: ['good', 'up'],
  unasked: ['plain', 'not checked'],
  missing: ['warn', 'no report'],
  offline: ['bad', 'offline'],
} as const;

function stateOf({ state, reason }: ServerRow) {
  const [tone, word] = states[state];
  return (
    <>
      <Badge tone={tone}>{word}</Badge> <Text of={reason} />
    </>
  );
}

function downOf({ name: down, downStreams, downConsumers }: ServerRow) {
  const link = (noun: string, many: number) =>
    many > 0 && (
      <a href={linkTo(`${noun}s`, { down })}>
        {count(many)} {many === 1 ? noun : `${noun}s`}
      </a>
    );
  return (
    <span class="badges">
      {link('stream', downStreams)} {link('consumer', downConsumers)}
    </span>
  );
}

function columnsOf({ nowMs }: Status): Column<ServerRow>[] {
  const examined = (title: string, cell: (row: ServerRow) => string) =>
    numberColumn<ServerRow>(title, (row) => (row.state === 'examined' ? cell(row) : '–'));
  return [
    textColumn('Server', (row) => row.name, 'name'),
    textColumn('State', stateOf),
    textColumn('Unavailable as a result', downOf),
    minorColumn('Version', (row) =>
      row.confirmsEarly ? `${row.version}, durability replicated` : row.version,
    ),
    examined('Uptime', (row) => duration(nowMs - row.startMs)),
    examined('Clients', (row) => count(row.connections)),
    examined('Stream leaders', (row) => count(row.streams)),
    examined('Consumer leaders', (row) => count(row.consumers)),
  ];
}

export function ClusterServers({ status }: { status: Status }) {
  return (
    <ServerList
      name="servers"
      label="Servers of the cluster"
      columns={columnsOf(status)}
      sort="name"
      empty="No servers were found."
    />
  );
}
