/** Which web pages may use the API. */
import type { HttpApiOptions } from '../options/types.ts';
import type { HeaderList } from '../transport/http/api/exchange.ts';
import { isAddressOrLocalName } from '../transport/http/local-host.ts';
import { HttpError } from './http-error.ts';
import type { HttpExchange } from './http-host.ts';

export function allowsOrigin({ allowedOrigins }: HttpApiOptions, origin?: string): boolean {
  return origin === undefined || allowedOrigins.includes(origin) || allowedOrigins.includes('*');
}

/** The headers that let a page read the response. Cookies play no part, so credentials are not allowed. */
export function corsHeaders({ headers: { origin } }: HttpExchange, options: HttpApiOptions) {
  if (origin === undefined) return [];
  if (!allowsOrigin(options, origin))
    throw new HttpError(403, 'the origin is not in allowed_origins');
  return ['Access-Control-Allow-Origin', origin, 'Access-Control-Expose-Headers', '*'];
}

export function preflightHeaders({ headers }: HttpExchange, methods: string): HeaderList {
  return [
    ['Allow', methods],
    ['Access-Control-Allow-Methods', methods],
    ['Access-Control-Allow-Headers', headers['access-control-request-headers'] ?? 'Authorization'],
    ['Access-Control-Max-Age', '600'],
  ].flat();
}

/**
 * A page can point its own DNS name at this machine, and then its GET requests have no `Origin`. So a request without credentials or
 * TLS that arrives on a loopback address must name a host that no stranger can own, or one of `allowed_origins`.
 */
export function checkAnonymousHost({ peer, headers }: HttpExchange, options: HttpApiOptions): void {
  const isLoopback = peer.localAddress.startsWith('127.') || peer.localAddress === '::1';
  if (!isLoopback || peer.tls !== undefined) return;
  const host = (headers.host ?? '').toLowerCase();
  if (isAddressOrLocalName(host)) return;
  if (allowsOrigin(options, `http://${host}`) || allowsOrigin(options, `https://${host}`)) return;
  throw new HttpError(
    403,
    'a request without credentials must have a Host header that is in allowed_origins',
  );
}

/**
 * A browser sends no `Origin` when a page loads a URL as an image or in a frame. The page cannot read those events, but it would take
 * the messages of a queue group. A page that may read events always sends its origin.
 */
export function checkNotEmbedded({ headers }: HttpExchange): void {
  const site = headers['sec-fetch-site'];
  if (headers.origin === undefined && (site === 'cross-site' || site === 'same-site'))
    throw new HttpError(403, 'a cross-origin request for events must have an Origin header');
}
