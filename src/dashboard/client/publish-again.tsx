/** Publishes a message that the page has seen, as it was or changed. */
import { bytes } from '../format.ts';
import { Action, type Answer } from '../parts/action.tsx';
import { Field, type Values } from '../parts/form.tsx';
import { Note } from '../parts/layout.tsx';
import { letterOf } from './dead-letters.ts';
import { checkedLiteral, editableText, encode, type Message } from './message.ts';
import { publish } from './publish.tsx';
import { messageTarget } from './targets.ts';

/** With these a stream would take it for a duplicate, refuse it, or purge other messages. */
const steering = /^nats-/i;
/** Keys, parts of objects and the state of MQTT only make sense where they are, and would replace newer ones. */
const internal = /^\$(KV|O|MQTT)\./;

/** A dead letter has Send back instead: a copy of it would be a second letter. */
export function PublishAgain({ message }: { message: Message }) {
  const { subject, stream, size, data } = message;
  const isCut = stream === undefined && data.length < size;
  if (internal.test(subject) || isCut || letterOf(message)) return null;
  const text = editableText(message);
  const lines = message.headers.split('\n').filter((line) => !steering.test(line));
  function run(values: Values, answer: Answer<Message>): Promise<string> {
    const draft = {
      subject: checkedLiteral(values('To subject').trim()),
      payload: text === undefined ? answer.current.data : encode(values('New payload')),
      headers: values('New headers'),
    };
    return publish(draft, answer, stream);
  }
  return (
    <Action
      label="Publish again"
      title="Publish this message again?"
      verb="Publish"
      target={messageTarget(message)}
      run={run}
    >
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
