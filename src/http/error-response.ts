/** How an error reaches the caller. */
import type { HeaderList } from '../transport/http/api/exchange.ts';
import { jsonType } from './call.ts';
import { closedEvent, eventHeaders, retryField } from './event-stream.ts';
import type { HttpError } from './http-error.ts';
import type { HttpExchange } from './http-host.ts';

const temporaryStatuses: ReadonlySet<number> = new Set([429, 502, 503, 504]);
/** JetStream's errors for too many consumers, and for a store or an account that is full. */
const temporaryCodes: ReadonlySet<number | undefined> = new Set([10002, 10023, 10026]);
const streamNotFound = 10059;

/** `isEventRoute`: the request was for one of the routes that respond with events. */
export function sendError(
  exchange: HttpExchange,
  headers: HeaderList,
  error: HttpError,
  isEventRoute = false,
): void {
  if (exchange.hasBegun) {
    // Any other response must not look complete.
    if (isEventRoute) exchange.end(closedEvent(error));
    else if (!exchange.isOver) exchange.abort();
  } else if (isEventRoute && shouldReconnect(exchange, error)) {
    // EventSource never reconnects after a status other than 200.
    exchange.respond(200, [...headers, ...eventHeaders], retryField + closedEvent(error));
  } else {
    const own = [...jsonType, ...error.headers, ...basicChallenge(exchange, error)];
    exchange.respond(error.status, [...headers, ...own], error.body);
  }
}

function shouldReconnect({ method, headers }: HttpExchange, error: HttpError): boolean {
  if (method !== 'GET' || !/^text\/event-stream\b/i.test(headers.accept ?? '')) return false;
  if (temporaryStatuses.has(error.status) || temporaryCodes.has(error.errCode)) return true;
  // The stream was there before, and may be created again.
  return error.errCode === streamNotFound && headers['last-event-id'] !== undefined;
}

/** wget and Python send a password only when they are asked for one. A browser would open a dialog, so it is not asked. */
function basicChallenge({ headers }: HttpExchange, { status }: HttpError): HeaderList {
  const isBrowser =
    headers.origin !== undefined || /AppleWebKit\/|Gecko\//.test(headers['user-agent'] ?? '');
  return status === 401 && !isBrowser
    ? ['WWW-Authenticate', 'Basic realm="NATS", charset="UTF-8"']
    : [];
}
