/** What came with nats-server 2.15.3 and 2.15.4, on a process. CONFORMANCE_TARGET=nats-server plays the real one. */

import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import {
  Algorithms,
  createAccount,
  createOperator,
  createUser,
  decode,
  encodeAuthorizationResponse,
  encodeOperator,
  encodeUser,
} from '@nats-io/jwt';
import {
  type ConnectionOptions,
  connect,
  jwtAuthenticator,
  type NatsConnection,
} from '@nats-io/transport-node';
import { nameHash } from '../../src/base/name-hash.ts';
import { temporaryFolder } from '../conformance/spawned-server.ts';
import { certsDir, program, startTarget, type Target } from '../conformance/target.ts';
import { freePort } from '../free-port.ts';
import type { Json } from '../replication/harness/js-client.ts';
import { accountJwt, type Keys, makeTrust } from '../resolver/world.ts';

const kind = process.env.CONFORMANCE_TARGET === 'nats-server' ? 'nats-server' : 'tnatsd';
const ours = { skip: kind !== 'tnatsd' && 'a difference' };

async function start(t: TestContext, text: string): Promise<Target> {
  const server = await startTarget(kind, {
    text,
    flags: ['-a', '127.0.0.1', '-p', '-1', '-m', '-1'],
  });
  t.after(() => server.stop());
  return server;
}

async function client(
  t: TestContext,
  { clientPort }: Target,
  options: ConnectionOptions = {},
): Promise<NatsConnection> {
  const nc = await connect({ servers: `127.0.0.1:${clientPort}`, reconnect: false, ...options });
  t.after(() => nc.close());
  return nc;
}

async function page({ ports }: Target, path: string): Promise<Json> {
  return (await fetch(`${ports.monitoring?.[0]}${path}`)).json();
}

async function eventually(what: string, holds: () => Promise<boolean> | boolean): Promise<void> {
  for (let tries = 0; !(await holds()); tries++) {
    assert.ok(tries < 600, what);
    await new Promise((resolve) => setTimeout(resolve, 50));
  }
}

const ask = async (nc: NatsConnection, subject: string, body: object = {}): Promise<Json> =>
  (await nc.request(subject, JSON.stringify(body), { timeout: 10_000 })).json();

/** The subjects that arrive. */
function heard(nc: NatsConnection, subject = '>'): string[] {
  const subjects: string[] = [];
  nc.subscribe(subject, { callback: (_error, msg) => void subjects.push(msg.subject) });
  return subjects;
}

/** Runs the program on these files until it ends. */
function check(t: TestContext, files: Record<string, string>, ...args: string[]) {
  const cwd = temporaryFolder(t);
  for (const [name, text] of Object.entries(files)) writeFileSync(join(cwd, name), text);
  const [command = '', ...first] = program(kind);
  return spawnSync(command, [...first, ...args], { cwd, encoding: 'utf8', timeout: 60_000 });
}

test('max_connect_line: CONNECT has a limit of its own', async (t) => {
  const server = await start(t, 'max_connect_line: 8000');
  const nc = await client(t, server, { name: 'n'.repeat(6000) });
  await assert.rejects(client(t, server, { name: 'n'.repeat(9000) }));
  assert.equal((await page(server, '/varz')).max_connect_line, 8000);
  nc.publish('s'.repeat(5000));
  assert.match(String(await nc.closed()), /maximum control line/i);
  await server.reload('max_connect_line: 10000');
  await client(t, server, { name: 'n'.repeat(9000) });
});

test('--test_reload says whether a file can be reloaded, or needs a restart', (t) => {
  const files = {
    old: 'max_payload: 1MB',
    hot: 'max_payload: 2MB',
    cold: 'server_name: other',
    bad: 'max_payload: 2MB, max_pending: 1MB',
  };
  const reload = (next: string) => check(t, files, '-t', '-c', 'old', '--test_reload', next);
  assert.match(reload('hot').stderr, /file old is valid.*\n.*file hot can be reloaded\n$/);
  assert.deepEqual(
    ['hot', 'cold', 'bad', 'absent'].map((next) => reload(next).status),
    [0, 3, 1, 1],
  );
  assert.match(reload('cold').stderr, /config reload not supported for ServerName/);
  assert.match(
    check(t, files, '-c', 'old', '--test_reload', 'hot').stderr,
    /can only be used together with -t/,
  );
});

test('verify: optional takes a client without a certificate, and none with a wrong one', async (t) => {
  const server = await start(
    t,
    'tls { cert_file: "@CERTS@/server.pem", key_file: "@CERTS@/server-key.pem", ca_file: "@CERTS@/ca.pem", verify: optional }',
  );
  const caFile = join(certsDir, 'ca.pem');
  const showing = (name: string) => ({
    tls: {
      caFile,
      certFile: join(certsDir, `${name}.pem`),
      keyFile: join(certsDir, `${name}-key.pem`),
    },
  });
  await client(t, server, { tls: { caFile } });
  await client(t, server, showing('client'));
  await assert.rejects(client(t, server, showing('client-other')));
  // The client learns of the refusal before the server has removed the connection.
  await eventually('it is removed', async () => (await page(server, '/connz')).total <= 2);
  const { connections } = await page(server, '/connz?auth=1');
  assert.deepEqual(
    connections.map((one: Json) => one.tls_peer_certs !== undefined),
    [false, true],
  );
});

async function operatorWorld(t: TestContext, more = '') {
  const trust = await makeTrust();
  const [account, user] = [createAccount(), createUser()];
  const preload = {
    [trust.system.getPublicKey()]: await accountJwt(trust.system, trust.operator),
    [account.getPublicKey()]: await accountJwt(account, trust.signing),
  };
  const config = (operatorJwt: string, rest = more) =>
    `operator: ${operatorJwt}\nresolver: MEMORY\nresolver_preload: ${JSON.stringify(preload)}\n${rest}`;
  const server = await start(t, config(trust.operatorJwt));
  const logIn = async (algorithm = Algorithms.v2) =>
    client(t, server, {
      authenticator: jwtAuthenticator(
        await encodeUser('u', user, account, {}, { algorithm }),
        user.getSeed(),
      ),
    });
  const renewed = (signers: Keys[], exp?: number, operator = trust.operator) =>
    encodeOperator(
      'O',
      operator,
      {
        signing_keys: signers.map((one) => one.getPublicKey()),
        system_account: trust.system.getPublicKey(),
      },
      exp ? { exp } : {},
    );
  return { trust, server, config, logIn, renewed };
}

test('allowed_algorithms refuses JWTs of version 1', async (t) => {
  const { server, trust, config, logIn } = await operatorWorld(t, 'allowed_algorithms: [ed25519]');
  const varz = await page(server, '/varz');
  assert.deepEqual(
    [varz.allowed_algorithms, varz.key_algorithms, varz.max_connect_line],
    [['ed25519', 'ed25519-nkey'], ['ed25519'], 65_536],
  );
  const [old, current] = [await logIn(Algorithms.v1), await logIn()];
  await server.reload(config(trust.operatorJwt, 'allowed_algorithms: ["ed25519-nkey"]'));
  await eventually('the end of the old one', () => old.isClosed());
  await current.flush();
  await assert.rejects(logIn(Algorithms.v1), /Authorization Violation/);
});

test('a reload renews an operator, and takes no other', async (t) => {
  const { server, trust, config, logIn, renewed } = await operatorWorld(t);
  const nc = await logIn();
  await server.reload(config(await renewed([trust.signing, createOperator()])));
  await nc.flush();
  server.rewriteConfig(config(await renewed([], 0, createOperator())));
  server.signal('SIGHUP');
  await eventually('the refusal', () =>
    /operator subject change from .* requires a server restart/.test(server.log()),
  );
  await server.reload(config(await renewed([])));
  await eventually('the end of a user whose account lost its signer', () => nc.isClosed());
  await assert.rejects(logIn(), /Authorization Violation/);
});

test('an operator that has expired lets nobody in, until it is renewed', async (t) => {
  const { server, trust, config, logIn, renewed } = await operatorWorld(t);
  const ending = await renewed([trust.signing], Math.ceil(Date.now() / 1000) + 4);
  await server.reload(config(ending));
  const health = () => page(server, '/healthz?operators-valid=true');
  await eventually('its end', async () =>
    /trusted operator "O\w+" JWT expired at \d+-\S+Z$/.test((await health()).error),
  );
  assert.equal((await page(server, '/healthz')).status, 'ok');
  await assert.rejects(logIn(), /Authorization Violation/);
  await eventually('the refusal of a start', () =>
    check(t, { file: config(ending) }, '-t', '-c', 'file').stderr.includes(
      'is not valid: claim is expired',
    ),
  );
  await server.reload(config(await renewed([trust.signing])));
  await logIn();
  assert.equal((await health()).status, 'ok');
});

test('whom a callout has let in stays over a reload, unless it would be asked otherwise; its limits and source count', async (t) => {
  const issuer = createAccount();
  const config = (
    more = '',
    tag = 'one',
  ) => `accounts { AUTH { users: [{ user: auth, password: auth }] }, APP {}, ${more} }
    authorization { timeout: 10, auth_callout { issuer: ${issuer.getPublicKey()}, auth_users: [auth], account: AUTH } }
    server_tags: [${tag}]`;
  const server = await start(t, config());
  const service = await client(t, server, { user: 'auth', pass: 'auth' });
  const claimsOf: Record<string, object> = {
    far: { src: ['192.0.2.0/24'] },
    small: { payload: 10 },
  };
  let asked = 0;
  const respond = async (request: string): Promise<string> => {
    const { user_nkey, server_id, connect_opts }: Json = decode(request).nats;
    const { user } = connect_opts;
    asked++;
    const jwt = await encodeUser(user, user_nkey, issuer, claimsOf[user] ?? {}, {
      aud: user === 'inside' ? 'AUTH' : 'APP',
    });
    return encodeAuthorizationResponse(user_nkey, server_id.id, issuer, { jwt }, {});
  };
  service.subscribe('$SYS.REQ.USER.AUTH', {
    callback: (_error, msg) => void respond(msg.string()).then((jwt) => msg.respond(jwt)),
  });
  await service.flush();
  const as = (user: string) => client(t, server, { user, pass: 'p' });

  const inside = await as('inside');
  const seen = heard(inside);
  await inside.flush();
  const app = await as('app');
  await assert.rejects(as('far'), /Authorization Violation/);
  const small = await as('small');
  await assert.rejects(async () => {
    small.publish('x', 'more than ten bytes');
    await small.flush();
  });
  await inside.flush();
  assert.deepEqual(
    seen.filter((subject) => /USER.AUTH|_INBOX/.test(subject)),
    [],
  );

  await server.reload(config('MORE {}'));
  await app.flush();
  assert.equal(asked, 4);
  await server.reload(config('MORE {}', 'other'));
  await eventually('its end', () => app.isClosed());
  await as('app');
});

test('the hashes of accounts stand in mappings, exports, imports and deny lists', async (t) => {
  const port = await freePort();
  const hub = await start(
    t,
    `leafnodes { listen: "127.0.0.1:${port}" }
    accounts {
      A { users: [{ user: a, password: a }], exports: [{ stream: "out.{{account-hash()}}" }], mappings { in: "out.{{ Account-Hash() }}" } }
      B { users: [{ user: b, password: b }], imports: [{ stream: { account: A, subject: "out.{{account-hash-import()}}" }, to: "for.{{account-hash()}}" }] }
    }`,
  );
  const leaf = await start(
    t,
    `leafnodes { remotes: [{ url: "nats://b:b@127.0.0.1:${port}", deny_imports: "for.{{account-hash-leaf-remote()}}", deny_exports: "{{account-hash()}}" }] }`,
  );
  const [a, b, far] = [
    await client(t, hub, { user: 'a', pass: 'a' }),
    await client(t, hub, { user: 'b', pass: 'b' }),
    await client(t, leaf),
  ];
  const [atB, atLeaf] = [heard(b), heard(far)];
  await eventually('interest both ways', () => {
    b.publish('down');
    far.publish('up');
    return atLeaf.includes('down') && atB.includes('up');
  });
  a.publish('in');
  await a.flush();
  b.publish(`for.${nameHash('B')}`);
  b.publish('last_down');
  far.publish(nameHash('$G'));
  far.publish('last_up');
  await eventually('the last', () => atLeaf.includes('last_down') && atB.includes('last_up'));
  assert.equal(atB.filter((subject) => subject === `for.${nameHash('B')}`).length, 2);
  assert.ok(!atLeaf.includes(`for.${nameHash('B')}`) && !atB.includes(nameHash('$G')));
});

test('leaf nodes have pings of their own, and /healthz can ask for their remotes', async (t) => {
  const port = await freePort();
  const leaf = await start(
    t,
    `leafnodes { ping_interval: "200ms", ping_max: 5, reconnect: "100ms", remotes: [{ url: "nats://u:secret@127.0.0.1:${port}" }] }`,
  );
  const health = () => page(leaf, '/healthz?leaf-remotes-connected=true');
  const error = `leafnode remote for account "$G" (urls=["nats://u:xxxxx@127.0.0.1:${port}"]) is not connected`;
  assert.deepEqual(await health(), { status: 'unavailable', error });
  const hub = await start(t, `leafnodes { listen: "127.0.0.1:${port}" }`);
  await eventually('the connection', async () => (await health()).status === 'ok');
  hub.signal('SIGSTOP');
  await eventually('its end', async () => (await health()).status !== 'ok');
});

test('nobody has JetStream asked in the name of the server', async (t) => {
  const server = await start(
    t,
    `jetstream { store_dir: "@DIR@/store" }
    accounts {
      A { jetstream: enabled, users: [{ user: a, password: a }], exports: [{ service: "$JS.API.>" }] }
      B { jetstream: enabled, users: [{ user: b, password: b }], imports: [{ service: { account: A, subject: "$JS.API.STREAM.PURGE.S" }, to: "alias" }] }
    }`,
  );
  const [a, b] = [
    await client(t, server, { user: 'a', pass: 'a' }),
    await client(t, server, { user: 'b', pass: 'b' }),
  ];
  for (const nc of [a, b]) {
    await ask(nc, '$JS.API.STREAM.CREATE.S', {
      name: 'S',
      republish: { src: 'S', dest: '$JS.API.STREAM.PURGE.S' },
    });
    await ask(nc, 'S');
  }
  const push = (nc: NatsConnection, deliver_subject: string) =>
    ask(nc, '$JS.API.CONSUMER.CREATE.S', { stream_name: 'S', config: { deliver_subject } });
  for (const subject of ['$JS.API.STREAM.PURGE.S', '$JS.hub.API.INFO', '$JS.ACK.x', '_R_.x']) {
    assert.equal((await push(a, subject)).error?.err_code, 10_112, subject);
    assert.equal(
      (await ask(a, '$JS.API.STREAM.SNAPSHOT.S', { deliver_subject: subject })).error?.err_code,
      10_015,
    );
  }
  assert.equal((await push(b, 'alias')).error, undefined);
  a.publish('S', '', { reply: '$JS.API.STREAM.PURGE.S' });
  await new Promise((resolve) => setTimeout(resolve, 500));
  const messages = async () => (await ask(a, '$JS.API.STREAM.INFO.S')).state.messages;
  assert.equal(await messages(), 1);
  await ask(b, 'alias');
  assert.equal(await messages(), 0);
});

test('js_api_reply_v2 names domain, account, stream and consumer in the reply subject of a mirror, after a reload', async (t) => {
  const config = (flag: boolean) =>
    `jetstream { store_dir: "@DIR@/store", domain: D }\nfeature_flags { js_api_reply_v2: ${flag} }`;
  const server = await start(t, config(false));
  await server.reload(config(true));
  const nc = await client(t, server);
  const replies: string[] = [];
  nc.subscribe('FAR.API.>', { callback: (_error, msg) => void replies.push(msg.reply ?? '') });
  await ask(nc, '$JS.API.STREAM.CREATE.M', {
    name: 'M',
    mirror: { name: 'ORIGIN', external: { api: 'FAR.API' } },
  });
  await eventually('its request', () => replies.length > 0);
  assert.match(
    replies[0]!,
    new RegExp(`^\\$JSC\\.R\\.D\\.${nameHash('$G')}\\.ORIGIN\\.JS_MIRROR_\\w+\\.\\w{8}$`),
  );
});

test("metrics_prefix gives the names that the Helm chart's exporter has", ours, async (t) => {
  const config = 'jetstream { store_dir: "@DIR@/store" }';
  const server = await start(t, config);
  await ask(await client(t, server), '$JS.API.STREAM.CREATE.S', { name: 'S' });
  const names = async (): Promise<string[]> =>
    (await (await fetch(`${server.ports.monitoring?.[0]}/metrics`)).text()).match(
      /(?<=^# TYPE )\w+/gm,
    ) ?? [];
  const plain = await names();
  await server.reload(`${config}\nmetrics_prefix: nats`);
  const prefixed = await names();
  assert.equal(new Set(prefixed).size, plain.length);
  for (const name of ['nats_varz_connections', 'nats_stream_total_messages', 'nats_healthz_status'])
    assert.ok(prefixed.includes(name), name);
  assert.deepEqual(
    prefixed.filter((name) => !/^(nats|tnatsd)_/.test(name)),
    [],
  );
  assert.match(
    check(t, { file: 'metrics_prefix: "a b"' }, '-t', '-c', 'file').stderr,
    /takes letters/,
  );
});
