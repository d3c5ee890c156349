/**
 * Which proxy a request takes: HTTP_PROXY, HTTPS_PROXY and NO_PROXY, in capitals or not, by the rules of Go's client. This machine
 * itself is never asked through a proxy.
 */
import { BlockList, isIP } from 'node:net';

type Environment = Readonly<Record<string, string | undefined>>;

export interface HttpProxy {
  /** `http:`, `https:`, `socks5:` or `socks5h:`. */
  readonly protocol: string;
  readonly host: string;
  readonly port: number;
  readonly user: string;
  readonly password: string;
}

const ports: Record<string, string> = {
  'http:': '80',
  'https:': '443',
  'socks5:': '1080',
  'socks5h:': '1080',
};

/** Undefined: none. Throws when the setting must not be used. */
export function proxyFor(target: URL, env: Environment): HttpProxy | undefined {
  const secure = target.protocol === 'https:';
  const name = secure ? 'HTTPS_PROXY' : 'HTTP_PROXY';
  const proxy = parseProxy(settingOf(env, name));
  if (proxy === undefined) return undefined;
  if (!secure && env.REQUEST_METHOD) {
    // A CGI program gets the header `Proxy` of its client under this name.
    throw new Error('refusing to use HTTP_PROXY value in CGI environment');
  }
  const host = bareHost(target);
  const port = target.port || (ports[target.protocol] as string);
  return isDirect(host, port, settingOf(env, 'NO_PROXY')) ? undefined : proxy;
}

function settingOf(env: Environment, name: string): string {
  return env[name] || env[name.toLowerCase()] || '';
}

function bareHost({ hostname }: URL): string {
  return hostname.replace(/^\[(.*)\]$/, '$1').toLowerCase();
}

/** `host:port` is an HTTP proxy, too. What cannot be read is none. */
function parseProxy(text: string): HttpProxy | undefined {
  const url = /^[a-z][a-z0-9+.-]*:\/\/[^/]/i.test(text) ? text : `http://${text}`;
  if (text === '' || !URL.canParse(url)) return undefined;
  const proxy = new URL(url);
  const { protocol, port, username, password } = proxy;
  return {
    protocol,
    host: bareHost(proxy),
    port: Number(port || ports[protocol]),
    user: decodeURIComponent(username),
    password: decodeURIComponent(password),
  };
}

const loopback = new BlockList();
loopback.addSubnet('127.0.0.0', 8);
loopback.addAddress('::1', 'ipv6');

function isDirect(host: string, port: string, exceptions: string): boolean {
  if (host === 'localhost' || within(loopback, host)) return true;
  return exceptions
    .split(',')
    .map((one) => one.trim().toLowerCase())
    .some((one) => one === '*' || matches(one, host, port));
}

function within(list: BlockList, host: string): boolean {
  const version = isIP(host);
  return version !== 0 && list.check(host, version === 6 ? 'ipv6' : 'ipv4');
}

/** An address, a network, or a name with all below it, `.name` without itself; addresses and names perhaps with a port. */
function matches(exception: string, host: string, port: string): boolean {
  const network = /^(.+)\/(\d{1,3})$/.exec(exception);
  if (network !== null) return isInNetwork(host, network[1] as string, Number(network[2]));
  const [, name = '', wantedPort] = splitPort(exception);
  if (name === '' || (wantedPort !== undefined && wantedPort !== port)) return false;
  if (isIP(name) !== 0) return isInNetwork(host, name, isIP(name) === 6 ? 128 : 32);
  if (isIP(host) !== 0) return false;
  const domain = name.replace(/^\*\./, '.');
  return domain.startsWith('.') ? host.endsWith(domain) : `.${host}`.endsWith(`.${domain}`);
}

function splitPort(text: string): readonly (string | undefined)[] {
  if (isIP(text) !== 0) return [text, text];
  return /^\[(.+)\](?::(\d+))?$/.exec(text) ?? /^([^:]*)(?::(\d+))?$/.exec(text) ?? [];
}

function isInNetwork(host: string, address: string, bits: number): boolean {
  const version = isIP(address);
  if (version === 0 || bits > (version === 6 ? 128 : 32)) return false;
  const list = new BlockList();
  list.addSubnet(address, bits, version === 6 ? 'ipv6' : 'ipv4');
  return within(list, host);
}
