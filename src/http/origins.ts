/** Which web pages may use the API. */
import type { HttpApiOptions } from '../options/types.ts';
import type { HeaderList } from '../transport/http/api/exchange.ts';
import {
  allowingLine,
  isAddressOrLocalName,
  isBrowser,
  isLoopback,
} from '../transport/http/web-pages.ts';
import { HttpError } from './http-error.ts';
import type { HttpExchange } from './http-host.ts';

/** The refusal of a page. Its `advice` is for the log, because a page cannot read the response. */
export class PageRefused extends HttpError {
  readonly advice: string;

  constructor(message: string, origin: string) {
    super(403, message);
    this.advice = `http_api: ${message}. To allow the page, add ${allowingLine('allowed_origins', origin)} to the http_api block`;
  }
}

export function allowsOrigin({ allowedOrigins }: HttpApiOptions, origin?: string): boolean {
  return origin === undefined || allowedOrigins.includes(origin) || allowedOrigins.includes('*');
}

/** The headers that let a page read the response. Cookies play no part, so credentials are not allowed. */
export function corsHeaders({ headers: { origin } }: HttpExchange, options: HttpApiOptions) {
  if (origin === undefined) return [];
  if (!allowsOrigin(options, origin))
    throw new PageRefused('the origin is not in allowed_origins', origin);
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
 * TLS must name a host that no stranger can own, or one of `allowed_origins`, if it arrives on a loopback address or comes from
 * a browser. A browser sends `Sec-Fetch-Site` only if it uses TLS, here to a proxy, and then it has checked the name.
 */
export function checkAnonymousHost({ peer, headers }: HttpExchange, options: HttpApiOptions): void {
  const isUnchecked =
    isBrowser(headers) && (headers.origin ?? headers['sec-fetch-site']) === undefined;
  if (peer.tls !== undefined || !(isUnchecked || isLoopback(peer.localAddress))) return;
  const host = (headers.host ?? '').toLowerCase();
  if (isAddressOrLocalName(host)) return;
  if (allowsOrigin(options, `http://${host}`) || allowsOrigin(options, `https://${host}`)) return;
  throw new PageRefused(
    'a request without credentials must have a Host header that is in allowed_origins',
    `http://${host}`,
  );
}

/**
 * A browser sends no `Origin` when a page loads a URL as an image or in a frame. The page cannot read those events, but it would take
 * the messages of a queue group. A foreign page that may read events always sends its origin. Without TLS, a browser sends no
 * `Sec-Fetch-Site` either, so only `Referer` shows that the page is the server's own. Such a page cannot change `User-Agent`.
 */
export function checkNotEmbedded({ headers }: HttpExchange, options: HttpApiOptions): void {
  const { origin, referer = '', host = '', 'sec-fetch-site': site } = headers;
  if (origin !== undefined) return;
  if (site === 'cross-site' || site === 'same-site')
    throw new HttpError(403, 'a cross-origin request for events must have an Origin header');
  if (site !== undefined || !headers['user-agent']?.includes('Gecko')) return;
  const page = URL.parse(referer);
  if (page?.host === host.toLowerCase() || allowsOrigin(options, page?.origin ?? 'null')) return;
  const message = 'a browser that asks for events must send an allowed Origin or Referer header';
  throw page === null ? new HttpError(403, message) : new PageRefused(message, page.origin);
}
