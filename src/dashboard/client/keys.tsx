/** The keys of a bucket. */
import { useRef, useState } from 'preact/hooks';
import { Action, type Answer } from '../parts/action.tsx';
import { dialog, reload } from '../parts/dialog.tsx';
import { Field, type Values } from '../parts/form.tsx';
import { Badge, Button, Note, Problem, Text } from '../parts/layout.tsx';
import { actionsColumn, type Column, numberColumn, textColumn, wideOnly } from '../parts/table.tsx';
import { type StreamInfo, streamInfo } from './jetstream-api.ts';
import { createKey, isDeleted, keyOf, keyPrefixOf, writeKey } from './key-entries.ts';
import { KeyHistory } from './key-history.tsx';
import { LastMessages } from './last-messages.tsx';
import { editableText, type Message, payloadOf } from './message.ts';
import { contentColumns, Opener, previewBytes } from './message-parts.tsx';
import { entryTarget } from './targets.ts';
import { isIdle } from './use-answer.ts';
import { useRepeated } from './use-repeated.ts';

const entryColumns: Column<Message>[] = [
  textColumn('Key', (entry) => (
    <>
      <Opener message={entry} text={keyOf(entry.subject)} />{' '}
      {isDeleted(entry) && <Badge>deleted</Badge>}
    </>
  )),
  ...contentColumns,
  wideOnly(numberColumn('Revision', (entry) => entry.sequence)),
];

const keyActions = actionsColumn((entry: Message) => <KeyActions entry={entry} />);

/** The keys of a mirror cannot be changed here, because that would change its origin. */
export function Keys({ bucket, config }: { bucket: string; config: StreamInfo['config'] }) {
  const prefix = keyPrefixOf(config);
  function create(values: Values) {
    const key = values('Key').trim();
    if (!/^[-/=.\w]+$/.test(key))
      throw new Error('A key may contain only letters, digits and - / = . _');
    return createKey(`KV_${bucket}`, prefix + key, values('Value'));
  }
  const tools = (
    <>
      <Watch stream={`KV_${bucket}`} />
      {!config.mirror && (
        <Action label="New key" title={`New key in ${bucket}`} verb="Create" run={create}>
          <Field name="Key" />
          <Field name="Value" rows={8} optional />
        </Action>
      )}
    </>
  );
  return (
    <LastMessages
      label="Keys"
      stream={`KV_${bucket}`}
      prefix={prefix}
      nameOf={keyOf}
      columns={config.mirror ? entryColumns : [...entryColumns, keyActions]}
      tools={tools}
    />
  );
}

function KeyActions({ entry }: { entry: Message }) {
  const key = keyOf(entry.subject);
  const target = entryTarget(entry, 'key');
  const history = <KeyHistory stream={entry.stream ?? ''} subject={entry.subject} />;
  return (
    <>
      <Button onClick={() => dialog.set({ title: `History of ${key}`, body: history })}>
        History
      </Button>
      {editableText(entry) !== undefined && (
        <Action
          label="Edit"
          title={`Change the key ${key}?`}
          verb="Save"
          target={target}
          body={valueField}
          run={save}
        />
      )}
      <Action
        dangerous
        verb="Purge"
        title={`Purge the key ${key}?`}
        target={target}
        body={valueNote}
        run={(_, { seen }) => writeKey(seen, '', 'KV-Operation: PURGE\nNats-Rollup: sub')}
      >
        <Note>Its history is removed too.</Note>
      </Action>
      <Action
        dangerous
        verb="Delete"
        title={`Delete the key ${key}?`}
        target={target}
        body={valueNote}
        run={(_, { seen }) => writeKey(seen, '', 'KV-Operation: DEL')}
      />
    </>
  );
}

const notEditable = 'The present value is too large to edit here, or is not plain text.';

function valueField(entry: Message) {
  const text = editableText(entry);
  if (text === undefined) return <Note>{notEditable}</Note>;
  return (
    <>
      {isDeleted(entry) && <Note>The key is marked as deleted. Save creates it again.</Note>}
      <Field name="Value" rows={8} value={text} optional />
    </>
  );
}

function save(values: Values, { seen }: Answer<Message>): Promise<void> {
  if (editableText(seen) === undefined) throw new Error(notEditable);
  return writeKey(seen, values('Value'));
}

function valueNote(entry: Message) {
  if (isDeleted(entry)) return <Note>The key is already marked as deleted.</Note>;
  return (
    <Note>
      Its present value, at revision {entry.sequence}: <Text of={payloadOf(entry, previewBytes)} />
    </Note>
  );
}

/** Loads the view again when the bucket has changed. */
function Watch({ stream }: { stream: string }) {
  const [isOn, setOn] = useState(false);
  const seen = useRef('');
  const error = useRepeated(isOn, async () => {
    const { state } = await streamInfo(stream);
    const now = `${state.last_seq} ${state.messages}`;
    // A load that is begun anew all the time would never end.
    if (now === seen.current || !isIdle()) return;
    seen.current = now;
    reload();
  });
  return (
    <>
      <Problem text={error} />
      <label>
        <input type="checkbox" checked={isOn} onChange={() => setOn(!isOn)} /> Watch
      </label>
    </>
  );
}
