/** A table that the server searches, sorts and pages: the page holds 50 rows, however many there are. */
import type { ComponentChildren } from 'preact';
import type { Documents } from '../../monitor/dashboard/documents.ts';
import { type Arguments, useRemembered } from '../state/route.ts';
import { useDocument } from '../state/use-document.ts';
import { Card, Note, Problem } from './layout.tsx';
import { Pager, Search, Table, type TableProps } from './table.tsx';

type ListName = Exclude<keyof Documents, 'status' | 'trail'>;

interface Props<Name extends ListName>
  extends Omit<TableProps<Documents[Name]['rows'][number]>, 'rows'> {
  name: Name;
  args?: Arguments;
  sort: string;
  tools?: ComponentChildren;
  /** Says what the page leaves out, if anything. */
  hiddenOf?: (page: Documents[Name]) => string | undefined;
  children?: ComponentChildren;
}

export function ServerList<Name extends ListName>({
  name,
  args,
  tools,
  hiddenOf,
  children,
  ...table
}: Props<Name>) {
  const [asked, ask] = useRemembered(name, { sort: table.sort, search: '', offset: 0 });
  const { value: page, error } = useDocument(name, { ...args, ...asked });
  const hidden = page && hiddenOf?.(page);
  const empty = hidden ?? (asked.search ? 'Nothing matches the search.' : table.empty);
  const searchBox = (
    <Search
      label={table.label}
      value={asked.search}
      onSearch={(search) => ask({ ...asked, search, offset: 0 })}
    />
  );
  return (
    <Card
      title={table.label}
      tools={
        <>
          {tools}
          {searchBox}
        </>
      }
    >
      <Problem text={error} />
      <Table
        {...table}
        rows={page?.rows}
        empty={empty}
        sort={asked.sort}
        onSort={(sort) => ask({ ...asked, sort, offset: 0 })}
      />
      {hidden && page?.total !== 0 && <Note>{hidden}</Note>}
      <Pager page={page} onTurn={(offset) => ask({ ...asked, offset })} />
      {children}
    </Card>
  );
}
