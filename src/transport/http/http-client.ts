/**
 * HTTP and HTTPS requests on Node, for account JWTs and OIDC keys. Small answers, few requests: connections are
 * kept for the next one, all else is bounded: time, bytes, redirections, connections.
 *
 * Errors are worded as Go words them where there is a counterpart: they end in log lines that
 * operators know.
 */

import type * as http from 'node:http';
import type * as https from 'node:https';
import { goQuote } from '../../base/go-quote.ts';
import { emptyTls } from '../../options/default-options.ts';
import { joinHostPort, parseGoUrl, redactUrl } from '../../options/read/go-url.ts';
import type { TlsOptions } from '../../options/types.ts';
import type {
  HttpClient,
  HttpLimits,
  HttpRequestOptions,
  HttpResponse,
} from '../../platform/http-client.ts';
import { nodeTimers } from '../../platform/node/node-timers.ts';
import { performance } from '../../platform/node/real-time.ts';
import type { BlockOcsp } from '../ocsp/ocsp.ts';
import { askProxy } from '../proxy/http-proxy.ts';
import { proxyFor } from '../proxy/proxy-environment.ts';
import { checkServerPin, checkServerStatus } from '../tls/check-server.ts';
import { buildTlsClient } from '../tls/tls-context.ts';
import type { TlsClientSettings } from '../tls/tls-dial.ts';
import { type ConnectLimit, reachingAll } from './http-agents.ts';

/** The same limit as in Go's client. */
const redirectionsMax = 10;
const connectionsMax = 16;
const idleConnectionsMax = 10;
const idleTimeoutMs = 30_000;
const headerBytesMax = 64 * 1024;
const redirecting = new Set([301, 302, 303, 307, 308]);

interface Agents {
  readonly http: http.Agent;
  readonly https: https.Agent;
  readonly get: typeof http.get;
  readonly getSecure: typeof https.get;
}

interface Exchange {
  readonly bytesMax: number;
  readonly headers: Readonly<Record<string, string>>;
  readonly usesProxy: boolean;
}

export class NodeHttpClient implements HttpClient {
  private readonly tls: TlsClientSettings | undefined;
  private agents: Promise<Agents> | undefined;

  /** Throws in nats-server's words when a certificate or key cannot be used. */
  constructor(tls: TlsOptions | undefined, ocsp?: BlockOcsp) {
    this.tls = tls && {
      ...buildTlsClient(tls),
      checkServer: async (secured) => {
        checkServerPin(secured, tls);
        await checkServerStatus(secured, tls, ocsp);
      },
    };
  }

  async get(
    url: string,
    limits: HttpLimits,
    { headers = {}, sameOrigin = false, usesProxy = false }: HttpRequestOptions = {},
  ): Promise<HttpResponse> {
    const agents = await (this.agents ??= loadAgents(this.tls));
    const deadline = performance.now() + limits.timeoutMs;
    let next = url;
    try {
      for (let hop = 0; hop < redirectionsMax; hop++) {
        const answer = await getOnce(agents, next, deadline, {
          bytesMax: limits.bytesMax,
          headers,
          usesProxy,
        });
        if (typeof answer !== 'string') return answer;
        if (sameOrigin && new URL(answer).origin !== new URL(url).origin)
          throw new Error('redirected to another origin');
        next = answer;
      }
      throw new Error(`stopped after ${redirectionsMax} redirects`);
    } catch (error) {
      throw new Error(`Get ${goQuote(redacted(next))}: ${reasonOf(error)}`, { cause: error });
    }
  }

  close(): void {
    void this.agents?.then(({ http: plain, https: secure }) => {
      plain.destroy();
      secure.destroy();
    });
    this.agents = undefined;
  }
}

/** Loaded with the first request: most servers never make one. */
async function loadAgents(tls: TlsClientSettings | undefined): Promise<Agents> {
  const [plain, secure] = await Promise.all([import('node:http'), import('node:https')]);
  const kept = {
    keepAlive: true,
    maxSockets: connectionsMax,
    maxFreeSockets: idleConnectionsMax,
    timeout: idleTimeoutMs,
  };
  let settings = tls;
  const tlsOf = () => (settings ??= buildTlsClient(emptyTls()));
  return {
    http: reachingAll(new plain.Agent(kept), tlsOf),
    https: reachingAll(new secure.Agent(kept), tlsOf),
    get: plain.get,
    getSecure: secure.get,
  };
}

/**
 * Resolves with the answer, or with the URL it redirects to. A kept connection may be one that the other side has closed meanwhile; that
 * says nothing of the other side, and a new one is tried, as Go does.
 */
async function getOnce(
  agents: Agents,
  url: string,
  deadline: number,
  exchange: Exchange,
): Promise<HttpResponse | string> {
  const target = new URL(url);
  const secure = target.protocol === 'https:';
  if (!secure && target.protocol !== 'http:') {
    const scheme = goQuote(target.protocol.slice(0, -1));
    throw new Error(`unsupported protocol scheme ${scheme}`);
  }
  const agent = secure ? agents.https : agents.http;
  const get = secure ? agents.getSecure : agents.get;
  const ask = () => send(get, agent, target, Math.max(1, deadline - performance.now()), exchange);
  try {
    return await ask();
  } catch (error) {
    if (!(error instanceof ClosedMeanwhile)) throw error;
    // The other idle sockets have been idle just as long.
    for (const socket of Object.values(agent.freeSockets).flat()) socket?.destroy();
    return ask();
  }
}

function send(
  get: typeof https.get,
  agent: http.Agent,
  target: URL,
  timeoutMs: number,
  { bytesMax, headers, usesProxy }: Exchange,
): Promise<HttpResponse | string> {
  return new Promise((resolve, reject) => {
    const proxy = usesProxy ? proxyFor(target, process.env) : undefined;
    const asked = proxy && askProxy(proxy, target);
    const options: https.RequestOptions & ConnectLimit = {
      maxHeaderSize: headerBytesMax,
      ...asked,
      headers: { 'user-agent': 'tnatsd', ...headers, ...asked?.headers },
      agent,
      proxy,
      connectTimeoutMs: timeoutMs,
    };
    const request = get(target, options);
    const timer = nodeTimers.after(timeoutMs, () => request.destroy(new TimeoutError()));
    const settle = (finish: () => void): void => {
      timer.clear();
      finish();
    };
    request.on('error', (error: NodeJS.ErrnoException) => {
      const closed = request.reusedSocket && goneCodes.has(error.code);
      settle(() => reject(closed ? new ClosedMeanwhile(error.message, { cause: error }) : error));
    });
    request.on('response', (response) => {
      readAnswer(response, target, bytesMax).then(
        (answer) => settle(() => resolve(answer)),
        (error: Error) => {
          request.destroy();
          settle(() => reject(error));
        },
      );
    });
  });
}

async function readAnswer(
  response: http.IncomingMessage,
  asked: URL,
  bytesMax: number,
): Promise<HttpResponse | string> {
  const body = await readBody(response, bytesMax);
  const status = response.statusCode ?? 0;
  const { location } = response.headers;
  if (redirecting.has(status) && location !== undefined) return new URL(location, asked).href;
  return { status, statusText: `${status} ${response.statusMessage ?? ''}`, body };
}

async function readBody(response: http.IncomingMessage, bytesMax: number): Promise<Buffer> {
  const pieces: Buffer[] = [];
  let size = 0;
  for await (const piece of response as AsyncIterable<Buffer>) {
    size += piece.length;
    if (size > bytesMax) throw new Error(`response is longer than ${bytesMax} bytes`);
    pieces.push(piece);
  }
  if (!response.complete) throw new Error('unexpected EOF');
  return Buffer.concat(pieces);
}

/** The errors of a request whose connection was closed at the other end. */
const goneCodes: ReadonlySet<string | undefined> = new Set(['ECONNRESET', 'EPIPE']);

class ClosedMeanwhile extends Error {}

class TimeoutError extends Error {
  constructor() {
    super('context deadline exceeded (Client.Timeout exceeded)');
  }
}

interface DialError extends NodeJS.ErrnoException {
  readonly address?: string;
  readonly port?: number;
  readonly hostname?: string;
}

function reasonOf(error: unknown): string {
  const { code, message, address, port, hostname } = error as DialError;
  if (code === 'ENOTFOUND') return `dial tcp: lookup ${hostname ?? ''}: no such host`;
  if (code !== 'ECONNREFUSED') return message;
  return `dial tcp ${joinHostPort(address ?? '', port ?? 0)}: connect: connection refused`;
}

function redacted(url: string): string {
  try {
    return redactUrl(parseGoUrl(url));
  } catch {
    return '(no URL)';
  }
}
