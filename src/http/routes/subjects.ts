/** Core NATS: publish, request and subscribe. */
import { bytesType, type Call } from '../call.ts';
import { EventStream, eventHeaders } from '../event-stream.ts';
import { callerGone, type HttpError } from '../http-error.ts';
import { encodeHeader, encodeHttpHeaders, encodeJson, fieldsWithId } from '../message.ts';
import type { Route } from '../route.ts';

const path = '/v1/nats/subjects/{subject}';

function publish(call: Call): void {
  const { subject = '', reply = '' } = call.args;
  const header = encodeHeader(fieldsWithId(call.exchange.rawHeaders, call.idempotencyKey));
  call.client.publishMessage(subject, reply, call.body, header);
  call.respond(204);
}

async function request(call: Call): Promise<void> {
  const { rawHeaders, headers } = call.exchange;
  const fields = fieldsWithId(rawHeaders, call.idempotencyKey);
  const response = await call.request(call.args.subject!, call.body, fields);
  // Some libraries accept a list of types that includes JSON, without their caller asking for it.
  if (headers.accept?.toLowerCase() === 'application/json') call.respondJson(encodeJson(response));
  else call.respond(200, [...bytesType, ...encodeHttpHeaders(response)], response.payload);
}

async function subscribe(call: Call): Promise<void> {
  const { subject = '', queue = '' } = call.args;
  let events: EventStream | undefined;
  const { promise: ended, resolve: onEnd } = Promise.withResolvers<HttpError>();
  const unsubscribe = call.client.subscribe(subject, queue, {
    onMessage: (message) => events?.send(encodeJson(message)),
    onEnd,
  });
  try {
    if (call.isHead) return call.respond(200, eventHeaders);
    call.exchange.onGone(() => onEnd(callerGone()));
    events = new EventStream(call);
    throw await ended;
  } finally {
    unsubscribe();
    events?.close();
  }
}

export const subjectRoutes: readonly Route[] = [
  {
    id: 'publish',
    method: 'PUT',
    path,
    summary: 'Publish a message. There is no confirmation that a subscriber received it.',
    query: ['reply'],
    header: 'Idempotency-Key',
    body: 'payload',
    result: 'nothing',
    handle: publish,
  },
  {
    id: 'request',
    method: 'POST',
    path,
    summary: 'Send a request and return the first response.',
    query: ['timeout', 'inbox'],
    header: 'Idempotency-Key',
    body: 'payload',
    result: 'reply',
    handle: request,
  },
  {
    id: 'subscribe',
    method: 'GET',
    path,
    summary: 'Subscribe, and receive messages as server-sent events.',
    query: ['queue', 'authorization'],
    result: 'events',
    handle: subscribe,
  },
];
