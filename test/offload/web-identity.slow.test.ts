/** `web_identity`: temporary credentials from a mock of STS. */
import assert from 'node:assert/strict';
import { rmSync, writeFileSync } from 'node:fs';
import { type TestContext, test } from 'node:test';
import { inspect } from 'node:util';
import { parse } from 'yaml';
import { errorText } from '../../src/base/error-text.ts';
import { projectRoot } from '../../src/base/test-support/project-root.ts';
import { S3Bucket } from '../../src/s3/s3-bucket.ts';
import type { WebIdentity } from '../../src/s3/s3-settings.ts';
import { read } from '../documents/blocks.ts';
import { freePort } from '../free-port.ts';
import { optionsOf } from '../options/sample-configs.ts';
import { eventually } from '../patience.ts';
import { configOf, credentials, hostFor, runProgram, settingsFor } from './client.ts';
import { MockS3 } from './mock-s3.ts';
import { MockSts, secretMark, stsError } from './mock-sts.ts';
import { metadata, OffloadServer } from './offload-server.ts';

const minuteMs = 60_000;
const noKeys = { accessKey: '', secretKey: '' };

/** The options in place of the keys, as `configOf` takes them. */
const optionsFor = ({ tokenFile, roleArn, stsUrl }: WebIdentity): object => ({
  ...noKeys,
  web_identity: { token_file: tokenFile, role_arn: roleArn, sts_url: stsUrl },
});

function withoutSecret(text: string): string {
  assert.doesNotMatch(text, new RegExp(secretMark, 'i'));
  return text;
}

/** A client, whose time and that of the servers pass by `pass`. */
async function setUp(t: TestContext) {
  const s3 = await MockS3.start(t);
  const sts = await MockSts.start(t, s3);
  const settings = settingsFor(s3.url, { ...noKeys, webIdentity: sts.identity });
  let aheadMs = 0;
  const clock = { nowMs: () => Date.now() + aheadMs };
  const bucket = new S3Bucket(settings, { ...hostFor(t, settings), clock }, { attemptsMax: 3 });
  const pass = (minutes: number): void => {
    aheadMs += minutes * minuteMs;
    s3.clockAheadMs += minutes * minuteMs;
  };
  /** Resolves with the number of the session that has signed the request. */
  const put = async (): Promise<number> => {
    const before = s3.requests.length;
    await bucket.put('a', Buffer.from('a'));
    assert.equal(s3.requests.length, before + 1);
    return Number(/Id(\d+)/.exec(s3.requests.at(-1)!.headers.authorization!)![1]);
  };
  return { s3, sts, bucket, pass, put };
}

test('requests share the credentials, which are renewed in time with the newest token', async (t) => {
  const { sts, bucket, pass, put } = await setUp(t);
  await Promise.all([1, 2, 3, 4].map(() => bucket.list('')));
  pass(29);
  assert.deepEqual([await put(), await put(), sts.requests.length], [0, 0, 1]);
  sts.rotateToken();
  pass(2);
  assert.equal(await put(), 0);
  await eventually('the new credentials', async () => (await put()) === 1);
  pass(61);
  assert.deepEqual([await put(), sts.requests.length], [2, 3]);
  withoutSecret(inspect(bucket, { depth: 5, showHidden: true }));
});

test('an outage of STS matters only when the credentials have expired', async (t) => {
  const { sts, pass, put } = await setUp(t);
  await put();
  sts.fault = () => stsError(503, 'ServiceUnavailable');
  pass(45);
  for (let i = 0; i < 20; i++) assert.equal(await put(), 0);
  await eventually('one renewal', () => sts.requests.length === 2);
  pass(15);
  await assert.rejects(put(), { kind: 'no_credentials', message: /503 ServiceUnavailable$/ });
  sts.fault = undefined;
  rmSync(sts.identity.tokenFile);
  await assert.rejects(put(), /token_file cannot be read: ENOENT$/);
  sts.rotateToken();
  assert.equal(await put(), 1);
});

test('the expiry counts by the clock of STS', async (t) => {
  const { s3, sts, pass, put } = await setUp(t);
  s3.clockAheadMs = 10 * minuteMs;
  sts.lifeMs = 15 * minuteMs;
  await put();
  pass(16);
  assert.equal(await put(), 1);
});

test('credentials that S3 calls expired are replaced, but only once for a request', async (t) => {
  const { s3, sts, bucket } = await setUp(t);
  await bucket.list('');
  for (const session of s3.sessions.values()) session.expiresMs = 0;
  await bucket.list('');
  s3.sessions.set = (key, session) =>
    Map.prototype.set.call(s3.sessions, key, { ...session, expiresMs: 0 });
  for (const session of s3.sessions.values()) session.expiresMs = 0;
  await assert.rejects(bucket.list(''), { message: 'status 400 ExpiredToken' });
  assert.equal(sts.requests.length, 3);
});

test('a token that STS refuses at first is sent again', async (t) => {
  const { sts, put } = await setUp(t);
  sts.fault = () => {
    sts.fault = undefined;
    return stsError(400, 'InvalidIdentityToken');
  };
  await put();
  assert.equal(sts.requests.length, 2);
});

test('a request that waits for STS can be cancelled', async (t) => {
  const { sts, bucket } = await setUp(t);
  const stopping = new AbortController();
  sts.fault = () => {
    stopping.abort();
    return new Promise(() => {});
  };
  await assert.rejects(bucket.list('', stopping.signal), { kind: 'cancelled' });
  assert.equal(sts.requests.length, 1);
});

test('offload check explains what fails, and uses no credentials of the environment', async (t) => {
  const { s3, sts } = await setUp(t);
  const env = {
    AWS_ACCESS_KEY_ID: credentials.accessKey,
    AWS_SECRET_ACCESS_KEY: credentials.secretKey,
    AWS_WEB_IDENTITY_TOKEN_FILE: sts.identity.tokenFile,
    AWS_ROLE_ARN: sts.identity.roleArn,
  };
  const check = async (more: Partial<WebIdentity> = {}): Promise<string> => {
    const config = configOf(settingsFor(s3.url, optionsFor({ ...sts.identity, ...more })));
    return withoutSecret(await runProgram(t, ['offload', 'check'], config, env).output);
  };
  assert.match(await check({ roleArn: 'arn:b' }), /403 AccessDenied\n.*trust policy.*exit 1$/s);
  const closed = `http://127.0.0.1:${await freePort()}`;
  assert.match(await check({ stsUrl: closed }), /connection refused\n.*Check that sts_url/);
  writeFileSync(sts.identity.tokenFile, `${secretMark}.other`);
  assert.match(await check(), /400 InvalidIdentityToken\n.*audience/);
  sts.rotateToken();
  sts.token = `${secretMark}token1`;
  writeFileSync(sts.identity.tokenFile, sts.token);
  for (const [reply, expected] of [
    [stsError(400, 'ExpiredTokenException'), /The token has expired/],
    [stsError(400, sts.token), /STS responded with status 400\n/],
    [{ status: 307, headers: { location: s3.url } }, /status 307\n.*final address/],
    [{ status: 200, body: `<a>${sts.token}</a>` }, /has no valid credentials/],
    [{ status: 200, body: 'a'.repeat(70_000) }, /longer than 65536 bytes/],
  ] as const) {
    sts.fault = () => reply;
    assert.match(await check(), expected);
  }
  assert.deepEqual(s3.requests, []);
  sts.fault = undefined;
  assert.match(await check(), /The bucket works\.\nexit 0$/);
  s3.denied.add('PutObject');
  assert.match(await check(), /The role lacks the permission s3:PutObject/);
});

test('a wrong block is refused without a request, and without its values', async (t) => {
  const { s3, sts } = await setUp(t);
  const configWith = (more: Partial<WebIdentity>, keys = {}): string =>
    configOf(settingsFor(s3.url, { ...optionsFor({ ...sts.identity, ...more }), ...keys }));
  const errorOf = (config: string): string => {
    try {
      return optionsOf(config) && 'accepted';
    } catch (error) {
      return withoutSecret(errorText(error));
    }
  };
  for (const [more, expected] of [
    [{ tokenFile: '' }, /web_identity\.token_file is required/],
    [{ tokenFile: sts.token }, /token_file must be a readable file: ENOENT/],
    [{ tokenFile: `${projectRoot}/NOTICE` }, /token_file must contain only a token/],
    [{ roleArn: '' }, /role_arn is required/],
    [{ roleArn: sts.token }, /role_arn must be the ARN/],
    [{ stsUrl: '' }, /sts_url is required/],
    [{ stsUrl: 'sts.example.com' }, /sts_url must be an https or http URL/],
    [{ stsUrl: `https://a:${secretMark}@sts.example.com` }, /must not contain a user/],
    [{ stsUrl: 'http://sts.example.com' }, /sts_url uses plain HTTP/],
  ] as const)
    assert.match(errorOf(configWith(more)), expected);
  assert.equal(
    errorOf(configWith({ stsUrl: 'http://sts.example.com' }, { insecure: true })),
    'accepted',
  );
  assert.match(errorOf(configWith({}, credentials)), /web_identity cannot be used with access_key/);
  const check = () => runProgram(t, ['-t'], `listen: "127.0.0.1:-1"\n${configWith({})}`).output;
  assert.match(await check(), /is valid.*\nexit 0$/s);
  writeFileSync(sts.identity.tokenFile, '\n');
  assert.match(
    await check(),
    /server\.conf:\d+:\d+: offload: web_identity\.token_file is empty.*exit 1$/s,
  );
  assert.deepEqual([sts.requests, s3.requests], [[], []]);
});

test('a server offloads with the credentials of a role', async (t) => {
  const { s3, sts } = await setUp(t);
  sts.lifeMs = 3000;
  const server = await OffloadServer.start(t, s3.url, optionsFor(sts.identity));
  assert.equal(sts.requests.length, 0);
  await server.ask('STREAM.CREATE.S', { name: 'S', subjects: ['S'], metadata });
  await server.fill('S', 500);
  await server.untilOffloaded('S', 8e6);
  sts.fault = () => stsError(400, 'InvalidIdentityToken', sts.token);
  const finding = /offload_failing.*web_identity gives no credentials.*InvalidIdentityToken/s;
  await eventually('the finding', async () => finding.test(await server.page('/findings')));
  for (const path of ['/findings', '/varz', '/metrics']) withoutSecret(await server.page(path));
  sts.rotateToken();
  sts.fault = undefined;
  await server.assertReplay('S', 500);
  withoutSecret(server.log);
});

test('the values for the Helm chart are a valid block, and mount its token', async (t) => {
  const { config, container, podTemplate } = parse(read('deploy/helm-values-offload.yaml'));
  const [mount, volume] = [container.patch[0].value, podTemplate.patch[0].value];
  const { web_identity: identity } = config.jetstream.merge.offload;
  const { path } = volume.projected.sources[0].serviceAccountToken;
  assert.deepEqual([mount.name, identity.token_file], [volume.name, `${mount.mountPath}/${path}`]);
  identity.token_file = (await setUp(t)).sts.identity.tokenFile;
  const { options } = optionsOf(`jetstream: ${JSON.stringify(config.jetstream.merge)}`);
  assert.equal(options.jetstream.offload?.webIdentity?.roleArn, identity.role_arn);
});
