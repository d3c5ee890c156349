/** The errors of the HTTP API, and the status that each error of NATS and JetStream gets. */
import { type CloseReason, closeReasons } from '../connection/close-reason.ts';
import { protocolErrors } from '../wire/protocol-errors.ts';

export const errorStatuses = {
  400: 'The request is not valid.',
  401: 'The credentials are missing, wrong, expired or revoked.',
  403: 'The user lacks a permission, or the origin is not allowed.',
  404: 'There is no such route, stream, consumer, bucket, key or object.',
  405: 'The route does not have this method.',
  408: 'The request did not arrive in time.',
  409: 'The expected revision or sequence is wrong, the event id lies beyond the stream, or the consumer cannot serve this pull request.',
  413: 'The message is too large.',
  429: 'A rate limit, or a limit on connections or subscriptions, is reached.',
  431: 'The URL and the headers are too large.',
  500: 'An internal server error occurred.',
  502: 'The response did not come from JetStream, or an object is damaged.',
  503: 'The subject has no subscribers, or the server or JetStream cannot serve the request now.',
  504: 'No response arrived in time. The request may still have taken effect.',
} as const;

export type ErrorStatus = keyof typeof errorStatuses;

interface Details {
  /** JetStream's number for the error. */
  readonly errCode?: number;
  /** Response headers: names and values in turns. */
  readonly headers?: readonly string[];
}

export class HttpError extends Error {
  readonly status: ErrorStatus;
  readonly errCode: number | undefined;
  readonly headers: readonly string[];

  constructor(status: ErrorStatus, description: string, { errCode, headers = [] }: Details = {}) {
    super(description);
    this.name = 'HttpError';
    this.status = status;
    this.errCode = errCode;
    this.headers = status === 401 ? ['WWW-Authenticate', 'Bearer'] : headers;
  }

  get body(): string {
    const { status: code, errCode: err_code, message: description } = this;
    return JSON.stringify({ error: { code, err_code, description } });
  }
}

export const badRequest = (description: string): HttpError => new HttpError(400, description);

/** Nobody will read it. It only ends the work for the request. */
export const callerGone = (): HttpError => new HttpError(503, 'the client has disconnected');

export const noResponders = (): HttpError => new HttpError(503, 'no responders');

export function tooMany(description: string, waitMs = 0): HttpError {
  const seconds = Math.max(1, Math.ceil(waitMs / 1000));
  return new HttpError(429, description, { headers: ['Retry-After', String(seconds)] });
}

/** `text` is the `-ERR` with which a publish or a subscription was refused. */
export function errorOfRefusal(text: string): HttpError {
  if (text === protocolErrors.maxSubscriptions.text) return tooMany(text);
  return new HttpError(text.startsWith('Permissions Violation') ? 403 : 400, text);
}

const unauthorized: ReadonlySet<CloseReason> = new Set([
  closeReasons.authenticationViolation,
  closeReasons.authenticationExpired,
  closeReasons.revocation,
  closeReasons.missingAccount,
  closeReasons.proxyRequired,
  closeReasons.proxyNotTrusted,
]);

const overLimit: ReadonlySet<CloseReason> = new Set([
  closeReasons.maxConnectionsExceeded,
  closeReasons.maxAccountConnectionsExceeded,
  closeReasons.maxSubscriptionsExceeded,
]);

/** `text` is the `-ERR` that came with the close. It may be empty. */
export function errorOfClose(reason: CloseReason, text: string): HttpError {
  if (overLimit.has(reason)) return tooMany(text || reason);
  return new HttpError(unauthorized.has(reason) ? 401 : 503, text || reason);
}

export const wrongLastSequence: ReadonlySet<number | undefined> = new Set([10071, 10164]);
const wrongStream = 10060;
const wrongLastId = 10070;
const messageTooLarge = 10054;
const headerTooLarge = 10097;

export function errorOfJetStream(code: number, errCode: number, description: string): HttpError {
  return new HttpError(statusOfJetStream(code, errCode), description, { errCode });
}

function statusOfJetStream(code: number, errCode: number): ErrorStatus {
  if (wrongLastSequence.has(errCode) || errCode === wrongStream || errCode === wrongLastId)
    return 409;
  if (errCode === messageTooLarge || errCode === headerTooLarge) return 413;
  if (code === 403 || code === 404 || code === 409 || code === 429) return code;
  return code >= 400 && code < 500 ? 400 : 503;
}
