/**
 * Asks OCSP responders over HTTP, through the proxy that the environment names. Everything is bounded: how long a query may take, how large its
 * answer may be, how many run at once and how many wait. Errors are worded as Go words them.
 */

import * as http from 'node:http';
import * as https from 'node:https';
import { FewAtATime } from '../../base/few-at-a-time.ts';
import { emptyTls } from '../../options/default-options.ts';
import { nodeTimers } from '../../platform/node/node-timers.ts';
import { type ConnectLimit, reachingAll } from '../http/http-agents.ts';
import { askProxy } from '../proxy/http-proxy.ts';
import { proxyFor } from '../proxy/proxy-environment.ts';
import { buildTlsClient } from '../tls/tls-context.ts';
import type { TlsClientSettings } from '../tls/tls-dial.ts';

export interface ResponderReply {
  readonly status: number;
  readonly body: Buffer;
}

export interface ResponderLimits {
  readonly replyBytesMax: number;
  readonly concurrentMax: number;
  readonly waitingMax: number;
}

export const responderLimits: ResponderLimits = {
  // Answers have one or two kilobytes; with a chain of certificates somewhat more.
  replyBytesMax: 256 * 1024,
  concurrentMax: 64,
  waitingMax: 1024,
};
/** As Go's client. */
const redirectsMax = 10;

interface Query {
  readonly method: 'GET' | 'POST';
  readonly url: string;
  readonly body: Buffer | undefined;
  readonly timeoutMs: number;
}

let settings: TlsClientSettings | undefined;
const tls = () => (settings ??= buildTlsClient(emptyTls()));
const agents = {
  'http:': reachingAll(new http.Agent(), tls),
  'https:': reachingAll(new https.Agent(), tls),
};

export class ResponderClient {
  private readonly limits: ResponderLimits;
  private readonly queries: FewAtATime;

  constructor(limits: ResponderLimits = responderLimits) {
    this.limits = limits;
    this.queries = new FewAtATime(limits.concurrentMax);
  }

  get(url: string, timeoutMs: number): Promise<ResponderReply> {
    return this.run({ method: 'GET', url, body: undefined, timeoutMs });
  }

  post(url: string, body: Buffer, timeoutMs: number): Promise<ResponderReply> {
    return this.run({ method: 'POST', url, body, timeoutMs });
  }

  /** Time spent waiting counts. */
  private async run(query: Query): Promise<ResponderReply> {
    const { timeoutMs } = query;
    const deadline = new AbortController();
    const timer = nodeTimers.after(timeoutMs, () => deadline.abort());
    try {
      if (this.queries.isBusy && this.queries.waitingCount() >= this.limits.waitingMax)
        throw new Error('too many OCSP queries are waiting');
      return await this.queries.run(() => this.follow(query, deadline.signal), deadline.signal);
    } catch (error) {
      const reason = deadline.signal.aborted ? timeoutText : problemText(error as Error);
      const method = query.method === 'GET' ? 'Get' : 'Post';
      throw new Error(`${method} "${query.url}": ${reason}`, { cause: error });
    } finally {
      timer.clear();
    }
  }

  private async follow(first: Query, signal: AbortSignal): Promise<ResponderReply> {
    let query = first;
    for (let hops = 0; ; hops++) {
      const { target, ...reply } = await send(query, signal, this.limits.replyBytesMax);
      if (target === undefined) return reply;
      if (hops === redirectsMax) throw new Error(`stopped after ${redirectsMax} redirects`);
      const again = query.method === 'GET' || reply.status === 307 || reply.status === 308;
      query = again
        ? { ...query, url: target }
        : { ...query, method: 'GET', url: target, body: undefined };
    }
  }
}

const timeoutText = 'context deadline exceeded (Client.Timeout exceeded while awaiting headers)';

interface Answer extends ResponderReply {
  /** Where to ask instead. */
  readonly target: string | undefined;
}

async function send(query: Query, signal: AbortSignal, bytesMax: number): Promise<Answer> {
  const url = new URL(query.url);
  if (url.protocol !== 'http:' && url.protocol !== 'https:') {
    throw new Error(`unsupported protocol scheme "${url.protocol.slice(0, -1)}"`);
  }
  const { request } = url.protocol === 'https:' ? https : http;
  const proxy = proxyFor(url, process.env);
  const asked = proxy && askProxy(proxy, url);
  const headers = query.body && {
    'Content-Type': 'application/ocsp-request',
    Accept: 'application/ocsp-response',
    'Content-Length': query.body.length,
  };
  return new Promise((resolve, reject) => {
    const options: https.RequestOptions & ConnectLimit = {
      method: query.method,
      agent: agents[url.protocol as keyof typeof agents],
      connectTimeoutMs: query.timeoutMs,
      proxy,
      signal,
      ...asked,
      headers: { ...headers, ...asked?.headers },
    };
    const sent = request(url, options, (reply) => {
      readReply(reply, bytesMax).then((body) => {
        const status = reply.statusCode ?? 0;
        resolve({ status, body, target: redirectTarget(status, reply.headers.location, url) });
      }, reject);
    });
    sent.on('error', reject);
    sent.end(query.body);
  });
}

function redirectTarget(
  status: number,
  location: string | undefined,
  from: URL,
): string | undefined {
  if (location === undefined || ![301, 302, 303, 307, 308].includes(status)) return undefined;
  return new URL(location, from).href;
}

async function readReply(reply: http.IncomingMessage, bytesMax: number): Promise<Buffer> {
  const parts: Buffer[] = [];
  let size = 0;
  for await (const part of reply as AsyncIterable<Buffer>) {
    size += part.length;
    // Leaving the loop destroys the connection.
    if (size > bytesMax) throw new Error(`OCSP response is larger than ${bytesMax} bytes`);
    parts.push(part);
  }
  return Buffer.concat(parts);
}

function problemText(error: Error): string {
  const { code, address, port } = error as NodeJS.ErrnoException & {
    address?: string;
    port?: number;
  };
  const { hostname } = error as { hostname?: string };
  if (code === 'ECONNREFUSED') {
    const host = address?.includes(':') ? `[${address}]` : address;
    return `dial tcp ${host}:${port}: connect: connection refused`;
  }
  if (code === 'ENOTFOUND') return `dial tcp: lookup ${hostname}: no such host`;
  if (code === 'ECONNRESET') return 'EOF';
  return error.message;
}
