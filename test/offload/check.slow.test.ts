/** `tnatsd offload check`: what it says about each failure, and what it leaves in the bucket. */
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { BucketCheck, type CheckHost } from '../../src/cli/offload/bucket-check.ts';
import { HttpFailure } from '../../src/platform/http-client.ts';
import type { S3Settings } from '../../src/s3/s3-settings.ts';
import { freePort } from '../free-port.ts';
import { eventually } from '../patience.ts';
import {
  assertNoSecret,
  configOf,
  credentials,
  hostFor,
  runCheck,
  runProgram,
  settingsFor,
} from './client.ts';
import { type Fault, FaultProxy, withFlippedByte } from './fault-proxy.ts';
import { s3Error } from './loopback.ts';
import { MockS3, pem } from './mock-s3.ts';

/** Runs the check in this process, expects it to fail, and gives what it said. */
async function failureOf(t: TestContext, settings: S3Settings, host: Partial<CheckHost> = {}) {
  const lines: string[] = [];
  const check = new BucketCheck(settings, { ...hostFor(t, settings), ...host }, (line) =>
    lines.push(line),
  );
  const works = await check.run();
  const text = lines.join('\n');
  assertNoSecret(text);
  assert.deepEqual([works, lines.at(-1)], [false, 'The check failed.'], text);
  return text;
}

test('the check writes, reads, lists and deletes an object', async (t) => {
  const mock = await MockS3.start(t, 'server');
  mock.region = 'eu-central-1';
  const settings = settingsFor(mock.url, {
    region: mock.region,
    caFile: pem('ca'),
    prefix: 'a/b/',
  });
  // None of these may be used.
  const env = {
    ...process.env,
    AWS_ACCESS_KEY_ID: 'a',
    AWS_SECRET_ACCESS_KEY: 'b',
    AWS_SESSION_TOKEN: 'c',
  };
  const { output } = runProgram(t, ['offload', 'check'], configOf(settings), env);
  assert.match(await output, /^Checking .*\n(ok .*\n){7}The bucket works\.\nexit 0$/);
  // The last request looks for the objects of streams, to try the keys on them.
  assert.match(
    decodeURIComponent(mock.requests.pop()!.url),
    /^\/logs\?list-type=2.*&prefix=a\/b\/$/,
  );
  const requests = mock.requests.map(({ method, url, headers }) => {
    assert.match(decodeURIComponent(url), /^\/logs(\/|\?.*prefix=)a\/b\/tnatsd-check-\w{16}\//);
    assert.equal(headers['x-amz-security-token'], undefined);
    return url.includes('?') ? 'list' : headers.range ? 'range' : method;
  });
  assert.deepEqual(requests, ['list', 'PUT', 'GET', 'range', 'list', 'DELETE', 'GET']);
  assert.equal(mock.objects.size, 0);
});

test('a wrong command or configuration has the exit code 2, and a failed check 1', async (t) => {
  const run = (words: string[], config: string) => runProgram(t, words, config).output;
  assert.match(await run(['offload', 'verify'], ''), /^Usage:.*exit 2$/s);
  assert.match(await run(['offload', 'check'], 'jetstream {}'), /has no offload block.*\nexit 2$/);
  const closed = settingsFor(`http://127.0.0.1:${await freePort()}`);
  assert.match(
    await runCheck(t, closed),
    /connection refused\n.*cannot be reached.*\nThe check failed.\nexit 1$/,
  );
});

test('a wrong key, secret, region, clock, bucket or addressing style is named, and nothing is written', async (t) => {
  const mock = await MockS3.start(t);
  const check = (more: Partial<S3Settings>) => failureOf(t, settingsFor(mock.url, more));
  assert.match(await check({ accessKey: 'other' }), /does not know the access key/);
  assert.match(await check({ secretKey: 'other' }), /secret does not belong to the access key/);
  assert.match(await check({ region: 'eu-west-1' }), /Set "region: us-east-1"/);
  assert.match(await check({ bucket: 'none' }), /The bucket none does not exist/);
  const byName = (name: string) => ({
    endpoint: mock.url.replace('127.0.0.1', name),
    insecure: true,
  });
  assert.match(
    await check({ ...byName('s3.test'), pathStyle: false }),
    /style is wrong.*"path_style: true"/,
  );
  mock.domain = 's3.test';
  assert.match(
    await check(byName('logs.s3.test')),
    /style is wrong.*Remove the bucket from endpoint/,
  );
  mock.clockAheadMs = 20 * 60_000;
  assert.match(await check({}), /clock of this machine is 20 minutes behind/);
  assert.ok(mock.requests.every(({ method }) => method === 'GET'));
});

test('each missing permission is named, and so is an object that is left', async (t) => {
  const mock = await MockS3.start(t);
  const cases = [
    ['ListBucket'],
    ['PutObject'],
    ['GetObject'],
    ['PutObject', 'DeleteObject'],
    ['ListBucket', 'GetObject', 'DeleteObject'],
  ] as const;
  for (const denied of cases) {
    mock.denied.clear();
    for (const permission of denied) mock.denied.add(permission);
    const text = await failureOf(t, settingsFor(mock.url));
    const resource = (name: string) => `arn:aws:s3:::logs${name === 'ListBucket' ? '' : '/prod/*'}`;
    assert.deepEqual(
      text.match(/s3:\w+ on \S+(?=\.)/g),
      denied.map((name) => `s3:${name} on ${resource(name)}`),
    );
    assert.deepEqual(text.match(/\S+(?= in the bucket logs may be left)/g) ?? [], [
      ...mock.objects.keys(),
    ]);
  }
  assert.equal(mock.objects.size, 1);
});

test('a refusal that comes from key management names the permissions of KMS', async (t) => {
  const proxy = await FaultProxy.start(t, (await MockS3.start(t)).url);
  for (const respond of [
    s3Error(
      403,
      'AccessDenied',
      '<Message>not authorized to perform: kms:GenerateDataKey</Message>',
    ),
    s3Error(400, 'KMS.DisabledException'),
  ]) {
    proxy.faultOf = ({ method }) => (method === 'PUT' ? { respond } : undefined);
    const text = await failureOf(t, settingsFor(proxy.url));
    assert.match(text, /kms:GenerateDataKey and kms:Decrypt/);
    assert.doesNotMatch(text, /s3:PutObject/);
  }
});

test('an untrusted certificate, a wrong scheme and an unknown name are explained', async (t) => {
  const [secure, foreign, plain] = await Promise.all([
    MockS3.start(t, 'server'),
    MockS3.start(t, 'server-example'),
    MockS3.start(t),
  ]);
  const check = (url: string, more = {}) => failureOf(t, settingsFor(url, more));
  assert.match(
    await check(secure.url, { caFile: pem('other-ca'), insecure: true }),
    /is not trusted\. Set ca_file/,
  );
  assert.match(await check(foreign.url, { caFile: pem('ca') }), /for another host name/);
  assert.match(await check(secure.url.replace('https', 'http')), /needs https/);
  assert.match(
    await check(plain.url.replace('http', 'https'), { caFile: pem('ca') }),
    /speaks plain http/,
  );
  assert.deepEqual(
    [secure, foreign, plain].flatMap(({ requests }) => requests),
    [],
  );
  const unknown = new HttpFailure('unreachable', 'no such host', { code: 'ENOTFOUND' });
  const http = { send: () => Promise.reject(unknown) };
  assert.match(
    await failureOf(t, settingsFor('https://s3.test', { pathStyle: false }), { http }),
    /logs\.s3\.test cannot be resolved.*"path_style: true"/,
  );
});

test('a service that loses, changes or keeps the object fails the check', async (t) => {
  const mock = await MockS3.start(t);
  const proxy = await FaultProxy.start(t, mock.url);
  const emptyListing = '<ListBucketResult><IsTruncated>false</IsTruncated></ListBucketResult>';
  const elsewhere = { status: 301, headers: { 'x-amz-bucket-region': 'eu-west-1' } };
  const cases: [request: RegExp, Fault, RegExp, left: number][] = [
    [/^GET/, { respond: { status: 200, body: '<html>' } }, /not of a web console/, 0],
    [/^GET/, { respond: elsewhere }, /Set "region: eu-west-1"/, 0],
    [/^GET/, { respond: { status: 302, headers: { location: '/' } } }, /follows no redirection/, 0],
    [/^PUT/, { respond: { status: 200 } }, /confirmed the write, but does not have/, 0],
    [/^PUT/, { respond: s3Error(503, 'SlowDown') }, /503 SlowDown\n.*overloaded/, 0],
    [/^PUT/, { drop: 'close' }, /FAILED {2}write.*ok +delete/s, 0],
    [/^GET.*object$/, { alter: withFlippedByte }, /FAILED {2}read the object: the bytes differ/, 0],
    [/bytes=/, { alter: withFlippedByte }, /FAILED {2}read a range of it: the bytes differ/, 0],
    [/list-type/, { respond: { status: 200, body: emptyListing } }, /does not show the object/, 0],
    [/^DELETE/, { respond: { status: 204 } }, /can still be read.*may be left/s, 1],
  ];
  for (const [pattern, fault, expected, left] of cases) {
    proxy.faultOf = ({ method, url, headers }) =>
      pattern.test(`${method} ${url}${headers.range ?? ''}`) ? fault : undefined;
    assert.match(await failureOf(t, settingsFor(proxy.url)), expected);
    assert.equal(mock.objects.size, left, String(expected));
  }
});

test('a step that never ends is given up, and a write that may still arrive is reported', async (t) => {
  const proxy = await FaultProxy.start(t, (await MockS3.start(t)).url);
  const settings = settingsFor(proxy.url);
  const { timers } = hostFor(t, settings);
  let endStep = (): void => {};
  const after = (ms: number, callback: () => void) => {
    if (ms === 20_000) endStep = callback;
    return timers.after(ms, callback);
  };
  proxy.faultOf = ({ method }) => {
    if (method !== 'PUT') return undefined;
    endStep();
    return { drop: 'hang' };
  };
  assert.match(
    await failureOf(t, settings, { timers: { after } }),
    /did not respond in time.*may still appear/s,
  );
});

test('an interrupted check deletes its object', async (t) => {
  const mock = await MockS3.start(t);
  const proxy = await FaultProxy.start(t, mock.url);
  proxy.inject({}, {}, { drop: 'hang' });
  const { child, output } = runProgram(t, ['offload', 'check'], configOf(settingsFor(proxy.url)));
  await eventually('the read', () => proxy.requests.length === 3);
  assert.equal(mock.objects.size, 1);
  child.kill('SIGINT');
  assert.match(
    await output,
    /write the object\nok +delete the object\nThe check was interrupted\.\nexit 1$/,
  );
  assert.equal(mock.objects.size, 0);
});

test('a server that echoes the signed request gets none of it printed', async (t) => {
  const proxy = await FaultProxy.start(t, (await MockS3.start(t)).url);
  const settings = settingsFor(proxy.url);
  const echoes = (status: number, code: string) => {
    proxy.faultOf = ({ headers }) => {
      const echo = `${JSON.stringify(headers)} ${credentials.secretKey}`;
      const inside = `<Message>${echo}</Message><Region>${echo}</Region>`;
      const reply = s3Error(status, code || echo, inside);
      return { respond: { ...reply, headers: { location: echo, 'x-amz-bucket-region': echo } } };
    };
  };
  for (const status of [200, 301, 400, 403, 500]) {
    for (const code of ['', 'AccessDenied', 'Other', credentials.accessKey]) {
      echoes(status, code);
      await failureOf(t, settings);
    }
  }
  echoes(403, 'SignatureDoesNotMatch');
  assert.match(await runCheck(t, settings), /403 SignatureDoesNotMatch.*exit 1$/s);
});
