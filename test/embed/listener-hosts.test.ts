/** On which addresses the listeners of an embedded server are. No test here opens one that is not a loopback address. */
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { type CreateServerOptions, createServer, type NatsServer } from '../../src/index.ts';
import { startTestServer } from '../../src/testing.ts';
import { temporaryFolder } from '../conformance/spawned-server.ts';

const listeners = {
  websocket: { port: -1, noTls: true },
  httpApi: { port: -1, noTls: true },
  mqtt: { port: -1 },
  http: -1,
};
const links =
  'cluster { name: a, port: -1 }, gateway { name: a, port: -1 }, leafnodes { port: -1 }';
const system = 'accounts { S {} }, system_account: S';

/** The host of each block of the options that has a port, so that a new kind of listener is noticed too. */
function hostsOf(server: NatsServer): Record<string, string> {
  const { options } = server['program'].server;
  const blocks = Object.entries(options).filter(([, block]) => block?.port && 'host' in block);
  const hosts = Object.fromEntries(blocks.map(([name, block]) => [name, block.host]));
  return { clients: options.host, monitoring: options.httpHost, ...hosts };
}

async function unopened(t: TestContext, given: CreateServerOptions) {
  const server = await createServer({ ...given, autoListen: false });
  t.after(() => server.close());
  return hostsOf(server);
}

const allOn = (host: string, ...names: string[]) =>
  Object.fromEntries(['clients', 'monitoring', ...names].map((name) => [name, host]));

test('every listener is on 127.0.0.1, also after a reload', async (t) => {
  const log: string[] = [];
  const logger = { notice: (line: string) => void log.push(line) };
  const server = await createServer({
    ...listeners,
    jetstream: { storeDir: temporaryFolder(t) },
    logger,
  });
  try {
    await server.reload();
    assert.deepEqual(hostsOf(server), allOn('127.0.0.1', 'websocket', 'httpApi', 'mqtt'));
    assert.equal(
      log.filter((line) => /^(Listening|Starting http).*127\.0\.0\.1:/.test(line)).length,
      5,
    );
  } finally {
    await server.close();
  }
});

test('the listeners in the text of a test server are on 127.0.0.1', async (t) => {
  const server = await startTestServer({
    config: `${links}, ${system}, websocket { port: -1, no_tls: true }`,
  });
  t.after(() => server.close());
  assert.deepEqual(
    hostsOf(server.server),
    allOn('127.0.0.1', 'websocket', 'cluster', 'gateway', 'leafNode'),
  );
});

test('a listener follows `host`, unless it has its own', async (t) => {
  const { websocket, httpApi } = listeners;
  assert.deepEqual(
    await unopened(t, { host: '0.0.0.0', websocket }),
    allOn('0.0.0.0', 'websocket'),
  );
  assert.deepEqual(await unopened(t, { websocket, httpApi: { ...httpApi, host: '0.0.0.0' } }), {
    ...allOn('127.0.0.1', 'websocket'),
    httpApi: '0.0.0.0',
  });
});

test('without `host`, a text means what it means to nats-server, and a typed listener follows its clients', async (t) => {
  const config = 'listen: "127.0.0.1:-1", leafnodes { port: -1 }';
  assert.deepEqual(await unopened(t, { config, websocket: listeners.websocket }), {
    ...allOn('127.0.0.1', 'websocket'),
    leafNode: '0.0.0.0',
  });
});
