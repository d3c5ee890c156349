/**
 * Applies `monitor_allowed_origins`. A web page has three ways to read the port: a request with its `Origin`, a script with a JSONP
 * callback, and a DNS name of its own that it points at this server. The last two send no origin.
 */
import type { Options } from '../options/types.ts';
import type { HttpHandler, HttpRequest } from '../transport/http/http-listener.ts';
import { isAddressOrLocalName } from '../transport/http/local-host.ts';
import type { MonitorContext } from './context.ts';
import { textAnswer } from './endpoints.ts';
import { Query } from './query.ts';
import { splitTarget } from './router.ts';

export function withAllowedOrigins(
  context: Pick<MonitorContext, 'options'>,
  handler: HttpHandler,
): HttpHandler {
  return (request) => {
    const refusal = refusalOf(request, context.options);
    return refusal === undefined ? handler(request) : textAnswer(403, `${refusal}\n`);
  };
}

function refusalOf({ headers = {}, target }: HttpRequest, options: Options): string | undefined {
  const allowed = options.monitorAllowedOrigins;
  if (allowed === undefined || allowed.includes('*')) return undefined;
  const host = (headers.host ?? '').toLowerCase();
  const own = [`http://${host}`, `https://${host}`];
  const isListed =
    own.some((one) => allowed.includes(one)) ||
    options.dashboardHosts.includes(host.replace(/:\d+$/, ''));
  if (!isListed && !isAddressOrLocalName(host))
    return 'This host name is not allowed. Use an IP address, or add the URL of this port to monitor_allowed_origins.';
  if (headers.origin !== undefined && ![...allowed, ...own].includes(headers.origin))
    return 'The origin of this page is not in monitor_allowed_origins.';
  if (options.jsonp && new Query(splitTarget(target).query).text('callback') !== '')
    return 'JSONP cannot be used with monitor_allowed_origins, because it hides the origin of the page.';
  return undefined;
}
