/** Publishes a message that the page has seen, as it was or changed. */
import { bytes } from '../format.ts';
import { Action } from '../parts/dialog.tsx';
import { Field, type Values } from '../parts/form.tsx';
import { Note } from '../parts/layout.tsx';
import { api, type StreamInfo, wholeData } from './jetstream-api.ts';
import { checkedSubject, editableText, encode, type Message, withHeaders } from './message.ts';
import { confirmed } from './session.ts';
import { acknowledges, storeMessage } from './store-message.ts';

/** With these a stream would take it for a duplicate, refuse it, or purge other messages. */
const steering = /^nats-/i;
/** Parts of objects and the state of MQTT only make sense where they are. */
const internal = /^\$(O|MQTT)\./;

export function PublishAgain({ message }: { message: Message }) {
  const { subject, stream, size, data } = message;
  if (internal.test(subject) || (stream === undefined && data.length < size)) return null;
  const text = editableText(message);
  const lines = message.headers.split('\n').filter((line) => !steering.test(line));
  async function run(values: Values): Promise<void> {
    const payload = text === undefined ? await wholeData(message) : encode(values('New payload'));
    await publish(
      checkedSubject(values('To subject').trim()),
      payload,
      values('New headers'),
      stream,
    );
  }
  return (
    <Action label="Publish again" title="Publish this message again?" verb="Publish" run={run}>
      <Field name="To subject" value={subject} />
      <Field name="New headers" value={lines.join('\n')} rows={3} optional />
      {text === undefined ? (
        <Note>The payload of {bytes(size)} is sent unchanged.</Note>
      ) : (
        <Field name="New payload" value={text} rows={8} optional />
      )}
      <Note>
        Every subscriber and consumer of the subject receives the message. Headers that begin with
        Nats- were removed.
      </Note>
    </Action>
  );
}

async function publish(
  subject: string,
  payload: Uint8Array,
  headers: string,
  stream: string | undefined,
): Promise<void> {
  const options = withHeaders(headers);
  if (stream !== undefined && acknowledges(await api<StreamInfo>(`STREAM.INFO.${stream}`), subject))
    await storeMessage(stream, subject, payload, options);
  else await confirmed((client) => client.publish(subject, payload, options));
}
