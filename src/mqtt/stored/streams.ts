/** Makes the five streams of an account where they are missing, and converts what older nats-servers have left. */

import {
  countOf,
  type Json,
  listOf,
  objectOf,
  parseObject,
  textOf,
} from '../../base/foreign-json.ts';
import { utf8FromLatin1 } from '../../base/go-json.ts';
import { goQuote } from '../../base/go-quote.ts';
import { nameHash } from '../../base/name-hash.ts';
import { wireSubject } from '../../subject/tokens.ts';
import { isInsertableSubject } from '../../subject/validate.ts';
import { isSendable } from '../message/headers.ts';
import { Span } from '../wire/span.ts';
import type { JsClient } from './js-client.ts';
import { errorCodes, tolerate } from './js-error.ts';
import { prefixes, sessionSubject, streams, unfinishedSubject } from './names.ts';
import { createReplicated } from './replicas.ts';

export interface FoundStreams {
  /** The last sequences. */
  readonly lastSession: number;
  readonly lastRetained: number;
  /** When the stream of retained messages was made. */
  readonly retainedSince: string;
  /** Of QoS 1 and 2. */
  readonly hasMessages: boolean;
  /** Of the stream that has the fewest. */
  readonly replicas: number;
}

/** Creates a stream of queues for sessions that exist already. */
type Rebuild = (js: JsClient, name: string, config: Json) => Promise<void>;

export async function ensureStreams(js: JsClient, rebuild: Rebuild): Promise<FoundStreams> {
  const one = { max_msgs_per_subject: 1 };
  const interest = { retention: 'interest' };
  const foundSessions = ensureStream(
    js,
    streams.sessions,
    utf8FromLatin1(sessionSubject(js.domain, '>')),
    one,
  );
  const createQueues = async (name: string, config: Json): Promise<void> => {
    const { last_seq } = objectOf((await foundSessions).state);
    await (countOf(last_seq) > 0 ? rebuild : createReplicated)(js, name, config);
  };
  const infos = await Promise.all([
    foundSessions,
    ensureStream(js, streams.retained, `${prefixes.retained}>`, one),
    ensureStream(js, streams.messages, `${prefixes.messages}>`, interest, createQueues),
    ensureStream(js, streams.releases, '$MQTT.out.>', interest, createQueues),
    ensureStream(js, streams.unreleased, `${prefixes.unreleased}>`, {
      ...one,
      discard: 'new',
      discard_new_per_subject: true,
    }),
  ]);
  const [sessions, retained, messages] = infos;
  js.streamDomain = textOf(sessions.domain);
  await convertSessions(js);
  await convertRetained(js, objectOf(retained.config));
  return {
    lastSession: countOf(objectOf(sessions.state).last_seq),
    lastRetained: countOf(objectOf(retained.state).last_seq),
    retainedSince: textOf(retained.created),
    hasMessages: countOf(objectOf(messages.state).messages) > 0,
    replicas: Math.min(...infos.map(({ config }) => countOf(objectOf(config).num_replicas))),
  };
}

const consumersMax = 1_000_000;

/**
 * For a stream that takes no more consumers. If that is only for the server's default of 1,000, it gets a limit of its
 * own. False: somebody has chosen the limit.
 */
export async function allowMoreConsumers(js: JsClient, name: string): Promise<boolean> {
  if (js.host.options.jetstream.limits.defaultMaxConsumersSet) return false;
  const config = objectOf((await js.api('STREAM.INFO', name)).config);
  if (countOf(config.max_consumers) > 0) return config.max_consumers === consumersMax;
  const wider = { ...config, max_consumers: consumersMax };
  const updated = await js
    .api('STREAM.UPDATE', name, wider)
    .catch(tolerate(errorCodes.tooManyConsumers));
  return updated !== undefined;
}

async function ensureStream(
  js: JsClient,
  name: string,
  subject: string,
  rest: Json,
  create = (name: string, config: Json): Promise<void> => createReplicated(js, name, config),
): Promise<Json> {
  const found = await js.api('STREAM.INFO', name).catch(tolerate(errorCodes.streamNotFound));
  const isUnfinished = listOf(objectOf(found?.config).subjects).includes(unfinishedSubject(name));
  if (found !== undefined && !isUnfinished) {
    warnOfReplicas(js, name, countOf(objectOf(found.config).num_replicas));
    return found;
  }
  await create(name, { name, subjects: [subject], storage: 'file', ...rest });
  return await js.api('STREAM.INFO', name);
}

const purposes: Record<string, string> = {
  [streams.sessions]: 'sessions',
  [streams.messages]: 'messages',
  [streams.unreleased]: 'QoS2 incoming messages',
  [streams.releases]: 'QoS2 outgoing PUBREL',
  [streams.retained]: 'retained messages',
};

function warnOfReplicas({ host, account }: JsClient, name: string, replicas: number): void {
  const wanted = host.options.mqtt.streamReplicas;
  if (wanted <= 0 || wanted === replicas) return;
  host.logger.warn(
    `MQTT ${purposes[name]} stream replicas mismatch: current is ${replicas} but configuration is ${wanted} for '${account.name} > ${name}'`,
  );
}

/** Each session had a stream of its own. */
async function convertSessions(js: JsClient): Promise<void> {
  const names = listOf((await js.api('STREAM.NAMES', '')).streams).map(textOf);
  for (const name of names.filter((one) => /^\$MQTT_sess_\w+$/.test(one))) {
    const old = await js.loadLast(name, name);
    const id = textOf(parseObject(old?.payload.toString() ?? '')?.id);
    if (old === undefined || id === '') continue;
    js.host.logger.notice(`Transferring stream ${goQuote(name)} to ${goQuote(streams.sessions)}`);
    const subject = sessionSubject(js.domain, nameHash(id));
    if ((await js.loadLast(streams.sessions, subject)) === undefined)
      await js.put(subject, '', Span.of(old.payload));
    await js.api('STREAM.DELETE', name);
  }
}

/** All retained messages had one subject. The limit per subject comes last, for it would remove them. */
async function convertRetained(js: JsClient, config: Json): Promise<void> {
  const subjects = [`${prefixes.retained}>`];
  if (config.max_msgs_per_subject === 1 && listOf(config.subjects).includes(subjects[0])) return;
  await js.api('STREAM.UPDATE', streams.retained, { ...config, subjects });
  for (let from = 1; ;) {
    const old = await js.loadNext(streams.retained, '$MQTT.rmsgs', from);
    if (old === undefined) break;
    const subject = wireSubject(textOf(parseObject(old.payload.toString())?.subject));
    if (isSendable(subject) && isInsertableSubject(subject))
      await js.put(prefixes.retained + subject, '', Span.of(old.payload));
    await js.remove(streams.retained, old.sequence);
    from = old.sequence + 1;
  }
  await js.api('STREAM.UPDATE', streams.retained, { ...config, subjects, max_msgs_per_subject: 1 });
}
