/** The streams and consumers that are on their way to other servers. */
import type { Status } from '../../monitor/dashboard/documents.ts';
import type { MoveRow } from '../../monitor/survey/rows.ts';
import { bytes, duration } from '../format.ts';
import { Badge } from '../parts/layout.tsx';
import { ServerList } from '../parts/server-list.tsx';
import { type Column, minorColumn, nameColumn, numberColumn, textColumn } from '../parts/table.tsx';

function columnsOf({ nowMs }: Status): Column<MoveRow>[] {
  return [
    nameColumn(
      'Stream',
      ({ stream, consumer }) => (consumer ? `${stream} > ${consumer}` : stream),
      'stream',
    ),
    minorColumn('Account', (row) => row.account),
    textColumn('From', (row) => row.from.join(', ') || '–'),
    textColumn('To', (row) => row.to.join(', ')),
    textColumn('State', ({ phase }) => (
      <Badge tone={phase === 'cancelling' ? 'warn' : 'plain'}>{phase}</Badge>
    )),
    numberColumn('Size', (row) => (row.bytes === undefined ? '–' : bytes(row.bytes))),
    numberColumn('Began', (row) => `${duration(nowMs - row.beganMs)} ago`, 'began'),
  ];
}

export function Moves({ status }: { status: Status }) {
  return (
    <ServerList
      name="moves"
      label="Moves in progress"
      columns={columnsOf(status)}
      sort="began"
      empty="Nothing is moving."
    />
  );
}
