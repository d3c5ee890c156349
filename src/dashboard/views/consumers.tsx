import type { ConsumerRow, Group, Status } from '../../monitor/dashboard/documents.ts';
import { compact, count, duration, time } from '../format.ts';
import { Badge, Card, Link } from '../parts/layout.tsx';
import { Replicas } from '../parts/replicas.tsx';
import { ServerList } from '../parts/server-list.tsx';
import { type Column, minorColumn, numberColumn, Table, textColumn } from '../parts/table.tsx';
import { type Arguments, linkTo, type ViewProps } from '../state/route.ts';
import { useDocument } from '../state/use-document.ts';

const furthestMax = 5;
const lateMs = 60_000;
const tones = { active: 'good', paused: 'warn', idle: 'plain', follower: 'plain' } as const;

export const noneOf = (things: string, { jetstream }: Status): string =>
  jetstream ? `There are no ${things} here.` : 'JetStream is off. The flag -js turns it on.';

export function replicaColumns({ cluster, name }: Status): Column<{ group: Group | undefined }>[] {
  return cluster
    ? [textColumn('Replicas', ({ group }) => <Replicas group={group} self={name} />)]
    : [];
}

function columnsOf(status: Status): Column<ConsumerRow>[] {
  return [
    textColumn('Consumer', (row) => row.name, 'name'),
    textColumn(
      'Stream',
      ({ account, stream }) => <Link to={linkTo('streams', { account, stream })} text={stream} />,
      'stream',
    ),
    minorColumn('Account', (row) => row.account),
    textColumn('State', ({ state }) => <Badge tone={tones[state]}>{state}</Badge>),
    numberColumn('Lag', (row) => count(row.lag), 'lag'),
    numberColumn('Behind since', (row) => behindOf(row, status), 'behind'),
    numberColumn('Unacked', (row) => count(row.unacked), 'unacked'),
    numberColumn('Redelivered', (row) => count(row.redelivered), 'redelivered'),
    numberColumn('Msgs/s', (row) => compact(row.rate), 'rate'),
    ...replicaColumns(status),
  ];
}

function behindOf({ behindSinceMs }: ConsumerRow, { nowMs }: Status) {
  if (behindSinceMs === undefined) return '–';
  const ageMs = nowMs - behindSinceMs;
  return (
    <>
      {time(behindSinceMs)}{' '}
      <Badge tone={ageMs > lateMs ? 'warn' : 'plain'}>{duration(ageMs)}</Badge>
    </>
  );
}

export function ConsumerList({ status, args }: { status: Status; args: Arguments }) {
  return (
    <ServerList
      name="consumers"
      label="Consumers"
      args={args}
      columns={columnsOf(status)}
      keyOf={({ account, stream, name }) => `${account} ${stream} ${name}`}
      sort="-lag"
      empty={noneOf('consumers', status)}
    />
  );
}

export function Consumers({ status }: ViewProps) {
  return <ConsumerList status={status} args={{}} />;
}

export function FurthestBehind({ status }: { status: Status }) {
  const rows = useDocument('consumers', { sort: '-lag' }).value?.rows.slice(0, furthestMax);
  return (
    <Card title="Consumers with the largest lag">
      <Table label="Largest lag" columns={columnsOf(status)} rows={rows} empty="There are none." />
    </Card>
  );
}
