/** Reads from the MQTT sessions of an account which consumers they rely on. */
import { countOf, listOf, objectOf, textOf } from '../../base/foreign-json.ts';
import { utf8FromLatin1 } from '../../base/go-json.ts';
import { counted } from '../../monitor/findings/wording.ts';
import { RecordedConsumers } from '../../mqtt/session/recorded-consumers.ts';
import type { NewConsumerConfig } from '../../mqtt/stored/consumer-requests.ts';
import { streams } from '../../mqtt/stored/names.ts';
import type { NamedStream } from '../client/named-stream.ts';
import { say } from '../terminal.ts';

/** Undefined for a consumer that is not the queue of one session. */
export const sessionHashOf = (consumer: string): string | undefined =>
  /^([0-9A-Za-z]+)_/.exec(consumer)?.[1];

export function warnOfAbandoned(queues: number, messages: number): void {
  if (queues === 0) return;
  say(
    `Warning: ${counted(queues, 'saved MQTT queue')} with ${counted(messages, 'message')} will not be delivered, because the devices have begun new sessions`,
  );
}

/** The command does not know the `mqtt` block of the servers, so a shared subscription gets the defaults of JetStream. */
const newConfig: NewConsumerConfig = (durable_name, deliver_subject, filter) => ({
  durable_name,
  deliver_subject,
  deliver_policy: 'new',
  ack_policy: 'explicit',
  replay_policy: 'instant',
  filter_subject: filter && utf8FromLatin1(filter),
});

export async function readSessionConsumers({
  login,
  stream,
}: NamedStream): Promise<RecordedConsumers> {
  const recorded = new RecordedConsumers(stream, newConfig);
  const [subject] = listOf(objectOf((await login.streamInfo(streams.sessions))?.config).subjects);
  if (subject === undefined) return recorded;
  const next_by_subj = textOf(subject).replace(/>$/, '*');
  for (let seq = 1; ;) {
    const message = await login.message(streams.sessions, { seq, next_by_subj });
    if (message === undefined) return recorded;
    recorded.add(Buffer.from(textOf(message.data), 'base64'));
    seq = Math.max(seq, countOf(message.seq)) + 1;
  }
}
