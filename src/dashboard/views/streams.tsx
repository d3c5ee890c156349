import type { Status, StreamRow } from '../../monitor/dashboard/documents.ts';
import { bytes, compact, count, duration, time } from '../format.ts';
import { Card, Facts, Link, Note, Problem } from '../parts/layout.tsx';
import { Replicas } from '../parts/replicas.tsx';
import { ServerList } from '../parts/server-list.tsx';
import { type Column, minorColumn, numberColumn, textColumn } from '../parts/table.tsx';
import { linkTo, type ViewProps } from '../state/route.ts';
import { useDocument } from '../state/use-document.ts';
import { ConsumerList, noneOf, replicaColumns } from './consumers.tsx';

const sizeOf = (row: StreamRow): string =>
  bytes(row.bytes) + (row.maxBytes > 0 ? ` of ${bytes(row.maxBytes)}` : '');

function columnsOf(status: Status): Column<StreamRow>[] {
  return [
    textColumn(
      'Stream',
      ({ account, name }) => <Link to={linkTo('streams', { account, stream: name })} text={name} />,
      'name',
    ),
    minorColumn('Account', (row) => row.account),
    minorColumn('Subjects', (row) =>
      [...row.subjects, ...row.upstreams.map(({ name }) => `from ${name}`)].join(', '),
    ),
    numberColumn('Messages', (row) => count(row.msgs), 'msgs'),
    numberColumn('Size', sizeOf, 'bytes'),
    numberColumn('Msgs/s', (row) => compact(row.rate), 'rate'),
    numberColumn('Last message', ({ lastMs }) =>
      lastMs ? `${duration(status.nowMs - lastMs)} ago` : '–',
    ),
    numberColumn('Consumers', (row) => count(row.consumers), 'consumers'),
    numberColumn('Largest lag', (row) => count(row.lag), 'lag'),
    ...replicaColumns(status),
  ];
}

export function Streams({ status, args }: ViewProps) {
  const stream = args.get('stream');
  if (stream)
    return <Stream status={status} args={{ account: args.get('account') ?? '', stream }} />;
  return (
    <ServerList
      name="streams"
      label="Streams"
      columns={columnsOf(status)}
      keyOf={({ account, name }) => `${account} ${name}`}
      sort="-bytes"
      empty={noneOf('streams', status)}
    >
      {status.cluster && (
        <Note>
          These have a replica on this server. <a href={linkTo('data')}>Data</a> has all streams of
          your account.
        </Note>
      )}
    </ServerList>
  );
}

function Stream({ status, args }: { status: Status; args: { account: string; stream: string } }) {
  const { value, error } = useDocument('streams', args);
  const row = value?.rows[0];
  return (
    <>
      <Card
        title={`Stream ${args.stream}`}
        tools={<a href={linkTo('data', args)}>Browse and edit</a>}
      >
        <Problem text={error} />
        {row ? (
          <Facts of={factsOf(row, status)} />
        ) : (
          value && <Note>It is not on this server.</Note>
        )}
      </Card>
      <ConsumerList status={status} args={args} />
    </>
  );
}

function factsOf(row: StreamRow, status: Status) {
  return {
    Account: row.account,
    Subjects: row.subjects.join(', '),
    'Copies from': row.upstreams
      .map(({ name, lag, error }) => `${name} (${error ?? `lag ${count(lag)}`})`)
      .join(', '),
    Storage: row.storage,
    Retention: row.retention,
    Messages: `${count(row.msgs)} · ${compact(row.rate)}/s`,
    Size: sizeOf(row),
    Sequences: row.msgs > 0 && `${count(row.firstSequence)} to ${count(row.lastSequence)}`,
    'Last message': time(row.lastMs),
    Replicas: row.group && <Replicas group={row.group} self={status.name} />,
  };
}
