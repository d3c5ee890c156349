import type { Status } from '../../monitor/dashboard/documents.ts';
import type { StreamRow } from '../../monitor/survey/rows.ts';
import { NewStream } from '../client/stream-actions.tsx';
import { plainStream } from '../client/stream-kinds.ts';
import { useIsMember } from '../client/with-account.tsx';
import { compact, count, duration } from '../format.ts';
import { Link } from '../parts/layout.tsx';
import { ServerList } from '../parts/server-list.tsx';
import { type Column, minorColumn, nameColumn, numberColumn, wideOnly } from '../parts/table.tsx';
import { linkTo, type ViewProps } from '../state/route.ts';
import { noneOf, replicaColumns, reportedColumn, troubleOf } from './asset-columns.tsx';
import { StreamPage, sizeOf } from './stream-page.tsx';

function nameOf(row: StreamRow) {
  return (
    <>
      <Link to={linkTo('streams', { account: row.account, stream: row.name })} text={row.name} />{' '}
      {troubleOf(row)}
    </>
  );
}

function columnsOf(status: Status): Column<StreamRow>[] {
  return [
    nameColumn('Stream', nameOf, 'name'),
    minorColumn('Account', (row) => row.account),
    minorColumn('Subjects', (row) =>
      [...row.subjects, ...row.upstreams.map(({ name }) => `from ${name}`)].join(', '),
    ),
    reportedColumn('Messages', (row) => count(row.msgs), 'msgs'),
    reportedColumn('Size', sizeOf, 'bytes'),
    wideOnly(reportedColumn('Msgs/s', (row) => compact(row.rate), 'rate')),
    wideOnly(
      reportedColumn('Last message', ({ lastMs, reportedMs }) =>
        lastMs ? `${duration(reportedMs - lastMs)} ago` : '–',
      ),
    ),
    wideOnly(numberColumn('Consumers', (row) => count(row.consumers), 'consumers')),
    reportedColumn('Largest lag', (row) => count(row.lag), 'lag'),
    ...replicaColumns(status),
  ];
}

/** Data asks for the login, and has the same button. */
function AddStream({ status }: { status: Status }) {
  const isMember = useIsMember(status, '');
  return isMember ? <NewStream kind={plainStream} /> : <a href={linkTo('data')}>New stream</a>;
}

export function Streams({ status, args }: ViewProps) {
  if (args.get('stream')) return <StreamPage status={status} args={args} />;
  const down = args.get('down');
  return (
    <ServerList
      name="streams"
      label={down ? `Streams unavailable because ${down} is offline` : 'Streams'}
      args={down ? { down } : {}}
      tools={status.jetstream && !down && <AddStream status={status} />}
      columns={columnsOf(status)}
      keyOf={({ account, name }) => `${account} ${name}`}
      sort="-bytes"
      empty={noneOf('streams', status)}
    />
  );
}
