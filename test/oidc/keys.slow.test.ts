/** How the server gets keys over HTTP, and what it does not accept from a provider. */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import type { RequestListener } from 'node:http';
import { join } from 'node:path';
import { test } from 'node:test';
import { SigningKey } from '../../src/auth/oidc/test-support/signing-key.ts';
import { outcome } from '../auth/callout-service.ts';
import { temporaryFolder } from '../conformance/spawned-server.ts';
import { eventually } from '../patience.ts';
import { findingsOf, Issuer, pem, refused, startServer } from './issuer.ts';

const json =
  (body: unknown): RequestListener =>
  (_request, response) =>
    response.end(JSON.stringify(body));

test('ca_file and token_file serve the requests, and the token is read anew', async (t) => {
  const issuer = await Issuer.start(t, { secure: true });
  const file = join(temporaryFolder(t), 'token');
  writeFileSync(file, 'one\n');
  const config = (ca: string) =>
    issuer.config('{}', `ca_file: "${pem(ca)}", token_file: "${file}"`);
  const server = await startServer(t, config('other-ca'));
  const login = () => outcome(server.clientPort, { auth_token: issuer.token() });
  assert.equal(await login(), 'closed');
  assert.equal(issuer.requests.length, 0);
  await server.reload(config('ca'));
  assert.equal(await login(), 'ok');
  writeFileSync(file, 'two');
  issuer.key = new SigningKey('second');
  assert.equal(await login(), 'ok');
  assert.deepEqual(issuer.requests.slice(1), [
    ['/keys', 'Bearer one'],
    ['/.well-known/openid-configuration', 'Bearer two'],
    ['/keys', 'Bearer two'],
  ]);

  const plain = await Issuer.start(t);
  issuer.fault = json({ issuer: issuer.url, jwks_uri: `${plain.url}/keys` });
  await server.reload();
  await eventually('a warning', () => server.log().includes('must be an https URL'));
  assert.deepEqual(plain.requests, []);
});

test('a response that cannot be trusted is reported, and the old keys stay', async (t) => {
  const [issuer, elsewhere] = [await Issuer.start(t), await Issuer.start(t)];
  const server = await startServer(t, issuer.config());
  const login = () => outcome(server.clientPort, { auth_token: issuer.token() });
  assert.equal(await login(), 'ok');
  const faults: [RequestListener, string][] = [
    [
      json({ issuer: elsewhere.url, jwks_uri: `${elsewhere.url}/keys` }),
      'reports a different issuer',
    ],
    [json({ issuer: issuer.url, jwks_uri: 'ftp://127.0.0.1/keys' }), 'must be an https URL'],
    [json({ issuer: issuer.url, jwks_uri: `${issuer.url}/keys` }), 'not a JSON Web Key Set'],
    [json([]), 'is not a JSON object'],
    [json('x'.repeat(1 << 20)), 'longer than 1048576 bytes'],
    [
      (_, response) => response.writeHead(302, { location: `${elsewhere.url}/keys` }).end(),
      'another origin',
    ],
    [(_, response) => response.writeHead(401).end(), 'status 401'],
  ];
  for (const [fault, error] of faults) {
    issuer.fault = fault;
    await server.reload();
    await eventually(error, () => server.log().includes(error));
    assert.equal(await login(), 'ok');
  }
  assert.deepEqual(elsewhere.requests, []);
  assert.deepEqual(
    (await findingsOf(server)).map(({ kind }) => kind),
    ['oidc_unreachable'],
  );
});

test('a reload reads jwks_file again', async (t) => {
  const issuer = new Issuer();
  issuer.url = 'not a URL';
  const file = join(temporaryFolder(t), 'keys.json');
  const publish = () => writeFileSync(file, JSON.stringify({ keys: [issuer.key.jwk] }));
  publish();
  const server = await startServer(t, issuer.config('{}', `jwks_file: "${file}"`));
  const old = { auth_token: issuer.token() };
  assert.equal(await outcome(server.clientPort, old), 'ok');
  issuer.key = new SigningKey('second');
  publish();
  await server.reload();
  await eventually(
    'the old key is gone',
    async () => (await outcome(server.clientPort, old)) === refused,
  );
  assert.equal(await outcome(server.clientPort, { auth_token: issuer.token() }), 'ok');
});
