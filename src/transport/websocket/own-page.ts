/**
 * Whether a browser's request comes from a page of this very server. That `Origin` equals `Host` is not enough: whoever
 * owns a name can point it at this server after the browser has loaded their page (DNS rebinding). So the host must be
 * one that nobody else can move: an address, `localhost`, or a name that the operator has given.
 */
import { isIP } from 'node:net';
import { goQuote } from '../../base/go-quote.ts';
import { allowingLine } from '../http/web-pages.ts';

export interface PageRequest {
  /** The headers as they were sent; empty where there is none. */
  readonly host: string;
  readonly origin: string;
  /** It came over TLS. */
  readonly secure: boolean;
}

const shownMax = 100;
const shown = (text: string): string => goQuote(text.slice(0, shownMax));

/** Undefined when it does, else why not. `names` are in lower case, without a port. */
export function foreignPageProblem(
  { host, origin, secure }: PageRequest,
  names: readonly string[],
): string | undefined {
  const [, bracketed, plain] = /^(?:\[([\da-f:.]+)\]|([\w.-]+))(?::\d{1,5})?$/i.exec(host) ?? [];
  const name = (bracketed ?? plain ?? '').toLowerCase();
  const isNamed = name !== '' && names.includes(name);
  if (!isNamed && name !== 'localhost' && isIP(name) === 0) {
    return `the host ${shown(host)} is not allowed. To allow it, add ${allowingLine('dashboard_hosts', name)}`;
  }
  // In front of a name there may be a proxy that ends TLS.
  const schemes = secure ? ['https'] : isNamed ? ['http', 'https'] : ['http'];
  const isOwn = schemes.some((scheme) => `${scheme}://${host}`.toLowerCase() === origin);
  return isOwn ? undefined : `the origin ${shown(origin)} is not the origin of the dashboard`;
}
