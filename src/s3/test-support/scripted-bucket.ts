/** An S3 client whose requests get prepared responses. Its pauses take no real time, and only move its clock. */
import {
  HttpFailure,
  type HttpLimits,
  type HttpRequest,
  type HttpResponseWithHeaders,
} from '../../platform/http-client.ts';
import { SimRandom } from '../../platform/sim/sim-random.ts';
import { S3Bucket, type S3Host, type S3Limits } from '../s3-bucket.ts';
import { emptyS3Settings, type S3Settings } from '../s3-settings.ts';

export type Outcome = HttpResponseWithHeaders | HttpFailure;

export const settings: S3Settings = {
  ...emptyS3Settings(),
  endpoint: 'https://s3.example.com',
  bucket: 'logs',
  prefix: 'prod',
  accessKey: 'TESTACCESSKEY',
  secretKey: 'TestSecret0123',
};

export function reply(
  status: number,
  text: Buffer | string = '',
  more: Record<string, string | undefined> = {},
): HttpResponseWithHeaders {
  const body = Buffer.from(text);
  return { status, statusText: '', headers: { 'content-length': `${body.length}`, ...more }, body };
}

export const errorReply = (status: number, code: string): HttpResponseWithHeaders =>
  reply(status, `<Error><Code>${code}</Code></Error>`);

/** The last outcome is repeated. `host` may be changed before the first call. */
export function scriptedBucket(outcomes: readonly Outcome[], limits: Partial<S3Limits> = {}) {
  const requests: (HttpRequest & HttpLimits)[] = [];
  const pausesMs: number[] = [];
  let nowMs = Date.UTC(2030, 0, 2, 3, 4, 5);
  const host: { -readonly [Part in keyof S3Host]: S3Host[Part] } = {
    clock: { nowMs: () => nowMs },
    disk: { readFile: () => Promise.reject(new Error('there are no files')) },
    random: new SimRandom(1),
    turns: { next: () => Promise.resolve() },
    timers: {
      after(ms, callback) {
        pausesMs.push(ms);
        nowMs += ms;
        void Promise.resolve().then(callback);
        return { clear() {} };
      },
    },
    http: {
      send(request, given) {
        const outcome = outcomes[requests.length] ?? outcomes.at(-1)!;
        requests.push({ ...request, ...given });
        return outcome instanceof HttpFailure ? Promise.reject(outcome) : Promise.resolve(outcome);
      },
    },
  };
  return { bucket: new S3Bucket(settings, host, limits), host, requests, pausesMs };
}
