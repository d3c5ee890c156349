/** The port itself: options, TLS, reloads and the end of the server. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { builtRoot } from '../../src/platform/test-support/built-root.ts';
import { startTestServer } from '../../src/testing.ts';
import { startNode } from '../cluster/leaf-servers.ts';
import { certsDir } from '../conformance/target.ts';
import { eventually } from '../patience.ts';
import { Api, collect, nats, startApi } from './api.ts';

const put = 'PUT /nats/subjects/a';
const pem = (name: string): string => join(certsDir, `${name}.pem`);
const secured = (more = '', cert = 'server'): string => `http_api { listen: "127.0.0.1:-1"
  tls { cert_file: "${pem(cert)}", key_file: "${pem(`${cert}-key`)}", ca_file: "${pem('ca')}", timeout: 20\n${more} } }`;
const trusting = { ca: readFileSync(pem('ca')), servername: 'localhost' };

test('-t accepts the block and explains its mistakes', (t) => {
  const folder = mkdtempSync(join(tmpdir(), 'tnatsd-http-'));
  t.after(() => rmSync(folder, { recursive: true }));
  const cases: [string, RegExp][] = [
    ['http_api { port: 8080, no_tls: true }', /is valid/],
    ['http_api { port: 8080 }', /needs a tls block, or no_tls/],
    ['http_api { no_tls: true }', /needs listen or port/],
    ['http_api { port: 4222, no_tls: true }', /address already in use/],
    ['http_api { port: 8080, no_tls: true, allowed_origins: "example.com" }', /is not an origin/],
    ['http_api { port: 8080, no_tls: true, max_connections: 0 }', /at least 1/],
    ['http_api { port: 8080, no_tls: true, trusted_proxies: proxy }', /is not an IP address/],
  ];
  for (const [text, expected] of cases) {
    writeFileSync(join(folder, 'a.conf'), text);
    const args = [join(builtRoot, 'bin/tnatsd.cjs'), '-t', '-c', join(folder, 'a.conf')];
    const { stdout, stderr } = spawnSync(process.execPath, args, { encoding: 'utf8' });
    assert.match(stdout + stderr, expected);
  }
});

test('the library has the option, and a port that is taken leaves the store untouched', async (t) => {
  const first = await startTestServer({ httpApi: { port: -1, noTls: true } });
  t.after(() => first.close());
  await first.restart();
  assert.equal(await new Api(first.httpApiUrl!).status(put), 204);
  const folder = mkdtempSync(join(tmpdir(), 'tnatsd-http-'));
  t.after(() => rmSync(folder, { recursive: true }));
  const httpApi = { port: first.server.ports.httpApi!, noTls: true };
  const storeDir = join(folder, 'store');
  await assert.rejects(
    startTestServer({ httpApi, jetstream: { storeDir } }),
    /Unable to listen for HTTP API requests.*already in use/,
  );
  assert.equal(existsSync(storeDir), false);
});

test('a reload changes TLS, and closes connections that no longer meet it', async (t) => {
  const node = await startNode(t, 'tnatsd', 'http_api { listen: "127.0.0.1:-1", no_tls: true }');
  const plain = Api.of(node);
  const inTheClear = await plain.events(t, '/nats/subjects/a');
  await node.reload(secured());
  await inTheClear.ended();
  await assert.rejects(plain.status(put));
  const url = plain.url.replace('http', 'https');
  const anonymous = new Api(url, '', trusting);
  const events = await anonymous.events(t, '/nats/subjects/a');
  assert.equal(await anonymous.status(put, 'x'.repeat(500_000)), 204);
  assert.equal((await events.texts(1))[0]!.length, 500_000);
  await node.reload(secured('verify: true', 'server-ecdsa'));
  await events.ended();
  await assert.rejects(anonymous.status(put));
  const own = { cert: readFileSync(pem('client')), key: readFileSync(pem('client-key')) };
  const known = new Api(url, '', { ...trusting, ...own });
  assert.equal(await known.status(put), 204);
  await node.reload(secured(`verify: true, pinned_certs: ["${'a'.repeat(64)}"]`));
  await assert.rejects(known.status(put));
  await assert.rejects(node.reload(secured().replace('-1', '1')), /address of http_api/);
});

test('a shutdown ends events and requests with 503', async (t) => {
  const { node, api } = await startApi(t);
  const requests = await collect(await nats(t, node.port), 'slow');
  const events = await api.events(t, '/nats/subjects/a');
  const waiting = api.status('POST /nats/subjects/slow?timeout=60000');
  const idle = await api.raw(t, 'GET /v1/op');
  await eventually('the request', () => requests.length === 1);
  await node.stop();
  assert.deepEqual([await events.ended(), await waiting], [503, 503]);
  await eventually('the idle connection to close', () => idle.isClosed);
});

test('in lame duck mode the health route fails, and requests are served during the grace period', async (t) => {
  const { node, api } = await startApi(t, 'lame_duck_grace_period: "4s"');
  const checks = ['GET /', 'OPTIONS /', 'HEAD /healthz', 'GET /v1/healthz'];
  const health = () =>
    Promise.all(
      checks.map(async (line) => {
        const [method, path] = line.split(' ');
        return (await fetch(api.url + path, { method: method! })).status;
      }),
    );
  assert.deepEqual(await health(), [200, 200, 200, 200]);
  const requests = await collect(await nats(t, node.port), 'slow');
  node.lameDuck();
  const keptAlive = { Connection: 'keep-alive' };
  const waiting = api.send('POST /nats/subjects/slow?timeout=60000', '', keptAlive);
  assert.deepEqual(await health(), [503, 503, 503, 503]);
  const request = await eventually('the request', () => requests[0]);
  await eventually('the port to close', () =>
    api.status(put).then(
      () => false,
      () => true,
    ),
  );
  request.respond('done');
  const { text, headers } = await waiting;
  assert.deepEqual([text, headers.connection], ['done', 'close']);
});

test('a server without clients also keeps its HTTP port open for the grace period', async (t) => {
  const { node, api } = await startApi(t);
  node.lameDuck();
  assert.deepEqual([await api.status('GET /healthz'), await api.status(put)], [503, 204]);
});
