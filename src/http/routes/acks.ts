/** Acknowledges many pulled messages with one request. */

import { parseJson } from '../../base/foreign-json.ts';
import type { Call } from '../call.ts';
import { badRequest } from '../http-error.ts';
import { batchMax, parameters } from '../parameters.ts';
import type { Route } from '../route.ts';

const payloads: Record<string, string> = {
  ack: '+ACK',
  nak: '-NAK',
  progress: '+WPI',
  term: '+TERM',
};

function decodeReplies(body: Buffer): string[] {
  const list = parseJson(body.toString().replace(/^\ufeff/, ''));
  if (!Array.isArray(list) || list.length > batchMax)
    throw badRequest(`the body must be a JSON list of up to ${batchMax} reply subjects`);
  return list.map((entry: unknown, at) => {
    const subject = typeof entry === 'string' ? Buffer.from(entry).latin1Slice() : '';
    if (subject.startsWith('$JS.ACK.') && parameters.reply.accepts(subject)) return subject;
    throw badRequest(`entry ${at + 1} of the list is not the reply subject of a pulled message`);
  });
}

async function acknowledge(call: Call): Promise<void> {
  const { client, args, body } = call;
  const replies = decodeReplies(body);
  const payload = Buffer.from(payloads[args.action ?? 'ack']!);
  const inbox = call.openInbox();
  try {
    for (const [at, subject] of replies.entries()) {
      if (at > 0) client.connection.throttle?.charge(0);
      client.publishMessage(subject, inbox.subject, payload);
    }
    for (let left = replies.length; left > 0; left--) await call.nextResponse(inbox);
  } finally {
    inbox.close();
  }
  call.respond(204);
}

export const ackRoutes: readonly Route[] = [
  {
    id: 'acknowledge',
    method: 'POST',
    path: '/v1/js/ack',
    summary: 'Acknowledge pulled messages, and wait until JetStream has confirmed all of them.',
    query: ['action', 'timeout', 'inbox'],
    body: 'replies',
    result: 'nothing',
    handle: acknowledge,
  },
];
