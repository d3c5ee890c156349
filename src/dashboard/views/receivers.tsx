/** Who consumes. A client is seen only while a pull of it waits, so those that were seen a moment ago stay in the list. */
import { type ReceiverRow, rowsPerPage, type Status } from '../../monitor/dashboard/documents.ts';
import type { ConsumerRow } from '../../monitor/survey/rows.ts';
import { time } from '../format.ts';
import { Card, Link, Problem } from '../parts/layout.tsx';
import { type Column, minorColumn, Table, textColumn } from '../parts/table.tsx';
import { linkTo } from '../state/route.ts';
import { fetchDocument, usePolled } from '../state/use-document.ts';

type Seen = ReceiverRow & { seenMs: number };

const keptMs = 60_000;

const keyOf = ({ cid, server }: ReceiverRow): string => `${cid} ${server}`;

function columnsOf(status: Status): Column<Seen>[] {
  const nameOf = ({ cid, name, server }: Seen) => {
    if (cid === 0) return 'a client connected through that server';
    const text = name || `connection ${cid}`;
    return server === status.name ? <Link to={linkTo('connections', { cid })} text={text} /> : text;
  };
  return [
    textColumn('Client', nameOf),
    textColumn('Server', (row) => row.server),
    minorColumn('Address', (row) => row.address),
    textColumn('Last seen', (row) => time(row.seenMs)),
  ];
}

function emptyText({ leads, waiting, isPush }: ConsumerRow): string {
  if (!leads) return 'Only the leader has this information.';
  if (waiting > 0) return 'A client is waiting, but its server does not report which one.';
  return isPush ? 'No client is subscribed.' : 'No pull requests are waiting.';
}

export function Receivers({ status, row }: { status: Status; row: ConsumerRow }) {
  const args = { account: row.account, stream: row.stream, consumer: row.name };
  const { value, error } = usePolled<Seen[]>('receivers', async (signal, last = []) => {
    const { rows } = await fetchDocument('receivers', args, signal);
    const seenMs = Date.now();
    const all = [...last, ...rows.map((one) => ({ ...one, seenMs }))];
    const latest = new Map(all.map((one) => [keyOf(one), one]));
    return [...latest.values()].filter((one) => seenMs - one.seenMs < keptMs).slice(-rowsPerPage);
  });
  return (
    <Card title="Consuming clients">
      <Problem text={error} />
      <Table
        label="Clients"
        columns={columnsOf(status)}
        rows={value}
        keyOf={keyOf}
        empty={emptyText(row)}
      />
    </Card>
  );
}
