/** Post-quantum keys from the official Go libraries. nats-server and tnatsd have to reach the same verdicts. */
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { type Auth, connect, type NatsConnection } from '@nats-io/transport-node';
import { startTarget, type Target, type TargetKind } from '../conformance/target.ts';
import { freePort } from '../free-port.ts';
import { patienceMs, until } from '../patience.ts';
import { go, issue, type Pair, pair, reissue, sign } from './go-keys.ts';

type Login = (nonce: string) => object;

const proof = (by: Pair, nonce: string, of = 'client') =>
  sign(by, nonce, `NATS ${of} auth nonce v1`);
const byKey =
  (by: Pair, nkey = by.key, of = 'client'): Login =>
  (nonce) => ({ nkey, sig: proof(by, nonce, of) });
const byJwt =
  (jwt: string, by: Pair): Login =>
  (nonce) => ({ jwt, sig: proof(by, nonce) });
const userOf = (by: Pair, nats = {}, user = pair('U', by.algorithm)) =>
  byJwt(issue('user', by, user.key, nats), user);
const ask = async (nc: NatsConnection, subject: string, body = '') =>
  (await nc.request(subject, body, { timeout: patienceMs })).string();
const varzOf = async ({ ports }: Target) =>
  JSON.parse(await (await fetch(`${ports.monitoring![0]}/varz`)).text());

async function start(t: TestContext, kind: TargetKind, text: string, files = {}) {
  const server = await startTarget(kind, {
    text,
    files,
    flags: ['-a', '127.0.0.1', '-p', '-1', '-m', '-1'],
  });
  t.after(() => server.stop());
  async function logIn(login: Login) {
    const nc = await connect({
      servers: `127.0.0.1:${server.clientPort}`,
      reconnect: false,
      authenticator: (nonce = '') => login(nonce) as Auth,
    });
    t.after(() => nc.close());
    return nc;
  }
  async function refuses(logins: Record<string, Login>) {
    for (const [name, login] of Object.entries(logins))
      await assert.rejects(logIn(login), /Authorization Violation/, name);
  }
  return { server, logIn, refuses };
}

function onBoth(name: string, body: (t: TestContext, kind: TargetKind) => Promise<void>): void {
  for (const kind of ['nats-server', 'tnatsd'] as const)
    test(`${name}: ${kind}`, (t) => body(t, kind));
}

async function startOperator(t: TestContext, kind: TargetKind, more = '') {
  const [operator, signing, classical, system] = [
    pair('O', '65'),
    pair('O', '87'),
    pair('O', 'ed'),
    pair('A'),
  ];
  const jwt = issue('operator', operator, operator.key, {
    signing_keys: [signing.key, classical.key],
    system_account: system.id,
  });
  const config = `operator: "${jwt}", resolver { type: full, dir: "@DIR@/jwt", allow_delete: true }, authorization { timeout: 30 }
    resolver_preload { ${system.id}: "${issue('account', operator, system.key)}" }\n${more}`;
  const started = await start(t, kind, config);
  const admin = await started.logIn(userOf(system));
  const push = async (token: string) =>
    /jwt updated/.test(await ask(admin, '$SYS.REQ.CLAIMS.UPDATE', token));
  const add = async (account: Pair, nats = {}) =>
    assert.ok(await push(issue('account', signing, account.key, nats)));
  return { ...started, config, operator, classical, admin, push, add };
}

onBoth('nkey users, proxies and allowed_algorithms', async (t, kind) => {
  const [small, middle, large, old, proxied, proxy] = [
    pair('U'),
    pair('U', '65'),
    pair('U', '87'),
    pair('U', 'ed'),
    pair('U'),
    pair('U'),
  ];
  const users = [small, middle, large, old];
  const config = `proxies { trusted: [{ key: ${proxy.key} }] }
    authorization { timeout: 30, users: [${users.map(({ key }) => `{ nkey: ${key} }`).join()}, { nkey: ${proxied.key}, proxy_required: true }] }`;
  const { server, logIn, refuses } = await start(t, kind, config);
  const clients = await Promise.all(users.map((user) => logIn(byKey(user))));
  const through =
    (of: string): Login =>
    (nonce) => ({ ...byKey(proxied)(nonce), proxy_sig: proof(proxy, nonce, of) });
  await logIn(through('proxy'));
  await refuses({
    stranger: byKey(pair('U')),
    otherKey: byKey(proxy, small.key),
    id: byKey(small, small.id),
    otherContext: byKey(small, small.key, 'leaf'),
    otherNonce: () => byKey(small)('old'),
    noise: () => ({ nkey: small.key, sig: Buffer.alloc(2420, 255).toString('base64url') }),
    proxyContext: through('client'),
  });
  assert.match(await server.reload(`${config}\nallowed_algorithms: ["ML-DSA-65"]`), /Reloaded/);
  await until(
    () => clients.map((nc) => nc.isClosed()).join(),
    (closed) => closed === 'true,false,true,true',
  );
  await refuses({ small: byKey(small), old: byKey(old) });
  await logIn(byKey(middle));
});

onBoth('the JWTs of users', async (t, kind) => {
  const [account, signing, scoped, old, thief] = [
    pair('A'),
    pair('A', '87'),
    pair('A'),
    pair('A', 'ed'),
    pair('A'),
  ];
  const [user, revoked] = [pair('U'), pair('U')];
  const bearer = issue('user', account, user.key, { bearer_token: true });
  const { server, add, logIn, refuses, config } = await startOperator(
    t,
    kind,
    `default_sentinel: "${bearer}"`,
  );
  const { key_algorithms, server_id } = await varzOf(server);
  assert.deepEqual(
    [server_id.slice(0, 4), key_algorithms],
    ['NPQ3', ['ML-DSA-65', 'ML-DSA-87', 'ed25519']],
  );
  await add(account, {
    signing_keys: [signing.key, old.key, { kind: 'user_scope', key: scoped.key }],
    revocations: { [revoked.id]: 4e9 },
  });
  const of = { issuer_account: account.id };
  const good = issue('user', account, user.key);
  const oldUser = userOf(account, {}, pair('U', 'ed'));
  for (const login of [
    byJwt(good, user),
    byJwt(reissue(good, account), user),
    oldUser,
    userOf(signing, of),
    userOf(old, of),
    userOf(scoped, { ...of, subs: 0, data: 0, payload: 0 }),
    () => ({ jwt: bearer }),
    () => ({}),
  ])
    await logIn(login);
  assert.match(await server.reload(config.replace(/default_sentinel.*/, '')), /Reloaded/);
  await refuses({
    forged: byJwt(reissue(good, thief), user),
    forgedBearer: () => ({ jwt: reissue(bearer, thief) }),
    unknownSigner: userOf(thief, of),
    stolen: byJwt(good, revoked),
    revoked: userOf(account, {}, revoked),
    beyondScope: userOf(scoped, of),
    otherKey: byJwt(reissue(good, account, { nats: { public_key: revoked.key } }), revoked),
    noKey: byJwt(reissue(good, account, { nats: { public_key: '' } }), user),
    keyAsSubject: byJwt(
      reissue(good, account, { claims: { sub: revoked.key }, nats: { public_key: '' } }),
      revoked,
    ),
    otherAlgorithm: byJwt(reissue(good, account, { header: { alg: 'ML-DSA-65' } }), user),
    classicalHeader: byJwt(reissue(good, account, { header: { alg: 'ed25519-nkey' } }), user),
    critical: byJwt(reissue(good, account, { header: { crit: ['x'] } }), user),
    classicalIssuer: byJwt(
      reissue(good, old, { header: { alg: 'ed25519-nkey' }, claims: { iss: old.id }, nats: of }),
      user,
    ),
  });
  assert.match(
    await server.reload(
      config.replace(
        /default_sentinel.*/,
        'allowed_algorithms: ["ML-DSA-44", "ML-DSA-65", "ML-DSA-87"]',
      ),
    ),
    /Reloaded/,
  );
  await refuses({ oldUser, oldSigner: userOf(old, of) });
  await logIn(byJwt(good, user));
});

onBoth('accounts are pushed, change their keys, and are deleted', async (t, kind) => {
  const { operator, classical, admin, push, add, logIn, refuses } = await startOperator(
    t,
    kind,
    'jetstream { store_dir: "@DIR@" }',
  );
  const [account, next, signing, thief] = [
    pair('A', 'ed'),
    pair('A', '87'),
    pair('A'),
    pair('O', '65'),
  ];
  const good = issue('account', operator, next.key);
  for (const [name, jwt] of Object.entries({
    forged: reissue(good, thief),
    untrusted: issue('account', thief, next.key),
    selfSigned: issue('account', next, next.key),
    classical: reissue(good, classical, {
      header: { alg: 'ed25519-nkey' },
      claims: { iss: classical.id },
    }),
    idAsSigner: reissue(good, operator, { nats: { signing_keys: [signing.id] } }),
    ownAsSigner: reissue(good, operator, { nats: { signing_keys: [next.key] } }),
    keyRevoked: reissue(good, operator, { nats: { revocations: { [pair('U').key]: 1 } } }),
  }))
    assert.equal(await push(jwt), false, name);

  const of = { issuer_account: account.id };
  await add(account);
  const first = await logIn(userOf(account));
  await add(account, { public_key: next.key, signing_keys: [signing.key] });
  await until(() => first.isClosed(), Boolean);
  await refuses({ replaced: userOf(account) });
  await logIn(userOf(next, of));
  await add(account, {
    public_key: next.key,
    signing_keys: [signing.key],
    strict_signing_key_usage: true,
  });
  await refuses({ strict: userOf(next, of) });
  const signed = await logIn(userOf(signing, of));
  await add(account, { public_key: next.key });
  await until(() => signed.isClosed(), Boolean);

  await add(next, { limits: { disk_storage: -1 } });
  assert.match(
    await ask(await logIn(userOf(next)), '$JS.API.STREAM.CREATE.S', '{"name":"S"}'),
    /"did_create":true/,
  );
  const deletion = issue('generic', operator, operator.id, { accounts: [next.id] });
  assert.match(await ask(admin, '$SYS.REQ.CLAIMS.DELETE', reissue(deletion, thief)), /"error"/);
  assert.match(await ask(admin, '$SYS.REQ.CLAIMS.DELETE', deletion), /deleted 1 accounts/);
});

onBoth('activation tokens', async (t, kind) => {
  const { add, logIn } = await startOperator(t, kind);
  const [exporter, importer, signing, scoped] = [pair('A'), pair('A'), pair('A'), pair('A', 'ed')];
  await add(exporter, {
    signing_keys: [signing.key, { kind: 'user_scope', key: scoped.key }],
    exports: [{ subject: 's.*', type: 'service', token_req: true }],
  });
  const tokenBy = (by: Pair) =>
    issue('activation', by, importer.id, {
      subject: 's.*',
      kind: 'service',
      issuer_account: exporter.id,
    });
  const tokens = [
    tokenBy(exporter),
    tokenBy(signing),
    reissue(tokenBy(exporter), importer),
    tokenBy(importer),
    tokenBy(scoped),
  ];
  await add(importer, {
    imports: tokens.map((token, i) => ({
      account: exporter.id,
      subject: `s.${i}`,
      type: 'service',
      token,
    })),
  });
  const service = await logIn(userOf(exporter));
  service.subscribe('s.*', { callback: (_, msg) => void msg.respond('yes') });
  await service.flush();
  const nc = await logIn(userOf(importer));
  assert.deepEqual(await Promise.all(tokens.map((_, i) => ask(nc, `s.${i}`).catch(() => 'no'))), [
    'yes',
    'yes',
    'no',
    'no',
    'no',
  ]);
});

/** The client's user name says which JWT is forged. Returns the ids under which the server has asked. */
async function serveCallouts(
  nc: NatsConnection,
  issuer: Pair,
  xkey: Pair,
  target = issuer,
): Promise<string[]> {
  const ids: string[] = [];
  nc.subscribe('$SYS.REQ.USER.AUTH', {
    callback(_, msg) {
      const theirs = msg.headers!.get('Nats-Server-Xkey');
      const { nats } = JSON.parse(
        go('request', '', '', go('open', xkey.seed, theirs, msg.data)).toString(),
      );
      const make = (type: string, by: Pair, fields: object, aud: string) => {
        const jwt = issue(type, by, nats.user_nkey, fields, { aud });
        return nats.connect_opts.user === type ? reissue(jwt, pair('A', by.algorithm)) : jwt;
      };
      ids.push(nats.server_id.id);
      const response = make(
        'response',
        issuer,
        { jwt: make('user', target, {}, '$G') },
        nats.server_id.id,
      );
      msg.respond(
        go(
          'seal',
          (nats.connect_opts.user === 'box' ? pair('X', xkey.algorithm) : xkey).seed,
          theirs,
          response,
        ),
      );
    },
  });
  await nc.flush();
  return ids;
}

const forgeries = (login: Login) =>
  Object.fromEntries(
    ['user', 'response', 'box'].map((user) => [
      user,
      (nonce: string) => ({ ...login(nonce), user }),
    ]),
  );

onBoth('a configured auth callout', async (t, kind) => {
  for (const [signs, seals] of [
    ['65', 'x'],
    ['ed', 'wing'],
  ]) {
    const [issuer, xkey] = [pair('A', signs), pair('X', seals)];
    const { logIn, refuses } = await start(
      t,
      kind,
      `authorization { timeout: 30, users: [{ user: auth, password: p }], auth_callout { issuer: ${issuer.key}, xkey: ${xkey.key}, auth_users: [auth] } }`,
    );
    const ids = await serveCallouts(await logIn(() => ({ user: 'auth', pass: 'p' })), issuer, xkey);
    await logIn(() => ({ user: 'joe' }));
    await refuses(forgeries(() => ({})));
    assert.match(ids[0]!, /^NPQ2/);
  }
});

onBoth('the auth callout of an account', async (t, kind) => {
  const { add, admin, logIn, refuses } = await startOperator(t, kind);
  for (const [signs, seals, id] of [
    ['44', 'wing', /^NPQ3/],
    ['ed', 'x', /^N[A-D]/],
  ] as const) {
    const [account, target, service, xkey] = [
      pair('A'),
      pair('A'),
      pair('U', signs),
      pair('X', seals),
    ];
    await add(target);
    await add(account, {
      authorization: { auth_users: [service.id], allowed_accounts: [target.id], xkey: xkey.key },
    });
    const ids = await serveCallouts(
      await logIn(userOf(account, {}, service)),
      account,
      xkey,
      target,
    );
    assert.ok((await ask(await logIn(userOf(account)), '$SYS.REQ.USER.INFO')).includes(target.id));
    await refuses(forgeries(userOf(account)));
    assert.match(ids[0]!, id);
    assert.match(await ask(admin, `$SYS.REQ.SERVER.${ids[0]}.VARZ`), /"server_id"/);
  }
});

onBoth(
  'a leaf node of the other kind logs in with an nkey and with credentials',
  async (t, kind) => {
    const [user, account] = [pair('U', '87'), pair('A')];
    const [first, second] = [await freePort(), await freePort()];
    const plain = await start(
      t,
      kind,
      `leafnodes { listen: "127.0.0.1:${first}", authorization { timeout: 30, nkey: ${user.key} } }`,
    );
    const trusting = await startOperator(t, kind, `leafnodes { listen: "127.0.0.1:${second}" }`);
    await trusting.add(account);
    const creds = `-----BEGIN NATS USER JWT-----\n${issue('user', account, user.key)}\n------END NATS USER JWT------\n\n-----BEGIN USER NKEY SEED-----\n${user.seed}\n------END USER NKEY SEED------\n`;
    const remotes = `{ url: "nats://127.0.0.1:${first}", nkey: ${user.seed} }, { url: "nats://127.0.0.1:${second}", credentials: "@DIR@/creds" }`;
    await start(
      t,
      kind === 'tnatsd' ? 'nats-server' : 'tnatsd',
      `leafnodes { remotes: [${remotes}] }`,
      { creds },
    );
    for (const { server } of [plain, trusting])
      await until(
        () => varzOf(server),
        ({ leafnodes }) => leafnodes === 1,
      );
  },
);
