import { useState } from 'preact/hooks';
import { Action } from '../parts/dialog.tsx';
import { Field, Form, type Values } from '../parts/form.tsx';
import { Button, Card, Problem } from '../parts/layout.tsx';
import { type Column, numberColumn, Table, textColumn } from '../parts/table.tsx';
import { api, messagesFrom, type StreamInfo } from './jetstream-api.ts';
import { checkedSubject, type Message } from './message.ts';
import { contentColumns, Opener } from './message-parts.tsx';
import { useAnswer } from './use-answer.ts';

const perPage = 20;

const columns: Column<Message>[] = [
  textColumn('Sequence', (message) => message.sequence),
  textColumn('Subject', (message) => <Opener message={message} />),
  ...contentColumns,
];

const deleteColumn = (stream: string): Column<Message> =>
  numberColumn('Actions', ({ sequence: seq }) => (
    <Action
      dangerous
      verb="Delete"
      title={`Delete message ${seq} of ${stream}?`}
      run={() => api(`STREAM.MSG.DELETE.${stream}`, { seq, no_erase: true })}
    />
  ));

/** JetStream only searches forwards, so the way back is remembered: `starts` are the first sequences of the pages so far. */
export function StoredMessages({
  info: { config, state },
  deletes,
}: {
  info: StreamInfo;
  deletes: boolean;
}) {
  const [{ starts, filter }, ask] = useState({ starts: [] as number[], filter: '>' });
  const from = starts.at(-1) ?? (state.messages > perPage ? state.last_seq - perPage + 1 : 1);
  const { value: rows, error } = useAnswer(`${from} ${filter}`, (signal) =>
    readPage(config.name, from, filter, signal),
  );
  const turn = (next: number[]) => () => ask({ starts: next, filter });
  const show = (values: Values) =>
    ask({
      starts: [Math.max(1, Number(values('From sequence')))],
      filter: checkedSubject(values('Subject').trim() || '>'),
    });
  const last = rows?.[perPage - 1]?.sequence ?? state.last_seq;
  const tools = (
    <div class="actions">
      <Button onClick={turn([1])}>Oldest</Button>
      <Button
        disabled={from <= Math.max(1, state.first_seq)}
        onClick={turn(starts.length > 1 ? starts.slice(0, -1) : [Math.max(1, from - perPage)])}
      >
        Older
      </Button>
      <Button disabled={last >= state.last_seq} onClick={turn([...starts, last + 1])}>
        Newer
      </Button>
      <Button onClick={turn([])}>Newest</Button>
    </div>
  );
  return (
    <Card title="Stored messages" tools={tools}>
      <Form inline verb="Show" run={show}>
        <Field name="Subject" placeholder=">" optional />
        <Field name="From sequence" placeholder="1" type="number" optional />
      </Form>
      <Problem text={error} />
      <Table
        label="Stored messages"
        columns={deletes ? [...columns, deleteColumn(config.name)] : columns}
        rows={rows}
        empty={`There are none from sequence ${from} on.`}
      />
    </Card>
  );
}

async function readPage(
  stream: string,
  from: number,
  filter: string,
  signal: AbortSignal,
): Promise<Message[]> {
  const page: Message[] = [];
  for await (const message of messagesFrom(stream, from, filter)) {
    if (page.push(message) === perPage || signal.aborted) break;
  }
  return page;
}
