import assert from 'node:assert/strict';
import { test } from 'node:test';
import { outcome } from '../auth/callout-service.ts';
import type { Target } from '../conformance/target.ts';
import { freePort } from '../free-port.ts';
import { eventually, until } from '../patience.ts';
import { findingsOf, logIn, page, refused, startServer, whoIs } from './issuer.ts';
import { RealProvider, rsaKey } from './real-provider.ts';

const configOf = ({ url }: RealProvider) =>
  `oidc { issuer: "${url}", audience: nats, rules: [{}] }`;

const hasFindings = (server: Target, ...kinds: string[]) =>
  until(
    () => findingsOf(server),
    (found) => found.map(({ kind }) => kind).join() === kinds.join(),
  );

test('oidc-provider rotates its key and then goes down, and logins go on', async (t) => {
  const provider = await RealProvider.create(t);
  const [first, second] = [rsaKey('first'), rsaKey('second')];
  await provider.start(first);
  const server = await startServer(t, configOf(provider));
  const login = (token: string) => outcome(server.clientPort, { auth_token: token });
  const old = await provider.token();
  const nc = await logIn(t, server, { token: old });
  assert.equal(await login(await provider.token('other')), refused);

  await provider.start(second, first);
  const recent = await provider.token();
  assert.deepEqual([await login(recent), await login(old)], ['ok', 'ok']);

  await provider.start(rsaKey('third'));
  const unseen = await provider.token();
  await provider.stop();
  await server.reload();
  await hasFindings(server, 'oidc_unreachable');
  assert.deepEqual([await login(recent), await login(unseen)], ['ok', 'closed']);

  await provider.start(second);
  await server.reload();
  await hasFindings(server);
  assert.deepEqual([await login(recent), await login(old)], ['ok', refused]);
  assert.equal(await whoIs(nc), 'alice@$G');
});

test('a server restarts while oidc-provider is down, and nats.js returns when it is back', async (t) => {
  const [provider, key] = [await RealProvider.create(t), rsaKey('first')];
  await provider.start(key);
  const token = await provider.token();
  const port = `${await freePort()}`;
  const before = await startServer(t, configOf(provider), '-p', port);
  await eventually('the keys', () => before.log().includes('Got the keys'));
  // When a connection is closed during the login, nats.js waits for its timeout before it tries again.
  const retries = {
    reconnect: true,
    maxReconnectAttempts: -1,
    reconnectTimeWait: 100,
    timeout: 4000,
  };
  const nc = await logIn(t, before, { token, ...retries });
  await provider.stop();
  await before.stop();
  const server = await startServer(t, configOf(provider), '-p', port);
  assert.equal(await outcome(server.clientPort, { auth_token: token }), 'closed');
  const [finding] = await hasFindings(server, 'oidc_no_keys');
  assert.match(finding!.cause, /accepts no tokens from that issuer: .*connection refused/);
  assert.match(await page(server, '/metrics'), /^tnatsd_finding\{.*kind="oidc_no_keys"/m);

  const attempts = async () => /"unavailable"\} (\d+)/.exec(await page(server, '/metrics'))?.[1];
  // It would give up after two authorization errors. One attempt was made above.
  await eventually('two more attempts', async () => Number(await attempts()) >= 3);
  await provider.start(key);
  await eventually('the login', async () =>
    (await page(server, '/connz?auth=1')).includes('alice'),
  );
  assert.equal(await whoIs(nc), 'alice@$G');
  await hasFindings(server);
});
