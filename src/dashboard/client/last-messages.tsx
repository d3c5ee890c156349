/** The last message of each subject below a prefix: the keys of a bucket, or the objects of a store. */
import type { ComponentChildren } from 'preact';
import { count } from '../format.ts';
import { Card, Note, Problem } from '../parts/layout.tsx';
import { type Column, Pager, Search, Table } from '../parts/table.tsx';
import { getMessage, noStreamCode, streamInfo } from './jetstream-api.ts';
import { Loading } from './loading.tsx';
import type { Message } from './message.ts';
import { useAnswer, useNames } from './use-answer.ts';

interface Props {
  label: string;
  stream: string;
  prefix: string;
  /** What a search looks in. */
  nameOf: (subject: string) => string;
  columns: Column<Message>[];
  tools: ComponentChildren;
  /** The stream is made when it is first needed. */
  isOptional?: boolean;
}

export function LastMessages({ label, stream, prefix, nameOf, columns, tools, isOptional }: Props) {
  const listed = useAnswer('', () =>
    subjectsOf(stream, prefix).catch((error: Error) => {
      if (isOptional && error.cause === noStreamCode) return { subjects: [], total: 0 };
      throw error;
    }),
  );
  const { subjects = [], total = 0 } = listed.value ?? {};
  const { shown, search, pager } = useNames(subjects, nameOf);
  const { value: rows, error } = useAnswer(shown.join(' '), (signal) =>
    lastOf(stream, shown, signal),
  );
  const isLoading = listed.value === undefined || (shown.length > 0 && rows?.length === 0);
  return (
    <Card
      title={label}
      tools={
        <>
          <Search label={label} {...search} />
          {tools}
        </>
      }
    >
      <Problem text={listed.error ?? error} />
      <Loading when={(isLoading || !rows) && !listed.error && !error} />
      <Table
        label={label}
        columns={columns}
        rows={isLoading ? undefined : rows}
        empty="No entries were found."
      />
      <Pager {...pager} />
      {total > subjects.length && (
        <Note>
          Showing the first {count(subjects.length)} of {count(total)}.
        </Note>
      )}
    </Card>
  );
}

/** The server tells 100,000 at most. */
async function subjectsOf(stream: string, prefix: string) {
  const { state, total } = await streamInfo(stream, `${prefix}>`);
  return { subjects: Object.keys(state.subjects ?? {}), total };
}

/** One after the other: all at once, large values would make the page a slow consumer. */
async function lastOf(stream: string, subjects: string[], signal: AbortSignal): Promise<Message[]> {
  const messages: Message[] = [];
  for (const subject of subjects) {
    signal.throwIfAborted();
    const message = await getMessage(stream, { last_by_subj: subject });
    if (message !== undefined) messages.push(message);
  }
  return messages;
}
