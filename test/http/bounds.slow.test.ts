/** What slow, large and numerous callers can cost. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { loginIdleMs } from '../../src/http/logins.ts';
import { heldBytesMax } from '../../src/transport/http/api/api-server.ts';
import { bodyTimeoutMs, headTimeoutMs } from '../../src/transport/http/api/api-socket.ts';
import { page, startServer } from '../oidc/issuer.ts';
import { eventually, patienceMs, until } from '../patience.ts';
import { Api, basic, block, nats, type Raw, startApi } from './api.ts';

const login = 'authorization { user: u, password: p }\n';
const put = 'PUT /nats/subjects/a';
const line = 'PUT /v1/nats/subjects/a HTTP/1.1\r\n';

async function statusAtClose(raw: Raw, ms = patienceMs): Promise<string> {
  await eventually('the connection to close', () => raw.isClosed, ms);
  return raw.received.slice(9, 12);
}

test('malformed and oversized requests are refused without reading on', async (t) => {
  const { api } = await startApi(t, login);
  const cases = [
    ['nonsense\r\n\r\n', '400'],
    [`${line}NatsH-A: 1\r\n folded\r\n\r\n`, '400'],
    [`${line}NatsH-A: 1\rB: 2\r\n\r\n`, '400'],
    [`${line}Content-Length: 1\r\nTransfer-Encoding: chunked\r\n\r\n`, '400'],
    [`${line}A: ${'a'.repeat(33_000)}`, '431'],
    [`${line}${'A: a\r\n'.repeat(300)}\r\n`, '431'],
    [`${line}Connection: close\r\nAuthorization: Bearer ${'a'.repeat(5000)}\r\n\r\n`, '431'],
    [`${line}Content-Length: 1000\r\nExpect: 100-continue\r\n\r\n`, '401'],
    [`${line}Content-Length: 1000000000\r\n\r\n`, '401'],
    [`${line}Authorization: ${basic('u')}\r\nContent-Length: 1000000000\r\n\r\n`, '413'],
    [`${line}\r\n`.repeat(100), ''],
  ];
  for (const [text = '', status] of cases)
    assert.equal(await statusAtClose(await api.raw(t, text)), status, text.slice(0, 90));
});

test('at max_connections the longest idle connection gives way, and busy ones stay', async (t) => {
  const { api } = await startApi(t, '', 'max_connections: 2');
  const idle = await api.raw(t, line);
  const first = await api.events(t, '/nats/subjects/a');
  await api.events(t, '/nats/subjects/a');
  assert.equal(await statusAtClose(idle, headTimeoutMs / 2), '');
  assert.equal(await statusAtClose(await api.raw(t, `${line}\r\n`)), '503');
  assert.equal(first.hasEnded, false);
});

test('idle logins are bounded by max_connections', async (t) => {
  const { api, page } = await startApi(t, '', 'max_connections: 3');
  for (let i = 0; i < 10; i++) assert.equal(await api.as(`user${i}`).status(put), 204);
  assert.match(await page('/metrics'), /^tnatsd_http_api_logins\S* 3$/m);
});

test('thousands of unfinished requests stay under the memory cap, and others are served', async (t) => {
  const server = await startServer(t, block() + login);
  const api = Api.of(server);
  const head = Buffer.from(`${line}A: ${'a'.repeat(32_000)}`);
  const crowd: Raw[] = [];
  for (let i = 0; i < 3000; i++) crowd.push(await api.raw(t, head));
  assert.equal(await api.as('u').status(put), 204);
  const fitting = Math.floor(heldBytesMax / head.length);
  await eventually(
    'the oldest to go',
    () => crowd.filter((raw) => !raw.isClosed).length <= fitting,
  );
  // They went without the 408 of a timeout.
  assert.deepEqual([crowd[0]!.isClosed, crowd[0]!.received], [true, '']);
  assert.match(await page(server, '/metrics'), /dropped_connections_total\S* [1-9]\d{3}$/m);
  if (process.platform !== 'linux') return;
  const peakKb = /VmHWM:\s+(\d+)/.exec(readFileSync(`/proc/${server.pid}/status`, 'utf8'))![1];
  assert.ok(Number(peakKb) < 300 * 1024, `${peakKb} kB`);
});

for (const [limit, config] of [
  ['max_pending', 'max_pending: 2MB, write_deadline: "60s"'],
  ['write_deadline', 'max_pending: 512MB, write_deadline: "1s"'],
]) {
  test(`a reader of events that exceeds ${limit} is closed, and no other`, async (t) => {
    const { node, api, page } = await startApi(t, config);
    const nc = await nats(t, node.port);
    const other = await api.events(t, '/nats/subjects/other');
    (await api.events(t, '/nats/subjects/a')).response.pause();
    for (let i = 0; i < 200; i++) nc.publish('a', Buffer.alloc(100_000));
    await eventually('the notice', () => new RegExp(`Slow Consumer.*${limit}`).test(node.log()));
    assert.match(await page('/varz'), /"slow_consumers": 1,/);
    await nc.flush();
    nc.publish('other', 'still here');
    assert.deepEqual(await other.texts(1), ['still here']);
  });
}

test('slow requests time out, idle logins close, and quiet events get comments', async (t) => {
  const { api, page } = await startApi(t);
  const events = await api.events(t, '/nats/subjects/a');
  assert.equal(await api.as('once').status(put), 204);
  const silent = await api.raw(t, '');
  const head = await api.raw(t, `${line}A: `);
  const body = await api.raw(t, `${line}Content-Length: 1000\r\n\r\n`);
  const trickle = setInterval(() => [head, body].map(({ socket }) => socket.write('a')), 700);
  t.after(() => clearInterval(trickle));
  assert.equal(await statusAtClose(head, headTimeoutMs + patienceMs), '408');
  assert.equal(await statusAtClose(silent), '');
  assert.equal(await statusAtClose(body, Math.max(bodyTimeoutMs, loginIdleMs) + patienceMs), '408');
  await until(
    () => page('/metrics'),
    (text) => /^tnatsd_http_api_logins\S* 1$/m.test(text),
  );
  assert.match(events.text, /^: keep-alive$/m);
  assert.equal(events.hasEnded, false);
});
