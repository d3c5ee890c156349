/**
 * The time limits of what the simulated network does not have: TLS and PROXY headers. Sockets are real, and the timers of
 * the server are simulated: they fire when a test moves the clock, however busy the machine is.
 */

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { type AddressInfo, createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { NodeClock } from '../../src/platform/node/node-clock.ts';
import { nodeTimers } from '../../src/platform/node/node-timers.ts';
import { freePort } from '../free-port.ts';
import { simMachineOf } from '../sim/sim-server.ts';
import { eventually, pause, RawClient, startCore } from './raw-client.ts';
import { tlsBlock } from './tls-peer.ts';

const newTime = () => simMachineOf(1, { headroom: 0, capacity: 0 }).platform.time;

/** Starts a server whose timers and clock stand still. */
async function stopped(t: TestContext, config: string, time = newTime()) {
  const after = t.mock.method(nodeTimers, 'after', time.after.bind(time));
  const clock = t.mock.method(NodeClock.prototype, 'monotonicMs', () => time.monotonicMs());
  const store = mkdtempSync(join(tmpdir(), 'tnatsd-timeouts-'));
  const core = await startCore(config.replace('@STORE@', store));
  t.after(async () => {
    after.mock.restore();
    clock.mock.restore();
    await core.close();
    rmSync(store, { recursive: true });
  });
  /** What was sent over loopback is read in the next turns. */
  const pass = async (ms: number): Promise<void> => {
    for (let turn = 0; turn < 10; turn++) await pause(1);
    await time.run(ms);
    for (let turn = 0; turn < 10; turn++) await pause(1);
  };
  const closesAfter = async (peer: RawClient, ms: number): Promise<void> => {
    await pass(ms - 1);
    assert.ok(!peer.closed, `closed before ${ms} ms`);
    await pass(1);
    await peer.untilClosed();
  };
  return { port: core.port, pass, closesAfter };
}

/** The head of a record, and the beginning of a ClientHello. */
const halfHello = '\x16\x03\x01\x00\xc8\x01\x00\x00\xc4\x03\x03';
const tls = tlsBlock(', timeout: 3.5');

const listeners: Record<string, (listen: string) => string> = {
  client: (listen) => `${listen}\n${tls}`,
  mqtt: (listen) =>
    `server_name: a, jetstream { store_dir: "@STORE@" }, mqtt { ${listen}\n${tls} }`,
  websocket: (listen) => `websocket { ${listen}, handshake_timeout: "3500ms"\n${tlsBlock()} }`,
  route: (listen) => `cluster { name: C, ${listen}\n${tls} }`,
  gateway: (listen) => `gateway { name: C, ${listen}\n${tls} }`,
  leafnode: (listen) => `leafnodes { ${listen}\n${tls} }`,
};

for (const [kind, config] of Object.entries(listeners)) {
  test(`the TLS handshake of a ${kind} connection ends at its time`, async (t) => {
    const port = await freePort();
    const server = await stopped(t, config(`listen: "127.0.0.1:${port}"`));
    await server.closesAfter(await RawClient.open(port), 3500);
    const slow = await RawClient.open(port, halfHello);
    await server.pass(3000);
    slow.send('more');
    await server.closesAfter(slow, 500);
    // The clock stands still.
    await (await RawClient.open(port, '\x16\x03\x01\x00\x04\xff\x00\x00\x00')).untilClosed();
  });
}

test('a TLS handshake has two seconds by default', async (t) => {
  const server = await stopped(t, tlsBlock());
  await server.closesAfter(await RawClient.open(server.port, halfHello), 2000);
});

test('with handshake_first and a delay, INFO comes in the clear at its time', async (t) => {
  const server = await stopped(t, tlsBlock(', timeout: 3.5, handshake_first: "300ms"'));
  const silent = await RawClient.open(server.port);
  await server.pass(299);
  assert.equal(silent.text, '');
  await server.pass(1);
  await silent.until('INFO');
  await server.closesAfter(silent, 3500);
});

const dialling: Record<string, (url: string) => string> = {
  route: (url) => `cluster { name: C, listen: "127.0.0.1:-1", routes: [${url}]\n${tls} }`,
  gateway: (url) =>
    `gateway { name: C, listen: "127.0.0.1:-1", gateways: [{ name: G, url: ${url} }]\n${tls} }`,
  hub: (url) =>
    `leafnodes { remotes: [{ url: ${url}\n${tlsBlock(', timeout: 3.5, handshake_first: true')} }] }`,
};

for (const [kind, config] of Object.entries(dialling)) {
  test(`the TLS handshake with a ${kind} that was dialled ends at its time`, async (t) => {
    const peers: RawClient[] = [];
    const time = newTime();
    let dialledMs: number | undefined;
    const mute = createServer((socket) => {
      dialledMs ??= time.monotonicMs();
      peers.push(new RawClient(socket));
    }).listen(0, '127.0.0.1');
    t.after(() => {
      for (const peer of peers) peer.end();
      mute.close();
    });
    await once(mute, 'listening');
    const url = `"nats://127.0.0.1:${(mute.address() as AddressInfo).port}"`;
    const server = await stopped(t, config(url), time);
    // The first attempt may wait for a timer.
    await eventually('a connection', () => peers.length > 0 || server.pass(50).then(() => false));
    await peers[0]!.until('\x16\x03');
    await server.closesAfter(peers[0]!, dialledMs! + 3500 - time.monotonicMs());
  });
}

test('a PROXY header has five seconds to begin, and five more to end', async (t) => {
  const server = await stopped(t, 'proxy_protocol: true');
  await server.closesAfter(await RawClient.open(server.port), 10_000);
  const slow = await RawClient.open(server.port);
  await server.pass(2000);
  slow.send('PROXY TCP4 ');
  await server.closesAfter(slow, 5000);
});
