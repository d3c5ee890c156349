import { bytes, time } from '../format.ts';
import { Action } from '../parts/dialog.tsx';
import { Field } from '../parts/form.tsx';
import { Badge } from '../parts/layout.tsx';
import { type Column, numberColumn, textColumn } from '../parts/table.tsx';
import { LastMessages } from './last-messages.tsx';
import type { Message } from './message.ts';
import { Opener } from './message-parts.tsx';
import {
  deleteObject,
  type ObjectInfo,
  objectInfoOf,
  objectNameOf,
  readObject,
  writeObject,
} from './object-store.ts';

const downloadMsMax = 60_000;

const columns: Column<Message>[] = [
  textColumn('Object', (message) => (
    <Opener message={message} text={objectNameOf(message.subject)} />
  )),
  numberColumn('Size', (message) => bytes(objectInfoOf(message)?.size ?? 0)),
  numberColumn('Time', (message) => time(message.time)),
  numberColumn('Actions', (message) => <ObjectActions message={message} />),
];

export function Objects({ bucket }: { bucket: string }) {
  const tools = (
    <Action
      verb="Upload"
      title={`New object in ${bucket}`}
      run={(_, data) => writeObject(bucket, data.get('File') as File)}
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
  if (info.deleted) return <Badge>deleted</Badge>;
  return (
    <>
      {info.options?.link ? (
        <Badge>link</Badge>
      ) : (
        <Action
          verb="Download"
          title={`Download ${info.name} (${bytes(info.size)})?`}
          run={() => download(info)}
        />
      )}
      <Action
        dangerous
        verb="Delete"
        title={`Delete the object ${info.name}?`}
        run={() => deleteObject(info, message)}
      />
    </>
  );
}

async function download(info: ObjectInfo): Promise<void> {
  const href = URL.createObjectURL(await readObject(info));
  Object.assign(document.createElement('a'), { href, download: info.name }).click();
  setTimeout(() => URL.revokeObjectURL(href), downloadMsMax);
}
