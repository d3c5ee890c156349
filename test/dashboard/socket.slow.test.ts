import assert from 'node:assert/strict';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { type IncomingMessage, request } from 'node:http';
import { connect as connectTcp } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { type TestContext, test } from 'node:test';
import { wsconnect } from '@nats-io/nats-core';
import { WebSocket } from 'ws';
import { projectRoot } from '../../src/base/test-support/project-root.ts';
import {
  type TicketUse,
  ticketOutcomes,
  ticketProtocol,
} from '../../src/monitor/dashboard/ticket-protocols.ts';
import { type CreateServerOptions, startTestServer } from '../../src/testing.ts';
import { upgradedMax } from '../../src/transport/http/http-upgrades.ts';
import { until } from '../patience.ts';

const pem = (name: string) => join(projectRoot, 'test/fixtures/tls', `${name}.pem`);
const pair = `cert_file: "${pem('server')}", key_file: "${pem('server-key')}"`;

async function start(t: TestContext, options: CreateServerOptions = { http: -1 }) {
  const started = await startTestServer({ dashboardLogin: true, ...options });
  t.after(started.close);
  const { origin, port } = new URL(started.server.monitoringUrl);
  const dial = (headers: Record<string, string> = {}, path = '/ui/socket') =>
    new WebSocket(origin.replace('http', 'ws') + path, {
      headers: { origin, ...headers },
      ca: readFileSync(pem('ca')),
    });
  /** `INFO`, or why it did not come to that. */
  const knock = (headers?: Record<string, string>, path?: string) =>
    new Promise<string>((resolve) => {
      dial(headers, path)
        .on('message', (data: Buffer) => resolve(data.toString('latin1', 0, 4)))
        .on('error', ({ message }) => resolve(message.replace('Unexpected server response: ', '')));
    });
  const logIn = (user: string, pass: string) =>
    wsconnect({
      user,
      pass,
      reconnect: false,
      wsFactory: async () => ({ socket: dial() as never, encrypted: origin.startsWith('https') }),
    });
  return { started, origin, port: Number(port), dial, knock, logIn };
}

function configFileOf(t: TestContext, config: string): string {
  const folder = mkdtempSync(join(tmpdir(), 'tnatsd-socket-'));
  t.after(() => rmSync(folder, { recursive: true }));
  writeFileSync(join(folder, 'server.conf'), config);
  return join(folder, 'server.conf');
}

const users = `authorization { timeout: 20, users: [
  { user: a, password: p, permissions { publish: ["mine.>", "_INBOX.>"] } }
  { user: tcp, password: p, allowed_connection_types: [STANDARD] }
] }`;

for (const [name, options] of Object.entries({
  HTTP: { http: -1, config: users },
  HTTPS: { config: `${users}\nhttps: "127.0.0.1:-1"\ntls { ${pair} }` },
})) {
  test(`the page logs in on the monitoring port, with the rights of its user: ${name}`, async (t) => {
    const { logIn } = await start(t, options);
    await assert.rejects(logIn('a', 'wrong'), /Authorization Violation/);
    await assert.rejects(logIn('tcp', 'p'), /Authorization Violation/);
    const client = await logIn('a', 'p');
    client.subscribe('mine.echo', { callback: (_, msg) => void msg.respond(msg.data) });
    const large = Buffer.alloc(900_000, 'abc');
    assert.ok(large.equals((await client.request('mine.echo', large, { timeout: 20_000 })).data));
    await assert.rejects(client.request('theirs'), /Permissions Violation for Publish/);
    await client.close();
  });
}

test('another origin, a foreign host and another path get no connection', async (t) => {
  const { started, port, knock } = await start(t, { http: -1, config: 'http_base_path: /n' });
  const path = '/n/ui/socket';
  const rebound = { host: `other.example:${port}`, origin: `http://other.example:${port}` };
  assert.equal(await knock(rebound, path), '403');
  assert.equal(await knock({ origin: 'http://127.0.0.1:1' }, path), '403');
  assert.equal(await knock({ origin: '' }, path), '403');
  for (const other of ['/ui/socket', `${path}/leafnode`, `${path}/mqtt`])
    assert.equal(await knock({}, other), '404');
  const told = started.log.filter((line) => line.includes('dashboard login refused'));
  assert.match(
    told.join('\n'),
    /^.*"other.example:\d+" .* add dashboard_hosts: \["other.example"\]$/,
  );
  assert.equal(await knock({}, path), 'INFO');
});

test('dashboard_hosts and dashboard: false take effect with a reload', async (t) => {
  const configFile = configFileOf(t, '');
  const { started, knock } = await start(t, { http: -1, configFile });
  const named = { host: 'nats.example', origin: 'https://nats.example' };
  assert.equal(await knock(named), '403');
  writeFileSync(configFile, 'dashboard_hosts: [NATS.example]');
  await started.server.reload();
  assert.equal(await knock(named), 'INFO');
  writeFileSync(configFile, 'dashboard: false');
  await started.server.reload();
  assert.equal(await knock(), '404');
  writeFileSync(configFile, 'dashboard_hosts: "http://nats.example"');
  await assert.rejects(started.server.reload(), /names without scheme, port or wildcard/);
});

test('a ticket logs in once, as its user, from its origin, and until a logout or a reload', async (t) => {
  const twins = 'authorization { users: [{ user: a, password: p }, { user: b, password: p }] }';
  const { started, origin, port } = await start(t, {
    http: -1,
    configFile: configFileOf(t, twins),
  });
  const ticket = (use: TicketUse, digit: number) => ticketProtocol(use, `${digit}`.repeat(64));
  /** `PONG`, an error, or `ended`. */
  const visit = (protocols: string[], login = {}, headers = {}) =>
    new Promise<string>((resolve) => {
      const offered = [...Object.values(ticketOutcomes), ...protocols];
      const socket = new WebSocket(`ws://127.0.0.1:${port}/ui/socket`, offered, {
        headers: { origin, ...headers },
      });
      socket.on('error', ({ message }) => resolve(message));
      socket.on('close', () => resolve(socket.protocol === ticketOutcomes.ended ? 'ended' : ''));
      socket.once('message', () => {
        socket.send(`CONNECT ${JSON.stringify({ verbose: false, ...login })}\r\nPING\r\n`);
        socket.once('message', (data: Buffer) => {
          resolve(data.toString().trim());
          socket.close();
        });
      });
    });
  const logIn = async (digit: number) =>
    assert.equal(await visit([ticket('keep', digit)], { user: 'a', pass: 'p' }), 'PONG');
  await logIn(1);
  assert.match(await visit([ticket('resume', 1)], {}, { origin: 'http://127.0.0.1:1' }), /403/);
  assert.equal(await visit([ticket('resume', 1), ticket('keep', 2)]), 'PONG');
  assert.equal(await visit([ticket('resume', 1)]), 'ended');
  assert.match(await visit([ticket('resume', 2)], { user: 'b' }), /Authorization Violation/);
  assert.match(await visit([ticket('keep', 3)], { user: 'a', pass: 'x' }), /Violation/);
  await logIn(4);
  const otherName = { host: `localhost:${port}`, origin: `http://localhost:${port}` };
  assert.equal(await visit([ticket('resume', 4)], {}, otherName), 'ended');
  await logIn(5);
  await visit([ticket('end', 5)]);
  for (const digit of [3, 5]) assert.equal(await visit([ticket('resume', digit)]), 'ended');
  await logIn(6);
  await started.server.reload();
  assert.equal(await visit([ticket('resume', 6)]), 'ended');
});

test('without the option there is no socket', async (t) => {
  const { origin, knock } = await start(t, { http: -1, dashboardLogin: false });
  assert.equal(await knock(), '404');
  assert.doesNotMatch(await (await fetch(`${origin}/ui/status`)).text(), /ownSocket/);
});

test('a request that offers another protocol gets its document', async (t) => {
  const { origin } = await start(t);
  const headers = { connection: 'Upgrade', upgrade: 'h2c' };
  const ask = async (path: string) =>
    (await once(request(origin + path, { headers }).end(), 'response'))[0] as IncomingMessage;
  assert.equal(await text(await ask('/healthz')), '{"status":"ok"}');
  assert.equal((await ask('/ui/socket')).statusCode, 403);
});

test('who speaks early is cut off, and who does not log in', async (t) => {
  const config = 'authorization { user: a, password: p, timeout: 0.2 }';
  const { origin, port, dial } = await start(t, { http: -1, config });
  const head = `GET /ui/socket HTTP/1.1\r\nHost: 127.0.0.1:${port}\r\nOrigin: ${origin}\r\nConnection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Version: 13\r\n`;
  const answerTo = (rest: string) => text(connectTcp(port, '127.0.0.1').end(head + rest));
  assert.equal(await answerTo(`Sec-WebSocket-Key: ${'A'.repeat(22)}==\r\n\r\nPING`), '');
  assert.match(await answerTo('Sec-WebSocket-Key: short\r\n\r\n'), /^HTTP\/1.1 400 /);
  const [, reason] = await once(dial(), 'close');
  assert.match(String(reason), /Authentication Timeout/);
});

test('sockets leave room for health probes, and a shutdown ends them', async (t) => {
  const { started, origin, dial, knock } = await start(t);
  const sockets = Array.from({ length: upgradedMax }, () => dial());
  await Promise.all(sockets.map((socket) => once(socket, 'message')));
  assert.match(await knock(), /hang up|ECONNRESET/);
  assert.ok((await fetch(`${origin}/healthz`)).ok);
  sockets.pop()!.terminate();
  await until(knock, (answer) => answer === 'INFO');
  await Promise.all([started.stop(), ...sockets.map((socket) => once(socket, 'close'))]);
});

test('the server does not start if the option would be a way around TLS, or has no port', async (t) => {
  const verify = `tls { ${pair}, ca_file: "${pem('ca')}", verify: true }`;
  const refusals = {
    '': /needs a monitoring port/,
    [`https: -1\n${verify}`]: /cannot be used when clients must present certificates/,
    [`http: -1\nwebsocket { port: -1, ${verify} }`]:
      /cannot be used when clients must present certificates/,
    [`http: "0.0.0.0:-1"\ntls { ${pair} }`]: /would let clients connect without TLS/,
  };
  for (const [config, refusal] of Object.entries(refusals))
    await assert.rejects(start(t, { config }), refusal);
  const { logIn } = await start(t, {
    http: -1,
    config: `tls { ${pair} }\nwebsocket { port: -1, tls { ${pair} } }`,
  });
  await (await logIn('', '')).close();
});
