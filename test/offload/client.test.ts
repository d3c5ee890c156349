/** The S3 client over real connections, with the faults of a network. */
import assert from 'node:assert/strict';
import { getEventListeners, once } from 'node:events';
import * as http from 'node:http';
import { type TestContext, test } from 'node:test';
import { inspect } from 'node:util';
import type { S3Limits } from '../../src/s3/s3-bucket.ts';
import { eventually } from '../patience.ts';
import { assertBucketContract, patternOf, whole } from './bucket-contract.ts';
import { assertNoSecret, openBucket, settingsFor } from './client.ts';
import { FaultProxy, withFlippedByte } from './fault-proxy.ts';
import { bodyOf, listenOnLoopback, s3Error } from './loopback.ts';
import { MockS3, pem } from './mock-s3.ts';

const body = patternOf(2000);

async function behindProxy(t: TestContext, limits: Partial<S3Limits> = {}) {
  const mock = await MockS3.start(t);
  const proxy = await FaultProxy.start(t, mock.url);
  mock.objects.set('prod/k', body);
  return { mock, proxy, bucket: openBucket(t, settingsFor(proxy.url), limits) };
}

test('the client is a bucket over HTTPS, without a prefix', async (t) => {
  const { url } = await MockS3.start(t, 'server');
  const settings = settingsFor(url, { caFile: pem('ca'), prefix: '' });
  await assertBucketContract(openBucket(t, settings, { pageKeys: 2 }));
});

test('without path_style the bucket is in the signed host name', async (t) => {
  const mock = await MockS3.start(t);
  mock.domain = 's3.test';
  const endpoint = mock.url.replace('127.0.0.1', mock.domain);
  await assertBucketContract(
    openBucket(t, settingsFor(endpoint, { pathStyle: false, insecure: true })),
  );
  const put = mock.requests.find(({ method }) => method === 'PUT');
  assert.deepEqual([put?.headers.host, put?.url], [`logs.${new URL(endpoint).host}`, '/prod/a/1']);
});

test('a lost response, a damaged upload and a cut download are repeated', async (t) => {
  const { mock, proxy, bucket } = await behindProxy(t);
  proxy.inject({ drop: 'close' }, { alterRequest: withFlippedByte });
  await bucket.put('new', body);
  assert.deepEqual([mock.objects.get('prod/new'), proxy.requests.length], [body, 3]);
  proxy.inject({ truncateAt: 1999 }, { respond: s3Error(500, 'InternalError') });
  assert.deepEqual(await bucket.get('new', whole), body);
  proxy.faultOf = () => ({ truncateAt: 5 });
  await assert.rejects(bucket.get('k', whole), { kind: 'broken', isTransient: true });
  await assert.rejects(bucket.get('none', whole), { kind: 'broken' });
  await assert.rejects(bucket.list(''), { kind: 'broken' });
  proxy.faultOf = () => ({ alter: (reply) => ({ ...reply, body: patternOf(70_000) }) });
  await assert.rejects(bucket.get('k', { offset: 1, length: 5 }), { kind: 'too_large' });
});

test('a redirection is not followed', async (t) => {
  const { mock, proxy, bucket } = await behindProxy(t);
  proxy.inject({ respond: { status: 307, headers: { location: `${mock.url}/logs/prod/k` } } });
  await assert.rejects(bucket.get('k', whole), { kind: 'refused', status: 307 });
  assert.deepEqual(mock.requests, []);
});

test('idle connections that the other side has closed cost no attempt', async (t) => {
  const { proxy, bucket } = await behindProxy(t, { attemptsMax: 1 });
  for (const how of ['unnoticed', 'noticed'] as const) {
    for (const call of [
      () => bucket.get('k', whole),
      () => bucket.put('k', patternOf(1_000_000)),
    ]) {
      await Promise.all([1, 2, 3].map(() => bucket.list('')));
      assert.ok(proxy.closeIdleConnections(how) >= 3);
      await call();
    }
  }
});

test('attempts end at their time limit, also those that wait for a connection', async (t) => {
  const { proxy, bucket } = await behindProxy(t, { attemptMs: 100, attemptsMax: 2 });
  proxy.faultOf = () => ({ drop: 'hang' });
  const timedOut = { kind: 'timeout', isTransient: true };
  await Promise.all(Array.from({ length: 20 }, () => assert.rejects(bucket.delete('k'), timedOut)));
});

test('an upload that arrives after its retry is intact, although the caller has reused the buffer', async (t) => {
  const { mock, proxy, bucket } = await behindProxy(t, { attemptMs: 1000 });
  const gate = new EventTarget();
  proxy.inject({ holdUntil: once(gate, 'open') });
  const reused = Buffer.from(body);
  await bucket.put('late', reused);
  reused.fill(0);
  mock.objects.clear();
  gate.dispatchEvent(new Event('open'));
  assert.deepEqual(await eventually('the first upload', () => mock.objects.get('prod/late')), body);
});

test('one signal cancels many calls at once, sent or waiting, and frees their connections', async (t) => {
  const { proxy, bucket } = await behindProxy(t, { attemptMs: 600_000 });
  const warnings: Error[] = [];
  process.on('warning', (warning) => warnings.push(warning));
  proxy.faultOf = () => ({ drop: 'hang' });
  const { signal: kept } = new AbortController();
  const controller = new AbortController();
  const get = (signal: AbortSignal) => bucket.get('k', whole, signal);
  const sent = Array.from({ length: 16 }, () => get(controller.signal));
  await eventually('all connections in use', () => proxy.requests.length === 16);
  const waiting = new AbortController();
  const queued = get(waiting.signal);
  await new Promise(setImmediate);
  waiting.abort();
  await assert.rejects(queued, { kind: 'cancelled' });
  controller.abort();
  await Promise.all(sent.map((call) => assert.rejects(call, { kind: 'cancelled' })));
  proxy.faultOf = () => undefined;
  assert.deepEqual(await get(kept), body);
  assert.deepEqual(
    [getEventListeners(kept, 'abort'), warnings, proxy.requests.length],
    [[], [], 17],
  );
});

test('an upload that is refused early stops sending', async (t) => {
  const large = Buffer.alloc(32 * 1024 * 1024);
  let received = 0;
  let isClosed = false;
  const server = http.createServer({ keepAliveTimeout: 0 }, (request, response) => {
    request.socket.on('close', () => (isClosed = true));
    request.on('data', (piece: Buffer) => (received += piece.length));
    response.writeHead(403).end(s3Error(403, 'AccessDenied').body);
  });
  const bucket = openBucket(
    t,
    settingsFor(`http://127.0.0.1:${await listenOnLoopback(t, server)}`),
  );
  await assert.rejects(bucket.put('k', large), { code: 'AccessDenied' });
  await eventually('the end of the upload', () => isClosed || received === large.length);
  assert.ok(received < large.length);
});

test('a large upload asks first, so that a refusal with a closed connection keeps its status', async (t) => {
  const server = http.createServer((request) => request.socket.destroy());
  server.on('checkContinue', (_, response) => {
    response.writeHead(403, { connection: 'close' }).end(s3Error(403, 'AccessDenied').body);
  });
  const url = `http://127.0.0.1:${await listenOnLoopback(t, server)}`;
  const bucket = openBucket(t, settingsFor(url), { attemptsMax: 1 });
  for (let i = 0; i < 12; i++)
    await assert.rejects(bucket.put('k', Buffer.alloc(8 << 20)), { status: 403 });
});

for (const [what, status, expectedAsks] of [
  ['refuses', 417, 1],
  ['ignores', undefined, 2],
] as const)
  test(`large uploads pass a proxy that ${what} the header Expect`, async (t) => {
    const large = patternOf(1 << 20);
    const received: Buffer[] = [];
    let asks = 0;
    const take: http.RequestListener = (request, response) =>
      void bodyOf(request).then((bytes) => response.end(() => received.push(bytes)));
    const server = http.createServer(take).on('checkContinue', (request, response) => {
      asks++;
      if (status === undefined) take(request, response);
      else response.writeHead(status).end();
    });
    const url = `http://127.0.0.1:${await listenOnLoopback(t, server)}`;
    const bucket = openBucket(t, settingsFor(url), { attemptsMax: 1 });
    await bucket.put('a', large);
    await bucket.put('b', large);
    await eventually('both bodies', () => received.length === 2);
    assert.ok(received.every((bytes) => bytes.equals(large)));
    assert.equal(asks, expectedAsks);
  });

test('a listing of several pages begins after a key', async (t) => {
  const mock = await MockS3.start(t);
  for (const key of 'abcdef') mock.objects.set(`prod/${key}`, body);
  const bucket = openBucket(t, settingsFor(mock.url), { pageKeys: 2 });
  const listed = await bucket.list('', undefined, 'a');
  assert.deepEqual(
    listed.map(({ key }) => key),
    [...'bcdef'],
  );
});

test('the encryption headers go with writes only, and are signed', async (t) => {
  const mock = await MockS3.start(t);
  const encryption = { serverSideEncryption: 'aws:kms', kmsKeyId: 'alias/nats' };
  const bucket = openBucket(t, settingsFor(mock.url, encryption));
  await bucket.put('k', body);
  await bucket.list('');
  const name = 'x-amz-server-side-encryption';
  assert.deepEqual(
    mock.requests.map(({ headers }) => [
      headers[name],
      headers[`${name}-aws-kms-key-id`],
      headers.authorization?.includes(name),
    ]),
    [
      ['aws:kms', 'alias/nats', true],
      [undefined, undefined, false],
    ],
  );
});

test('a response that is not HTTP and echoes the request is not kept in the error', async (t) => {
  const server = http.createServer(({ socket, headers }) =>
    socket.end(headers.authorization ?? ''),
  );
  const bucket = openBucket(
    t,
    settingsFor(`http://127.0.0.1:${await listenOnLoopback(t, server)}`),
  );
  await assert.rejects(bucket.list(''), (error: Error) => {
    const text = inspect(error, { depth: 9 });
    assertNoSecret(text);
    return /kind: 'broken'/.test(text) && !text.includes('<Buffer');
  });
});
