/** Subscribe, publish and request. */
import { useEffect, useState } from 'preact/hooks';
import { compact, count, millis, time } from '../format.ts';
import { Field, Form, type Values } from '../parts/form.tsx';
import { Button, Card, Problem } from '../parts/layout.tsx';
import type { Submission } from '../parts/submission.ts';
import { type Column, numberColumn, Table, textColumn } from '../parts/table.tsx';
import type { ViewProps } from '../state/route.ts';
import { isFrozen } from '../state/use-document.ts';
import { WithLogin } from './login.tsx';
import { liveMessage, type Message, withHeaders } from './message.ts';
import { contentColumns, Opener, showMessage } from './message-parts.tsx';
import { DraftFields, draftOf, publish } from './publish.tsx';
import { connected, timeoutMs } from './session.ts';
import { type SubjectCount, Tap } from './tap.ts';

const redrawMs = 250;
const busiestMax = 15;

const messageColumns: Column<Message>[] = [
  textColumn('Subject', (message) => <Opener message={message} />),
  ...contentColumns,
];

const subjectColumns: Column<SubjectCount>[] = [
  textColumn('Subject', (row) => row.subject),
  numberColumn('Msgs/s', (row) => compact(row.rate)),
  numberColumn('Received', (row) => count(row.msgs)),
];

export function Messages({ status }: ViewProps) {
  return (
    <WithLogin status={status}>
      <Console />
    </WithLogin>
  );
}

function Console() {
  const [tap, setTap] = useState<Tap | undefined>(undefined);
  useRedrawn(tap);
  const stop = tap?.subscription.isClosed() === false && (
    <Button onClick={() => tap.stop()}>Stop</Button>
  );
  const busiest = [...(tap?.subjects.values() ?? [])]
    .sort((a, b) => b.msgs - a.msgs)
    .slice(0, busiestMax);
  return (
    <div class="split">
      <Card title="Subscribe" tools={tap && <small>{count(tap.received)} received</small>}>
        <Form
          inline
          verb="Subscribe"
          buttons={stop}
          run={(values) => setTap(new Tap(values('Subscribe to').trim()))}
        >
          <Field name="Subscribe to" placeholder="orders.>" />
        </Form>
        <Problem text={tap?.problem} />
        <Table
          label="Received messages"
          columns={messageColumns}
          rows={tap?.messages}
          keyOf={(message) => message.sequence}
          empty="No messages received yet."
        />
      </Card>
      <div class="stack">
        <Publisher />
        {tap && (
          <Card title="Busiest subjects">
            <Table
              label="Busiest subjects"
              columns={subjectColumns}
              rows={busiest}
              empty="No subjects seen yet."
            />
          </Card>
        )}
      </div>
    </div>
  );
}

/** At its own pace, not at that of the messages. The subscription ends with the view. */
function useRedrawn(tap: Tap | undefined): void {
  const [, redraw] = useState({});
  useEffect(() => {
    if (tap === undefined) return undefined;
    const timer = setInterval(() => {
      tap.updateRates();
      if (!isFrozen.value && !document.hidden) redraw({});
    }, redrawMs);
    return () => {
      clearInterval(timer);
      tap.stop();
    };
  }, [tap]);
}

function Publisher() {
  return (
    <Card title="Publish">
      <Form verb="Publish" run={send}>
        <DraftFields hint="orders.eu.1" />
        <label>
          <input type="checkbox" name="request" /> Wait for a reply
        </label>
      </Form>
    </Card>
  );
}

async function send(values: Values, submission: Submission): Promise<string> {
  const draft = draftOf(values);
  if (!values('request')) return publish(draft, submission);
  const options = { ...withHeaders(draft.headers), timeout: timeoutMs };
  const askedMs = performance.now();
  const reply = await connected().request(draft.subject, draft.payload, options);
  showMessage(`Reply after ${millis(performance.now() - askedMs)}`, liveMessage(reply, 1));
  return `Reply received at ${time(Date.now())}`;
}
