/**
 * A browser lets every page open a WebSocket, from inside the user's network and with the user's cookies and certificate. So unless
 * `allowed_origins` decides, a page of another host may use only credentials that it sends itself.
 */
import {
  allowingLine,
  isAddressOrLocalName,
  isBrowser,
  isOnHost,
  withoutPort,
} from '../http/web-pages.ts';
import type { HttpRequestHead } from './http-head.ts';

export interface PageRules {
  readonly allowedOrigins: readonly string[];
  /** Names that the operator has given to this server, in lower case. */
  readonly ownHosts: readonly string[];
  /** The connection comes from a loopback address. */
  readonly isLocal: boolean;
}

export interface ForeignPage {
  /** For the log, if its login fails. */
  readonly advice: string;
  /** The cookies are those of the page's own host. */
  readonly ownsCookies: boolean;
}

/** Undefined for a program that sends no origin, for a listed page, and for a page on this host. */
export function foreignPageOf(
  request: HttpRequestHead,
  origin: string,
  rules: PageRules,
  secure: boolean,
): ForeignPage | undefined {
  if (origin === '' || rules.allowedOrigins.length > 0) return undefined;
  // A page cannot add headers to a WebSocket, so this one is from a proxy.
  const host = (request.headers.get('X-Forwarded-Host')?.[0] ?? request.host).toLowerCase();
  const ownsCookies = isOnHost(origin, host);
  const isNameChecked = secure || origin.startsWith('https:');
  if (ownsCookies && (isNameChecked || !mayBeRebound(request, host, rules))) return undefined;
  const advice = `The web page is not known to be on this host, so it must send credentials of its own. To trust it, add ${allowingLine('allowed_origins', origin)} to the websocket block`;
  return { advice, ownsCookies };
}

/** Many programs send the URL that they dial as their origin, so elsewhere than on this machine only browsers are suspected. */
function mayBeRebound({ headers }: HttpRequestHead, host: string, rules: PageRules): boolean {
  if (isAddressOrLocalName(host) || rules.ownHosts.includes(withoutPort(host))) return false;
  if (rules.isLocal && !headers.has('X-Forwarded-For')) return true;
  return isBrowser({
    'accept-language': headers.get('Accept-Language'),
    'user-agent': headers.get('User-Agent'),
  });
}
