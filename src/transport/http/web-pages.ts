/** What the headers of a request say about the web page that has made it. All ports that a browser can use share these rules. */

const loopbackNames = ['localhost', '127.0.0.1', '[::1]'];
const shownMax = 100;

/**
 * Whether a `Host` header, in lower case, is an address or a name that no stranger can own. The owner of any other name can point it
 * at this server after the browser has loaded their page (DNS rebinding).
 */
export const isAddressOrLocalName = (host: string): boolean =>
  /^(?:[\d.]+|\[[^\]]+\]|[^.:]*|[^:]+\.(?:localhost|local|internal|home\.arpa))(?::\d+)?$/.test(
    host,
  );

export const isLoopback = (address: string): boolean =>
  address.startsWith('127.') || address === '::1';

export const withoutPort = (host: string): string => host.replace(/:\d+$/, '');

/** Whether a page has the host name of the `Host` header, which is in lower case. Its port and scheme do not matter. */
export function isOnHost(origin: string, host: string): boolean {
  if (!URL.canParse(origin)) return false;
  const names = [new URL(origin).hostname, withoutPort(host)];
  return names[0] === names[1] || names.every((name) => loopbackNames.includes(name));
}

/**
 * A page can change `Accept-Language`, but cannot remove it, and has no say in the `Sec-Fetch` headers. Browsers send both of those,
 * or neither of them without TLS. Node's `fetch` sends only the mode.
 */
export function isBrowser(headers: Readonly<Record<string, unknown>>): boolean {
  if (headers['sec-fetch-site'] !== undefined) return true;
  if (headers['sec-fetch-mode'] !== undefined) return false;
  return headers['accept-language'] !== undefined || /Gecko/.test(String(headers['user-agent']));
}

/** The line of a configuration that lists `value`, which a stranger has sent. */
export const allowingLine = (option: string, value: string): string =>
  `${option}: [${JSON.stringify(value.slice(0, shownMax))}]`;
