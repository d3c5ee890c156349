/** Publishes a message, and says what came of it. Where a stream stores the subject, its acknowledgement counts. */
import { count, reasonOf, time } from '../format.ts';
import { Action, type Answer } from '../parts/action.tsx';
import { Field, type Values } from '../parts/form.tsx';
import type { Submission } from '../parts/submission.ts';
import { api, isForbidden, lacksJetStream, type StreamInfo, streamInfo } from './jetstream-api.ts';
import { checkedLiteral, encode, hasWildcard, withHeaders } from './message.ts';
import { confirmed, connected } from './session.ts';
import { acknowledges, storeMessage } from './store-message.ts';
import { matchesSubject } from './subject-match.ts';
import { streamTarget } from './targets.ts';

export interface Draft {
  subject: string;
  payload: Uint8Array;
  /** Lines of `Name: value`. */
  headers: string;
}

export function DraftFields({ subject, hint }: { subject?: string; hint: string }) {
  return (
    <>
      <Field name="Publish to" value={subject} placeholder={hint} />
      <Field name="Headers" placeholder="Name: value" rows={2} optional />
      <Field name="Payload" rows={4} optional />
    </>
  );
}

export const draftOf = (values: Values): Draft => ({
  subject: checkedLiteral(values('Publish to').trim()),
  payload: encode(values('Payload')),
  headers: values('Headers'),
});

/**
 * `meant` is the stream from whose page the message is published. It is asked first, which needs no permission to list streams. The user
 * has to accept any other outcome beforehand, because a dialog that closes reads as a success.
 */
export async function publish(
  { subject, payload, headers }: Draft,
  { signal, confirm }: Submission,
  meant?: string,
): Promise<string> {
  const options = withHeaders(headers);
  const send = () => confirmed((client) => client.publish(subject, payload, options));
  // A lost connection is an error, and no reason to ask whether to go on.
  connected();
  const found = await streamFor(subject, meant).catch((error: Error) => error);
  signal.throwIfAborted();
  if (meant !== undefined && found !== meant && !(found instanceof Error)) {
    const instead = found ? `${found} will store it` : 'No stream will acknowledge it';
    confirm({ text: `${meant} does not acknowledge messages on ${subject}. ${instead}.` });
  }
  if (found === undefined) return send().then(() => `Sent at ${time(Date.now())}`);
  if (found instanceof Error) {
    const text = `It is not known whether a stream will store this message: ${reasonOf(found)}`;
    if (meant !== undefined || !isForbidden(found)) confirm({ topic: 'unchecked', text });
    return send().then(() => 'Sent, but not confirmed by a stream');
  }
  const { seq, isDuplicate } = await storeMessage(found, subject, payload, options);
  if (isDuplicate) throw new Error(`${found} dropped it as a duplicate of message ${count(seq)}`);
  return `Accepted by ${found} as message ${count(seq)}`;
}

/** The stream that acknowledges messages on this subject, if there is one. */
async function streamFor(subject: string, likely: string | undefined): Promise<string | undefined> {
  if (likely !== undefined && acknowledges(await streamInfo(likely), subject)) return likely;
  const { streams } = await api<{ streams: string[] | null }>('STREAM.NAMES', { subject }).catch(
    (error: Error) => (lacksJetStream(error) ? { streams: null } : Promise.reject(error)),
  );
  const [name] = streams ?? [];
  return name !== undefined && acknowledges(await streamInfo(name), subject) ? name : undefined;
}

export function PublishToStream({ config: { name, subjects = [] } }: StreamInfo) {
  const [first] = subjects;
  if (first === undefined) return null;
  function run(values: Values, answer: Answer<StreamInfo>): Promise<string> {
    const draft = draftOf(values);
    const own = answer.current.config.subjects ?? [];
    if (own.some((filter) => matchesSubject(filter, draft.subject)))
      return publish(draft, answer, name);
    throw new Error(`${name} does not store ${draft.subject}. Its subjects are: ${own.join(', ')}`);
  }
  return (
    <Action verb="Publish" title={`Publish to ${name}`} target={streamTarget(name)} run={run}>
      <DraftFields subject={hasWildcard(first) ? '' : first} hint={subjects.join(', ')} />
    </Action>
  );
}
