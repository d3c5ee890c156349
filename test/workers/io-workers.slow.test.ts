/** Servers with I/O workers, as processes. With `TNATSD_IO_WORKERS=2`, every other test runs with workers too. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { type TestContext, test } from 'node:test';
import * as tls from 'node:tls';
import { deflateRawSync, constants as zlib } from 'node:zlib';
import { ioWorkerCount } from '../../src/io/late-workers.ts';
import { NodeNetwork } from '../../src/transport/node-network.ts';
import { LineClient } from '../cluster/line-client.ts';
import { startTarget, type Target } from '../conformance/target.ts';
import { offerDeflate, RawWebSocket } from '../fault/raw-websocket.ts';
import { tlsBlock } from '../fault/tls-peer.ts';
import { eventually } from '../patience.ts';

async function start(t: TestContext, text: string, env = {}): Promise<Target> {
  const server = await startTarget('tnatsd', { text: `http: "127.0.0.1:-1"\n${text}`, env });
  t.after(() => server.stop());
  return server;
}

const portOf = (urls: string[] | undefined): number => Number(new URL(urls![0]!).port);

/** The values of a metric, by the label `thread`. */
async function byThread(server: Target, name: string): Promise<Record<string, number>> {
  const text = await (await fetch(`${server.ports.monitoring![0]}/metrics`)).text();
  const lines = text.matchAll(
    new RegExp(`^tnatsd_thread_${name}\\{.*thread="(.+)"\\} (.+)$`, 'gm'),
  );
  return Object.fromEntries([...lines].map(([, thread, value]) => [thread, Number(value)]));
}

test('io_workers', async (t) => {
  const server = await start(t, 'io_workers: 2');
  const clients = [];
  for (let i = 0; i < 6; i++) clients.push(await LineClient.login(server.clientPort));
  await clients[0]!.flush('SUB a 1\r\n');
  await clients[1]!.flush('PUB a 2\r\nhi\r\n');
  await clients[0]!.until(/MSG a 1 2\r\nhi\r\n/);
  // The executable contains the newest Node, whichever Node runs this test.
  const isSpread =
    Boolean(process.env.SPAWN_PROGRAM) || new NodeNetwork().listenForSockets !== undefined;
  const expected = isSpread ? { 'io-1': 3, 'io-2': 3 } : { 'io-1': 6, 'io-2': 0 };
  assert.deepEqual(await byThread(server, 'connections'), expected);
  const busy = await byThread(server, 'busy_seconds_total');
  assert.deepEqual(Object.keys(busy), ['main', 'io-1', 'io-2']);
  assert.ok(busy.main! > 0 && busy['io-1']! > 0);

  for (const client of clients) client.end();
  await eventually('no connections', async () => {
    return Object.values(await byThread(server, 'connections')).every((count) => count === 0);
  });
  const changed = await server.reload('http: "127.0.0.1:-1"\nio_workers: 3');
  assert.match(changed, /Failed to reload.*not supported for IoWorkers/);
});

test('the option wins over the environment, and wrong values are refused', async (t) => {
  const env = { TNATSD_IO_WORKERS: '1' };
  assert.deepEqual(await byThread(await start(t, '', env), 'connections'), { 'io-1': 0 });
  assert.deepEqual(await byThread(await start(t, 'io_workers: 0', env), 'connections'), {});
  const rule = 'io_workers must be a number from 0 to 64, or "auto"';
  for (const value of ['65', '-1', '1.5', 'many', '2k', '[]', 'true']) {
    await assert.rejects(start(t, `io_workers: ${value}`), /server.conf:2:.*io_workers/, value);
  }
  await assert.rejects(start(t, '', { TNATSD_IO_WORKERS: 'x' }), new RegExp(`WORKERS: ${rule}`));
  const flags = ['--io_workers', '99'];
  await assert.rejects(startTarget('tnatsd', { text: '', flags }), new RegExp(rule));
});

test('auto leaves most cores to the rest of the server', () => {
  const counts = [1, 3, 4, 8, 64].map((cores) =>
    ioWorkerCount('auto', { processStats: { cores } }),
  );
  assert.deepEqual(counts, [0, 0, 1, 2, 4]);
});

test('a TLS session resumes with any worker, until a reload', async (t) => {
  const server = await start(t, `io_workers: 2\n${tlsBlock(', handshake_first: true')}`);
  const open = async (session?: Buffer) => {
    const options = { host: '127.0.0.1', port: server.clientPort, rejectUnauthorized: false };
    const socket = tls.connect({ ...options, session }).on('error', () => {});
    t.after(() => socket.destroy());
    const ticket = once(socket, 'session');
    ticket.catch(() => {});
    await once(socket, 'data');
    return { isResumed: socket.isSessionReused(), ticket };
  };
  const [session] = await (await open()).ticket;
  for (let i = 0; i < 4; i++) assert.ok((await open(session)).isResumed);
  assert.equal(await server.reload(), 'Reloaded server configuration');
  await eventually('new keys', async () => !(await open(session)).isResumed);
});

test('a large compressed message may follow the login at once', async (t) => {
  const server = await start(
    t,
    `io_workers: 1, authorization { token: secret }
     websocket { listen: "127.0.0.1:-1", no_tls: true, compression: true }`,
  );
  const publish = (client: RawWebSocket, size: number): void => {
    const text = `PUB a ${size}\r\n${'x'.repeat(size)}\r\n`;
    const deflated = deflateRawSync(text, { finishFlush: zlib.Z_SYNC_FLUSH });
    client.send(deflated.subarray(0, -4), { compressed: true });
  };
  const port = portOf(server.ports.websocket);
  const user = await RawWebSocket.open(port, offerDeflate);
  user.send('CONNECT {"auth_token":"secret","verbose":false}\r\n');
  publish(user, 500_000);
  user.send('PING\r\n');
  await user.until('PONG');
  assert.ok(!user.closed);
  publish(user, 2_000_000);
  assert.match(await user.untilClosed(), /^1009 /);

  const stranger = await RawWebSocket.open(port, offerDeflate);
  publish(stranger, 500_000);
  assert.match(await stranger.untilClosed(), /^1009 /);
});

test('a shutdown sends what was written before it', async (t) => {
  const server = await start(
    t,
    'io_workers: 2\nwebsocket { listen: "127.0.0.1:-1", no_tls: true }',
  );
  const clients = await Promise.all(
    Array.from({ length: 200 }, async () => {
      const client = await RawWebSocket.open(portOf(server.ports.websocket));
      client.send('CONNECT {"verbose":false}\r\nPING\r\n');
      await client.until('PONG');
      return client;
    }),
  );
  server.signal('SIGTERM');
  const closings = await Promise.all(clients.map((client) => client.untilClosed()));
  assert.deepEqual(new Set(closings), new Set(['1001 Server Shutdown']));
  assert.equal(await server.exited, 0);
});
