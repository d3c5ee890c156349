/** Reads one message of a stream. */
import type { Call } from './call.ts';
import { HttpError } from './http-error.ts';
import {
  asCount,
  asObject,
  asText,
  decodeResponse,
  jsonBytes,
  mayRequestApi,
  notJetStream,
} from './jetstream-api.ts';
import { decodeMessage, type Message, utf8Of } from './message.ts';

export interface Entry {
  readonly message: Message;
  readonly revision: number;
  /** RFC 3339. */
  readonly created: string;
}

const noMessageFound = 10037;
/** A direct get adds these to the stored headers. */
const addedByDirectGet = /^Nats-(?:Stream|Subject|Sequence|Time-Stamp)$/;

/**
 * The last message of the subject, or the one with the sequence `revision`. Undefined if the subject has no such message. It asks the
 * stream's leader, so that a caller behind a load balancer reads its own writes. Permissions for single subjects only exist for
 * direct gets, so a user who may not ask the leader uses those.
 */
export async function readStored(
  call: Call,
  stream: string,
  subject: string,
  revision?: number,
): Promise<Entry | undefined> {
  const mayAskLeader = mayRequestApi(call, `STREAM.MSG.GET.${stream}`);
  const entry = await (mayAskLeader ? fromLeader : directly)(call, stream, subject, revision);
  if (entry?.message.subject !== subject) return undefined;
  if (!/^[\dTZ:.+-]+$/.test(entry.created)) throw notJetStream();
  return entry;
}

async function fromLeader(call: Call, stream: string, subject: string, seq?: number) {
  try {
    const request = seq === undefined ? { last_by_subj: utf8Of(subject) } : { seq };
    const response = await call.request(`${call.api}.STREAM.MSG.GET.${stream}`, jsonBytes(request));
    const stored = asObject(decodeResponse(response)['message']);
    const block = Buffer.from(asText(stored['hdrs']), 'base64').latin1Slice();
    const header = call.client.checkStoredHeader(block, response);
    const payload = Buffer.from(asText(stored['data']), 'base64');
    const message = decodeMessage(asText(stored['subject']), '', header, payload);
    return { message, revision: asCount(stored['seq']), created: asText(stored['time']) };
  } catch (error) {
    if (error instanceof HttpError && error.errCode === noMessageFound) return undefined;
    throw error;
  }
}

async function directly(call: Call, stream: string, subject: string, seq?: number) {
  const api = `${call.api}.DIRECT.GET.${stream}`;
  const response = await (seq === undefined
    ? call.request(`${api}.${subject}`, Buffer.alloc(0))
    : call.request(api, jsonBytes({ seq })));
  if (response.status === 404) return undefined;
  if (response.status !== 0)
    throw new HttpError(response.status === 403 ? 403 : 503, response.description);
  const added = (name: string): string =>
    response.fields.findLast((field) => field[0] === name)?.[1] ?? '';
  const fields = response.fields.filter(([name]) => !addedByDirectGet.test(name));
  return {
    message: { ...response, subject: added('Nats-Subject'), fields },
    revision: asCount(Number(added('Nats-Sequence'))),
    created: added('Nats-Time-Stamp'),
  };
}
