/**
 * Node's HTTP server keeps the time limits of monitoring by a clock of its own, and looks at them once a second. The server
 * runs in this process, so a timer of the test that is due later fires later, however busy the machine is.
 */
import assert from 'node:assert/strict';
import { describe, type TestContext, test } from 'node:test';
import { projectRoot } from '../../src/base/test-support/project-root.ts';
import { freePort } from '../free-port.ts';
import { eventually, pause, RawClient, startCore } from './raw-client.ts';

const request = 'GET /healthz HTTP/1.1\r\nHost: h\r\n\r\n';
/** Node's second, and a little. */
const lateMs = 1100;

/** Sends `text`, and `eachSecond` from then on. Resolves with what has come until the end. */
async function closedAfter(t: TestContext, ms: number, text: string, eachSecond = '') {
  const port = await freePort();
  const core = await startCore(`http: "127.0.0.1:${port}"`);
  t.after(() => core.close());
  const beganMs = performance.now();
  const peer = await RawClient.open(port, text);
  let tookMs = 0;
  peer.socket.once('end', () => (tookMs = performance.now() - beganMs));
  const trickle = setInterval(() => peer.send(eachSecond), 1000);
  t.after(() => clearInterval(trickle));
  // With this answer the server has read what came before.
  const other = await RawClient.open(port, request);
  await other.until('"ok"');
  other.end();
  await pause(ms + lateMs);
  for (let turn = 0; turn < 10; turn++) await pause(1);
  assert.ok(tookMs > 0, 'it is still open');
  assert.ok(tookMs >= ms - 1, `closed after ${tookMs} ms`);
  return peer.text;
}

describe('a connection to the monitoring port', { concurrency: true }, () => {
  test('that says nothing is closed after 5 s without a word', async (t) => {
    assert.equal(await closedAfter(t, 5000, ''), '');
  });

  test('with HTTPS has 5 s for its handshake', async (t) => {
    const folder = `${projectRoot}/test/fixtures/tls`;
    const tls = `tls { cert_file: "${folder}/server.pem", key_file: "${folder}/server-key.pem" }`;
    const port = await freePort();
    const core = await startCore(`https: "127.0.0.1:${port}"\n${tls}`);
    t.after(() => core.close());
    const beganMs = performance.now();
    const peer = await RawClient.open(port, '');
    await eventually('it is closed', () => peer.socket.readableEnded || peer.socket.destroyed);
    const tookMs = performance.now() - beganMs;
    assert.ok(tookMs >= 4999, `closed after ${tookMs} ms`);
  });

  test('has 5 s for the head of a request, also when it trickles', async (t) => {
    assert.match(await closedAfter(t, 5000, 'GET / HTTP/1.1\r\nX: ', 'x'), /^HTTP\/1.1 400 /);
  });

  test('has 30 s for a body', async (t) => {
    const head = request.replace('Host', 'Content-Length: 1000\r\nHost');
    assert.match(await closedAfter(t, 30_000, head, 'x'), /^HTTP\/1.1 200 /);
  });

  test('may be idle for 60 s after an answer', async (t) => {
    assert.match(await closedAfter(t, 60_000, request), /^HTTP\/1.1 200 .*"ok"\}\s*$/s);
  });
});
