import { bytes, time } from '../format.ts';
import { Action } from '../parts/action.tsx';
import { Field } from '../parts/form.tsx';
import { Badge, Note } from '../parts/layout.tsx';
import type { Submission } from '../parts/submission.ts';
import { actionsColumn, type Column, numberColumn, textColumn, wideOnly } from '../parts/table.tsx';
import { LastMessages } from './last-messages.tsx';
import type { Message } from './message.ts';
import { Opener } from './message-parts.tsx';
import {
  deleteObject,
  isUnfinished,
  type ObjectInfo,
  objectInfoOf,
  objectNameOf,
  readObject,
  writeObject,
} from './object-store.ts';
import { entryTarget } from './targets.ts';

const downloadMsMax = 60_000;

const columns: Column<Message>[] = [
  textColumn('Object', (message) => (
    <Opener message={message} text={objectNameOf(message.subject)} />
  )),
  numberColumn('Size', (message) => bytes(objectInfoOf(message)?.size ?? 0)),
  wideOnly(numberColumn('Time', (message) => time(message.time))),
  actionsColumn((message) => <ObjectActions message={message} />),
];

export function Objects({ bucket }: { bucket: string }) {
  const tools = (
    <Action
      verb="Upload"
      title={`New object in ${bucket}`}
      run={(_, answer) => writeObject(bucket, answer.data.get('File') as File, answer)}
    >
      <Field name="File" type="file" />
    </Action>
  );
  return (
    <LastMessages
      label="Objects"
      stream={`OBJ_${bucket}`}
      prefix={`$O.${bucket}.M.`}
      nameOf={objectNameOf}
      columns={columns}
      tools={tools}
    />
  );
}

function ObjectActions({ message }: { message: Message }) {
  const info = objectInfoOf(message);
  if (info === undefined) return <Badge tone="warn">malformed</Badge>;
  if (info.deleted && !isUnfinished(info)) return <Badge>deleted</Badge>;
  const shared = { target: entryTarget(message, 'object'), body: objectNote };
  return (
    <>
      {isUnfinished(info) ? (
        <Badge tone="warn">unfinished upload</Badge>
      ) : info.options?.link ? (
        <Badge>link</Badge>
      ) : (
        <Action
          {...shared}
          verb="Download"
          title={`Download ${info.name}?`}
          run={(_, answer) => download(presentInfo(answer.seen), answer)}
        />
      )}
      <Action
        {...shared}
        dangerous
        verb="Delete"
        title={`Delete the object ${info.name}?`}
        run={(_, { seen }) => deleteObject(presentInfo(seen), seen)}
      />
    </>
  );
}

const gone = 'This object no longer exists.';

function liveInfo(message: Message): ObjectInfo | undefined {
  const info = objectInfoOf(message);
  return info?.deleted && !isUnfinished(info) ? undefined : info;
}

function presentInfo(message: Message): ObjectInfo {
  const info = liveInfo(message);
  if (info === undefined) throw new Error(gone);
  return info;
}

function objectNote(message: Message) {
  const [info, when] = [liveInfo(message), time(message.time)];
  if (info === undefined) return <Note>{gone}</Note>;
  if (isUnfinished(info)) return <Note>Its upload began at {when}, and has not finished.</Note>;
  return (
    <Note>
      It has {bytes(info.size)}, and was stored at {when}.
    </Note>
  );
}

async function download(info: ObjectInfo, submission: Submission): Promise<void> {
  if (info.deleted) throw new Error(gone);
  const href = URL.createObjectURL(await readObject(info, submission));
  Object.assign(document.createElement('a'), { href, download: info.name }).click();
  setTimeout(() => URL.revokeObjectURL(href), downloadMsMax);
}
