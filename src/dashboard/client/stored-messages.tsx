/** The messages of a stream, a page at a time: from a sequence or a time, by subject and by text. */
import { useEffect, useState } from 'preact/hooks';
import { count } from '../format.ts';
import { Action } from '../parts/action.tsx';
import { Field, Form, type Values } from '../parts/form.tsx';
import { Button, Card, Problem } from '../parts/layout.tsx';
import { actionsColumn, type Column, Table, textColumn } from '../parts/table.tsx';
import { linkToStream } from '../state/route.ts';
import { letterOf } from './dead-letters.ts';
import { api, getMessage, type StreamInfo, streamInfo } from './jetstream-api.ts';
import { Loading } from './loading.tsx';
import { keptBytesMax, type Message } from './message.ts';
import { contentColumns, Opener, showMessage } from './message-parts.tsx';
import { filterOf, hasText, type MessageSearch, searchOf } from './message-search.ts';
import { PublishAgain } from './publish-again.tsx';
import { holdsDeadLetters, SendAllBack, SendBack } from './send-back.tsx';
import { session } from './session.ts';
import { StartFields, startOf } from './start-fields.tsx';
import { messageTarget } from './targets.ts';
import { useAnswer } from './use-answer.ts';
import { type Course, type Scan, useScan } from './use-scan.ts';

const perPage = 20;
/** Messages that a search reads before it asks whether to go on. */
const searchedMax = 10_000;
/** Matches that a continued search collects on one page. */
const listedMax = 1000;

type Position = Omit<Course, 'filter'>;

const oldest: Position = { from: 1 };
const newest: Position = { from: Number.POSITIVE_INFINITY, isBackwards: true };

const placeColumns: Column<Message>[] = [
  textColumn('Sequence', (message) => message.sequence),
  textColumn('Subject', (message) => <Opener message={message} />),
];

const reasonColumn: Column<Message> = textColumn('Reason', (message) => letterOf(message)?.reason);

const messageActions = actionsColumn((message: Message) => (
  <>
    <SendBack message={message} />
    <PublishAgain message={message} />
    <Action
      dangerous
      verb="Delete"
      title={`Delete message ${message.sequence} of ${message.stream}?`}
      target={messageTarget(message)}
      run={() =>
        api(`STREAM.MSG.DELETE.${message.stream}`, { seq: message.sequence, no_erase: true })
      }
    />
  </>
));

interface Props {
  info: StreamInfo;
  /** False for streams that only their own clients should write. */
  hasActions: boolean;
  /** Of the page's address: the search, and `seq`, a message to open. */
  args: URLSearchParams;
}

export function StoredMessages({ info, hasActions, args }: Props) {
  const { config, state } = info;
  const stream = config.name;
  const search = searchOf(args);
  const linked = Number(/^[1-9]\d{0,14}$/.exec(args.get('seq') ?? '')?.[0]) || undefined;
  const { scan, turnTo } = usePages(stream, search, linked);
  const hasOlder = scan.state !== 'running' && scan.low > Math.max(1, state.first_seq);
  const hasNewer =
    scan.state !== 'running' && scan.high < Math.max(state.last_seq, scan.lastSequence);
  const mayResume =
    (scan.course?.isBackwards ? hasOlder : hasNewer) && scan.found.length < listedMax;
  const hasLetters = holdsDeadLetters(info);
  const tools = (
    <div class="actions">
      {hasLetters && state.messages > 0 && <SendAllBack stream={stream} search={search} />}
      <Button onClick={() => turnTo(oldest)}>Oldest</Button>
      <Button
        disabled={!hasOlder}
        onClick={() => turnTo({ from: scan.low - 1, isBackwards: true })}
      >
        Older
      </Button>
      <Button disabled={!hasNewer} onClick={() => turnTo({ from: scan.high + 1 })}>
        Newer
      </Button>
      <Button onClick={() => turnTo(newest)}>Newest</Button>
    </div>
  );
  const columns = [
    ...placeColumns,
    ...(hasLetters ? [reasonColumn] : []),
    ...contentColumns,
    ...(hasActions ? [messageActions] : []),
  ];
  return (
    <Card title="Stored messages" tools={tools}>
      <SearchForm stream={stream} search={search} onRepeat={() => turnTo(undefined)} />
      {linked && <LinkedMessage stream={stream} seq={linked} />}
      <Problem text={scan.error} />
      {search.text === '' ? (
        <Loading when={scan.state === 'running' && scan.found.length === 0} />
      ) : (
        <div class="actions note">
          <SearchProgress scan={scan} first={state.first_seq} />
          {scan.state === 'running' && <Button onClick={() => scan.halt()}>Stop</Button>}
          {mayResume && <Button onClick={() => scan.resume()}>Continue search</Button>}
        </div>
      )}
      <Table
        label="Stored messages"
        columns={columns}
        rows={scan.found.length > 0 || scan.state === 'ended' ? scan.found : undefined}
        empty={`No messages were found${rangeOf(scan)}.`}
      />
    </Card>
  );
}

/** Until the user turns the page, and after `turnTo(undefined)`, the address decides where it begins. */
function usePages(stream: string, search: MessageSearch, linked: number | undefined) {
  const [page, setPage] = useState<{ turns: number; position?: Position | undefined }>({
    turns: 0,
  });
  async function addressed(): Promise<Position> {
    const from = linked ?? (await startOf(stream, search.from, search.since));
    if (from !== undefined) return { from };
    return search.subject || search.text ? oldest : newest;
  }
  const scan = useScan(`${page.turns}`, {
    stream,
    course: async () => ({ ...(page.position ?? (await addressed())), filter: filterOf(search) }),
    pick: (message) => (hasText(message, search) ? shortened(message) : undefined),
    foundMax: perPage,
    readMax: searchedMax,
  });
  const turnTo = (position: Position | undefined) => setPage({ turns: page.turns + 1, position });
  return { scan, turnTo };
}

interface SearchProps {
  stream: string;
  search: MessageSearch;
  /** The address has this search already. */
  onRepeat: () => void;
}

function SearchForm({ stream, search, onRepeat }: SearchProps) {
  function show(values: Values): void {
    const typed = Object.entries({
      subject: values('Subject').trim(),
      text: values('Text').trim(),
      from: values('From sequence').trim(),
      since: values('From time').trim(),
    });
    const args = Object.fromEntries(typed.filter(([, text]) => text !== ''));
    const address = linkToStream(session.value.account, stream, 'messages', args);
    if (address === location.hash) onRepeat();
    else location.assign(address);
  }
  return (
    <Form inline verb="Show" run={show}>
      <Field name="Subject" value={search.subject} placeholder=">" optional />
      <Field name="Text" value={search.text} placeholder="in payload or headers" optional />
      <StartFields sequence={search.from} time={search.since} />
    </Form>
  );
}

/** Opens the message once, or says why it is not there. */
function LinkedMessage({ stream, seq }: { stream: string; seq: number }) {
  const { value } = useAnswer('', async () => {
    const isAhead = seq > (await streamInfo(stream)).state.last_seq;
    return { isAhead, message: await getMessage(stream, { seq }) };
  });
  const message = value?.message;
  useEffect(() => message && showMessage('Message', message), [message?.time]);
  if (value === undefined || message !== undefined) return null;
  const reason = value.isAhead ? 'does not exist yet' : 'was deleted';
  return <Problem text={`Message ${count(seq)} ${reason}.`} />;
}

function rangeOf({ course, low, high, lastSequence }: Scan<Message>): string {
  if (course?.isBackwards) return high < lastSequence ? ` before sequence ${count(high + 1)}` : '';
  return low > 1 ? ` at or after sequence ${count(low)}` : '';
}

function SearchProgress({ scan, first }: { scan: Scan<Message>; first: number }) {
  const { course, high } = scan;
  const [low, last] = [Math.max(scan.low, first), Math.max(scan.lastSequence, high)];
  const [whole, reached] = course?.isBackwards
    ? [high - first + 1, `back to sequence ${count(low)}`]
    : [last - low + 1, `up to sequence ${count(high)} of ${count(last)}`];
  return (
    <>
      <progress aria-label="Searched" value={high - low + 1} max={Math.max(1, whole)} />
      <span role="status" aria-busy={scan.state === 'running'}>
        {count(scan.found.length)} found in {count(scan.read)} messages{course && `, ${reached}`}
      </span>
    </>
  );
}

const shortened = (message: Message): Message => ({
  ...message,
  data: message.data.slice(0, keptBytesMax),
});
