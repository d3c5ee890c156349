import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { getEventListeners } from 'node:events';
import { test } from 'node:test';
import { inspect } from 'node:util';
import { HttpFailure } from '../platform/http-client.ts';
import type { BucketError } from './bucket-error.ts';
import { S3Bucket } from './s3-bucket.ts';
import { hashPieceBytes } from './sign-request.ts';
import {
  errorReply,
  type Outcome,
  reply,
  scriptedBucket,
  settings,
} from './test-support/scripted-bucket.ts';

const whole = { bytesMax: 10 };
const body = Buffer.from('abc');

test('only status 404 with NoSuchKey is a missing object, and only what may pass is repeated', async () => {
  const cases: [Outcome, kind: string, code: string, isTransient: boolean][] = [
    [errorReply(404, 'NoSuchKey'), 'missing', 'NoSuchKey', false],
    [errorReply(404, 'NoSuchBucket'), 'refused', 'NoSuchBucket', false],
    [reply(404), 'refused', '', false],
    [reply(404, '<html><Code>NoSuchKey</Code></html>'), 'refused', '', false],
    [reply(404, '<Error><Code>NoSuchKey</Code>'), 'refused', '', false],
    [errorReply(403, 'NoSuchKey'), 'refused', 'NoSuchKey', false],
    [errorReply(403, 'AccessDenied'), 'refused', 'AccessDenied', false],
    [reply(307, '', { location: 'https://other.example.com/' }), 'refused', '', false],
    [errorReply(501, 'NotImplemented'), 'refused', 'NotImplemented', false],
    [errorReply(500, 'NoSuchKey'), 'refused', 'NoSuchKey', true],
    [errorReply(503, 'SlowDown'), 'refused', 'SlowDown', true],
    [errorReply(400, 'RequestTimeout'), 'refused', 'RequestTimeout', true],
    [reply(429), 'refused', '', true],
    [new HttpFailure('timeout', ''), 'timeout', '', true],
    [new HttpFailure('broken', ''), 'broken', '', true],
    [new HttpFailure('unreachable', '', { code: 'ENOTFOUND' }), 'unreachable', 'ENOTFOUND', true],
    [new HttpFailure('tls', ''), 'tls', '', false],
    [new HttpFailure('too_long', '', { status: 502 }), 'refused', '', true],
    [new HttpFailure('too_long', '', { status: 200 }), 'too_large', '', false],
  ];
  for (const [outcome, kind, code, isTransient] of cases) {
    const expected = { kind, code, status: outcome.status, isTransient };
    const { bucket, requests } = scriptedBucket([outcome], { attemptsMax: 3 });
    await assert.rejects(bucket.get('k', whole), expected);
    assert.equal(requests.length, isTransient ? 3 : 1, inspect(outcome));
    if (kind === 'missing') await bucket.delete('k');
    else await assert.rejects(bucket.delete('k'), expected);
  }
});

test('pauses grow with jitter from 0.1 to 30 seconds, and each attempt is signed anew', async () => {
  const { bucket, requests, pausesMs } = scriptedBucket([reply(503)], { attemptsMax: 14 });
  await assert.rejects(bucket.put('k', body), { status: 503 });
  assert.equal(pausesMs.length, 13);
  for (const [i, ms] of pausesMs.entries()) {
    const longestMs = Math.min(200 * 2 ** i, 30_000);
    assert.ok(ms >= longestMs / 2 && ms <= longestMs, `pause ${i}: ${ms}`);
  }
  assert.equal(new Set(pausesMs.slice(-5)).size, 5);
  assert.equal(requests[0]?.headers['x-amz-date'], '20300102T030405Z');
  assert.equal(new Set(requests.slice(4).map(({ headers }) => headers.Authorization)).size, 10);
});

test('the time limit of an attempt grows with its data', async () => {
  const { bucket, requests } = scriptedBucket([reply(200)]);
  await bucket.delete('k');
  await bucket.put('k', Buffer.alloc(1024 * 1024));
  assert.deepEqual(
    requests.map(({ timeoutMs }) => timeoutMs),
    [10_000, 14_000],
  );
});

test('a read resolves only with exactly what was asked for', async () => {
  const get = (
    response: Outcome,
    part = { offset: 2, length: 3 } as Parameters<S3Bucket['get']>[1],
  ) => scriptedBucket([response]).bucket.get('k', part);
  const partial = (range: string | undefined, text = 'abc') =>
    reply(206, text, { 'content-range': range });
  assert.deepEqual(await get(partial('bytes 2-4/5')), body);
  assert.deepEqual(await get(reply(200, body), { offset: 0, length: 3 }), body);
  assert.deepEqual(await get(reply(200, body, { 'content-range': 'bytes 2-4/5' })), body);
  const chunked = { 'content-length': undefined, 'transfer-encoding': 'chunked' };
  assert.deepEqual(await get(reply(200, body, chunked), whole), body);
  const wrongRanges = [
    'bytes 1-3/9',
    'bytes 1-4/9',
    'bytes 2-5/9',
    'bytes 2-4/4',
    'bytes 2-4',
    undefined,
  ];
  for (const response of [
    ...wrongRanges.map((range) => partial(range)),
    partial('bytes 2-4/9', 'ab'),
    partial('bytes 2-4/9', 'abcd'),
    reply(200, body),
    reply(200, body, { 'content-range': 'bytes 0-2/9' }),
    reply(204),
  ])
    await assert.rejects(get(response), { kind: 'invalid' }, inspect(response));
  await assert.rejects(get(partial('bytes 2-3/4', 'ab')), { kind: 'invalid', isTransient: false });
  for (const response of [
    partial('bytes 0-2/9'),
    reply(204),
    reply(200, body, { 'content-length': undefined }),
  ])
    await assert.rejects(get(response, whole), { kind: 'invalid' }, inspect(response));
  await assert.rejects(get(reply(200, body), { bytesMax: 2 }), { kind: 'too_large' });
});

test('a page or an error with status 200 confirms no write and no delete', async () => {
  for (const response of [reply(200, '<html/>'), errorReply(200, 'InternalError'), reply(202)]) {
    const { bucket } = scriptedBucket([response]);
    await assert.rejects(bucket.put('k', body), { kind: 'invalid' });
    await assert.rejects(bucket.delete('k'), { kind: 'invalid' });
  }
});

test('no request is sent for a key that would leave the prefix, or for an impossible range', async () => {
  const { bucket, requests } = scriptedBucket([reply(200)]);
  for (const key of ['', '..', '../x', 'a/./b', '/a', 'a/', 'a//b', 'x'.repeat(1020)]) {
    await assert.rejects(bucket.delete(key), RangeError);
    await assert.rejects(bucket.put(key, body), RangeError);
    await assert.rejects(bucket.get(key, whole), RangeError);
  }
  for (const range of [
    { offset: 0, length: 0 },
    { offset: -1, length: 1 },
    { offset: 0.5, length: 1 },
  ])
    await assert.rejects(bucket.get('k', range), RangeError);
  assert.equal(requests.length, 0);
  await bucket.delete('%2e%2e/a\\b');
  assert.equal(requests[0]?.url, 'https://logs.s3.example.com/prod/%252e%252e/a%5Cb');
});

test('the client itself refuses plain HTTP beyond loopback, and missing credentials', () => {
  const { host } = scriptedBucket([]);
  const plain = { ...settings, endpoint: 'http://s3.example.com' };
  assert.throws(() => new S3Bucket(plain, host), /plain HTTP/);
  assert.ok(new S3Bucket({ ...plain, insecure: true }, host));
  assert.throws(() => new S3Bucket({ ...settings, secretKey: '' }, host), /secret_key is required/);
});

test('a body of 32 MiB is hashed in pieces, and once for all attempts', async () => {
  const large = Buffer.alloc(32 * 1024 * 1024 + 1, 'abcdefg');
  const { bucket, host, requests } = scriptedBucket([reply(500), reply(200)]);
  let turns = 0;
  host.turns = {
    next: async () => {
      turns++;
    },
  };
  await bucket.put('k', large);
  assert.ok(hashPieceBytes <= 512 * 1024);
  assert.equal(turns, (large.length - 1) / hashPieceBytes);
  const { headers } = requests[1]!;
  assert.equal(headers['content-md5'], createHash('md5').update(large).digest('base64'));
  assert.equal(headers['x-amz-content-sha256'], createHash('sha256').update(large).digest('hex'));
});

test('a call is cancelled before it begins, while it hashes, and in a pause', async () => {
  const cancelled = { kind: 'cancelled', isTransient: false };
  const { bucket, host, requests } = scriptedBucket([reply(503)]);
  await assert.rejects(bucket.list('', AbortSignal.abort()), cancelled);

  const hashing = new AbortController();
  let turns = 0;
  host.turns = { next: () => Promise.resolve(++turns === 2 ? hashing.abort() : undefined) };
  await assert.rejects(
    bucket.put('k', Buffer.alloc(9 * hashPieceBytes), hashing.signal),
    cancelled,
  );
  assert.deepEqual([turns, requests.length], [2, 0]);

  const pausing = new AbortController();
  let isCleared = false;
  host.timers = {
    after() {
      queueMicrotask(() => pausing.abort());
      return { clear: () => void (isCleared = true) };
    },
  };
  await assert.rejects(bucket.delete('k', pausing.signal), cancelled);
  assert.deepEqual([requests.length, isCleared], [1, true]);
  assert.deepEqual(getEventListeners(pausing.signal, 'abort'), []);
});

test('neither an error nor the bucket shows a credential, wherever a response has it', async () => {
  for (const secret of [settings.accessKey, settings.secretKey]) {
    const lower = secret.toLowerCase();
    for (const response of [
      errorReply(403, secret),
      errorReply(403, `Unknown${secret}`),
      reply(
        400,
        `<Error><Code>X1</Code><Message>${secret}</Message><Region>${lower}</Region></Error>`,
      ),
      reply(301, '', { 'x-amz-bucket-region': lower }),
      reply(200, `<ListBucketResult>${secret}<`),
      reply(
        200,
        `<ListBucketResult><Contents><Key>${secret}</Key><Size>1</Size></Contents></ListBucketResult>`,
      ),
    ]) {
      const { bucket } = scriptedBucket([response]);
      const error = await bucket.list('').catch((thrown: BucketError) => thrown);
      assert.ok(error instanceof Error);
      assert.ok(
        !inspect([error, bucket], { depth: 9 }).toLowerCase().includes(lower),
        error.message,
      );
    }
  }
});
