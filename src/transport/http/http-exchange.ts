/** One request and its response on Node. However it ends, nothing is sent or received afterwards. */

import type * as http from 'node:http';
import type * as https from 'node:https';
import {
  HttpFailure,
  type HttpLimits,
  type HttpRequest,
  type HttpResponseWithHeaders,
} from '../../platform/http-client.ts';
import { nodeScheduler, nodeTimers } from '../../platform/node/node-timers.ts';
import { askProxy } from '../proxy/http-proxy.ts';
import { proxyFor } from '../proxy/proxy-environment.ts';
import type { ConnectLimit } from './http-agents.ts';

const headerBytesMax = 64 * 1024;
/** TLS encrypts all of a write at once, so a large body is written over several turns. */
const writePieceBytes = 256 * 1024;
const agreementMs = 1000;
/** The errors of a request whose connection was closed at the other end. */
const goneCodes: ReadonlySet<string | undefined> = new Set(['ECONNRESET', 'EPIPE']);

/** The connections of one scheme, and Node's function that makes a request on them. */
export interface Pool {
  readonly agent: http.Agent;
  readonly request: typeof https.request;
}

export interface Exchange extends HttpRequest {
  readonly usesProxy?: boolean;
}

/** The request was sent on a kept connection that the other side had closed. */
export class ClosedMeanwhile extends Error {}

export function exchange(
  pool: Pool,
  wanted: Exchange,
  { timeoutMs, bytesMax }: HttpLimits,
): Promise<HttpResponseWithHeaders> {
  return new Promise((resolve, reject) => {
    const { signal } = wanted;
    if (signal?.aborted) return reject(cancelled());
    const request = startRequest(pool, wanted, timeoutMs);
    const stopWatching = (): void => {
      timer.clear();
      signal?.removeEventListener('abort', onAbort);
    };
    // It rejects by itself, because Node reports nothing while a request waits for its connection.
    const fail = (error: Error): void => {
      stopWatching();
      request.destroy();
      reject(error);
    };
    const succeed = (response: HttpResponseWithHeaders): void => {
      stopWatching();
      // A refusal can come before the whole body was sent.
      if (!request.writableFinished) request.destroy();
      resolve(response);
    };
    const onAbort = (): void => fail(cancelled());
    const timer = nodeTimers.after(timeoutMs, () => fail(timedOut()));
    signal?.addEventListener('abort', onAbort);
    request.on('error', (error: NodeJS.ErrnoException) => {
      const closed = request.reusedSocket && goneCodes.has(error.code);
      fail(closed ? new ClosedMeanwhile(error.message, { cause: error }) : error);
    });
    request.on('response', (response) => void readResponse(response, bytesMax).then(succeed, fail));
    if (wanted.asksFirst) writeWhenAgreed(request, wanted.body);
    else writeBody(request, wanted.body);
  });
}

const cancelled = (): HttpFailure => new HttpFailure('cancelled', 'the request was cancelled');
const timedOut = (): HttpFailure =>
  new HttpFailure('timeout', 'context deadline exceeded (Client.Timeout exceeded)');

function startRequest(pool: Pool, wanted: Exchange, timeoutMs: number): http.ClientRequest {
  const target = new URL(wanted.url);
  const proxy = wanted.usesProxy ? proxyFor(target, process.env) : undefined;
  const asked = proxy && askProxy(proxy, target);
  const length = wanted.body && { 'content-length': wanted.body.length };
  const expect = wanted.asksFirst === true && { expect: '100-continue' };
  const options: https.RequestOptions & ConnectLimit = {
    method: wanted.method,
    maxHeaderSize: headerBytesMax,
    ...asked,
    headers: { 'user-agent': 'tnatsd', ...length, ...expect, ...wanted.headers, ...asked?.headers },
    agent: pool.agent,
    proxy,
    connectTimeoutMs: timeoutMs,
  };
  return pool.request(target, options);
}

/** A server need not answer the question (RFC 9110, section 10.1.1). One that sends its response instead gets no body. */
function writeWhenAgreed(request: http.ClientRequest, body: Buffer | undefined): void {
  const stopWaiting = (): void => {
    timer.clear();
    request.off('continue', write);
  };
  const write = (): void => {
    stopWaiting();
    writeBody(request, body);
  };
  const timer = nodeTimers.after(agreementMs, write);
  request.on('continue', write).on('response', stopWaiting).on('close', stopWaiting);
}

function writeBody(request: http.ClientRequest, rest: Buffer | undefined): void {
  if (request.destroyed) return;
  if (rest === undefined || rest.length <= writePieceBytes) return void request.end(rest);
  request.write(rest.subarray(0, writePieceBytes), (error) => {
    if (!error) nodeScheduler.yieldThen(() => writeBody(request, rest.subarray(writePieceBytes)));
  });
}

async function readResponse(
  response: http.IncomingMessage,
  bytesMax: number,
): Promise<HttpResponseWithHeaders> {
  const body = await readBody(response, bytesMax);
  const status = response.statusCode ?? 0;
  const headers = Object.fromEntries(
    Object.entries(response.headers).map(([name, value]) => [name, value?.toString()]),
  );
  return { status, statusText: `${status} ${response.statusMessage ?? ''}`, headers, body };
}

/** A body of known length is copied as it arrives, because joining many megabytes would make a long turn. */
async function readBody(response: http.IncomingMessage, bytesMax: number): Promise<Buffer> {
  const announced = Number(response.headers['content-length']);
  const whole = announced <= bytesMax ? Buffer.allocUnsafe(announced) : undefined;
  const pieces: Buffer[] = [];
  let size = 0;
  for await (const piece of response as AsyncIterable<Buffer>) {
    if (size + piece.length > bytesMax) {
      const details = { status: response.statusCode };
      throw new HttpFailure('too_long', `response is longer than ${bytesMax} bytes`, details);
    }
    if (whole === undefined) pieces.push(piece);
    else piece.copy(whole, size);
    size += piece.length;
  }
  if (!response.complete) throw new HttpFailure('broken', 'unexpected EOF');
  return whole?.subarray(0, size) ?? Buffer.concat(pieces);
}
