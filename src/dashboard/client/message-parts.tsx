import { useState } from 'preact/hooks';
import { bytes, time, visible } from '../format.ts';
import { dialog } from '../parts/dialog.tsx';
import { Button, Facts, Note, Text } from '../parts/layout.tsx';
import { type Column, numberColumn, textColumn, wideOnly } from '../parts/table.tsx';
import { linkToStream } from '../state/route.ts';
import { formattedJson } from './json-text.ts';
import { keptBytesMax, type Message, payloadOf } from './message.ts';
import { PublishAgain } from './publish-again.tsx';
import { SendBack } from './send-back.tsx';
import { session } from './session.ts';

export const previewBytes = 160;

export const contentColumns: Column<Message>[] = [
  textColumn('Payload', (message) => (
    <code>
      <Text of={payloadOf(message, previewBytes)} />
    </code>
  )),
  wideOnly(numberColumn('Size', ({ size }) => bytes(size))),
  wideOnly(numberColumn('Time', (message) => time(message.time))),
];

export function Opener({ message, text = message.subject }: { message: Message; text?: string }) {
  return (
    <Button class="link" onClick={() => showMessage('Message', message)}>
      <Text of={text} />
    </Button>
  );
}

export function showMessage(title: string, message: Message): void {
  dialog.set({ title, body: <MessageDetails message={message} /> });
}

function MessageDetails({ message }: { message: Message }) {
  const { subject, reply, headers, size, stream, sequence } = message;
  const [isRaw, setRaw] = useState(false);
  const raw = payloadOf(message);
  const formatted = formattedJson(raw);
  const shown = isRaw ? raw : (formatted ?? raw);
  const facts = {
    Subject: subject,
    'Reply to': reply,
    Sequence: stream && `${sequence}`,
    Time: time(message.time),
    Size: bytes(size),
  };
  return (
    <>
      <Facts of={facts} />
      <div class="actions message-tools">
        {formatted !== undefined && (
          <Button onClick={() => setRaw(!isRaw)}>{isRaw ? 'Formatted' : 'Raw'}</Button>
        )}
        {isSecureContext && <Copy key={isRaw} text={shown} />}
        <PublishAgain message={message} />
        <SendBack message={message} />
        {stream && (
          <a href={linkToStream(session.value.account, stream, 'messages', { seq: sequence })}>
            Link to this message
          </a>
        )}
      </div>
      {headers && <pre>{visible(headers)}</pre>}
      <pre>{visible(shown)}</pre>
      {size > keptBytesMax && <Note>Showing the first {bytes(keptBytesMax)}.</Note>}
    </>
  );
}

function Copy({ text }: { text: string }) {
  const [label, setLabel] = useState('Copy');
  const copy = () =>
    void navigator.clipboard.writeText(text).then(
      () => setLabel('Copied'),
      () => setLabel('Not copied'),
    );
  return <Button onClick={copy}>{label}</Button>;
}
