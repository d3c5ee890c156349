/** Requests to JetStream, as the user who has logged in. */
import { RequestError, TimeoutError } from '@nats-io/nats-core';
import { reasonOf } from '../format.ts';
import {
  checkedSubject,
  fromBase64,
  headerLines,
  keptBytesMax,
  type Message,
  type Place,
  withHeaders,
} from './message.ts';
import { connected, timeoutMs } from './session.ts';

export interface StreamInfo {
  created: string;
  /** The server's time. */
  ts: string;
  config: {
    name: string;
    subjects?: string[];
    storage: string;
    num_replicas: number;
    retention: string;
    no_ack?: boolean;
    max_msgs_per_subject: number;
    mirror?: { name: string; subject_transforms?: unknown[] };
    subject_transform?: { src?: string };
  };
  state: {
    messages: number;
    bytes: number;
    first_seq: number;
    last_seq: number;
    num_deleted?: number;
    consumer_count: number;
    subjects?: Record<string, number>;
  };
  cluster?: { leader?: string };
  /** Of subjects, where they are asked for. */
  total?: number;
}

export interface ConsumerInfo {
  stream_name: string;
  name: string;
  created: string;
  /** The server's time. */
  ts: string;
  config: { filter_subject?: string; filter_subjects?: string[]; pause_until?: string };
  ack_floor: { stream_seq: number };
  num_pending: number;
  num_ack_pending: number;
  paused?: boolean;
  push_bound?: boolean;
}

interface StoredMessage {
  subject: string;
  seq: number;
  time: string;
  hdrs?: string;
  data?: string;
}

export const noStreamCode = 10059;
const noMessageCode = 10037;
const notEnabledCodes: unknown[] = [10039, 10076];
const noResponders = 'no responders';
const namesMax = 100_000;
/** Messages that are asked for at once; more would make the page a slow consumer. */
const ahead = { countMax: 16, bytesMax: 16 * 1024 * 1024 };

/** Publishes, and waits for JetStream's answer. The `cause` of a refusal is its code. */
export async function request<Answer>(
  subject: string,
  payload: string | Uint8Array,
  headers = '',
): Promise<Answer> {
  const options = { ...withHeaders(headers), timeout: timeoutMs };
  const reply = await connected()
    .request(checkedSubject(subject), payload, options)
    .catch((error) => {
      if (error instanceof TimeoutError)
        throw new Error('No response: the server is down, or there is no leader');
      const isUnheard = error instanceof RequestError && error.isNoResponders();
      throw isUnheard
        ? new Error(
            `JetStream does not respond on ${subject}. Is JetStream enabled for this account?`,
            { cause: noResponders },
          )
        : error;
    });
  const answer = parseExactly(reply.string());
  if (answer.error) throw new Error(answer.error.description, { cause: answer.error.err_code });
  return answer;
}

export function api<Answer>(subject: string, body?: object): Promise<Answer> {
  return request(`$JS.API.${subject}`, body ? JSON.stringify(body) : '');
}

/** With `subjects`, its state has the number of messages on each subject that matches. */
export function streamInfo(stream: string, subjects?: string): Promise<StreamInfo> {
  const request = subjects === undefined ? undefined : { subjects_filter: subjects };
  return api(`STREAM.INFO.${stream}`, request);
}

export const consumerInfo = (stream: string, name: string): Promise<ConsumerInfo> =>
  api(`CONSUMER.INFO.${stream}.${name}`);

export const isForbidden = (error: unknown): boolean => /permissions/i.test(reasonOf(error));

export const lacksJetStream = ({ cause }: Error): boolean =>
  cause === noResponders || notEnabledCodes.includes(cause);

/** Limits of 64 bits keep their digits on the way through an editor, in browsers that can do that. */
export function parseExactly(text: string) {
  const { rawJSON } = JSON as { rawJSON?: (source: string) => unknown };
  return JSON.parse(text, (_key, value, context?: { source: string }) => {
    const isInexact = Number.isInteger(value) && !Number.isSafeInteger(value);
    return isInexact && rawJSON && context ? rawJSON(context.source) : value;
  });
}

/** A name becomes one token of a subject. */
export function checkedName(name: string): string {
  if (/^[^ \t\r\n.*>/\\]+$/.test(name)) return name;
  throw new Error(`"${name}" is not a valid name: it cannot contain spaces or . * > / \\`);
}

export async function streamNames(): Promise<string[]> {
  const names: string[] = [];
  for (;;) {
    const { streams, total } = await api<{ streams: string[] | null; total: number }>(
      'STREAM.NAMES',
      { offset: names.length },
    );
    names.push(...(streams ?? []));
    if (!streams?.length || names.length >= Math.min(total, namesMax)) return names;
  }
}

/** Undefined: there is none. */
export async function getMessage(
  stream: string,
  which: object,
  bytesMax = keptBytesMax,
): Promise<Message | undefined> {
  try {
    const { message } = await api<{ message: StoredMessage }>(`STREAM.MSG.GET.${stream}`, which);
    const { subject, seq: sequence, time, hdrs: headerBase64 } = message;
    const data = fromBase64(message.data);
    const headers = headerLines(new TextDecoder().decode(fromBase64(headerBase64)));
    const size = data.length;
    const kept = size > bytesMax ? data.slice(0, bytesMax) : data;
    return { stream, subject, sequence, time, headers, headerBase64, data: kept, size };
  } catch (error) {
    if ((error as Error).cause === noMessageCode) return undefined;
    throw error;
  }
}

/** The whole message. Undefined: it is gone. */
export async function readIfStored({ stream, sequence: seq, time }: Place) {
  const whole = stream ? await getMessage(stream, { seq }, Number.POSITIVE_INFINITY) : undefined;
  return whole?.time === time ? whole : undefined;
}

export async function readAgain(place: Place): Promise<Message> {
  const whole = await readIfStored(place);
  if (whole === undefined) throw new Error('This message is no longer stored');
  return whole;
}

/**
 * By requests, which need no consumer and take nothing from a work queue. Each asks for the first match from its
 * sequence on, so neighbours get the same one where matches are rare: then fewer are sent at once.
 */
export async function* messagesFrom(
  stream: string,
  first: number,
  filter: string,
  bytesMax?: number,
): AsyncGenerator<Message> {
  const fitting = Math.floor(ahead.bytesMax / (connected().info?.max_payload ?? ahead.bytesMax));
  const widthMax = Math.max(1, Math.min(ahead.countMax, fitting));
  const ask = (seq: number) => getMessage(stream, { seq, next_by_subj: filter }, bytesMax);
  for (let [next, width] = [first, 1]; ;) {
    let found = 0;
    for (const message of await Promise.all(
      Array.from({ length: width }, (_, i) => ask(next + i)),
    )) {
      if (message === undefined) return;
      if (message.sequence < next) continue;
      yield message;
      next = message.sequence + 1;
      found++;
    }
    width = Math.max(1, Math.min(widthMax, found * 2));
  }
}
