/** The buttons that send dead letters back. */
import { count, reasonOf } from '../format.ts';
import { Action, dialog, reload } from '../parts/dialog.tsx';
import { Field, type Values } from '../parts/form.tsx';
import { Note, Text } from '../parts/layout.tsx';
import { Shared, useShared } from '../state/shared.ts';
import { letterOf, sendBack, Unsendable } from './dead-letters.ts';
import { api, messagesFrom, readAgain, type StreamInfo } from './jetstream-api.ts';
import { checkedSubject, type Message } from './message.ts';

interface Progress {
  sent: number;
  left: number;
  /** About the first that is left. */
  reason?: string | undefined;
}

const promise =
  'Every consumer of the subject receives the message again. A dead letter is deleted only after the original stream has stored the message.';

export const holdsDeadLetters = ({ config }: StreamInfo): boolean =>
  (config.subjects ?? []).some((subject) => subject.startsWith('_DLQ.'));

export function SendBack({ message }: { message: Message }) {
  const [letter, holder] = [letterOf(message), message.stream];
  if (letter === undefined || holder === undefined) return null;
  return (
    <Action
      verb="Send back"
      title={`Send this dead letter back to ${letter.stream}?`}
      run={async () => sendBack(holder, await readAgain(message))}
    >
      <Note>
        The message is published to <Text of={letter.subject} />. {promise}
      </Note>
    </Action>
  );
}

export function SendAllBack({ stream, filter }: { stream: string; filter: string }) {
  const progress = new Shared<Progress | undefined>(undefined);
  const run = (values: Values) =>
    sendAllBack(stream, checkedSubject(values('Subject filter').trim()), progress);
  return (
    <Action
      label="Send all back"
      title={`Send the dead letters in ${stream} back?`}
      verb="Send back"
      run={run}
    >
      <Field name="Subject filter" value={filter === '>' ? '_DLQ.>' : filter} />
      <Note>
        To select one consumer, use {'_DLQ.<stream>.<consumer>.>'}. {promise} Press Cancel to stop
        sending.
      </Note>
      <Sent progress={progress} />
    </Action>
  );
}

function Sent({ progress }: { progress: Shared<Progress | undefined> }) {
  const { sent, left = 0 } = useShared(progress) ?? {};
  return (
    <p role="status">
      {sent !== undefined && `${count(sent)} sent back`}
      {left > 0 && `, ${count(left)} not sent`}
    </p>
  );
}

/** In their order, and only those that are there now: one that fails again must not go round and round. */
async function sendAllBack(
  stream: string,
  filter: string,
  progress: Shared<Progress | undefined>,
): Promise<void> {
  const question = dialog.value;
  const done: Progress = { sent: 0, left: 0 };
  const { state } = await api<StreamInfo>(`STREAM.INFO.${stream}`);
  try {
    for await (const message of messagesFrom(stream, 1, filter, Number.POSITIVE_INFINITY)) {
      if (message.sequence > state.last_seq || dialog.value !== question) break;
      await sendOne(stream, message, done);
      progress.set({ ...done });
    }
  } finally {
    reload();
  }
  if (done.reason !== undefined) throw new Error(done.reason);
  if (done.sent === 0) throw new Error(`There are no dead letters on ${filter}`);
}

async function sendOne(stream: string, message: Message, done: Progress): Promise<void> {
  try {
    await sendBack(stream, message);
    done.sent++;
  } catch (error) {
    const reason = `Dead letter ${message.sequence}: ${reasonOf(error)}`;
    if (!(error instanceof Unsendable)) throw new Error(reason);
    done.left++;
    done.reason ??= reason;
  }
}
