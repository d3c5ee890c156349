/** The messages of a stream, a page at a time: from a sequence or a time, by subject and by text. */
import { useState } from 'preact/hooks';
import { count } from '../format.ts';
import { Action } from '../parts/dialog.tsx';
import { Field, Form, type Values } from '../parts/form.tsx';
import { Button, Card, Problem } from '../parts/layout.tsx';
import { type Column, numberColumn, Table, textColumn } from '../parts/table.tsx';
import { letterOf } from './dead-letters.ts';
import { api, type StreamInfo } from './jetstream-api.ts';
import { Loading } from './loading.tsx';
import { checkedSubject, keptBytesMax, type Message } from './message.ts';
import { contentColumns, Opener } from './message-parts.tsx';
import { PublishAgain } from './publish-again.tsx';
import { holdsDeadLetters, SendAllBack, SendBack } from './send-back.tsx';
import { StartFields, startOf } from './start-fields.tsx';
import { type Scan, useScan } from './use-scan.ts';

const perPage = 20;
/** Messages that a search reads before it asks whether to go on. */
const searchedMax = 10_000;

const placeColumns: Column<Message>[] = [
  textColumn('Sequence', (message) => message.sequence),
  textColumn('Subject', (message) => <Opener message={message} />),
];

const reasonColumn: Column<Message> = textColumn('Reason', (message) => letterOf(message)?.reason);

const actionsColumn = (stream: string): Column<Message> =>
  numberColumn('Actions', (message) => (
    <>
      {letterOf(message) ? <SendBack message={message} /> : <PublishAgain message={message} />}
      <Action
        dangerous
        verb="Delete"
        title={`Delete message ${message.sequence} of ${stream}?`}
        run={() => api(`STREAM.MSG.DELETE.${stream}`, { seq: message.sequence, no_erase: true })}
      />
    </>
  ));

interface Props {
  info: StreamInfo;
  /** False for streams that only their own clients should write. */
  hasActions: boolean;
  /** Undefined: the newest. */
  start: number | undefined;
}

/** JetStream only searches forwards, so the way back is remembered: `starts` are the first sequences of the pages so far. */
export function StoredMessages({ info, hasActions, start }: Props) {
  const { config, state } = info;
  const stream = config.name;
  const [asked, ask] = useState({ starts: start ? [start] : [], filter: '>', text: '', turn: 0 });
  const { starts, filter, text } = asked;
  const from = starts.at(-1) ?? (state.messages > perPage ? state.last_seq - perPage + 1 : 1);
  const pick = (message: Message) => (contains(message, text) ? shortened(message) : undefined);
  const rules = { stream, from, filter, pick, foundMax: perPage, readMax: searchedMax };
  const scan = useScan(`${from} ${asked.turn}`, rules);
  const turn = (next: number[]) => () => ask({ ...asked, starts: next, turn: asked.turn + 1 });
  const show = async (values: Values) =>
    ask({
      filter: checkedSubject(values('Subject').trim() || '>'),
      text: values('Text').toLowerCase(),
      starts: [(await startOf(stream, values)) ?? 1],
      turn: asked.turn + 1,
    });
  const isRunning = scan.state === 'running';
  const hasMore = !isRunning && scan.state !== 'ended' && scan.next <= state.last_seq;
  const goOn = turn([...(starts.length > 0 ? starts : [from]), scan.next]);
  const hasLetters = holdsDeadLetters(info);
  const tools = (
    <div class="actions">
      {hasLetters && state.messages > 0 && <SendAllBack stream={stream} filter={filter} />}
      <Button onClick={turn([1])}>Oldest</Button>
      <Button
        disabled={from <= Math.max(1, state.first_seq)}
        onClick={turn(starts.length > 1 ? starts.slice(0, -1) : [Math.max(1, from - perPage)])}
      >
        Older
      </Button>
      <Button disabled={!hasMore} onClick={goOn}>
        Newer
      </Button>
      <Button onClick={turn([])}>Newest</Button>
    </div>
  );
  const columns = [
    ...placeColumns,
    ...(hasLetters ? [reasonColumn] : []),
    ...contentColumns,
    ...(hasActions ? [actionsColumn(stream)] : []),
  ];
  return (
    <Card title="Stored messages" tools={tools}>
      <Form inline verb="Show" run={show}>
        <Field name="Subject" placeholder=">" optional />
        <Field name="Text" placeholder="in payload or headers" optional />
        <StartFields />
      </Form>
      <Problem text={scan.error} />
      {text === '' ? (
        <Loading when={isRunning && scan.found.length === 0} />
      ) : (
        <div class="actions note">
          <SearchProgress scan={scan} from={Math.max(from, state.first_seq)} to={state.last_seq} />
          {isRunning && <Button onClick={() => scan.halt()}>Stop</Button>}
          {hasMore && <Button onClick={goOn}>Continue search</Button>}
        </div>
      )}
      <Table
        label="Stored messages"
        columns={columns}
        rows={scan.found.length > 0 || scan.state === 'ended' ? scan.found : undefined}
        empty={`No messages were found at or after sequence ${from}.`}
      />
    </Card>
  );
}

function SearchProgress({ scan, from, to }: { scan: Scan<Message>; from: number; to: number }) {
  const reached = scan.state === 'ended' ? to : Math.max(from, scan.next) - 1;
  return (
    <>
      <progress aria-label="Searched" value={reached - from + 1} max={Math.max(1, to - from + 1)} />
      <span role="status" aria-busy={scan.state === 'running'}>
        {count(scan.found.length)} found in {count(scan.read)} messages, up to sequence{' '}
        {count(reached)} of {count(to)}
      </span>
    </>
  );
}

/** `text` is in lower case. */
function contains({ subject, headers, data }: Message, text: string): boolean {
  if (text === '') return true;
  return `${subject}\n${headers}\n${new TextDecoder().decode(data)}`.toLowerCase().includes(text);
}

const shortened = (message: Message): Message => ({
  ...message,
  data: message.data.slice(0, keptBytesMax),
});
