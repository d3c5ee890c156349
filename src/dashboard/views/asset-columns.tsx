/** What the lists and pages of streams and consumers have in common. */
import type { ComponentChildren } from 'preact';
import type { Status } from '../../monitor/dashboard/documents.ts';
import type { AssetRow } from '../../monitor/survey/rows.ts';
import { count } from '../format.ts';
import { KindBadge } from '../parts/findings.tsx';
import { Badge } from '../parts/layout.tsx';
import { Copies } from '../parts/replicas.tsx';
import { type Column, numberColumn, textColumn } from '../parts/table.tsx';

export const noneOf = (things: string, { jetstream }: Status): string =>
  jetstream
    ? `There are no ${things} here.`
    : 'JetStream is disabled. Start the server with -js to enable it.';

export const limitOf = (max: number, format: (value: number) => string = count): string =>
  max > 0 ? format(max) : 'unlimited';

export function replicaColumns({ cluster }: Status): Column<AssetRow>[] {
  return cluster ? [textColumn('Replicas', (row) => <Copies row={row} />)] : [];
}

/** What nobody has reported has no numbers, rather than zeros. */
export function reportedColumn<Row extends AssetRow>(
  title: string,
  cell: (row: Row) => ComponentChildren,
  sort?: string,
): Column<Row> {
  return numberColumn(title, (row) => (row.presence === 'reported' ? cell(row) : '–'), sort);
}

/** Undefined: nothing is known against it. */
export function troubleOf({ finding, presence }: AssetRow) {
  if (finding !== undefined) return <KindBadge kind={finding} />;
  if (presence === 'offline') return <Badge tone="bad">offline</Badge>;
  return presence === 'missing' ? <Badge tone="warn">no report</Badge> : undefined;
}
