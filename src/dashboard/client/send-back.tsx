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
  'Every consumer of the subject gets it again. A letter is removed here only after its stream has stored it.';

export const holdsDeadLetters = ({ config }: StreamInfo): boolean =>
  (config.subjects ?? []).some((subject) => subject.startsWith('_DLQ.'));

export function SendBack({ message }: { message: Message }) {
  const [letter, holder] = [letterOf(message), message.stream];
  if (letter === undefined || holder === undefined) return null;
  return (
    <Action
      verb="Send back"
      title={`Send this letter back to ${letter.stream}?`}
      run={async () => sendBack(holder, await readAgain(message))}
    >
      <Note>
        It is published to <Text of={letter.subject} />. {promise}
      </Note>
    </Action>
  );
}

export function SendAllBack({ stream, filter }: { stream: string; filter: string }) {
  const progress = new Shared<Progress | undefined>(undefined);
  const run = (values: Values) =>
    sendAllBack(stream, checkedSubject(values('Letters').trim()), progress);
  return (
    <Action
      label="Send all back"
      title={`Send the letters of ${stream} back?`}
      verb="Send back"
      run={run}
    >
      <Field name="Letters" value={filter === '>' ? '_DLQ.>' : filter} />
      <Note>
        Those of one consumer are {'_DLQ.<stream>.<consumer>.>'}. {promise} Cancel stops it.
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
      {left > 0 && `, ${count(left)} left here`}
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
  if (done.sent === 0) throw new Error(`There are no letters on ${filter}`);
}

async function sendOne(stream: string, message: Message, done: Progress): Promise<void> {
  try {
    await sendBack(stream, message);
    done.sent++;
  } catch (error) {
    const reason = `Letter ${message.sequence}: ${reasonOf(error)}`;
    if (!(error instanceof Unsendable)) throw new Error(reason);
    done.left++;
    done.reason ??= reason;
  }
}
