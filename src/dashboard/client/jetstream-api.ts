/** Requests to JetStream, as the user who has logged in. */
import { RequestError } from '@nats-io/nats-core';
import {
  checkedSubject,
  fromBase64,
  headerLines,
  keptBytesMax,
  type Message,
  withHeaders,
} from './message.ts';
import { connected, timeoutMs } from './session.ts';

export interface StreamInfo {
  config: { name: string; subjects?: string[]; storage: string; num_replicas: number };
  state: {
    messages: number;
    bytes: number;
    first_seq: number;
    last_seq: number;
    subjects?: Record<string, number>;
  };
  cluster?: { leader?: string };
  /** Of subjects, where they are asked for. */
  total?: number;
}

interface StoredMessage {
  subject: string;
  seq: number;
  time: string;
  hdrs?: string;
  data?: string;
}

const noMessageCode = 10037;
const namesMax = 100_000;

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
      const isUnheard = error instanceof RequestError && error.isNoResponders();
      throw isUnheard
        ? new Error(`JetStream does not answer on ${subject}. Is it on for this account?`)
        : error;
    });
  const answer = parseExactly(reply.string());
  if (answer.error) throw new Error(answer.error.description, { cause: answer.error.err_code });
  return answer;
}

export function api<Answer>(subject: string, body?: object): Promise<Answer> {
  return request(`$JS.API.${subject}`, body ? JSON.stringify(body) : '');
}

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
  throw new Error(`"${name}" is no name: leave out spaces and . * > / \\`);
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
    const { subject, seq: sequence, time } = message;
    const data = fromBase64(message.data);
    const headers = headerLines(new TextDecoder().decode(fromBase64(message.hdrs)));
    return { subject, sequence, time, headers, data: data.slice(0, bytesMax), size: data.length };
  } catch (error) {
    if ((error as Error).cause === noMessageCode) return undefined;
    throw error;
  }
}

/** One by one, which needs no consumer and takes nothing from a work queue. */
export async function* messagesFrom(
  stream: string,
  first: number,
  filter: string,
  bytesMax?: number,
): AsyncGenerator<Message> {
  for (let seq = first; ; ) {
    const message = await getMessage(stream, { seq, next_by_subj: filter }, bytesMax);
    if (message === undefined) return;
    yield message;
    seq = message.sequence + 1;
  }
}
