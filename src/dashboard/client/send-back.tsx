/** The buttons that send dead letters back. */
import { count, counted, reasonOf } from '../format.ts';
import { Action, type Answer } from '../parts/action.tsx';
import { Facts, Note, Text } from '../parts/layout.tsx';
import { letterOf, sendBack, Unsendable } from './dead-letters.ts';
import { messagesFrom, readIfStored, type StreamInfo, streamInfo } from './jetstream-api.ts';
import type { Message, Place } from './message.ts';
import { filterOf, hasText, type MessageSearch } from './message-search.ts';
import { startOf } from './start-fields.tsx';
import { messageTarget } from './targets.ts';

/** One answer sends at most so many. */
const lettersMax = 100_000;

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
      target={messageTarget(message)}
      run={(_, { current }) => sendBack(holder, current)}
    >
      <Note>
        The message is published to <Text of={letter.subject} />. {promise}
      </Note>
    </Action>
  );
}

/** It sends the letters that it has counted, and no later ones: one that fails again must not go round and round. */
export function SendAllBack({ stream, search }: { stream: string; search: MessageSearch }) {
  const { subject, text, from, since } = search;
  const body = ({ length }: Place[]) => (
    <>
      <Note>
        This sends back {length === lettersMax && 'the first '}
        {counted(length, 'dead letter')}, from all pages of the list. {promise} Press Cancel to stop
        sending.
      </Note>
      <Facts of={{ Subject: subject, Text: text, 'From sequence': from, 'From time': since }} />
    </>
  );
  return (
    <Action
      label="Send all back"
      title={`Send the dead letters in ${stream} back?`}
      verb="Send back"
      target={{
        read: (signal) => findLetters(stream, search, signal),
        // Each is read again when its turn comes.
        readAgain: async (seen) => seen,
      }}
      body={body}
      run={(_, answer) => sendAllBack(stream, answer)}
    />
  );
}

async function findLetters(stream: string, search: MessageSearch, signal: AbortSignal) {
  const from = (await startOf(stream, search.from, search.since)) ?? 1;
  const { state } = await streamInfo(stream);
  const letters: Place[] = [];
  for await (const one of messagesFrom(stream, from, filterOf(search), Number.POSITIVE_INFINITY)) {
    signal.throwIfAborted();
    const { sequence, time } = one;
    if (sequence > state.last_seq || letters.length === lettersMax) break;
    if (letterOf(one) && hasText(one, search)) letters.push({ stream, sequence, time });
  }
  if (letters.length === 0) throw new Error('No dead letters match the search');
  return letters;
}

async function sendAllBack(stream: string, { seen, signal, report }: Answer<Place[]>) {
  let sent = 0;
  let firstReason: string | undefined;
  for (const [i, place] of seen.entries()) {
    signal.throwIfAborted();
    const reason = await sendOne(stream, place);
    if (reason === undefined) sent++;
    firstReason ??= reason;
    const left = sent <= i ? `, ${count(i + 1 - sent)} not sent` : '';
    report({ text: `${count(sent)} sent back${left}`, part: i + 1, of: seen.length });
  }
  if (firstReason !== undefined) throw new Error(firstReason);
}

/** Returns why this letter was not sent. Throws what would stop the others too. */
async function sendOne(stream: string, place: Place): Promise<string | undefined> {
  try {
    const message = await readIfStored(place);
    if (message === undefined) throw new Unsendable('It is no longer stored');
    await sendBack(stream, message);
    return undefined;
  } catch (error) {
    const reason = `Dead letter ${place.sequence}: ${reasonOf(error)}`;
    if (error instanceof Unsendable) return reason;
    throw new Error(reason);
  }
}
