/** The keys of a bucket (ADR-8). A change names the revision that the user saw, and fails if there is a newer one. */
import { Action } from '../parts/dialog.tsx';
import { Field, type Values } from '../parts/form.tsx';
import { Badge, Note } from '../parts/layout.tsx';
import { type Column, numberColumn, textColumn } from '../parts/table.tsx';
import { request } from './jetstream-api.ts';
import { LastMessages } from './last-messages.tsx';
import { keptBytesMax, type Message, type Revision, textOf } from './message.ts';
import { contentColumns, Opener } from './message-parts.tsx';

const wrongSequenceCode = 10071;

const keyOf = (subject: string): string => subject.split('.').slice(2).join('.');
const isDeleted = ({ headers }: Message): boolean =>
  /^(KV-Operation: *(DEL|PURGE)|Nats-Marker-Reason:)/m.test(headers);

const columns: Column<Message>[] = [
  textColumn('Key', (entry) => (
    <>
      <Opener message={entry} text={keyOf(entry.subject)} />{' '}
      {isDeleted(entry) && <Badge>deleted</Badge>}
    </>
  )),
  ...contentColumns,
  numberColumn('Revision', (entry) => entry.sequence),
  numberColumn('Actions', (entry) => <KeyActions entry={entry} />),
];

export function Keys({ bucket }: { bucket: string }) {
  const prefix = `$KV.${bucket}.`;
  function create(values: Values) {
    const key = values('Key').trim();
    if (!/^[-/=.\w]+$/.test(key)) throw new Error('A key has letters, digits and - / = . _ only');
    return write({ subject: prefix + key, sequence: 0 }, values('Value'));
  }
  const tools = (
    <Action label="New key" title={`New key in ${bucket}`} verb="Create" run={create}>
      <Field name="Key" />
      <Field name="Value" rows={8} optional />
    </Action>
  );
  return (
    <LastMessages
      label="Keys"
      stream={`KV_${bucket}`}
      prefix={prefix}
      nameOf={keyOf}
      columns={columns}
      tools={tools}
    />
  );
}

function KeyActions({ entry }: { entry: Message }) {
  const key = keyOf(entry.subject);
  const text = textOf(entry);
  // A text field would not give these back as they were.
  const isEditable = text !== undefined && entry.size <= keptBytesMax && !text.includes('\r');
  return (
    <>
      {isEditable && (
        <Action
          label="Edit"
          title={`Change the key ${key}?`}
          verb="Save"
          run={(values) => write(entry, values('Value'))}
        >
          <Field name="Value" rows={8} value={text} optional />
        </Action>
      )}
      <Action
        dangerous
        verb="Purge"
        title={`Purge the key ${key}?`}
        run={() => write(entry, '', 'KV-Operation: PURGE\nNats-Rollup: sub')}
      >
        <Note>Its history is removed too.</Note>
      </Action>
      <Action
        dangerous
        verb="Delete"
        title={`Delete the key ${key}?`}
        run={() => write(entry, '', 'KV-Operation: DEL')}
      />
    </>
  );
}

async function write({ subject, sequence }: Revision, value: string, headers = ''): Promise<void> {
  try {
    await request(subject, value, `Nats-Expected-Last-Subject-Sequence: ${sequence}\n${headers}`);
  } catch (error) {
    if ((error as Error).cause !== wrongSequenceCode) throw error;
    throw new Error(
      sequence === 0
        ? 'This key exists. Edit it in the list.'
        : 'Somebody has changed this key meanwhile. Refresh, and try again.',
    );
  }
}
