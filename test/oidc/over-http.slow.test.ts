/** Renewed tokens under connection limits, and an auth callout service that does not respond. */
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { createAccount } from '@nats-io/nkeys';
import { CalloutService, outcome } from '../auth/callout-service.ts';
import type { Target } from '../conformance/target.ts';
import { Api, block } from '../http/api.ts';
import { eventually } from '../patience.ts';
import { Issuer, logIn, page, refused, startServer } from './issuer.ts';

const put = 'PUT /nats/subjects/a';

/** `Api.of` reads the address from the log, which can arrive after the ports are known. */
async function startWithApi(t: TestContext, config: string): Promise<Target> {
  const server = await startServer(t, config);
  await eventually('the start', () => server.log().includes('Server is ready'));
  return server;
}

async function setUp(t: TestContext, rule: string, config = block()) {
  const issuer = await Issuer.start(t);
  const server = await startWithApi(t, config + issuer.config(rule));
  const caller = (jti: string, sub = 'alice'): Api =>
    Api.of(server, `Bearer ${issuer.token({ jti, sub })}`);
  return { issuer, server, caller };
}

for (const [owner, rule, accounts] of [
  ['user', '{ max_connections: 1 }', ''],
  ['account', '{ account: A }', 'accounts { A { limits { max_connections: 1 } } }\n'],
] as const) {
  test(`at the limit of the ${owner}, an idle login gives way to a renewed token, and a busy one stays`, async (t) => {
    const { issuer, server, caller } = await setUp(t, rule, block() + accounts);
    const [old, renewed] = [caller('old'), caller('renewed')];
    for (const api of [old, renewed, old, renewed]) assert.equal(await api.status(put), 204);
    assert.equal(JSON.parse(await page(server, '/connz')).num_connections, 1);
    assert.equal(await caller('other', 'bob').status(put), owner === 'user' ? 204 : 429);

    const events = await renewed.events(t, '/nats/subjects/a');
    assert.equal(await renewed.status(put, 'first'), 204);
    assert.equal(await old.status(put), 429);
    assert.equal(await renewed.status(put, 'second'), 204);
    assert.deepEqual(await events.texts(2), ['first', 'second']);
    events.close();
    await eventually('the end of the subscription', async () => {
      const { connections } = JSON.parse(await page(server, '/connz'));
      return connections.every((one: { subscriptions: number }) => one.subscriptions === 0);
    });

    const nc = await logIn(t, server, { token: issuer.token() });
    assert.equal(await renewed.status(put), 429);
    await nc.flush();
  });
}

test('a login that takes the place of another does not get a new allowance', async (t) => {
  const { caller } = await setUp(t, '{ max_connections: 1 }', block('rate_limit { bytes: 1 }'));
  assert.equal(await caller('old').status(put, 'x'.repeat(500)), 204);
  const { status, text } = await caller('renewed').send(put);
  assert.equal(status, 429);
  assert.match(text, /rate/);
});

test('a callout service that is down or silent gives 503, and NATS clients are refused', async (t) => {
  const issuer = createAccount();
  const config = (timeout: number): string => `${block()}accounts { APP {} }
    authorization {
      timeout: ${timeout}
      users: [{ user: auth, password: a }]
      auth_callout { issuer: ${issuer.getPublicKey()}, auth_users: [auth] }
    }`;
  const server = await startWithApi(t, config(2));
  const [api, port] = [Api.of(server), server.clientPort];
  const isUnanswered = async (user: string): Promise<void> => {
    const [reply, error] = await Promise.all([api.as(user).send(put), outcome(port, { user })]);
    assert.deepEqual([reply.status, error], [503, refused]);
    assert.match(reply.text, /auth callout service did not respond/);
  };
  await isUnanswered('ok');
  const service = await CalloutService.start({ port, user: 'auth', pass: 'a' }, { issuer });
  t.after(() => service.close());
  await isUnanswered('silent');
  const { connections } = JSON.parse(await page(server, '/connz?state=closed'));
  assert.deepEqual(
    connections
      .filter(({ type }: { type: string }) => type !== 'http')
      .map(({ reason }: { reason: string }) => reason),
    ['Authentication Failure', 'Authentication Failure'],
  );
  await server.reload(config(600));
  assert.equal(await api.as('ok').status('PUT /nats/subjects/ok.a'), 204);
  assert.equal(await api.as('error').status(put), 401);
});
