/** JetStream: store a message, follow a stream, and pull from a consumer. */
import type { Call } from '../call.ts';
import { EventStream, eventHeaders } from '../event-stream.ts';
import { badRequest, HttpError } from '../http-error.ts';
import { mayRequestApi, positionOf, requestApi, store } from '../jetstream-api.ts';
import { longPoll } from '../long-poll.ts';
import { encodeJson, fieldsWithId } from '../message.ts';
import { isPosition, jetStreamQuery } from '../parameters.ts';
import type { Route } from '../route.ts';
import {
  decodePosition,
  encodePosition,
  hasSeen,
  openAfter,
  openAtStart,
  type StreamPosition,
} from '../stream-position.ts';
import { StreamReader } from '../stream-reader.ts';

async function publish(call: Call): Promise<void> {
  const fields = fieldsWithId(call.exchange.rawHeaders, call.idempotencyKey);
  call.respondJson(JSON.stringify(await store(call, call.args.subject!, fields)));
}

/** Returns the position before the first event. */
async function openReader(call: Call, reader: StreamReader): Promise<StreamPosition> {
  const text = call.exchange.headers['last-event-id'] ?? call.args.after;
  if (text === undefined) return openAtStart(call, reader);
  if (!isPosition(String(text))) throw badRequest('Last-Event-ID must be the id of an event');
  const position = decodePosition(String(text));
  await openAfter(call, reader, position);
  return position;
}

async function follow(call: Call): Promise<void> {
  const { exchange, args } = call;
  const reader = new StreamReader(call, args.stream!);
  let events: EventStream | undefined;
  try {
    const start = await openReader(call, reader);
    if (call.isHead) return call.respond(200, eventHeaders);
    events = new EventStream(call, encodePosition(start));
    while (!exchange.isOver) {
      await reader.read((message, { streamSequence: sequence, timeNs }) => {
        if (hasSeen(start, sequence, timeNs)) return;
        const position = encodePosition({ sequence, timeNs });
        events?.send(encodeJson({ ...message, reply: '' }, sequence, position), sequence, position);
      });
      await exchange.drained();
    }
  } finally {
    events?.close();
    reader.close();
  }
}

async function next(call: Call): Promise<void> {
  /** By sequence: a message that is delivered again replaces its earlier delivery. */
  const messages = new Map<unknown, string>();
  const inbox = call.openInbox();
  try {
    await longPoll(call, inbox, (message) => {
      const sequence = positionOf(message)?.streamSequence;
      messages.set(sequence ?? message, encodeJson(message, sequence));
    }).finally(() => inbox.close());
  } catch (error) {
    if (!(error instanceof HttpError)) throw error;
    // Messages that were delivered are returned, whatever has ended the pull.
    if (messages.size === 0) throw await explained(call, error);
  }
  call.respondJson(`[${[...messages.values()].join(',')}]`);
}

/** Nobody responds to a pull from a consumer that does not exist. Its info tells whether that is the reason. */
async function explained(call: Call, error: HttpError): Promise<unknown> {
  const subject = `CONSUMER.INFO.${call.args.stream}.${call.args.consumer}`;
  const isUnanswered = error.status === 503 || error.status === 504;
  if (!isUnanswered || !mayRequestApi(call, subject)) return error;
  return requestApi(call, subject).then(
    () => error,
    (other: unknown) => (other instanceof HttpError && other.status !== 404 ? error : other),
  );
}

export const streamRoutes: readonly Route[] = [
  {
    id: 'store',
    method: 'POST',
    path: '/v1/js/publish/{subject}',
    summary: 'Store a message in the stream that has this subject.',
    query: ['timeout', ...jetStreamQuery],
    header: 'Idempotency-Key',
    body: 'payload',
    result: 'pubAck',
    handle: publish,
  },
  {
    id: 'followStream',
    method: 'GET',
    path: '/v1/js/streams/{stream}/events',
    summary: 'Receive the messages of a stream as server-sent events, with sequences as their ids.',
    query: ['filter', 'start', 'after', 'authorization', ...jetStreamQuery],
    header: 'Last-Event-ID',
    result: 'events',
    handle: follow,
  },
  {
    id: 'pull',
    method: 'POST',
    path: '/v1/js/streams/{stream}/consumers/{consumer}/next',
    summary: 'Wait for a message, and return it with those that are ready too.',
    query: [
      'batch',
      'timeout',
      'group',
      'pinId',
      'priority',
      'minPending',
      'minAckPending',
      ...jetStreamQuery,
    ],
    result: 'messages',
    handle: next,
  },
];
