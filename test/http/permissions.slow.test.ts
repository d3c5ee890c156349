import assert from 'node:assert/strict';
import { test } from 'node:test';
import { jetstreamManager } from '@nats-io/jetstream';
import { encodeOperator } from '@nats-io/jwt';
import { Kvm } from '@nats-io/kv';
import { accountJwt, nowSeconds, userJwt } from '../auth-matrix/operator-jwts.ts';
import { keyPairOf, publicKeyOf } from '../conformance/keys.ts';
import { Issuer, page, startServer } from '../oidc/issuer.ts';
import { eventually } from '../patience.ts';
import { Api, basic, block, collect, echo, jetStream, nats, startApi } from './api.ts';

const users = (...entries: string[]): string =>
  `authorization { users: [{ user: admin, password: p }, ${entries.map((one) => `{ password: p, ${one} }`).join(', ')}] }\n`;
const put = 'PUT /nats/subjects/a';

test('a response needs the permission to subscribe to a reply subject', async (t) => {
  const config = users(
    'user: writer, permissions: { subscribe: { deny: ">" } }',
    'user: own, permissions: { subscribe: ["orders.>", "_INBOX_own.>"] }',
    'user: other, permissions: { subscribe: "replies.other.*" }',
  );
  const { node, api } = await startApi(t, jetStream + config);
  const nc = await nats(t, node.port, 'admin');
  await (await new Kvm(nc).create('b')).put('k', 'secret');
  await echo(nc, 'echo');
  const requests = await collect(nc, 'echo');
  const writer = api.as('writer');
  for (const line of [
    'POST /nats/subjects/echo',
    'POST /nats/subjects/$JS.API.STREAM.INFO.KV_b',
    'GET /kv/b/k',
    'GET /kvm/buckets/b/keys',
    'GET /js/streams/KV_b/events',
    'POST /js/streams/KV_b/consumers/c/next',
  ])
    assert.equal(await writer.status(line), 403, line);
  assert.equal(await writer.status(put), 204);
  assert.equal(await api.as('own').text('POST /nats/subjects/echo', 'x'), 'x');
  assert.equal(await api.as('other').status('POST /nats/subjects/echo'), 403);
  await api.as('other').text('POST /nats/subjects/echo?inbox=replies.other');
  await nc.flush();
  assert.deepEqual(
    requests.map(({ reply }) => reply!.replace(/[^.]+$/, '')),
    ['_INBOX_own.', 'replies.other.'],
  );
});

test('streams and buckets need the permissions that a NATS client needs', async (t) => {
  const allowed = [
    '$JS.API.DIRECT.GET.KV_b.$KV.b.mine',
    '$KV.b.mine',
    '$JS.API.CONSUMER.CREATE.KV_b.*.$KV.b.mine',
    '$JS.API.CONSUMER.MSG.NEXT.KV_b.*',
  ];
  const config = users(`user: u, permissions: { publish: ${JSON.stringify(allowed)} }`);
  const { node, api } = await startApi(t, jetStream + config);
  const nc = await nats(t, node.port, 'admin');
  await (await new Kvm(nc).create('b')).put('theirs', 'secret');
  const user = api.as('u');
  assert.equal(await user.status('GET /kv/b/mine'), 404);
  await user.text('PUT /kv/b/mine', 'x');
  const { text, headers } = await user.send('GET /kv/b/mine');
  assert.deepEqual([text, headers['x-nats-kv-revision']], ['x', '2']);
  assert.deepEqual(await user.json('GET /kvm/buckets/b/keys?filter=mine'), ['mine']);
  const events = await user.events(t, '/js/streams/KV_b/events?filter=$KV.b.mine');
  assert.deepEqual(await events.texts(1), ['x']);
  for (const line of [
    'GET /kv/b/theirs',
    'GET /kv/b/mine?revision=1',
    'PUT /kv/b/theirs',
    'DELETE /kv/b/theirs',
    'POST /js/publish/$KV.b.theirs',
    'GET /kvm/buckets/b/keys',
    'GET /js/streams/KV_b/events',
    'GET /js/streams/KV_b/events?filter=$KV.b.*',
    'POST /js/streams/OTHER/consumers/c/next',
  ])
    assert.equal(await user.status(line), 403, line);
});

test('a reload ends the event streams that are no longer allowed', async (t) => {
  const before = users('user: gone', 'user: cut', 'user: blind', 'user: typed');
  const { node, api, reload } = await startApi(t, jetStream + before);
  const nc = await nats(t, node.port, 'admin');
  await (await jetstreamManager(nc)).streams.add({ name: 'S', subjects: ['s'] });
  const listen = (user: string, path: string) => api.as(user).events(t, path);
  const gone = await listen('gone', '/nats/subjects/a.x');
  const typed = await listen('typed', '/nats/subjects/a.x');
  const cut = await listen('cut', '/nats/subjects/a.x');
  const filtered = await listen('cut', '/nats/subjects/a.*');
  const blind = await listen('blind', '/js/streams/S/events');
  const after = users(
    'user: cut, permissions: { subscribe: { deny: a.x }, publish: { deny: a } }',
    'user: blind, permissions: { subscribe: a }',
    'user: typed, allowed_connection_types: [STANDARD]',
    'user: web, allowed_connection_types: [HTTP]',
  );
  await reload(jetStream + after);
  const ends = await Promise.all([gone, typed, cut, blind].map((events) => events.ended()));
  assert.deepEqual(ends, [401, 401, 403, 403]);
  nc.publish('a.x', 'denied');
  nc.publish('a.y', 'allowed');
  assert.deepEqual(await filtered.texts(1), ['allowed']);
  const statuses = ['gone', 'cut', 'web'].map((user) => api.as(user).status(put));
  assert.deepEqual(await Promise.all(statuses), [401, 403, 204]);
  await assert.rejects(nats(t, node.port, 'web'), /Authorization/);
});

test('a user that a reload removes cannot finish sending its body', async (t) => {
  const { api, reload } = await startApi(t, users('user: u'));
  const head = `Authorization: ${basic('u')}\r\nExpect: 100-continue\r\nContent-Length: 1`;
  const raw = await api.raw(t, `PUT /v1/nats/subjects/a HTTP/1.1\r\n${head}\r\n\r\n`);
  await eventually('100', () => raw.received.includes('100 Continue'));
  await reload(users());
  raw.socket.write('x');
  await eventually('401', () => raw.received.includes('401 Unauthorized'));
});

test('a login is not shared with other credentials on the same connection', async (t) => {
  const { api } = await startApi(t, users());
  const head = (line: string) => `PUT /v1/nats/subjects/a HTTP/1.1\r\n${line}\r\n\r\n`;
  const logins = [basic('admin'), basic('admin', 'wrong'), 'Basic !', 'Digest x'];
  const heads = [...logins.map((one) => `Authorization: ${one}`), 'Connection: close'].map(head);
  const raw = await api.raw(t, heads.join(''));
  await eventually('the end', () => raw.isClosed);
  assert.equal(raw.received.match(/(?<=HTTP\/1.1 )\d+/g)?.join(), '204,401,401,401,401');
});

test('messages name their sender, which a caller cannot forge', async (t) => {
  const { node, api } = await startApi(t, `sender_header: "chat.>"\n${users('user: u')}`);
  const got = await collect(await nats(t, node.port, 'admin'), '>');
  const forged = { 'NatsH-sender-user': 'admin', 'NatsH-Sender-Account': 'SYS' };
  for (const subject of ['chat.a', 'other'])
    await api.as('u').send(`PUT /nats/subjects/${subject}`, '', forged);
  await eventually('the messages', () => got.length === 2);
  assert.deepEqual(
    got.map(({ headers }) => [...(headers ?? [])].join(' ')),
    ['Sender-Account,$G Sender-User,u', ''],
  );
});

test('rate limits give 429, and a new login does not refill the bucket of a user', async (t) => {
  const limit = 'rate_limit { bytes: 1 }';
  const config = users(`user: u, ${limit}`);
  const { api, reload } = await startApi(t, config);
  const body = 'x'.repeat(500);
  assert.equal(await api.as('u').status(put, body), 204);
  const refused = await api.as('u').send(put);
  assert.equal(refused.status, 429);
  assert.ok(Number(refused.headers['retry-after']) > 400);
  // A request from another address gets a login of its own.
  const again = new Api(api.url, basic('u'), { localAddress: '127.0.0.2' });
  assert.equal(await again.status('GET /nats/subjects/a'), 429);
  assert.equal(await api.as('admin').status(put, body), 204);
  await reload(config, limit);
  assert.equal(await api.as('admin').status(put, '', { 'NatsH-Large': body }), 204);
  assert.equal(await api.as('admin').status(put), 429);
  const resuming = { Accept: 'text/event-stream', 'Last-Event-ID': '1' };
  const events = await api.as('admin').events(t, '/js/streams/S/events', resuming);
  assert.equal(await events.ended(), 429);
});

test('the limits of users, accounts and the server apply', async (t) => {
  const accounts = `accounts {
    A { users: [{ user: a, password: p }], limits { max_connections: 1 } }
    B { users: [{ user: b, password: p, max_connections: 1 }], limits { max_subscriptions: 1, max_payload: 10 } }
    C { users: [{ user: c, password: p }] }
  }\n`;
  const { node, api, reload } = await startApi(t, accounts);
  await nats(t, node.port, 'a');
  assert.equal(await api.as('a').status(put), 429);
  await api.as('b').events(t, '/nats/subjects/a');
  assert.equal(await api.as('b').status(put), 204);
  assert.equal(await api.as('b').status(put, 'x'.repeat(11)), 413);
  assert.equal(await api.as('b').status('GET /nats/subjects/b'), 429);
  await assert.rejects(nats(t, node.port, 'b'), /maximum connections/);
  await reload(`${accounts}max_connections: 2`);
  assert.equal(await api.as('c').status(put), 503);
});

test('an OIDC token logs in until it expires, and appears in no log or page', async (t) => {
  const issuer = await Issuer.start(t);
  const rule = '{ permissions: { publish: "own.{{claim(sub)}}" } }';
  const server = await startServer(t, block() + issuer.config(rule), '-DV');
  const [token, wrong] = [issuer.token(), issuer.token({ aud: 'other' })];
  const api = Api.of(server);
  assert.equal(await Api.of(server, `Bearer ${token}`).status('PUT /nats/subjects/own.alice'), 204);
  assert.equal(await Api.of(server, `Bearer ${token}`).status('PUT /nats/subjects/own.bob'), 403);
  await api.events(t, `/nats/subjects/a?authorization=${token}`);
  await api.events(t, `/nats/subjects/a?authorization=Bearer+${token}`);
  const refusals = [
    await api.send(`GET /nats/subjects/a?authorization=${wrong}`),
    await api.send(`GET /nats/subjects/a?authorization=${token}%`),
    await api.send(`GET /nats/subjects/a?${token}`),
  ];
  assert.deepEqual(
    refusals.map(({ status }) => status),
    [401, 400, 400],
  );
  const brief = issuer.token({ exp: Math.ceil(Date.now() / 1000) + 3 });
  assert.equal(await (await api.events(t, `/nats/subjects/a?authorization=${brief}`)).ended(), 401);
  const shown = [
    server.log(),
    await page(server, '/connz?auth=1&state=all'),
    ...refusals.map(({ text }) => text),
  ];
  for (const secret of [token, wrong, brief])
    assert.ok(!shown.join().includes(secret.split('.')[2]!));
});

test('without the keys of its provider a token gets 503', async (t) => {
  const issuer = await Issuer.start(t);
  issuer.fault = (_, response) => void response.writeHead(500).end();
  const server = await startServer(t, block() + issuer.config());
  assert.equal(await Api.of(server, `Bearer ${issuer.token()}`).status(put), 503);
});

test('the revocation of a bearer JWT ends its event stream', async (t) => {
  const operator = await encodeOperator('O', keyPairOf('operator-o'));
  const configWith = async (revocations: Record<string, number>) => `operator: ${operator}
    resolver: MEMORY
    resolver_preload { ${publicKeyOf('account-a')}: ${await accountJwt('account-a', { revocations })} }`;
  const { api, reload } = await startApi(t, await configWith({}));
  const bearer = async (claims: object) =>
    new Api(api.url, `Bearer ${await userJwt('u', { bearer_token: true, ...claims })}`);
  const user = await bearer({ allowed_connection_types: ['HTTP'], pub: { allow: ['a'] } });
  const events = await user.events(t, '/nats/subjects/a');
  assert.deepEqual([await user.status(put), await user.status(`${put}.b`)], [204, 403]);
  for (const claims of [{ bearer_token: false }, { src: ['192.0.2.0/24'] }])
    assert.equal(await (await bearer(claims)).status(put), 401);
  await reload(await configWith({ [publicKeyOf('user-client')]: nowSeconds() + 60 }));
  assert.deepEqual([await events.ended(), await user.status(put)], [401, 401]);
});

test('the rate limit of an account is shared by its users', async (t) => {
  const members = 'users: [{ user: a, password: p }, { user: b, password: p }]';
  const { api } = await startApi(
    t,
    `accounts { A { ${members}, limits { rate_limit { bytes: 1 } } } }`,
  );
  assert.equal(await api.as('a').status(put, 'x'.repeat(500)), 204);
  assert.equal(await api.as('b').status(put), 429);
});

test('credentials that the server ignores do not admit a rebound host name', async (t) => {
  const sentinel = `operator: ${await encodeOperator('O', keyPairOf('operator-o'))}
    resolver: MEMORY
    resolver_preload { ${publicKeyOf('account-a')}: ${await accountJwt('account-a', {})} }
    default_sentinel: ${await userJwt('u', { bearer_token: true })}`;
  const host = 'rebound.example.org';
  for (const [config, authorization] of [
    ['', 'Bearer x'],
    [sentinel, 'Bearer x'],
    [`no_auth_user: admin\n${users()}`, basic('', '')],
  ] as const) {
    const { api } = await startApi(t, config);
    assert.equal(await api.status(put, '', { authorization }), 204);
    assert.equal(await api.status(put, '', { authorization, host }), 403);
  }
  const { api } = await startApi(t, `no_auth_user: admin\n${users()}`);
  assert.equal(await api.as('admin').status(put, '', { host }), 204);
});

test('all spellings of the same credentials share the rate limit of the block', async (t) => {
  const { api } = await startApi(t, users('user: uu'), 'rate_limit { bytes: 1 }');
  const usual = basic('uu');
  assert.equal(await api.as('uu').status(put, 'x'.repeat(500)), 204);
  for (const other of [
    usual.replace('Basic', 'bASIC'),
    usual.replace(' ', '  '),
    usual.replace(/=+$/, ''),
  ])
    assert.equal(await new Api(api.url, other).status(put), 429, other);
});
