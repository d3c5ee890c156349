/**
 * Keeps foreign web pages from reading the monitoring port. A page has three ways to try: a request with its `Origin`, a script with
 * a JSONP callback, and a DNS name of its own that it points at this server. The last two send no origin, so they are refused by
 * default only if they come from a browser. With `monitor_allowed_origins`, the rules apply to programs too.
 */
import type { Options } from '../options/types.ts';
import { whenThere } from '../platform/work-turns.ts';
import type { HttpAnswer, HttpHandler, HttpRequest } from '../transport/http/http-listener.ts';
import {
  allowingLine,
  isAddressOrLocalName,
  isBrowser,
  isOnHost,
  withoutPort,
} from '../transport/http/web-pages.ts';
import type { MonitorContext } from './context.ts';
import { textAnswer } from './endpoints.ts';
import { Query } from './query.ts';
import { splitTarget } from './router.ts';

type Headers = NonNullable<HttpRequest['headers']>;

const allowOrigin = 'Access-Control-Allow-Origin';
const logPauseMs = 1000;

export function withAllowedOrigins(
  context: Pick<MonitorContext, 'options' | 'clock' | 'logger'>,
  handler: HttpHandler,
): HttpHandler {
  let loggedMs = Number.NEGATIVE_INFINITY;
  const refuse = (text: string): HttpAnswer => {
    const nowMs = context.clock.monotonicMs();
    if (nowMs - loggedMs >= logPauseMs) {
      loggedMs = nowMs;
      context.logger.warn(`monitoring: ${text}`);
    }
    return textAnswer(403, `${text}\n`);
  };
  return (request) => {
    const { headers = {}, target } = request;
    if (context.options.monitorAllowedOrigins?.includes('*')) return handler(request);
    const refusal = refusalOf(headers, target, context.options);
    if (refusal !== undefined) return refuse(refusal);
    if (!isBrowser(headers)) return handler(request);
    return whenThere(handler(request), (answer) => onlyFor(headers.origin, answer));
  };
}

function refusalOf(headers: Headers, target: string, options: Options): string | undefined {
  const host = (headers.host ?? '').toLowerCase();
  const mayBePage = options.monitorAllowedOrigins !== undefined || isBrowser(headers);
  if (mayBePage && !isOwnHost(host, options))
    return `This host name is not allowed. Use an IP address, or add the name to ${allowingLine('dashboard_hosts', withoutPort(host))}`;
  if (headers.origin !== undefined && !allowsPage(headers.origin, host, options))
    return `The origin of this page is not allowed. To allow it, add ${allowingLine('monitor_allowed_origins', headers.origin)}`;
  if (!mayBePage || !options.jsonp) return undefined;
  const isJsonp = new Query(splitTarget(target).query).text('callback') !== '';
  if (isJsonp && !allowsPage(headers.origin ?? originOf(headers.referer), host, options))
    return 'JSONP needs a Referer header from a page that monitor_allowed_origins allows.';
  return undefined;
}

/** With TLS, the browser has checked that the name is in this server's certificate. */
function isOwnHost(host: string, options: Options): boolean {
  const { monitorAllowedOrigins: allowed, dashboardHosts, httpsPort } = options;
  if (isAddressOrLocalName(host) || dashboardHosts.includes(withoutPort(host))) return true;
  return allowed === undefined
    ? httpsPort !== 0
    : ownOrigins(host).some((one) => allowed.includes(one));
}

function allowsPage(origin: string, host: string, options: Options): boolean {
  const allowed = options.monitorAllowedOrigins;
  if (allowed !== undefined) return [...allowed, ...ownOrigins(host)].includes(origin);
  return isOnHost(origin, host);
}

/** A foreign page could load a URL as an image, and then read the response from the browser's cache if that allowed every origin. */
function onlyFor(origin: string | undefined, answer: HttpAnswer): HttpAnswer {
  const headers = answer.headers.flatMap((header): HttpAnswer['headers'] => {
    if (header[0] !== allowOrigin) return [header];
    const vary = ['Vary', 'Origin'] as const;
    return origin === undefined ? [vary] : [[allowOrigin, origin], vary];
  });
  return { ...answer, headers };
}

const ownOrigins = (host: string): string[] => [`http://${host}`, `https://${host}`];
const originOf = (url = ''): string => (URL.canParse(url) ? new URL(url).origin : '');
