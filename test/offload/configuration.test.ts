/** The `offload` block: its errors, `tnatsd -t`, and a server that has it. */
import assert from 'node:assert/strict';
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { jetstream, jetstreamManager } from '@nats-io/jetstream';
import { errorText } from '../../src/base/error-text.ts';
import { builtRoot } from '../../src/platform/test-support/built-root.ts';
import type { S3Settings } from '../../src/s3/s3-settings.ts';
import { temporaryFolder } from '../conformance/spawned-server.ts';
import { read } from '../documents/blocks.ts';
import { logIn, page, startServer } from '../oidc/issuer.ts';
import { optionsOf } from '../options/sample-configs.ts';
import { eventually } from '../patience.ts';
import { assertNoSecret, configOf, credentials, runProgram, settingsFor } from './client.ts';
import { MockS3, pem } from './mock-s3.ts';

const { accessKey, secretKey } = credentials;
const configWith = (more: Partial<S3Settings>): string =>
  configOf(settingsFor('https://s3.example.com', more));

function errorOf(text: string): string {
  try {
    optionsOf(text);
  } catch (error) {
    assertNoSecret(errorText(error));
    return errorText(error);
  }
  return assert.fail(`accepted: ${text}`);
}

test('a wrong value is refused at its line, with what to do and without the value', () => {
  const cases: [Partial<S3Settings>, string, RegExp][] = [
    [{ endpoint: 's3.example.com:9000' }, 'endpoint', /must be an https or http URL, such as/],
    [
      { endpoint: `https://${accessKey}:${secretKey}@s3.example.com` },
      'endpoint',
      /use access_key/,
    ],
    [{ endpoint: `https://a:${secretKey}/x@s3.example.com` }, 'endpoint', /https or http URL/],
    [{ endpoint: 'https://s3.example.com/logs' }, 'endpoint', /use bucket and prefix/],
    [{ endpoint: 'http://s3.example.com' }, 'endpoint', /use https, or set "insecure: true"/],
    [{ endpoint: 'http://127.0.0.1.example.com' }, 'endpoint', /plain HTTP/],
    [{ endpoint: 'http://localhost:9000', pathStyle: false }, 'endpoint', /"path_style: true"/],
    [{ endpoint: 'https://[::1]', pathStyle: false }, 'endpoint', /"path_style: true"/],
    [{ region: `${secretKey}/` }, 'region', /such as "eu-central-1"/],
    [{ bucket: 's3://logs' }, 'bucket', /only the name/],
    [{ bucket: 'my.logs', pathStyle: false }, 'bucket', /"path_style: true"/],
    [{ prefix: '/prod' }, 'prefix', /without a leading slash/],
    [{ prefix: 'a/../b' }, 'prefix', /such as "nats\/prod"/],
    [{ prefix: 'a*' }, 'prefix', /may only contain/],
    [{ prefix: 'a'.repeat(513) }, 'prefix', /longer than 512/],
    [{ accessKey: `${secretKey}/+` }, 'access_key', /not its secret/],
    [{ secretKey: `${secretKey}\n` }, 'secret_key', /remove it/],
    [{ serverSideEncryption: 'kms' }, 'server_side_encryption', /"AES256", "aws:kms"/],
    [{ kmsKeyId: 'a' }, 'kms_key_id', /needs server_side_encryption/],
    [{ serverSideEncryption: 'aws:kms', kmsKeyId: 'a\nb' }, 'kms_key_id', /id or the ARN/],
    [{ caFile: pem('none') }, 'ca_file', /no such file/],
    [{ caFile: pem('ca-key') }, 'ca_file', /PEM certificates/],
    [{ endpoint: 'http://127.0.0.1', caFile: pem('ca') }, 'ca_file', /needs an https endpoint/],
  ];
  for (const [more, option, advice] of cases) {
    const config = configWith(more);
    const line = config.split('\n').findIndex((one) => one.startsWith(`${option}:`)) + 1;
    assert.match(errorOf(config), new RegExp(`s\\.conf:${line}:\\d+: offload: ${option} `));
    assert.match(errorOf(config), advice);
  }
});

test('a missing, misspelt or misplaced option is refused', () => {
  const config = configWith({});
  for (const option of ['endpoint', 'bucket', 'access_key', 'secret_key']) {
    const without = config.replace(new RegExp(`^${option}:.*$`, 'm'), '');
    assert.match(
      errorOf(without),
      new RegExp(`s\\.conf:3:\\d+: offload: ${option} is required: add`),
    );
  }
  assert.match(errorOf(config.replace('secret_key', 'secretkey')), /"secretkey".*secret_key/);
  assert.match(
    errorOf(config.replace('path_style: true', 'path_style: "a"')),
    /"path_style" takes/,
  );
  assert.match(errorOf('jetstream { offload: true }'), /"offload" takes/);
  assert.match(errorOf('offload {}'), /belongs in the jetstream block/);
  for (const written of [
    `$${secretKey}`,
    `[${secretKey}]`,
    `a ${secretKey}`,
    `"${secretKey}`,
    `"\\q${secretKey}"`,
  ])
    errorOf(config.replace(`"${secretKey}"`, () => written));
});

test('plain HTTP is accepted on loopback, and elsewhere with insecure', () => {
  const loopback = ['127.0.0.1:9000/', 'localhost', '[::1]:1'].map((host) => ({
    endpoint: `http://${host}`,
  }));
  for (const more of [...loopback, { endpoint: 'http://minio:9000', insecure: true }])
    assert.deepEqual(optionsOf(configWith(more)).options.jetstream.offload, {
      ...settingsFor('', more),
      key: '',
      oldKeys: [],
      accounts: undefined,
      uploadAfterMs: 3_600_000,
      sweepIntervalMs: 3_600_000,
      deleteAfterMs: 86_400_000,
    });
});

test('tnatsd -t checks the block without a request', async (t) => {
  const mock = await MockS3.start(t);
  const check = (more: Partial<S3Settings>): Promise<string> => {
    const config = configOf(settingsFor(mock.url, more), `store_dir: "${temporaryFolder(t)}"`);
    return runProgram(t, ['-t'], `listen: "127.0.0.1:-1"\n${config}`).output;
  };
  assert.match(await check({}), /^[^\n]* is valid [^\n]*\nexit 0$/);
  assert.match(
    await check({ pathStyle: false }),
    /server\.conf:5:\d+: offload: endpoint.*exit 1$/s,
  );
  assert.deepEqual(mock.requests, []);
});

test('a server with the block sends no request for a plain stream, and shows no secret', async (t) => {
  const mock = await MockS3.start(t);
  const config = (more = {}): string => configOf(settingsFor(mock.url, more), 'store_dir: "store"');
  const server = await startServer(t, config(), '-DV');
  const client = await logIn(t, server, {});
  await (await jetstreamManager(client)).streams.add({ name: 'S', subjects: ['s'] });
  await jetstream(client).publish('s', 'kept');
  assert.match(await server.reload(config()), /Reloaded/);
  const changed = config({ accessKey: `${accessKey}2`, secretKey: `${secretKey}2` });
  assert.match(await server.reload(changed), /Reloaded/);
  await eventually('the notice', () => server.log().includes('Reloaded: JetStream offload'));
  for (const key of ['bucket', 'prefix'])
    assert.match(
      await server.reload(config({ [key]: 'other' })),
      new RegExp(`not supported for the ${key} of the offload block`),
    );
  assert.match(
    await server.reload('jetstream { store_dir: "store" }'),
    /not supported for adding or removing the offload block/,
  );
  for (const path of [
    '/varz',
    '/jsz?config=1&streams=1',
    '/metrics',
    '/findings',
    '/healthz',
    '/debug/vars',
  ])
    assertNoSecret(await page(server, path));
  assertNoSecret(server.log());
  assert.equal(server.log().match(/\[INF\] .*This feature is a preview\n/g)?.length, 1);
  assert.deepEqual(mock.requests, []);
});

test('the client and its libraries are only in the part that the command loads', () => {
  const files = readdirSync(join(builtRoot, 'dist')).filter((name) => /^tnatsd.*\.cjs$/.test(name));
  for (const text of [
    'AWS4-HMAC-SHA256',
    'Root element is missing',
    'NextContinuationToken',
    'too many reads wait for the bucket',
    '__commonJS',
  ])
    assert.deepEqual(
      files.filter((name) => read(`dist/${name}`).includes(text)),
      ['tnatsd-more.cjs'],
      text,
    );
});

test('a time out of range, and an encrypted store without a key for the bucket, are refused', async (t) => {
  const settings = settingsFor('http://127.0.0.1:1');
  const check = (more: object, inJetStream = '') =>
    runProgram(t, ['-t'], configOf({ ...settings, ...more }, inJetStream)).output;
  assert.match(
    await check({ sweepInterval: '0s' }),
    /:\d+:\d+: offload: sweep_interval must be between "1ms" and "168h"/,
  );
  assert.match(
    await check({}, 'key: store'),
    /offload: key is required, because the store is encrypted/,
  );
  const declared = 'key: store, streams: [{ name: S, metadata: { "tnatsd.offload": s3 } }]';
  assert.match(await check({ key: 'objects' }, declared), /exit 0/);
});
