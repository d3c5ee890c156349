/**
 * The way of a request: origin, route, login, body, rate limit, and then the route's own work. Whatever refuses it throws `HttpError`,
 * which becomes the response here. Nothing in this folder logs a URL or a header, because they can hold credentials.
 */
import type { ClientContext } from '../client/client.ts';
import type { HeaderList } from '../transport/http/api/exchange.ts';
import { Call, jsonType } from './call.ts';
import { callerOf } from './caller-address.ts';
import { sendError } from './error-response.ts';
import type { HttpClient } from './http-client.ts';
import { badRequest, callerGone, HttpError } from './http-error.ts';
import type { HttpExchange, HttpHost } from './http-host.ts';
import { Logins } from './logins.ts';
import { buildOpenApi } from './open-api.ts';
import {
  allowsOrigin,
  checkAnonymousHost,
  checkNotEmbedded,
  corsHeaders,
  PageRefused,
  preflightHeaders,
} from './origins.ts';
import type { Arguments } from './parameters.ts';
import type { Route } from './route.ts';
import { descriptionPath, findRoute, isHealthPath, methodsOf } from './router.ts';

/** Payloads are written by users, so a browser must not guess that one is a page. */
const commonHeaders = ['Cache-Control', 'no-store', 'X-Content-Type-Options', 'nosniff'];
const noBody = Buffer.alloc(0);

export class HttpApi {
  readonly logins: Logins;
  readonly eventStreams = new Set<HttpExchange>();
  /** The server is about to stop. It still serves requests, but tells load balancers to send no more. */
  isLeaving = false;
  private readonly host: HttpHost;
  private description: string | undefined;
  /** Requests that are being served, without those for events. */
  private running = 0;

  constructor(host: HttpHost, context: ClientContext) {
    this.host = host;
    this.logins = new Logins(host, context);
  }

  /** With a `refusal`, that is the response, in the form that the caller needs. */
  serve(exchange: HttpExchange, refusal?: HttpError): void {
    this.respondTo(exchange, refusal).catch((error: unknown) => {
      if (exchange.hasBegun) exchange.abort();
      else sendError(exchange, commonHeaders, new HttpError(500, 'internal error'));
      this.host.faults.contain(error, `${exchange.peer.remoteAddress} - http_api`);
    });
  }

  /** After a reload. */
  closeForbiddenOrigins(): void {
    for (const exchange of this.eventStreams) {
      if (!allowsOrigin(this.host.options.httpApi, exchange.headers.origin)) exchange.abort();
    }
  }

  private async respondTo(exchange: HttpExchange, refusal?: HttpError): Promise<void> {
    const { target } = exchange;
    // node:http leaves out the body of a response to HEAD.
    const method = exchange.method === 'HEAD' ? 'GET' : exchange.method;
    const [path = ''] = target.split('?', 1);
    let headers: HeaderList = commonHeaders;
    let isEventRoute = false;
    try {
      headers = [...headers, ...corsHeaders(exchange, this.host.options.httpApi)];
      // HAProxy checks with OPTIONS by default.
      if (isHealthPath(path) && (method === 'GET' || method === 'OPTIONS')) {
        if (refusal !== undefined) throw refusal;
        if (this.isLeaving) throw new HttpError(503, 'the server is in lame duck mode');
        exchange.respond(200, [...headers, ...jsonType], '{"status":"ok"}');
      } else if (method === 'OPTIONS') {
        exchange.respond(204, [...headers, ...preflightHeaders(exchange, methodsOf(path))]);
      } else if (method === 'GET' && path === descriptionPath) {
        this.description ??= JSON.stringify(buildOpenApi());
        exchange.respond(200, [...headers, ...jsonType], this.description);
      } else {
        const [route, args] = findRoute(method, path, target.slice(path.length + 1));
        isEventRoute = route.result === 'events';
        if (refusal !== undefined) throw refusal;
        await this.callRoute(exchange, route, args, headers);
      }
    } catch (error) {
      if (!(error instanceof HttpError)) throw error;
      if (error instanceof PageRefused && this.host.mayLog(error.message))
        this.host.logger.warn(error.advice);
      sendError(exchange, headers, error, isEventRoute);
    }
  }

  /** Whether a request is under way that will end by itself. */
  get isBusy(): boolean {
    return this.running > 0;
  }

  private async callRoute(
    exchange: HttpExchange,
    route: Route,
    args: Arguments,
    headers: HeaderList,
  ): Promise<void> {
    if (route.result === 'events') checkNotEmbedded(exchange, this.host.options.httpApi);
    const authorization = authorizationOf(exchange, args);
    if (authorization === '') checkAnonymousHost(exchange, this.host.options.httpApi);
    const caller = callerOf(exchange, this.host.options.httpApi.trustedProxies);
    const login = this.logins.acquire(caller, authorization);
    const weight = route.result === 'events' ? 0 : 1;
    this.running += weight;
    const { client, stream } = login;
    try {
      // Even without a wait, this lets the parser finish with the bytes that have arrived.
      await (client.awaitingAuth ? unlessGone(exchange, client.loggedIn) : undefined);
      client.checkOpen();
      if (this.logins.isAnonymous(login)) checkAnonymousHost(exchange, this.host.options.httpApi);
      exchange.trust();
      const body =
        route.body !== undefined && route.body !== 'stream'
          ? await readBody(exchange, client)
          : noBody;
      while (stream.resumed !== undefined) await stream.resumed;
      if (exchange.isOver) return;
      const { eventStreams } = this;
      const call = new Call({ exchange, client, args, body, headers, eventStreams });
      await call.charge(body.length + headerBytes(exchange));
      if (!exchange.isOver) await route.handle(call);
    } finally {
      this.running -= weight;
      this.logins.release(login);
    }
  }
}

function authorizationOf({ headers }: HttpExchange, { authorization }: Arguments): string {
  if (authorization === undefined) return headers.authorization ?? '';
  if (headers.authorization !== undefined)
    throw badRequest('the credentials are in both the header and the query');
  // URLSearchParams writes a space as a plus sign.
  const scheme = /^(basic|bearer)[ +]/i;
  return scheme.test(authorization)
    ? authorization.replace(scheme, '$1 ')
    : `Bearer ${authorization}`;
}

/** Roughly the size of the message header that the request asks for. */
function headerBytes({ rawHeaders }: HttpExchange): number {
  let bytes = 0;
  for (let i = 0; i < rawHeaders.length; i += 2) {
    const name = rawHeaders[i]!;
    if (/^(?:natsh-|idempotency-key$)/i.test(name))
      bytes += name.length + rawHeaders[i + 1]!.length;
  }
  return bytes;
}

function unlessGone(exchange: HttpExchange, work: Promise<void>): Promise<void> {
  return new Promise((resolve, reject) => {
    exchange.onGone(() => reject(callerGone()));
    work.then(resolve, reject);
  });
}

async function readBody(exchange: HttpExchange, client: HttpClient): Promise<Buffer> {
  const { maxPayload, connection } = client;
  const body = await exchange.readBody(
    maxPayload < 0 ? connection.outbound.maxPending : maxPayload,
  );
  if (body === 'gone') throw callerGone();
  if (body === 'tooLarge') throw client.tooLarge();
  return body;
}
