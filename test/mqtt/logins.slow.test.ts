/** Every way in which a device logs in, over TCP, TLS and WebSocket. */

import assert from 'node:assert/strict';
import { createHash, X509Certificate } from 'node:crypto';
import { createAccount, createUser, encodeUser } from '@nats-io/jwt';
import * as nkeys from '@nats-io/nkeys';
import { hashSync } from 'bcryptjs';
import { CalloutService } from '../auth/callout-service.ts';
import { credentials, tlsBlock } from '../fault/tls-peer.ts';
import { eventually, until } from '../patience.ts';
import { accountJwt, makeTrust } from '../resolver/world.ts';
import type { Device } from './harness/device.ts';
import { type Hello, kept, lineOf, raw } from './harness/packets.ts';
import { eachEnds, named, scenarios, userLine } from './harness/scenarios.ts';
import { overWebSocket } from './harness/websocket.ts';
import { as, type World } from './harness/world.ts';

const accepted = 'connack, open';
const refused = 'connack 0x05, closed';

const users = `authorization { users: [
  { user: hashed, password: "${hashSync('hashed', 4)}" }
  ${userLine('tcp', 'allowed_connection_types: [MQTT]')}
  ${userLine('ws', 'allowed_connection_types: [MQTT_WS]')}
  ${userLine('nats', 'allowed_connection_types: [STANDARD, WEBSOCKET]')}
  ${userLine('proxied', 'proxy_required: true')}
] }`;

const trust = await makeTrust();
const account = createAccount();
const limits = {
  subs: -1,
  conn: -1,
  data: -1,
  payload: -1,
  disk_storage: -1,
  mem_storage: -1,
  streams: -1,
  consumer: -1,
};
const operatorMode = async (more = {}) => `operator: ${trust.operatorJwt}
  resolver: MEMORY
  resolver_preload {
    ${trust.system.getPublicKey()}: ${trust.systemJwt}
    ${account.getPublicKey()}: ${await accountJwt(account, trust.operator, -1, { limits, ...more })}
  }`;
const operator = { logins: await operatorMode() };
const inSeconds = (seconds: number) => Math.ceil(Date.now() / 1000) + seconds;

async function bearer(claims = {}, times = {}, user = createUser()): Promise<Hello> {
  return {
    username: 'any',
    password: await encodeUser('u', user, account, { bearer_token: true, ...claims }, times),
  };
}

function inEachVersion(w: World, hello: Hello): Promise<Device[]> {
  const versions = w.isOurs ? ([4, 5] as const) : ([4] as const);
  return Promise.all(versions.map((version) => w.connect({ ...hello, version })));
}

/** A JWT that has expired before its login was answered shows nothing: the next one lasts longer. */
async function aboutToExpire(w: World, seconds = 2): Promise<Device[]> {
  const exp = inSeconds(seconds);
  try {
    return await inEachVersion(w, await bearer({}, { exp }));
  } catch (error) {
    if (Date.now() < exp * 1000 || seconds >= 16) throw error;
    return aboutToExpire(w, 2 * seconds);
  }
}

const issuer = nkeys.createAccount();
const callout = `accounts { AUTH { users: [${userLine('auth')}] }, APP { jetstream: enabled } }
  authorization { timeout: 10, auth_callout { issuer: ${issuer.getPublicKey()}, account: AUTH, auth_users: [auth] } }`;

const publicKey = new X509Certificate(credentials('client').cert).publicKey.export({
  type: 'spki',
  format: 'der',
});
const pinned = tlsBlock(
  `, timeout: 30, verify: true, pinned_certs: ["${createHash('sha256').update(publicKey).digest('hex')}"]`,
);
const mapped = {
  logins: 'authorization { users: [{ user: "derek@example.com" }] }',
  mqtt: tlsBlock(', verify_and_map: true, timeout: 30'),
  websocket: tlsBlock(', verify: true, timeout: 30'),
};

const keys = nkeys.createUser();
const method = { authenticationMethod: 'NATS-NKEY' };
const sign = (nonce: Buffer, signer: Pick<typeof keys, 'sign'> = keys) =>
  Buffer.from(signer.sign(nonce)).toString('base64url');

/** Answers the server's nonce; resolves when CONNACK has come. */
async function challenged(w: World, answer: (nonce: Buffer) => unknown): Promise<[string, Device]> {
  const device = w.dial(undefined, 5).send(w.hello({ version: 5, properties: method }));
  const { code, properties } = await device.next('auth');
  assert.deepEqual([code, properties.authenticationMethod], [0x18, 'NATS-NKEY']);
  const authenticationData = Buffer.from(JSON.stringify(answer(properties.authenticationData)));
  device.send({ cmd: 'auth', reasonCode: 0x18, properties: { ...method, authenticationData } });
  return [lineOf(await device.next()), device];
}

scenarios('logins', {}, (it) => {
  it.ours(
    'NATS-NKEY: a device signs a nonce with its key',
    {
      server: {
        logins: `authorization { users: [{ nkey: ${keys.getPublicKey()}, permissions: { subscribe: ok } }] }`,
      },
    },
    async (w) => {
      const [nkey, other] = [keys.getPublicKey(), nkeys.createUser()];
      let first: object | undefined;
      const [verdict, device] = await challenged(
        w,
        (nonce) => (first = { nkey, sig: sign(nonce) }),
      );
      assert.deepEqual(
        [verdict, device.history[1]!.properties.authenticationMethod],
        ['connack', 'NATS-NKEY'],
      );
      assert.deepEqual(await device.trySubscribe(['ok', 'no']), [0, 0x87]);
      await eachEnds<(nonce: Buffer) => unknown>(
        'connack 0x87',
        {
          repeated: () => first,
          unsigned: () => ({ nkey }),
          null: () => null,
          'no nonce': () => ({ nkey, sig: sign(Buffer.of()) }),
          'other signer': (nonce) => ({ nkey, sig: sign(nonce, other) }),
          'unknown key': (nonce) => ({ nkey: other.getPublicKey(), sig: sign(nonce, other) }),
        },
        async (answer) => (await challenged(w, answer))[0],
      );
      await eachEnds(
        'auth 0x18, connack 0x82, closed',
        { PUBLISH: raw(0x30, 't', []), 'other method': raw(0xf0, 0x18, [0x15, 'X']) },
        (bytes) =>
          w
            .dial(undefined, 5)
            .send(w.hello({ version: 5, properties: method }), bytes)
            .end(),
      );
      assert.match(
        await device.send(raw(0xf0, 0x19, [0x15, 'NATS-NKEY'])).end(),
        /^disconnect 0x8., closed$/,
      );
    },
  );

  it.ours('NATS-NKEY: a JWT needs the signature of its user', { server: operator }, async (w) => {
    const user = createUser();
    const jwt = await encodeUser('u', user, account);
    assert.equal((await challenged(w, (nonce) => ({ jwt, sig: sign(nonce, user) })))[0], 'connack');
    assert.equal((await challenged(w, (nonce) => ({ jwt, sig: sign(nonce) })))[0], 'connack 0x87');
  });

  it('operator mode: a bearer JWT as the password, until it expires or is revoked', {
    server: operator,
  }, async (w) => {
    const user = createUser();
    const revoked = await inEachVersion(w, await bearer({}, {}, user));
    const expiring = await aboutToExpire(w);
    const wrong = {
      'no bearer': await bearer({ bearer_token: false }),
      expired: await bearer({}, { exp: 1000 }),
      'other type': await bearer({ allowed_connection_types: ['STANDARD'] }),
      'no JWT': as('u'),
      nothing: {},
    };
    await eachEnds(refused, wrong, (hello) => w.verdict(hello));
    const limited = await bearer({ allowed_connection_types: ['MQTT'], sub: { allow: ['ok'] } });
    assert.deepEqual(await (await w.connect(limited)).trySubscribe(['ok', 'no'], 1), [1, 0x80]);
    assert.ok(
      !(await w.broker.page('/connz?auth=1&state=all')).includes(limited.password!),
      'the JWT is shown',
    );
    assert.equal(await w.verdict(await bearer(), overWebSocket(w)), accepted);
    for (const device of expiring)
      assert.equal(await device.end(), device.version === 5 ? 'disconnect 0xa0, closed' : 'closed');
    await w.broker.reload({
      logins: await operatorMode({ revocations: { [user.getPublicKey()]: inSeconds(1) } }),
    });
    for (const device of revoked)
      assert.equal(await device.end(), device.version === 5 ? 'disconnect 0x87, closed' : 'closed');
  });

  it('a login has its time', {
    server: { mqtt: 'authorization { timeout: 0.2 }', logins: users },
  }, async (w) => {
    assert.equal(await w.dial().send(w.hello().subarray(0, 5)).end(), 'closed');
    await until(
      () => w.broker.page('/connz?state=closed'),
      (page) => page.includes('Authentication Timeout'),
    );
  });

  it('users, hashed passwords and connection types', { server: { logins: users } }, async (w) => {
    await eachEnds(accepted, named(['hashed', 'tcp']), (name) => w.verdict(as(name)));
    await eachEnds(refused, named(['ws', 'nats', 'proxied', 'unknown']), (name) =>
      w.verdict(as(name)),
    );
    await eachEnds(refused, named(['tcp', 'nats']), (name) =>
      w.verdict(as(name), overWebSocket(w)),
    );
    await eachEnds<Hello>(
      refused,
      {
        nothing: {},
        'no password': { username: 'tcp' },
        wrong: { username: 'hashed', password: 'x' },
      },
      (hello) => w.verdict(hello),
    );
    assert.equal(await w.verdict(as('ws'), overWebSocket(w)), accepted);
    if (w.isOurs)
      assert.equal(await w.verdict({ ...as('nats'), version: 5 }), 'connack 0x86, closed');
  });

  it('who is refused neither takes a session over, nor publishes, nor leaves a will', async (w) => {
    const owner = await w.subscriber('t', 0, kept('s'));
    const hello = w.hello({
      clientId: 's',
      password: 'wrong',
      will: { topic: 't', payload: 'will' },
    });
    assert.equal(await w.dial().send(hello, raw(0x30, 't')).end(), refused);
    await owner.getsNothing();
  });

  it('the limits of an account count devices', {
    account:
      'jetstream: enabled, limits { max_connections: 1, max_subscriptions: 2, max_payload: 100 }',
  }, async (w) => {
    const device = await w.connect();
    assert.equal(await w.verdict(), 'closed');
    assert.deepEqual(await device.trySubscribe(['a', 'b', 'c']), [0, 0, 0x80]);
    device.post('t', 'x'.repeat(101));
    if (w.isOurs) await w.broker.logs('because max_payload is 100');
    else assert.equal(await device.outcome(), 'closed');
  });

  it('a token is the password, and the one in mqtt {} replaces the general login', {
    server: {
      logins: 'authorization { user: u, password: u }',
      mqtt: 'authorization { token: secret, timeout: 60 }',
    },
  }, async (w) => {
    assert.equal(await w.verdict({ username: 'any', password: 'secret' }), accepted);
    await eachEnds<Hello>(
      refused,
      { general: as('u'), 'as the name': { username: 'secret' } },
      (hello) => w.verdict(hello),
    );
  });

  it('a user in mqtt {} replaces the general token', {
    server: {
      logins: 'authorization { token: secret }',
      mqtt: 'authentication { user: u, password: u, timeout: 60 }',
    },
  }, async (w) => {
    assert.deepEqual(
      [await w.verdict(as('u')), await w.verdict(as('secret'))],
      [accepted, refused],
    );
  });

  it('no_auth_user of mqtt {} goes before the general one', {
    server: { logins: `${users}\nno_auth_user: nats`, mqtt: 'no_auth_user: tcp' },
  }, async (w) => {
    await w.connect();
    assert.equal((await w.monitor('/connz?auth=1')).connections[0].authorized_user, 'tcp');
    assert.equal((await w.monitor('/varz')).mqtt.no_auth_user, 'tcp');
  });

  it('an authorization service learns the client id, and decides', {
    server: { logins: callout },
  }, async (w) => {
    const service = await CalloutService.start(
      {
        servers: `127.0.0.1:${w.broker.target.clientPort}`,
        user: 'auth',
        pass: 'auth',
        reconnect: false,
      },
      { issuer },
    );
    w.t.after(() => service.close());
    const device = await w.subscriber('#', 1, { ...as('ok'), clientId: 'asked' });
    const { client_info: info, connect_opts: options } = service.requests[0]!.nats;
    assert.deepEqual(
      [info.mqtt_id, info.type, options.pass, options.jwt],
      ['asked', 'mqtt', 'ok', undefined],
    );
    for (const topic of ['no/a', 'ok/a']) await device.publish(topic, 'x', 1);
    await device.getsOnly('ok/a=x q1');
    await eachEnds(refused, named(['error', 'wrongtype']), (name) => w.verdict(as(name)));
  });

  it('a certificate names the user, also over WebSocket', { server: mapped }, async (w) => {
    await w.broker.logs(`Listening for MQTT clients on tls://127.0.0.1:${w.broker.ports.mqtt}`);
    assert.equal(await w.verdict({}, w.tls(credentials('client'))), accepted);
    assert.equal(await w.verdict({}, overWebSocket(w, credentials('client'))), accepted);
    assert.equal(await w.verdict({}, w.tls(credentials('client-odd'))), refused);
    await eachEnds('closed', { none: {}, foreign: credentials('client-other') }, (options) =>
      w.verdict({}, w.tls(options)),
    );
    const { mqtt } = await w.monitor('/varz');
    assert.deepEqual(
      [mqtt.tls_map, mqtt.tls_timeout, typeof mqtt.tls_cert_not_after],
      [true, 30, 'string'],
    );
  });

  it('TLS is required in time', { server: { mqtt: tlsBlock() } }, async (w) => {
    const [silent, clear] = [w.dial(), w.dial().send(w.hello())];
    await eventually('the ends', () => silent.isClosed && clear.isClosed);
  });

  it('a certificate must be pinned; a reload changes that of the server', {
    server: { mqtt: pinned },
  }, async (w) => {
    assert.match(
      await w.broker.reload({ mqtt: pinned.replace(/server(?=(-key)?\.pem)/g, 'server-ecdsa') }),
      /^Reloaded/,
    );
    const socket = w.tls(credentials('client'));
    await w.connect({}, socket);
    assert.equal(socket.getPeerCertificate().subject.CN, 'localhost ecdsa');
    assert.equal(await w.verdict({}, w.tls(credentials('client-odd'))), 'closed');
    assert.equal((await w.monitor('/varz')).mqtt.tls_pinned_certs.length, 1);
  });

  it('with allow_non_tls the first byte decides', {
    server: { mqtt: tlsBlock(), top: 'allow_non_tls: true' },
  }, async (w) => {
    assert.deepEqual([await w.verdict(), await w.verdict({}, w.tls())], [accepted, accepted]);
  });
});
