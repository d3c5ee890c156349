/** A web page of another host gets in only with credentials that it sends itself. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { get } from 'node:http';
import { type TestContext, test } from 'node:test';
import { createUser } from '@nats-io/nkeys';
import { WebSocket } from 'ws';
import type { HttpExchange } from '../../src/http/http-host.ts';
import { checkAnonymousHost } from '../../src/http/origins.ts';
import { defaultOptions } from '../../src/options/default-options.ts';
import { foreignPageOf } from '../../src/transport/websocket/foreign-page.ts';
import { startNode } from '../cluster/leaf-servers.ts';
import { authenticationConfigs } from '../conformance/configs/authentication.ts';
import { fillFixtures } from '../conformance/placeholders.ts';
import { certsDir } from '../conformance/target.ts';
import { freePort } from '../free-port.ts';

const foreign = { origin: 'https://other.example' };
const advice = /add allowed_origins: \["https:\/\/other\.example"\] to the websocket block/;
const connect = (fields: object = {}): string =>
  `CONNECT ${JSON.stringify({ verbose: false, ...fields })}\r\nPING\r\n`;

async function start(t: TestContext, rest = '', block = 'no_tls: true') {
  const port = await freePort();
  const text = `websocket { listen: "127.0.0.1:${port}", ${block} }\n${rest}`;
  const node = await startNode(t, 'tnatsd', text);
  const url = `${block.includes('no_tls') ? 'ws' : 'wss'}://127.0.0.1:${port}`;
  /** Whether `welcome` comes before the connection ends. */
  const enters = (headers: object, say: string | Buffer, path = '/', welcome = 'PONG', more = {}) =>
    new Promise<boolean>((resolve) => {
      const socket = new WebSocket(url + path, path === '/mqtt' ? ['mqtt'] : [], {
        headers: { ...headers },
        ...more,
      });
      socket.on('open', () => socket.send(Buffer.from(say)));
      socket.on('message', (data: Buffer) => {
        if (!data.includes(welcome)) return;
        resolve(true);
        socket.terminate();
      });
      socket.on('error', () => {}).on('close', () => resolve(false));
    });
  return { node, text, url, enters };
}

test('a foreign page gets into no server without a login, and a page on the same host does', async (t) => {
  const { node, enters } = await start(t, 'dashboard_hosts: [ops.example]');
  for (const say of [connect(), connect({ user: 'u', pass: 'p', auth_token: 't' }), 'PING\r\n'])
    assert.equal(await enters(foreign, say), false, say);
  assert.match(node.log(), advice);
  const rebound = { host: 'other.example:80', origin: 'http://other.example' };
  for (const page of [{ origin: 'null' }, { origin: 'http://127.0.0.1.other.example' }, rebound])
    assert.equal(await enters(page, connect()), false, page.origin);
  for (const page of [
    {},
    { origin: 'http://127.0.0.1:3000' },
    { origin: 'http://localhost:5173' },
    { host: 'nats.example', origin: 'https://nats.example' },
    { host: 'ops.example:8080', origin: 'http://ops.example' },
    { host: 'pi.local:8080', origin: 'http://pi.local' },
    { 'x-forwarded-host': 'nats.example', origin: 'https://nats.example' },
  ])
    assert.equal(await enters(page, connect()), true, page.origin);
});

test('the line from the log lets the page in, and a list names the line for another page', async (t) => {
  const { node, enters } = await start(
    t,
    '',
    `no_tls: true, allowed_origins: ["${foreign.origin}"]`,
  );
  assert.equal(await enters(foreign, connect()), true);
  assert.equal(await enters({ origin: 'https://third.example' }, connect()), false);
  assert.match(node.log(), /needs allowed_origins: \["https:\/\/third\.example"\]/);
});

test('a reload does not let in a foreign page that has said nothing yet', async (t) => {
  const { node, text, url } = await start(t);
  const socket = new WebSocket(url, foreign);
  t.after(() => socket.terminate());
  const next = () =>
    new Promise<string>((go) => socket.once('message', (data: Buffer) => go(data.toString())));
  await next();
  await node.reload(`${text}\nauthorization { timeout: 20 }`);
  socket.send(Buffer.from('PING\r\n'));
  assert.match(await next(), /Authorization Violation/);
});

test('a foreign page cannot use the cookie, but can send the token', async (t) => {
  const { node, enters } = await start(
    t,
    'authorization { token: t }',
    'no_tls: true, token_cookie: c',
  );
  const cookie = 'c=t';
  assert.equal(await enters({ ...foreign, cookie }, connect()), false);
  assert.match(node.log(), advice);
  assert.equal(await enters(foreign, connect({ auth_token: 't' })), true);
  assert.equal(await enters({ origin: 'http://localhost', cookie }, connect()), true);
  const named = { host: 'nats.example', origin: 'http://nats.example', cookie };
  assert.equal(await enters(named, connect()), true);
});

test('a foreign page is no guest, whatever it claims', async (t) => {
  const nkey = createUser().getPublicKey();
  const users = `users: [{ user: g }, { nkey: ${nkey} }, { user: u, password: p }]`;
  for (const guest of ['g', 'u', nkey]) {
    const { enters } = await start(t, `authorization { ${users} }\nno_auth_user: ${guest}`);
    assert.equal(await enters({}, connect()), true);
    for (const claim of [
      {},
      { user: 'g' },
      { user: 'g', auth_token: 'x' },
      { nkey, sig: 'x' },
      { jwt: 'x' },
    ])
      assert.equal(await enters(foreign, connect(claim)), false, JSON.stringify(claim));
    assert.equal(await enters(foreign, 'PING\r\n'), false);
    assert.equal(await enters(foreign, connect({ user: 'u', pass: 'p' })), true);
  }
});

test('a foreign page does not become the default_sentinel, but can send a bearer JWT', async (t) => {
  const { enters } = await start(t, fillFixtures(authenticationConfigs.operatorStrict!));
  assert.equal(await enters({}, connect()), true);
  for (const claim of [{}, { jwt: 'x' }])
    assert.equal(await enters(foreign, connect(claim)), false);
  assert.equal(await enters(foreign, connect({ jwt: fillFixtures('@JWT(user-bearer)@') })), true);
});

test("a foreign page cannot use the browser's certificate", async (t) => {
  const tls = `tls { cert_file: "${certsDir}/server.pem", key_file: "${certsDir}/server-key.pem", ca_file: "${certsDir}/ca.pem", verify_and_map: true }`;
  const { enters } = await start(
    t,
    'authorization { users: [{ user: "derek@example.com" }] }',
    tls,
  );
  const [ca, cert, key] = ['ca', 'client', 'client-key'].map((name) =>
    readFileSync(`${certsDir}/${name}.pem`),
  );
  const withCertificate = (page: object, claim = {}) =>
    enters(page, connect(claim), '/', 'PONG', { ca, cert, key });
  assert.equal(await withCertificate({ origin: 'https://localhost' }), true);
  assert.equal(await withCertificate(foreign), false);
  assert.equal(await withCertificate(foreign, { auth_token: 'x' }), false);
});

test('a foreign page is no anonymous MQTT client and no leaf node', async (t) => {
  const rest =
    'server_name: n\njetstream {}\nmqtt { listen: "127.0.0.1:-1" }\nleafnodes { listen: "127.0.0.1:-1", compression: off }';
  const { node, enters } = await start(t, rest);
  const mqtt = Buffer.from('\x10\x0d\x00\x04MQTT\x04\x02\x00\x00\x00\x01a', 'latin1');
  const ways = [
    [mqtt, '/mqtt', '\x20\x02\x00\x00'],
    [connect({ name: 'leaf' }), '/leafnode', 'PONG'],
  ] as const;
  for (const [say, path, welcome] of ways) {
    assert.equal(await enters({}, say, path, welcome), true, path);
    assert.equal(await enters(foreign, say, path, welcome), false, path);
  }
  assert.equal(node.log().match(new RegExp(advice, 'g'))?.length, 2);
});

test('the HTTP API and the monitoring port log the line that allows a page', async (t) => {
  const [api, monitor] = [await freePort(), await freePort()];
  const text = `http: "127.0.0.1:${monitor}"\nhttp_api { listen: "127.0.0.1:${api}", no_tls: true }`;
  const node = await startNode(t, 'tnatsd', text);
  for (const [port, option] of [
    [api, 'allowed_origins'],
    [monitor, 'monitor_allowed_origins'],
  ] as const) {
    const status = await new Promise((resolve) => {
      get(
        { host: '127.0.0.1', port, path: '/healthz', headers: foreign, agent: false },
        (response) => resolve(response.resume().statusCode),
      );
    });
    assert.equal(status, 403);
    assert.ok(node.log().includes(`add ${option}: ["${foreign.origin}"]`), node.log());
  }
});

test('on an address of the network, a name that may be rebound stops browsers and no programs', () => {
  const [host, origin] = ['nats.example', 'http://nats.example'];
  const overWebSocket = (headers: [string, string[]][]) => {
    const request = {
      method: 'GET',
      target: '/',
      path: '/',
      query: '',
      minor: 1,
      host,
      headers: new Map(headers),
    } as const;
    return foreignPageOf(
      request,
      origin,
      { allowedOrigins: [], ownHosts: [], isLocal: false },
      false,
    );
  };
  assert.equal(overWebSocket([]), undefined);
  assert.notEqual(overWebSocket([['Accept-Language', ['en']]]), undefined);
  const overHttp = (headers: object) => () => {
    const exchange = { peer: { localAddress: '192.0.2.1' }, headers: { host, ...headers } };
    checkAnonymousHost(exchange as HttpExchange, defaultOptions().httpApi);
  };
  assert.doesNotThrow(overHttp({}));
  assert.doesNotThrow(overHttp({ 'accept-language': 'en', 'sec-fetch-site': 'none' }));
  assert.throws(overHttp({ 'accept-language': 'en' }), /must have a Host header/);
});
