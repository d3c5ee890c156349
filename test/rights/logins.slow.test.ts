/** The same right through each kind of login and each protocol, on real processes. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { type TestContext, test } from 'node:test';
import { jetstream, jetstreamManager } from '@nats-io/jetstream';
import {
  decode,
  encodeAuthorizationResponse,
  encodeOperator,
  encodeUser,
  newScopedSigner,
} from '@nats-io/jwt';
import { Kvm } from '@nats-io/kv';
import { wsconnect } from '@nats-io/nats-core';
import { createAccount } from '@nats-io/nkeys';
import {
  type ConnectionOptions,
  jwtAuthenticator,
  type NatsConnection,
} from '@nats-io/transport-node';
import mqtt from 'mqtt';
import { WebSocket } from 'ws';
import { accountJwt, ofAccountA, userJwt } from '../auth-matrix/operator-jwts.ts';
import { keyPairOf, publicKeyOf } from '../conformance/keys.ts';
import { temporaryFolder } from '../conformance/spawned-server.ts';
import { freePort } from '../free-port.ts';
import { Api, basic, block } from '../http/api.ts';
import { Issuer, logIn, pem, startServer } from '../oidc/issuer.ts';
import { eventually } from '../patience.ts';

const rule = 'buckets: { b: { write: "{{name()}}.>" } }';
const entry = '$RIGHT.buckets.b.write.{{name()}}.>';
const admin = { user: 'admin', pass: 'p' };
const storeOf = (t: TestContext): string =>
  `jetstream { store_dir: ${JSON.stringify(temporaryFolder(t))} }\n`;
const users = (...more: string[]): string =>
  `users: [{ user: admin, password: p }, ${more.join()}]`;

async function fill(nc: NatsConnection): Promise<void> {
  await (await new Kvm(nc).create('b')).put('other.key', 'secret');
}

async function hasOnlyOwnKeys(nc: NatsConnection, name: string): Promise<void> {
  const kv = await new Kvm(nc).open('b');
  await kv.put(`${name}.key`, 'mine');
  assert.equal((await kv.get(`${name}.key`))?.string(), 'mine');
  await assert.rejects(kv.get('other.key'), /permission denied/);
  await assert.rejects(kv.put('other.key', 'x'), /permission denied/);
}

test('an OpenID Connect rule gives rights, with claims', async (t) => {
  const issuer = await Issuer.start(t);
  const rules = `{ match: { sub: bob }, permissions: { buckets: { b: { write: "{{claim(team)}}.>" } } } }, { permissions: { ${rule} } }`;
  const server = await startServer(
    t,
    `${storeOf(t)}authorization { ${users()} }\n${issuer.config(rules)}`,
  );
  await fill(await logIn(t, server, admin));
  const as = (claims: Record<string, string>) => logIn(t, server, { token: issuer.token(claims) });
  await hasOnlyOwnKeys(await as({}), 'alice');
  await hasOnlyOwnKeys(await as({ sub: 'bob', team: 'red' }), 'red');
  await assert.rejects(
    (await as({ sub: 'bob' })).subscribe('>')[Symbol.asyncIterator]().next(),
    /Permissions Violation/,
  );
});

test('a certificate maps to a user with rights', async (t) => {
  const tls = `tls { cert_file: "${pem('server')}", key_file: "${pem('server-key')}", ca_file: "${pem('ca')}", verify_and_map: true }\n`;
  const config = (permissions: string): string =>
    `${store}${tls}authorization { users: [{ user: "derek@example.com", ${permissions} }] }`;
  const store = storeOf(t);
  const server = await startServer(t, config(''));
  const files = { caFile: pem('ca'), certFile: pem('client'), keyFile: pem('client-key') };
  const nc = await logIn(t, server, { tls: files, servers: `localhost:${server.clientPort}` });
  await fill(nc);
  await server.reload(config('permissions: { buckets: { b: { write: "derek.>" } } }'));
  await hasOnlyOwnKeys(nc, 'derek');
});

test('a JWT, a scoped signing key and the defaults of an account give rights', async (t) => {
  const pub = { allow: [entry], deny: [] };
  const scope = newScopedSigner(publicKeyOf('account-scope'), 'device', {
    pub,
    subs: -1,
    payload: -1,
    data: -1,
  });
  const limits = { disk_storage: -1, mem_storage: -1, streams: -1, consumer: -1 };
  const account = await accountJwt(
    'account-a',
    { signing_keys: [scope], default_permissions: { pub } },
    { limits },
  );
  const server = await startServer(
    t,
    `${storeOf(t)}operator: ${await encodeOperator('O', keyPairOf('operator-o'))}
    system_account: ${publicKeyOf('account-s')}
    resolver: MEMORY
    resolver_preload { ${publicKeyOf('account-a')}: ${account}, ${publicKeyOf('account-s')}: ${await accountJwt('account-s')} }`,
  );
  const as = async (jwt: Promise<string>): Promise<NatsConnection> =>
    logIn(t, server, {
      authenticator: jwtAuthenticator(await jwt, keyPairOf('user-client').getSeed()),
    });
  await fill(await as(userJwt('admin', { pub: { allow: ['>'], deny: [] } })));
  await hasOnlyOwnKeys(await as(userJwt('own', { pub })), 'own');
  await hasOnlyOwnKeys(await as(userJwt('plain')), 'plain');
  await hasOnlyOwnKeys(
    await as(userJwt('scoped', ofAccountA(), { issuer: 'account-scope', scopedUser: true })),
    'scoped',
  );
});

test('a denial with the name of a user without rights holds in OpenID Connect rules', async (t) => {
  const issuer = await Issuer.start(t);
  const rule = '{ permissions: { subscribe: { deny: "audit.{{name()}}" } } }';
  const server = await startServer(t, issuer.config(rule));
  const isDenied = async (sub: string, subject: string): Promise<boolean> => {
    const nc = await logIn(t, server, { token: issuer.token({ sub }) });
    const subscription = nc.subscribe(subject);
    await nc.flush();
    return subscription.isClosed();
  };
  assert.equal(await isDenied('alice', 'audit.alice'), true);
  assert.equal(await isDenied('alice', 'audit.bob'), false);
  assert.equal(await isDenied('a.lice', 'audit.bob'), true);
});

test('an auth callout gives rights', async (t) => {
  const issuer = createAccount();
  const callout = `auth_callout { issuer: ${issuer.getPublicKey()}, auth_users: [admin] }`;
  const server = await startServer(t, `${storeOf(t)}authorization { ${users()}, ${callout} }`);
  const service = await logIn(t, server, admin);
  const respond = async (request: string): Promise<string> => {
    const { nats } = decode<{ user_nkey: string; server_id: { id: string } }>(request);
    const jwt = await encodeUser(
      'called',
      nats.user_nkey!,
      issuer,
      { pub: { allow: [entry], deny: [] } },
      { aud: '$G' },
    );
    return encodeAuthorizationResponse(nats.user_nkey!, nats.server_id!.id, issuer, { jwt }, {});
  };
  service.subscribe('$SYS.REQ.USER.AUTH', {
    callback: (_, msg) => void respond(msg.string()).then((text) => msg.respond(text)),
  });
  await fill(service);
  const options: ConnectionOptions = { user: 'anybody', pass: 'x' };
  await hasOnlyOwnKeys(await logIn(t, server, options), 'called');
});

async function firstError(nc: NatsConnection): Promise<string> {
  for await (const status of nc.status()) if (status.type === 'error') return status.error.message;
  return '';
}

const restricted = users(
  `{ user: d1, password: p, permissions: { ${rule} } }`,
  '{ user: app, password: p, permissions: { publish: ["$JS.API.>", "$KV.>"], subscribe: { deny: "$KV.b.other.>" } } }',
);

test('denials and rights hold over HTTP', async (t) => {
  const server = await startServer(t, `${storeOf(t)}${block()}authorization { ${restricted} }`);
  await fill(await logIn(t, server, admin));
  for (const name of ['d1', 'app']) {
    const api = Api.of(server, basic(name));
    await api.text('PUT /kv/b/d1.key', 'mine');
    assert.equal(await api.text('GET /kv/b/d1.key'), 'mine');
    assert.deepEqual(await api.json('GET /kvm/buckets/b/keys?filter=d1.%3E'), ['d1.key']);
    for (const line of [
      'GET /kv/b/other.key',
      'GET /kv/b/d1.key?revision=1',
      'GET /kvm/buckets/b/keys',
      'GET /js/streams/KV_b/events',
    ])
      assert.equal(await api.status(line), 403, `${name}: ${line}`);
  }
});

test("denials and rights hold on the dashboard's socket", async (t) => {
  const config = `${storeOf(t)}dashboard_login: true\nauthorization { ${restricted} }`;
  const server = await startServer(t, config);
  await fill(await logIn(t, server, admin));
  const origin = server.ports.monitoring![0]!;
  const wsFactory = async () => ({
    socket: new WebSocket(`${origin.replace('http', 'ws')}/ui/socket`, { origin }) as never,
    encrypted: false,
  });
  for (const user of ['d1', 'app']) {
    const nc = await wsconnect({ reconnect: false, wsFactory, user, pass: 'p' });
    t.after(() => nc.close());
    const kv = await new Kvm(nc).open('b');
    await kv.put('d1.key', user);
    assert.equal((await kv.get('d1.key'))?.string(), user);
    await assert.rejects(kv.get('other.key'), /permission denied/);
    await assert.rejects(kv.watch(), /permission denied/);
  }
});

test('denials and rights hold over MQTT', async (t) => {
  const listener = 'server_name: n1\nmqtt { listen: "127.0.0.1:-1" }\n';
  const server = await startServer(t, `${storeOf(t)}${listener}authorization { ${restricted} }`);
  const nc = await logIn(t, server, admin);
  await fill(nc);
  const address = await eventually(
    'MQTT',
    () => /MQTT clients on \w+:\/\/(\S+)/.exec(server.log())?.[1],
  );
  const device = async (username: string) => {
    const options = { username, password: 'p', protocolVersion: 5, reconnectPeriod: 0 } as const;
    const client = await mqtt.connectAsync(`mqtt://${address}`, options);
    t.after(() => client.end(true));
    return client;
  };
  const [d1, app] = [await device('d1'), await device('app')];
  await d1.publishAsync('$KV/b/d1/key', 'mine', { qos: 1 });
  await assert.rejects(d1.publishAsync('$KV/b/other/key', 'x', { qos: 1 }), /Not authorized/);
  // The user's own stream could listen on an inbox without a random token.
  const named = { qos: 1, properties: { responseTopic: '_INBOX/app' } } as const;
  await assert.rejects(
    app.publishAsync('$JS/API/STREAM/MSG/GET/KV_b', '{"seq":1}', named),
    /Not authorized/,
  );
  const responseTopic = '_INBOX/Zq3kT8vLm2XyB7nRw4Hd9c';
  await app.subscribeAsync(responseTopic, { qos: 1 });
  const asking = { qos: 1, properties: { responseTopic } } as const;
  const refusal = once(app as unknown as NodeJS.EventEmitter, 'message');
  await app.publishAsync('$JS/API/STREAM/MSG/GET/KV_b', '{"seq":1}', asking);
  assert.equal(JSON.parse(String((await refusal)[1])).error.code, 403);
  const response = once(app as unknown as NodeJS.EventEmitter, 'message');
  await app.publishAsync('$JS/API/STREAM/MSG/GET/KV_b', '{"last_by_subj":"$KV.b.d1.key"}', asking);
  assert.equal(JSON.parse(String((await response)[1])).message.data, btoa('mine'));
});

test('a device writes its keys behind a leaf node with a default domain, and gets its messages', async (t) => {
  const [leafPort, mqttPort] = [await freePort(), await freePort()];
  const d1 = `{ user: d1, password: p, permissions: { ${rule}, subscribe: "news" } }`;
  const hub = await startServer(
    t,
    `server_name: hub\n${storeOf(t).replace('{', '{ domain: hub,')}
    accounts { A { jetstream: enabled, ${users()} } }\nleafnodes { listen: "127.0.0.1:${leafPort}" }`,
  );
  const nc = await logIn(t, hub, admin);
  await fill(nc);
  const leaf = await startServer(
    t,
    `server_name: leaf\naccounts { A { ${users(d1)} } }\ndefault_js_domain { A: hub }
    mqtt { listen: "127.0.0.1:${mqttPort}", js_domain: hub }
    leafnodes { remotes: [{ url: "nats://admin:p@127.0.0.1:${leafPort}", account: A }] }`,
  );
  const onLeaf = await logIn(t, leaf, admin);
  await eventually('the hub', () => onLeaf.request('$JS.API.INFO').catch(() => undefined));
  const options = {
    username: 'd1',
    password: 'p',
    protocolVersion: 5,
    reconnectPeriod: 0,
  } as const;
  const device = await mqtt.connectAsync(`mqtt://127.0.0.1:${mqttPort}`, options);
  t.after(() => device.end(true));
  await device.publishAsync('$KV/b/d1/key', 'mine', { qos: 1 });
  await assert.rejects(device.publishAsync('$KV/b/other/key', 'x', { qos: 1 }), /Not authorized/);
  const kv = await new Kvm(nc).open('b');
  await eventually(
    'the key',
    async () => (await kv.get('d1.key'))?.string() === 'mine' || undefined,
  );

  await device.subscribeAsync('news', { qos: 1 });
  const news = once(device as unknown as NodeJS.EventEmitter, 'message');
  const sender = await mqtt.connectAsync(`mqtt://127.0.0.1:${mqttPort}`, {
    ...options,
    username: 'admin',
  });
  t.after(() => sender.end(true));
  await sender.publishAsync('news', 'today', { qos: 1 });
  assert.equal(String((await news)[1]), 'today');
});

test('a watch and a worker whose rights are withdrawn end with the reason', async (t) => {
  const store = storeOf(t);
  const config = (rights: string): string =>
    `${store}authorization { ${users(`{ user: d1, password: p, permissions: { ${rights}, subscribe: "d1.>", publish: "d1.>" } }`)} }`;
  const server = await startServer(
    t,
    config('buckets: { b: read }, consumers: { "KV_b.c": work }'),
  );
  const nc = await logIn(t, server, admin);
  await fill(nc);
  await (await jetstreamManager(nc)).consumers.add('KV_b', {
    durable_name: 'c',
    ack_policy: 'explicit',
  });
  const ends: Promise<unknown>[] = [];
  for (const prefix of [{}, { inboxPrefix: 'd1.inbox' }]) {
    const login = { user: 'd1', pass: 'p', ...prefix };
    const [watcher, worker] = [await logIn(t, server, login), await logIn(t, server, login)];
    const consumer = await jetstream(worker).consumers.get('KV_b', 'c');
    const jobs = Array.fromAsync(await consumer.consume({ expires: 1000 }));
    // The client ends a watch without its error, and reports that as a status of the connection.
    const keys = Array.fromAsync(
      await (await new Kvm(watcher).open('b')).watch(),
      ({ key }) => key,
    );
    ends.push(
      assert.rejects(jobs, /covered by no right|needs "work"/),
      keys.then((seen) => assert.ok(!seen.includes('later'))),
      firstError(watcher).then((error) => assert.match(error, /covered by no right/)),
    );
  }
  await server.reload(config('buckets: { other: read }'));
  await (await new Kvm(nc).open('b')).put('later', 'secret');
  await Promise.all(ends);
});
