/** JetStream as its clients use it: by requests with the user's permissions. Any subscriber may respond, so responses are checked. */
import { parseJson } from '../base/foreign-json.ts';
import type { Call } from './call.ts';
import { errorOfJetStream, HttpError } from './http-error.ts';
import type { Fields, Message } from './message.ts';

export type JsonObject = Readonly<Record<string, unknown>>;

export const notJetStream = (): HttpError =>
  new HttpError(502, 'the response did not come from JetStream');

export function asObject(value: unknown): JsonObject {
  if (typeof value !== 'object' || value === null) throw notJetStream();
  return value as JsonObject;
}

export function asCount(value: unknown): number {
  if (typeof value !== 'number' || !Number.isInteger(value) || value < 0) throw notJetStream();
  return value;
}

export const asText = (value: unknown): string => (typeof value === 'string' ? value : '');

export const jsonBytes = (value: object): Buffer => Buffer.from(JSON.stringify(value));

/** Throws the error that the response has. */
export function decodeResponse({ payload }: Message): JsonObject {
  const response = asObject(parseJson(payload.toString()));
  if (response['error'] === undefined) return response;
  const { code, err_code: errCode = 0, description } = asObject(response['error']);
  throw errorOfJetStream(asCount(code), asCount(errCode), asText(description));
}

/** Here and in `requestApi`, `subject` is the part behind `$JS.API.`. */
export function mayRequestApi(call: Call, subject: string): boolean {
  return call.client.hasPublishPermission(`${call.api}.${subject}`);
}

export async function requestApi(call: Call, subject: string, body?: object): Promise<JsonObject> {
  const payload = body === undefined ? Buffer.alloc(0) : jsonBytes(body);
  return decodeResponse(await call.request(`${call.api}.${subject}`, payload));
}

/** Publishes to a stream, and returns the acknowledgement. */
export async function store(
  call: Call,
  subject: string,
  fields: Fields,
  payload = call.body,
): Promise<JsonObject> {
  const ack = decodeResponse(await call.request(subject, payload, fields));
  asCount(ack['seq']);
  return ack;
}

export interface Position {
  readonly streamSequence: number;
  readonly consumerSequence: number;
  readonly timeNs: bigint;
  readonly pending: number;
}

/** Reads the reply subject of a consumer's message, in its short form or in the one with domain and account. */
export function positionOf({ reply }: Message): Position | undefined {
  const tokens = reply.split('.');
  if (!reply.startsWith('$JS.ACK.') || (tokens.length !== 9 && tokens.length < 11))
    return undefined;
  const [stream, consumer, time = '', pending] = tokens.slice(tokens.length === 9 ? 5 : 7);
  if (!/^\d{1,19}$/.test(time)) throw notJetStream();
  return {
    streamSequence: asCount(Number(stream)),
    consumerSequence: asCount(Number(consumer)),
    timeNs: BigInt(time),
    pending: asCount(Number(pending)),
  };
}
