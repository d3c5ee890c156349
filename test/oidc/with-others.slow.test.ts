/** Token logins where they meet other ways to log in, and other servers. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createAccount } from '@nats-io/nkeys';
import { outcome } from '../auth/callout-service.ts';
import { RawClient } from '../fault/raw-client.ts';
import { freePort } from '../free-port.ts';
import { eventually, patienceMs } from '../patience.ts';
import { Issuer, listen, logIn, page, pem, refused, startServer, whoIs } from './issuer.ts';

const reloaded = 'Reloaded server configuration';

test('configured users and no_auth_user keep working, and a bad token does not become the guest', async (t) => {
  const issuer = await Issuer.start(t);
  const users = 'accounts { A {}, B { users: [{ user: guest }, { user: bob, password: b }] } }\n';
  const server = await startServer(
    t,
    `${users + issuer.config('{ account: A }')}no_auth_user: guest`,
  );
  const { clientPort: port } = server;
  assert.equal(await whoIs(await logIn(t, server, {})), 'guest@B');
  assert.equal(await whoIs(await logIn(t, server, { user: 'bob', pass: 'b' })), 'bob@B');
  assert.equal(
    await whoIs(await logIn(t, server, { token: issuer.token({ sub: 'bob' }) })),
    'bob@A',
  );
  assert.equal(await outcome(port, { auth_token: issuer.token({ aud: 'other' }) }), refused);
  assert.equal(await outcome(port, { user: 'bob', pass: issuer.token() }), refused);
  // As with a cookie that a browser sends beside the password.
  assert.equal(
    await outcome(port, { user: 'bob', pass: 'b', auth_token: issuer.token({ exp: 1 }) }),
    'ok',
  );

  // Without its issuer, a token's user does not turn into the configured user of that name.
  const config = (oidc: string) => `${users}no_auth_user: guest\n${oidc}`;
  assert.equal(await server.reload(config(issuer.config('{ account: B }'))), reloaded);
  const namesake = await logIn(t, server, { token: issuer.token({ sub: 'guest' }) });
  assert.equal(await server.reload(config('')), reloaded);
  await eventually('it is closed', () => namesake.isClosed());
});

test('a configured token keeps working, and proxy_required holds for OIDC tokens', async (t) => {
  const issuer = await Issuer.start(t);
  const plain = await startServer(t, `${issuer.config()}authorization { token: secret }`);
  for (const token of ['secret', issuer.token()])
    assert.equal(await outcome(plain.clientPort, { auth_token: token }), 'ok');
  const proxied = await startServer(t, `${issuer.config()}authorization { proxy_required: true }`);
  assert.equal(await outcome(proxied.clientPort, { auth_token: issuer.token() }), refused);
});

test('an auth callout gets every login but those of the issuer, whose users cannot listen to it', async (t) => {
  const issuer = await Issuer.start(t);
  const callout = `auth_callout { issuer: ${createAccount().getPublicKey()}, auth_users: [auth] }`;
  const authorization = `authorization { timeout: 600, users: [{ user: auth, password: a }], ${callout} }`;
  const server = await startServer(t, issuer.config() + authorization);
  const service = await logIn(t, server, { user: 'auth', pass: 'a' });
  const asked = await listen(service, '$SYS.REQ.USER.AUTH');
  const user = await logIn(t, server, { token: issuer.token() });
  const overheard = await listen(user, '$SYS.>');
  user.publish('$SYS.REQ.USER.AUTH');
  await user.flush();
  assert.equal(
    await outcome(server.clientPort, { auth_token: issuer.token({ aud: 'x' }) }),
    refused,
  );
  await service.flush();
  assert.equal(asked.length, 0);
  const foreign = JSON.stringify({
    auth_token: issuer.token({ iss: 'https://other.example.com' }),
  });
  const client = await RawClient.open(server.clientPort, `CONNECT ${foreign}\r\n`);
  t.after(() => client.end());
  await eventually('the service is asked', () => asked.length === 1);
  await user.flush();
  assert.ok(!overheard.includes('$SYS.REQ.USER.AUTH'));
});

test('with verify_and_map the certificate decides, and with verify a token needs one too', async (t) => {
  const issuer = await Issuer.start(t);
  const config = (check: string) => `${issuer.config()}
    authorization { users: [{ user: somebody-else }] }
    tls { cert_file: "${pem('server')}", key_file: "${pem('server-key')}", ca_file: "${pem('ca')}", ${check}: true, timeout: 20 }`;
  const tls = { caFile: pem('ca'), certFile: pem('client'), keyFile: pem('client-key') };
  const token = issuer.token();
  const server = await startServer(t, config('verify'));
  const nc = await logIn(t, server, { tls, token });
  assert.equal(await whoIs(nc), 'alice@$G');
  await assert.rejects(logIn(t, server, { tls: { caFile: pem('ca') }, token }));
  assert.equal(await server.reload(config('verify_and_map')), reloaded);
  await assert.rejects(logIn(t, server, { tls, token }), /Authorization/);
});

test('a rule can lead to the system account, and nobody else gets in beside it', async (t) => {
  const issuer = await Issuer.start(t);
  const rules = '{ match: { role: admin }, account: SYS }, {}';
  const server = await startServer(
    t,
    `accounts { SYS {} }\nsystem_account: SYS\n${issuer.config(rules)}`,
  );
  const admin = await logIn(t, server, { token: issuer.token({ role: 'admin' }) });
  const user = await logIn(t, server, { token: issuer.token({ sub: 'bob' }) });
  const request = ['$SYS.REQ.SERVER.PING.VARZ', '', { timeout: patienceMs }] as const;
  assert.match((await admin.request(...request)).string(), /max_connections/);
  await assert.rejects(user.request(...request), /no responders/i);
  assert.equal(await outcome(server.clientPort, {}), refused);
});

test('account and permissions hold across a route', async (t) => {
  const [issuer, port] = [await Issuer.start(t), await freePort()];
  const rules = `
    { match: { sub: outsider }, account: B }
    { match: { sub: free }, account: A }
    { account: A, permissions: { publish: "u.{{claim(sub)}}", subscribe: { allow: "u.*", deny: "u.not-{{claim(sub)}}" } } }`;
  const config = (cluster: string) =>
    `accounts { A {}, B {} }\n${issuer.config(rules)}cluster { name: c, ${cluster} }`;
  const one = await startServer(t, config(`listen: "127.0.0.1:${port}"`));
  const two = await startServer(
    t,
    config(`listen: "127.0.0.1:-1", routes: ["nats://127.0.0.1:${port}"]`),
  );
  const as = (server: typeof one, sub: string) =>
    logIn(t, server, { token: issuer.token({ sub }) });
  const [alice, free, outsider] = [
    await as(one, 'alice'),
    await as(one, 'free'),
    await as(two, 'outsider'),
  ];
  const [ofOutsider, ofBob] = [
    await listen(outsider, '>'),
    await listen(await as(two, 'bob'), 'u.*'),
  ];
  await eventually('the route', () => {
    free.publish('u.probe');
    return ofBob.length > 0;
  });
  alice.publish('u.bob');
  alice.publish('u.alice');
  await alice.flush();
  free.publish('u.not-bob');
  free.publish('u.end');
  await eventually('the last message', () => ofBob.includes('u.end'));
  await outsider.flush();
  assert.deepEqual(
    ofBob.filter((subject) => subject !== 'u.probe'),
    ['u.alice', 'u.end'],
  );
  assert.deepEqual(
    ofOutsider.filter((subject) => subject.startsWith('u.')),
    [],
  );
});

test('a leaf node logs in with a token, follows the rules after a reload, and ends with the token', async (t) => {
  const [issuer, port] = [await Issuer.start(t), await freePort()];
  const config = (prefix: string, name = 'edge') =>
    `accounts { A {} }\nleafnodes { listen: "127.0.0.1:${port}" }\n` +
    issuer.config(
      `{ match: { sub: watcher }, account: A }
       { match: { sub: ${name} }, account: A, permissions: { publish: "${prefix}.{{claim(sub)}}" } }`,
      'clock_skew: 0s',
    );
  const hub = await startServer(t, config('before'));
  const subjects = await listen(
    await logIn(t, hub, { token: issuer.token({ sub: 'watcher' }) }),
    '*.*',
  );
  // The token is in CONNECT twice, and so makes a line of over 16 KiB.
  const token = issuer.token({ sub: 'edge', padding: 'x'.repeat(8000) });
  const leaf = await startServer(
    t,
    `leafnodes { reconnect: 1, remotes: [{ url: "nats://${token}@127.0.0.1:${port}" }] }`,
  );
  const client = await logIn(t, leaf, {});
  const arrivals = async (awaited: string): Promise<string[]> => {
    await eventually(awaited, () => {
      for (const subject of ['before.other', 'before.edge', 'after.edge']) client.publish(subject);
      return subjects.includes(awaited);
    });
    return [...new Set(subjects)];
  };
  const leafz = async () => JSON.parse(await page(hub, '/leafz')).leafs;
  assert.deepEqual(await arrivals('before.edge'), ['before.edge']);
  const [{ id }] = await leafz();
  assert.equal(await hub.reload(config('before', '[edge, more]')), reloaded);
  assert.equal((await leafz())[0].id, id);
  assert.equal(await hub.reload(config('after')), reloaded);
  await arrivals('after.edge');
  assert.deepEqual([...new Set(subjects.slice(subjects.indexOf('after.edge')))], ['after.edge']);
  assert.equal(await hub.reload(config('after', 'other')), reloaded);
  assert.deepEqual(await leafz(), []);

  const login = {
    auth_token: issuer.token({ sub: 'other', exp: Date.now() / 1000 + 6 }),
    name: 'raw',
  };
  const raw = await RawClient.open(port, `CONNECT ${JSON.stringify(login)}\r\n`);
  assert.match(await raw.untilClosed(), /"remote_account":"A"[\s\S]*User Authentication Expired/);
});
