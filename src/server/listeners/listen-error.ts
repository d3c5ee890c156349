import { joinHostPort } from '../../options/read/go-url.ts';
import type { ListenerName, Options } from '../../options/types.ts';
import { bindReasons } from '../../transport/addresses/bound-port.ts';
import { TlsLoadError } from '../../transport/tls/tls-load-error.ts';

/**
 * A listener could not be opened; the message is nats-server's, `code` Node's (EADDRINUSE…). `advice` says where the address
 * was written and what to do about it; empty where nothing is known.
 */
export class ListenError extends Error {
  readonly code: string;
  readonly advice: string;

  constructor(message: string, cause: NodeJS.ErrnoException, origin: string, other: string) {
    super(message, { cause });
    this.name = 'ListenError';
    this.code = cause.code ?? 'ERR_LISTEN';
    const advice = adviceFor(this.code, other);
    this.advice = advice === '' || origin === '' ? advice : `${origin}: ${advice}`;
  }
}

function adviceFor(code: string, other: string): string {
  switch (code) {
    case 'EADDRINUSE':
      if (other !== '') return `${other} has the same port: use a different port for each`;
      return 'another process is already listening there: stop it, or choose another port (-1 selects a free port)';
    case 'EADDRNOTAVAIL':
      return 'this machine does not have that address: choose one of its addresses, or 0.0.0.0 for all';
    case 'EACCES':
      return 'that port is privileged: start the server with more privileges, or choose a port above 1023';
    case 'ERR_SOCKET_BAD_PORT':
      return 'a port is a number from 1 to 65535, or -1 for a free port';
    case 'ENOTFOUND':
      return 'the host name cannot be resolved: choose an address of this machine, or 0.0.0.0 for all';
    default:
      return '';
  }
}

/** nats-server's fatal line up to the reason. */
const beginnings: Partial<Record<ListenerName, (at: string, port: number) => string>> = {
  client: (at) => `Error listening on port: ${at}, `,
  cluster: (_, port) => `Error listening on router port: ${port} - `,
  gateway: (_, port) => `Error listening on gateway port: ${port} - `,
  leafNode: (_, port) => `Error listening on leafnode port: ${port} - `,
  websocket: () => 'Unable to listen for websocket connections: ',
  mqtt: () => 'Unable to listen for MQTT connections: ',
  httpApi: () => 'Unable to listen for HTTP API requests: ',
};

/** @internal The error with which a start fails. An error about certificates stays as it is. */
export function listenError(name: ListenerName, options: Options, error: unknown): Error {
  if (error instanceof TlsLoadError) return error;
  const cause = error as NodeJS.ErrnoException;
  const { host, port } = addressOf(name, options);
  const address = joinHostPort(host, port === -1 ? 0 : port);
  const text = listenText(address, port, cause);
  const before = beginnings[name]?.(address, port) ?? '';
  return listenErrorOf(name, options, before + (name === 'client' ? `"${text}"` : text), cause);
}

/** @internal The same with a text of its own. */
export function listenErrorOf(
  name: ListenerName,
  options: Options,
  message: string,
  cause: NodeJS.ErrnoException,
): ListenError {
  return new ListenError(message, cause, originOf(name, options), twinOf(name, options));
}

function addressOf(name: ListenerName, options: Options): { host: string; port: number } {
  const { host, httpPort, httpsPort } = options;
  if (name === 'client') return { host, port: options.port };
  if (name === 'http') return { host, port: httpPort };
  return name === 'https' ? { host, port: httpsPort } : options[name];
}

/** As it was typed; a listener that nobody mentioned has the port that is the default. */
function originOf(name: ListenerName, options: Options): string {
  const { port } = addressOf(name, options);
  return options.portOrigins[name] ?? (name === 'client' ? `port ${port}, the default` : '');
}

const names: readonly ListenerName[] = [
  ...(['client', 'http', 'https', 'cluster', 'gateway', 'leafNode', 'websocket', 'mqtt'] as const),
  'httpApi',
];

/** Another listener of the same configuration that wants the same port. */
function twinOf(name: ListenerName, options: Options): string {
  const { port } = addressOf(name, options);
  const isTwin = (one: ListenerName) => one !== name && addressOf(one, options).port === port;
  const twin = port > 0 ? names.find(isTwin) : undefined;
  return twin === undefined ? '' : originOf(twin, options) || twin;
}

function listenText(address: string, port: number, cause: NodeJS.ErrnoException): string {
  const badPort = cause.code === 'ERR_SOCKET_BAD_PORT';
  return `listen tcp${badPort ? `: address ${port}: invalid port` : ` ${address}: ${listenProblem(cause)}`}`;
}

function listenProblem(error: NodeJS.ErrnoException): string {
  if (error.code === 'ENOTFOUND') return 'no such host';
  return bindReasons.get(error.code ?? '') ?? error.message;
}
