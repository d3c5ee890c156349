/** Logins with a token over each protocol, and what becomes of them at the expiry and at a reload. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { test } from 'node:test';
import { tokenAuthenticator, wsconnect } from '@nats-io/nats-core';
import { connect } from '@nats-io/transport-node';
import mqtt from 'mqtt';
import { WebSocket } from 'ws';
import { SigningKey } from '../../src/auth/oidc/test-support/signing-key.ts';
import { startTestServer } from '../../src/testing.ts';
import { outcome } from '../auth/callout-service.ts';
import { RawClient } from '../fault/raw-client.ts';
import { freePort } from '../free-port.ts';
import { eventually, patienceMs } from '../patience.ts';
import { Issuer, listen, logIn, page, refused, startServer, whoIs } from './issuer.ts';

const reloaded = 'Reloaded server configuration';
const connectLine = (fields: object) =>
  `CONNECT ${JSON.stringify({ verbose: false, ...fields })}\r\n`;

async function rawLogin(port: number, fields: object): Promise<RawClient> {
  const client = await RawClient.open(port, connectLine(fields));
  await client.flush();
  return client;
}

test('rules give a token its account and permissions', async (t) => {
  const issuer = await Issuer.start(t);
  const rules = `
    { match: { groups: [ops, admins], verified: true }, account: OPS }
    { match: { groups: buyers }, account: SHOP, permissions: { publish: "cart.{{claim(sub)}}.>" } }
    { match: { groups: "*" }, account: SHOP }`;
  const accounts = 'accounts { OPS {}, SHOP { default_permissions { publish: "$SYS.>" } } }\n';
  const server = await startServer(t, accounts + issuer.config(rules));
  const as = (claims: Record<string, unknown>) => logIn(t, server, { token: issuer.token(claims) });
  const ops = await as({ groups: ['buyers', 'ops'], verified: true });
  const other = await as({ sub: 'bob', groups: ['ops'] });
  assert.deepEqual([await whoIs(ops), await whoIs(other)], ['alice@OPS', 'bob@SHOP']);
  const [inOps, inShop] = [await listen(ops, 'cart.>'), await listen(other, 'cart.>')];
  for (const nc of [
    other,
    await as({ sub: '>', groups: 'buyers' }),
    await as({ groups: 'buyers' }),
  ]) {
    nc.publish('cart.bob.add');
    nc.publish('cart.alice.add');
    await nc.flush();
  }
  await Promise.all([ops.flush(), other.flush()]);
  assert.deepEqual([inOps, inShop], [[], ['cart.alice.add']]);

  for (const login of [{}, { auth_token: 'x' }, { auth_token: issuer.token() }])
    assert.equal(await outcome(server.clientPort, login), refused);
  await eventually('the reason', () => server.log().includes('no rule matches the user "alice"'));
  assert.equal(JSON.parse(await page(server, '/varz')).auth_required, true);
  const metrics = await page(server, '/metrics');
  assert.match(metrics, /^tnatsd_oidc_logins_total\{.*result="accepted"\} 4$/m);
  assert.match(metrics, /^tnatsd_oidc_logins_total\{.*result="refused"\} 1$/m);
  assert.match(metrics, /^tnatsd_oidc_keys\{.*issuer="http:.*\} 1$/m);
  assert.deepEqual(JSON.parse(await page(server, '/findings')).findings, []);
});

test('the token may be the password, and the user is always the one in the token', async (t) => {
  const issuer = await Issuer.start(t);
  const server = await startServer(t, issuer.config('{}', 'user_claim: name'));
  const nc = await logIn(t, server, { user: 'root', pass: issuer.token({ name: 'Ada L' }) });
  assert.equal(await whoIs(nc), 'Ada L@$G');
  await rawLogin(server.clientPort, {
    nkey: 'UROOT',
    auth_token: issuer.token({ name: 'Zoë 李' }),
  });
  const { connections } = JSON.parse(await page(server, '/connz?auth=1'));
  assert.deepEqual(
    connections.map((one: { authorized_user: string }) => one.authorized_user),
    ['Ada L', 'Zoë 李'],
  );
});

test('each of two providers verifies only its own tokens', async (t) => {
  const [one, two] = [await Issuer.start(t), await Issuer.start(t)];
  const block = ({ url }: Issuer, account: string) =>
    `{ issuer: "${url}", audience: nats, rules: [{ account: ${account} }] }`;
  const server = await startServer(
    t,
    `accounts { A {}, B {} }\noidc: [${block(one, 'A')}, ${block(two, 'B')}]`,
  );
  assert.equal(await whoIs(await logIn(t, server, { token: one.token() })), 'alice@A');
  assert.equal(await whoIs(await logIn(t, server, { token: two.token() })), 'alice@B');
  assert.equal(
    await outcome(server.clientPort, { auth_token: one.token({ iss: two.url }) }),
    refused,
  );
});

test('audience_claim and require_at_jwt decide which tokens log in', async (t) => {
  const issuer = await Issuer.start(t);
  const options = 'audience_claim: client_id, require_at_jwt: true';
  const { clientPort } = await startServer(t, issuer.config('{}', options));
  const login = (client_id: string, typ: string): Promise<string> => {
    const claims = { iss: issuer.url, sub: 'alice', exp: 4e9, client_id };
    return outcome(clientPort, { auth_token: issuer.key.sign(claims, { typ }) });
  };
  assert.equal(await login('nats', 'at+jwt'), 'ok');
  assert.equal(await login('nats', 'JWT'), refused);
  assert.equal(await login('other', 'at+jwt'), refused);
});

test('one block serves several tenants, and a key signs only for its own', async (t) => {
  const issuer = await Issuer.start(t);
  const tenant = (digit: string): string => `${digit.repeat(8)}-0000-4000-8000-123456789abc`;
  const [one, two, special, stranger] = [tenant('1'), tenant('2'), tenant('3'), tenant('4')];
  const issuerOf = (tid: string): string => `${issuer.url}/${tid}/v2.0`;
  const [all, keyOfTwo] = [issuerOf('{tenantid}'), new SigningKey('two')];
  const keys = [
    { ...issuer.key.jwk, issuer: all },
    { ...keyOfTwo.jwk, issuer: issuerOf(two) },
  ];
  const discovery = { issuer: all, jwks_uri: `${issuer.url}/keys` };
  issuer.fault = ({ url }, response) => {
    const isDiscovery = url === '/common/v2.0/.well-known/openid-configuration';
    response.end(JSON.stringify(isDiscovery ? discovery : { keys }));
  };
  const server = await startServer(
    t,
    `accounts { A {}, B {} }
    oidc: [
      { issuer: "${all}", audience: nats, rules: [{ match: { tid: ["${one}", "${two}", "${special}"] }, account: A }] }
      { issuer: "${issuerOf(special)}", audience: nats, jwks_url: "${discovery.jwks_uri}", rules: [{ account: B }] }
    ]`,
  );
  const tokenOf = (tid: string, key = issuer.key, iss = issuerOf(tid)): string =>
    key.sign({ iss, tid, aud: 'nats', sub: 'alice', exp: 4e9 });
  for (const token of [tokenOf(one), tokenOf(two), tokenOf(two, keyOfTwo)])
    assert.equal(await whoIs(await logIn(t, server, { token })), 'alice@A');
  assert.equal(await whoIs(await logIn(t, server, { token: tokenOf(special) })), 'alice@B');
  const wrong: [token: string, reason: string][] = [
    [tokenOf(stranger), 'no rule matches'],
    [tokenOf(one, keyOfTwo), 'key is for another issuer or tenant'],
    [tokenOf(one, keyOfTwo, issuerOf(two)), `${two}/v2.0" refused: the tenant (tid)`],
    [tokenOf(one, issuer.key, all), '{tenantid}/v2.0" refused: the tenant (tid)'],
  ];
  for (const [auth_token, reason] of wrong) {
    assert.equal(await outcome(server.clientPort, { auth_token }), refused);
    await eventually(reason, () => server.log().includes(reason));
  }
});

test('a token with many groups fits into CONNECT, up to max_connect_line', async (t) => {
  const issuer = await Issuer.start(t);
  const server = await startServer(t, issuer.config());
  const groups = Array.from({ length: 500 }, (_, i) => `${i}`.padEnd(36, 'g'));
  const login = { auth_token: issuer.token({ groups }) };
  assert.equal(await outcome(server.clientPort, login), 'ok');
  assert.equal(await server.reload(`${issuer.config()}max_connect_line: 8KB`), reloaded);
  assert.equal(await outcome(server.clientPort, login), 'maximum control line exceeded');
});

test('WebSocket clients and the dashboard log in with a token, and a browser with a cookie', async (t) => {
  const issuer = await Issuer.start(t);
  const rules = '{ allowed_connection_types: [WEBSOCKET] }';
  const websocket = 'websocket { listen: "127.0.0.1:-1", no_tls: true, token_cookie: id }\n';
  const server = await startServer(t, `${websocket + issuer.config(rules)}dashboard_login: true`);
  const enter = async (url: string, headers: Record<string, string>, options: object) => {
    const wsFactory = async () => ({
      socket: new WebSocket(url, { headers }) as never,
      encrypted: false,
    });
    const nc = await wsconnect({ reconnect: false, wsFactory, ...options });
    t.after(() => nc.close());
    return whoIs(nc);
  };
  const [url = '', origin = ''] = [server.ports.websocket?.[0], server.ports.monitoring?.[0]];
  const dashboard = `${origin.replace('http', 'ws')}/ui/socket`;
  const token = issuer.token();
  assert.equal(await enter(url, {}, { token }), 'alice@$G');
  assert.equal(await enter(url, { cookie: `a=b; id=${token}` }, {}), 'alice@$G');
  assert.equal(await enter(dashboard, { origin }, { token }), 'alice@$G');
  await assert.rejects(enter(dashboard, { origin }, {}), /Authorization/);
  await assert.rejects(
    enter(url, { cookie: `id=${issuer.token({ aud: 'x' })}` }, {}),
    /Authorization/,
  );
  assert.equal(await outcome(server.clientPort, { auth_token: token }), refused);
});

test('MQTT.js logs in with the token as its password, and follows reloads', async (t) => {
  const [issuer, port] = [await Issuer.start(t), await freePort()];
  const config = (subject: string, match = '') =>
    `mqtt { listen: "127.0.0.1:${port}" }\njetstream { store_dir: "@DIR@" }\n` +
    issuer.config(
      `{ match: { sub: watcher } }, { ${match} permissions: { publish: "${subject}.{{claim(sub)}}" } }`,
    );
  const server = await startServer(t, config('before'));
  const subjects = await listen(
    await logIn(t, server, { token: issuer.token({ sub: 'watcher' }) }),
    '*.*',
  );
  const device = async (protocolVersion: 4 | 5, password: string) => {
    const options = { protocolVersion, username: 'any', password, reconnectPeriod: 0 };
    const client = await mqtt.connectAsync(`mqtt://127.0.0.1:${port}`, options);
    t.after(() => client.end(true));
    return client;
  };
  await assert.rejects(device(4, issuer.token({ aud: 'other' })), /Not authorized/);
  await assert.rejects(device(5, issuer.token({ aud: 'other' })), /Bad User Name or Password/);
  const [old, recent] = [
    await device(4, issuer.token({ sub: 'old' })),
    await device(5, issuer.token()),
  ];
  await old.publishAsync('before/old', '', { qos: 1 });
  assert.equal(await server.reload(config('after')), reloaded);
  for (const topic of ['before/alice', 'after/old', 'after/alice']) recent.publish(topic, '');
  await eventually('two messages', () => subjects.includes('after.alice'));
  assert.deepEqual(subjects, ['before.old', 'after.alice']);
  assert.equal(await server.reload(config('after', 'match: { sub: old },')), reloaded);
  await eventually('the end of one connection', () => !recent.connected);
  await old.publishAsync('after/old', '', { qos: 1 });
});

test('a connection ends when its token expires, also under load, and nats.js comes back with a new one', async (t) => {
  const issuer = await Issuer.start(t);
  const server = await startServer(t, issuer.config('{}', 'clock_skew: 0s'));
  assert.equal(await outcome(server.clientPort, { auth_token: issuer.token() }), 'ok');
  const exp = Date.now() / 1000 + 8;
  let token = issuer.token({ sub: 'first', exp });
  const authenticator = tokenAuthenticator(() => token);
  const [nc, busy] = await Promise.all([
    logIn(t, server, { authenticator, reconnect: true, reconnectTimeWait: 20 }),
    rawLogin(server.clientPort, { auth_token: token }),
  ]);
  token = issuer.token({ sub: 'second' });
  // Neither another CONNECT nor a reload takes the expiry away.
  busy.send(connectLine({}));
  assert.equal(
    await server.reload(issuer.config('{ match: { sub: "*" } }', 'clock_skew: 0s')),
    reloaded,
  );
  await eventually('the expiry', () => {
    if (!busy.text.includes('-ERR')) busy.send('PUB load 1\r\nx\r\n'.repeat(500));
    return busy.closed;
  });
  assert.ok(Date.now() >= exp * 1000 - 50);
  const { connections } = JSON.parse(await page(server, '/connz?state=closed&user=first&auth=1'));
  assert.equal(connections[0].reason, 'Authentication Expired');
  await eventually('a new login', async () =>
    (await page(server, '/connz?auth=1')).includes('second'),
  );
  assert.equal(await whoIs(nc), 'second@$G');
});

test('a second CONNECT does not inherit the verification of the first token', async (t) => {
  const issuer = await Issuer.start(t);
  const server = await startServer(t, issuer.config());
  for (const field of ['auth_token', 'pass']) {
    const client = await rawLogin(server.clientPort, { auth_token: issuer.token() });
    const forged = new SigningKey('first').sign({
      iss: issuer.url,
      aud: 'nats',
      sub: 'root',
      exp: 4e9,
    });
    client.send(connectLine({ auth_token: '', [field]: forged }));
    assert.match(await client.untilClosed(), /Authorization Violation/);
  }
});

test('a reload runs the rules again, without the provider and without the old key', async (t) => {
  const issuer = await Issuer.start(t);
  const accounts = 'accounts { A {}, B { users: [{ user: stays, password: secret }] } }\n';
  const server = await startServer(t, accounts + issuer.config('{ account: A }'));
  const enter = (sub: string) =>
    rawLogin(server.clientPort, { user: 'any', pass: issuer.token({ sub }) });
  const [stays, moves, goes] = [await enter('stays'), await enter('moves'), await enter('goes')];
  stays.send('SUB old 1\r\nSUB new.stays 2\r\n');
  await stays.flush();
  issuer.key = new SigningKey('second');
  assert.equal(await outcome(server.clientPort, { auth_token: issuer.token() }), 'ok');
  issuer.fault = (_request, response) => response.writeHead(503).end();
  const rules = `
    { match: { sub: stays }, account: A, permissions: { subscribe: "new.{{claim(sub)}}" } }
    { match: { sub: moves }, account: B }`;
  assert.equal(await server.reload(accounts + issuer.config(rules)), reloaded);
  assert.doesNotMatch(await moves.untilClosed(), /-ERR/);
  assert.match(await goes.untilClosed(), /Authorization Violation/);
  await stays.until('Permissions Violation for Subscription to "old"');
  stays.send('PUB old 0\r\n\r\nPUB new.stays 0\r\n\r\n');
  assert.doesNotMatch(await stays.until('MSG new.stays'), /MSG old/);
  await enter('moves');

  assert.match(
    await server.reload(accounts + issuer.config('{ account: C }')),
    /"C" is not configured/,
  );
  await stays.flush();
  assert.equal(await server.reload(accounts), reloaded);
  assert.match(await stays.untilClosed(), /Authorization Violation/);
  assert.doesNotMatch(await page(server, '/metrics'), /oidc_keys\{/);
});

test('a reload can add oidc to an open server, and then a login is required', async (t) => {
  const issuer = await Issuer.start(t);
  const server = await startServer(t, '');
  const anonymous = await rawLogin(server.clientPort, {});
  assert.doesNotMatch(await page(server, '/metrics'), /tnatsd_oidc/);
  assert.equal(await server.reload(issuer.config()), reloaded);
  assert.match(await anonymous.untilClosed(), /Authorization Violation/);
  assert.equal(await outcome(server.clientPort, { auth_token: issuer.token() }), 'ok');
});

test('the library takes oidc as a typed option, and stops while the provider hangs', async (t) => {
  const issuer = await Issuer.start(t);
  const oidc = { issuer: issuer.url, audience: 'nats', rules: [{ match: { myRole: 'a' } }] };
  const { server, url, close } = await startTestServer({ oidc });
  t.after(close);
  const connected = once(server, 'connect');
  const nc = await connect({
    servers: url,
    token: issuer.token({ myRole: 'a' }),
    timeout: patienceMs,
  });
  assert.equal((await connected)[0].user, 'alice');
  await nc.close();
  let [isAsked, isEnded] = [false, false];
  issuer.fault = ({ socket }) => {
    isAsked = true;
    socket.on('close', () => (isEnded = true));
  };
  await server.reload();
  await eventually('a request', () => isAsked);
  await close();
  await eventually('the end of the request before its timeout', () => isEnded, 4000);
  const rules = [{ match: { a: 'b', role: undefined as never } }];
  await assert.rejects(
    startTestServer({ oidc: { ...oidc, rules } }),
    /match\.role .*not undefined/,
  );
});
