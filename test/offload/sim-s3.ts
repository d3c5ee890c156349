/** `MockS3` on simulated time, as the HTTP client of a server reaches it. */
import type { Clock } from '../../src/platform/clock.ts';
import {
  HttpFailure,
  type HttpRequest,
  type HttpResponseWithHeaders,
} from '../../src/platform/http-client.ts';
import { type Reply, type SeenRequest, s3Error } from './loopback.ts';
import type { MockS3 } from './mock-s3.ts';

/** It stands in front of the mock, and may call `pass` to get its reply. It throws an `HttpFailure` to send none. */
export type Service = (request: SeenRequest, pass: () => Reply) => Reply | Promise<Reply>;
export const working: Service = (_request, pass) => pass();
export const down: Service = () => s3Error(503, 'SlowDown');
export const isListing = ({ url }: { url: string }): boolean => url.includes('list-type');
/** Records, claims and all other small objects that have no messages. */
export const isBookkeeping = (keyOrUrl: string): boolean =>
  /\/(lease-|record-|owner$|discarded$|names\/)/.test(keyOrUrl);

/** Nothing listens there. */
export const simEndpoint = 'http://127.0.0.1:1';

export interface SimS3 {
  readonly s3: MockS3;
  readonly service: Service;
  readonly clock: Clock;
  sleep(ms: number): Promise<void>;
}

export function sendTo(to: SimS3, request: HttpRequest): Promise<HttpResponseWithHeaders> {
  return new Promise((resolve, reject) => {
    const cancel = () => reject(new HttpFailure('cancelled', 'cancelled'));
    request.signal?.addEventListener('abort', cancel);
    void serve(to, request)
      .then(resolve, reject)
      .finally(() => request.signal?.removeEventListener('abort', cancel));
  });
}

async function serve(to: SimS3, { method, url, headers, body = Buffer.alloc(0) }: HttpRequest) {
  const lower = Object.entries(headers).map(([name, value]) => [name.toLowerCase(), value]);
  const seen = {
    method,
    url: url.replace(simEndpoint, ''),
    headers: Object.fromEntries(lower),
    body,
  };
  await to.sleep(5);
  const reply = await to.service(seen, () => {
    to.s3.clockAheadMs = to.clock.nowMs() - Date.now();
    return to.s3.replyTo(seen);
  });
  await to.sleep(5);
  const sent = Buffer.from(reply.body ?? '');
  return {
    status: reply.status,
    statusText: '',
    headers: { ...reply.headers, 'content-length': `${sent.length}` } as Record<string, string>,
    body: sent,
  };
}
