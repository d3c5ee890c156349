import type { ComponentChildren } from 'preact';
import { rowsPerPage } from '../../monitor/dashboard/documents.ts';
import { count } from '../format.ts';
import { Button, Note, Text } from './layout.tsx';

export interface Column<Row> {
  title: string;
  /** A string is taken for text of users. */
  cell(row: Row): ComponentChildren;
  /** The server's name of the sort. */
  sort?: string | undefined;
  numeric?: boolean;
  minor?: boolean;
  /** It gets the width that the other columns leave, and its text is cut to fit. */
  shrinks?: boolean;
  /** It stays in sight when the table scrolls sideways. */
  pinned?: boolean;
}

export const textColumn = <Row,>(
  title: string,
  cell: Column<Row>['cell'],
  sort?: string,
): Column<Row> => ({ title, cell, sort });

export const nameColumn = <Row,>(
  title: string,
  cell: Column<Row>['cell'],
  sort?: string,
): Column<Row> => ({ title, cell, sort, shrinks: true });

export const numberColumn = <Row,>(
  title: string,
  cell: Column<Row>['cell'],
  sort?: string,
): Column<Row> => ({ title, cell, sort, numeric: true });

/** Phones leave it out, so that the numbers are in sight. The row's link leads to it. */
export const minorColumn = <Row,>(title: string, cell: Column<Row>['cell']): Column<Row> => ({
  title,
  cell,
  minor: true,
  shrinks: true,
});

export const actionsColumn = <Row,>(cell: Column<Row>['cell']): Column<Row> => ({
  title: 'Actions',
  cell,
  numeric: true,
  pinned: true,
});

/** A phone leaves it out, to have room for the other columns. */
export const wideOnly = <Row,>(column: Column<Row>): Column<Row> => ({ ...column, minor: true });

const classOf = (column: Column<never>): string =>
  (['numeric', 'minor', 'shrinks', 'pinned'] as const).filter((name) => column[name]).join(' ');

interface Sorting {
  /** `-name` descends. */
  sort?: string | undefined;
  onSort?: ((sort: string) => void) | undefined;
}

export interface TableProps<Row> extends Sorting {
  label: string;
  columns: Column<Row>[];
  rows: readonly Row[] | undefined;
  empty: string;
  /** Keeps the keyboard's place in rows that move. */
  keyOf?: (row: Row) => string | number;
}

export function Table<Row>({ label, columns, rows, empty, keyOf, sort, onSort }: TableProps<Row>) {
  if (rows === undefined) return null;
  if (rows.length === 0) return <Note>{empty}</Note>;
  return (
    <TableFrame label={label} columns={columns} sort={sort} onSort={onSort}>
      {rows.map((row, i) => (
        <Cells key={keyOf?.(row) ?? i} row={row} columns={columns} />
      ))}
    </TableFrame>
  );
}

export function TableFrame<Row>({
  label,
  columns,
  children,
  ...sorting
}: Sorting & { label: string; columns: Column<Row>[]; children: ComponentChildren }) {
  return (
    // biome-ignore lint/a11y/noNoninteractiveTabindex: it scrolls, also by keyboard
    <section class="scrolls" aria-label={label} tabIndex={0}>
      <table>
        <thead>
          <tr>
            {columns.map((column) => (
              <Head key={column.title} column={column} {...sorting} />
            ))}
          </tr>
        </thead>
        <tbody>{children}</tbody>
      </table>
    </section>
  );
}

export function Cells<Row>({ row, columns }: { row: Row; columns: Column<Row>[] }) {
  const cells = columns.map((column) => {
    const value = column.cell(row);
    const isText = typeof value === 'string' && !column.numeric;
    const content = isText ? <Text of={value} /> : value;
    return (
      <td key={column.title} class={classOf(column)}>
        {column.shrinks ? <div class="fitted">{content}</div> : content}
      </td>
    );
  });
  return <tr>{cells}</tr>;
}

function Head<Row>({ column, sort, onSort }: Sorting & { column: Column<Row> }) {
  const { title, sort: up, numeric } = column;
  const down = `-${up}`;
  const order = up && sort === up ? 'ascending' : sort === down ? 'descending' : undefined;
  const descendsNext = order === undefined ? numeric : order === 'ascending';
  return (
    <th scope="col" class={classOf(column)} aria-sort={order}>
      {up && onSort ? (
        <Button onClick={() => onSort(descendsNext ? down : up)}>{title}</Button>
      ) : (
        title
      )}
    </th>
  );
}

export function Pager({
  page,
  onTurn,
}: {
  page: { total: number; offset: number } | undefined;
  onTurn: (offset: number) => void;
}) {
  if (page === undefined || (page.total <= rowsPerPage && page.offset === 0)) return null;
  const { total, offset } = page;
  const last = Math.max(0, Math.ceil(total / rowsPerPage) - 1) * rowsPerPage;
  const targets = {
    First: 0,
    Previous: Math.max(0, offset - rowsPerPage),
    Next: Math.min(last, offset + rowsPerPage),
    Last: last,
  };
  return (
    <div class="actions pager">
      <span>
        {count(offset + 1)}–{count(Math.min(total, offset + rowsPerPage))} of {count(total)}
      </span>
      {Object.entries(targets).map(([name, to]) => (
        <Button key={name} disabled={to === offset} onClick={() => onTurn(to)}>
          {name}
        </Button>
      ))}
    </div>
  );
}

export function Search({
  label,
  value,
  onSearch,
}: {
  label: string;
  value: string;
  onSearch: (text: string) => void;
}) {
  return (
    <input
      type="search"
      aria-label={`Search ${label.toLowerCase()}`}
      placeholder="Search"
      value={value}
      onInput={(event) => onSearch(event.currentTarget.value)}
    />
  );
}
