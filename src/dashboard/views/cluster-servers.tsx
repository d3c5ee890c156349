/** The servers of the cluster, with what each leads, or what is down with it. */
import type { Status } from '../../monitor/dashboard/documents.ts';
import type { ServerRow } from '../../monitor/survey/rows.ts';
import { count, counted, duration } from '../format.ts';
import { Badge, Text } from '../parts/layout.tsx';
import { ServerList } from '../parts/server-list.tsx';
import { type Column, minorColumn, numberColumn, textColumn } from '../parts/table.tsx';
import { linkTo } from '../state/route.ts';
import { useShared } from '../state/shared.ts';
import { findings } from '../state/use-findings.ts';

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

/** `isComplete`: the streams and consumers of all servers are known. */
function downOf({ name: down, state, downStreams, downConsumers }: ServerRow, isComplete: boolean) {
  const link = (noun: string, many: number) =>
    many > 0 && <a href={linkTo(`${noun}s`, { down })}>{counted(many, noun)}</a>;
  const isAny = downStreams + downConsumers > 0;
  const rest = isComplete ? !isAny && 'nothing' : `${isAny ? 'others ' : ''}not checked`;
  return (
    <span class="badges">
      {link('stream', downStreams)} {link('consumer', downConsumers)}{' '}
      {state === 'offline' && rest && <Badge tone={isComplete ? 'plain' : 'warn'}>{rest}</Badge>}
    </span>
  );
}

function columnsOf({ nowMs }: Status, isComplete: boolean): Column<ServerRow>[] {
  const examined = (title: string, cell: (row: ServerRow) => string) =>
    numberColumn<ServerRow>(title, (row) => (row.state === 'examined' ? cell(row) : '–'));
  return [
    textColumn('Server', (row) => row.name, 'name'),
    textColumn('State', stateOf),
    textColumn('Unavailable as a result', (row) => downOf(row, isComplete)),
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
  // Only a server with JetStream knows what the others were assigned.
  const isComplete = useShared(findings)?.isPartial === false && Boolean(status.jetstream);
  return (
    <ServerList
      name="servers"
      label="Servers of the cluster"
      columns={columnsOf(status, isComplete)}
      sort="name"
      empty="No servers were found."
    />
  );
}
