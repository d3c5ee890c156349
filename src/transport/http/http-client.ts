/**
 * HTTP and HTTPS requests on Node, for account JWTs, OIDC keys and S3. Connections are kept for the next request. Time, bytes,
 * redirections and connections all have a limit.
 *
 * Errors are worded as Go words them where there is a counterpart: they end in log lines that
 * operators know.
 */

import { goQuote } from '../../base/go-quote.ts';
import { emptyTls } from '../../options/default-options.ts';
import { joinHostPort, parseGoUrl, redactUrl } from '../../options/read/go-url.ts';
import type { TlsOptions } from '../../options/types.ts';
import {
  type HttpClient,
  HttpFailure,
  type HttpFailureKind,
  type HttpLimits,
  type HttpRequest,
  type HttpRequestOptions,
  type HttpResponse,
  type HttpResponseWithHeaders,
  type HttpSender,
} from '../../platform/http-client.ts';
import { performance } from '../../platform/node/real-time.ts';
import type { BlockOcsp } from '../ocsp/ocsp.ts';
import { checkServerPin, checkServerStatus } from '../tls/check-server.ts';
import { HandshakeError } from '../tls/handshake-error.ts';
import { buildTlsClient } from '../tls/tls-context.ts';
import type { TlsClientSettings } from '../tls/tls-dial.ts';
import { reachingAll } from './http-agents.ts';
import { ClosedMeanwhile, type Exchange, exchange, type Pool } from './http-exchange.ts';

/** The same limit as in Go's client. */
const redirectionsMax = 10;
const usualConnectionsMax = 16;
const idleTimeoutMs = 30_000;
const redirecting = new Set([301, 302, 303, 307, 308]);

interface Pools {
  readonly plain: Pool;
  readonly secure: Pool;
}

export class NodeHttpClient implements HttpClient, HttpSender {
  private readonly tls: TlsClientSettings | undefined;
  private readonly connectionsMax: number;
  private pools: Promise<Pools> | undefined;

  /** Throws in nats-server's words when a certificate or key cannot be used. */
  constructor(tls: TlsOptions | undefined, ocsp?: BlockOcsp, connectionsMax = usualConnectionsMax) {
    this.connectionsMax = connectionsMax;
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
    const pools = await (this.pools ??= loadPools(this.tls, this.connectionsMax));
    const deadline = performance.now() + limits.timeoutMs;
    let next = url;
    try {
      for (let hop = 0; hop < redirectionsMax; hop++) {
        const request = { method: 'GET', url: next, headers, usesProxy } as const;
        const response = await sendOnce(pools, request, deadline, limits.bytesMax);
        const { location } = response.headers;
        if (!redirecting.has(response.status) || location === undefined) return response;
        const target = new URL(location, next);
        if (sameOrigin && target.origin !== new URL(url).origin)
          throw new Error('redirected to another origin');
        next = target.href;
      }
      throw new Error(`stopped after ${redirectionsMax} redirects`);
    } catch (error) {
      throw new Error(`Get ${goQuote(redacted(next))}: ${reasonOf(error)}`, { cause: error });
    }
  }

  async send(request: HttpRequest, limits: HttpLimits): Promise<HttpResponseWithHeaders> {
    const pools = await (this.pools ??= loadPools(this.tls, this.connectionsMax));
    try {
      return await sendOnce(pools, request, performance.now() + limits.timeoutMs, limits.bytesMax);
    } catch (error) {
      throw failureOf(error);
    }
  }

  close(): void {
    void this.pools?.then(({ plain, secure }) => {
      plain.agent.destroy();
      secure.agent.destroy();
    });
    this.pools = undefined;
  }
}

/** Loaded with the first request: most servers never make one. */
async function loadPools(
  tls: TlsClientSettings | undefined,
  connectionsMax: number,
): Promise<Pools> {
  const [plain, secure] = await Promise.all([import('node:http'), import('node:https')]);
  const kept = {
    keepAlive: true,
    maxSockets: connectionsMax,
    maxFreeSockets: Math.floor((connectionsMax * 2) / 3),
    timeout: idleTimeoutMs,
  };
  let settings = tls;
  const tlsOf = () => (settings ??= buildTlsClient(emptyTls()));
  return {
    plain: { agent: reachingAll(new plain.Agent(kept), tlsOf), request: plain.request },
    secure: { agent: reachingAll(new secure.Agent(kept), tlsOf), request: secure.request },
  };
}

/**
 * A kept connection may be one that the other side has closed meanwhile; that says nothing of the other side, and a new one is
 * tried, as Go does.
 */
async function sendOnce(
  pools: Pools,
  request: Exchange,
  deadline: number,
  bytesMax: number,
): Promise<HttpResponseWithHeaders> {
  const { protocol } = new URL(request.url);
  if (protocol !== 'https:' && protocol !== 'http:')
    throw new Error(`unsupported protocol scheme ${goQuote(protocol.slice(0, -1))}`);
  const pool = protocol === 'https:' ? pools.secure : pools.plain;
  const ask = () =>
    exchange(pool, request, { timeoutMs: Math.max(1, deadline - performance.now()), bytesMax });
  try {
    return await ask();
  } catch (error) {
    if (!(error instanceof ClosedMeanwhile)) throw error;
    // The other idle sockets have been idle just as long.
    for (const socket of Object.values(pool.agent.freeSockets).flat()) socket?.destroy();
    return ask();
  }
}

function failureOf(error: unknown): HttpFailure {
  if (error instanceof HttpFailure) return error;
  const { code } = error as DialError;
  // An error of the HTTP parser carries the bytes of the response, which may echo the request.
  const cause = code?.startsWith('HPE_') ? undefined : error;
  return new HttpFailure(kindOf(error), reasonOf(error), { code, cause });
}

function kindOf(error: unknown): HttpFailureKind {
  const { code, syscall } = error as DialError;
  if (code === 'ETIMEDOUT') return 'timeout';
  if (error instanceof HandshakeError) return code === 'ECONNRESET' ? 'unreachable' : 'tls';
  return syscall === 'connect' || syscall === 'getaddrinfo' ? 'unreachable' : 'broken';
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
