/** The revisions of a key, newest first. New ones appear by themselves; they are read from the stream, so no consumer is made. */
import { useRef, useState } from 'preact/hooks';
import { Action } from '../parts/action.tsx';
import { Badge, Note, Problem } from '../parts/layout.tsx';
import { actionsColumn, type Column, Table, textColumn } from '../parts/table.tsx';
import { messagesFrom } from './jetstream-api.ts';
import { isDeleted, keyOf, writeKey } from './key-entries.ts';
import { Loading } from './loading.tsx';
import type { Message } from './message.ts';
import { contentColumns, Opener } from './message-parts.tsx';
import { messageTarget } from './targets.ts';
import { useRepeated } from './use-repeated.ts';

/** A bucket keeps 64 at most. */
const revisionsMax = 100;

const revisionColumn: Column<Message> = textColumn('Revision', (entry) => (
  <>
    <Opener message={entry} text={`${entry.sequence}`} />{' '}
    {isDeleted(entry) && <Badge>deleted</Badge>}
  </>
));

const restoreColumn = (newest: Message | undefined): Column<Message> =>
  actionsColumn(
    (entry) =>
      newest &&
      entry !== newest &&
      !isDeleted(entry) && (
        <Action
          verb="Restore"
          title={`Restore the key ${keyOf(entry.subject)} to revision ${entry.sequence}?`}
          target={messageTarget(entry)}
          run={(_, { current }) => writeKey(newest, current.data)}
        />
      ),
  );

export function KeyHistory({ stream, subject }: { stream: string; subject: string }) {
  const [entries, setEntries] = useState<Message[] | undefined>(undefined);
  const last = useRef(0);
  const error = useRepeated(true, async () => {
    const added: Message[] = [];
    for await (const entry of messagesFrom(stream, last.current + 1, subject)) {
      if (added.unshift(entry) === revisionsMax) break;
    }
    last.current = added[0]?.sequence ?? last.current;
    setEntries((known = []) => [...added, ...known].slice(0, revisionsMax));
  });
  return (
    <>
      <Note>New revisions appear automatically while this dialog is open.</Note>
      <Problem text={error} />
      <Loading when={entries === undefined && error === undefined} />
      <Table
        label="Revisions"
        columns={[revisionColumn, ...contentColumns, restoreColumn(entries?.[0])]}
        rows={entries}
        keyOf={(entry) => entry.sequence}
        empty="This key has no revisions."
      />
    </>
  );
}
