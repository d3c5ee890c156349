import { bytes, time, visible } from '../format.ts';
import { dialog } from '../parts/dialog.tsx';
import { Button, Facts, Note, Text } from '../parts/layout.tsx';
import { type Column, numberColumn, textColumn } from '../parts/table.tsx';
import { keptBytesMax, type Message, payloadOf } from './message.ts';

const previewBytes = 160;

export const contentColumns: Column<Message>[] = [
  textColumn('Payload', (message) => (
    <code>
      <Text of={payloadOf(message, previewBytes)} />
    </code>
  )),
  numberColumn('Size', ({ size }) => bytes(size)),
  numberColumn('Time', (message) => time(message.time)),
];

export function Opener({ message, text = message.subject }: { message: Message; text?: string }) {
  return (
    <Button class="link" onClick={() => showMessage('Message', message)}>
      <Text of={text} />
    </Button>
  );
}

export function showMessage(title: string, message: Message): void {
  const { subject, reply, headers, size } = message;
  const body = (
    <>
      <Facts
        of={{ Subject: subject, 'Reply to': reply, Time: time(message.time), Size: bytes(size) }}
      />
      {headers && <pre>{visible(headers)}</pre>}
      <pre>{visible(payloadOf(message))}</pre>
      {size > keptBytesMax && <Note>These are the first {bytes(keptBytesMax)}.</Note>}
    </>
  );
  dialog.set({ title, body });
}
