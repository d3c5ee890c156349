/**
 * An exception while one connection is served closes that connection, and no other. Each case makes one method of the server
 * throw once, provokes it from a connection, and then has a bystander use what all connections share.
 */
import assert from 'node:assert/strict';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { ServerResponse } from 'node:http';
import { connect, Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { connect as connectTls, TLSSocket } from 'node:tls';
import { hashSync } from 'bcryptjs';
import { InvariantError } from '../../src/base/invariant.ts';
import { ClientSubscriptions } from '../../src/client/subscriptions.ts';
import { InboundGateway } from '../../src/cluster/gateway/inbound-gateway.ts';
import { AcceptedLeaf } from '../../src/cluster/leafnode/accepted-leaf.ts';
import { Route } from '../../src/cluster/route/route.ts';
import { Connection } from '../../src/connection/connection.ts';
import { Faults, faultLogLimits } from '../../src/connection/faults.ts';
import { Deliverer } from '../../src/deliver/deliver.ts';
import { Receiver } from '../../src/mqtt/outbound/receiver.ts';
import { Session } from '../../src/mqtt/session/session.ts';
import { simPlatform } from '../../src/platform/sim/sim.ts';
import { Server } from '../../src/server/server.ts';
import { startTestServer } from '../../src/testing.ts';
import { ProxyHeaderReader } from '../../src/transport/proxy/proxy-protocol.ts';
import { readArea } from '../../src/transport/read-area.ts';
import { FrameReader } from '../../src/transport/websocket/frame-reader.ts';
import { FrameSender } from '../../src/transport/websocket/frame-sender.ts';
import { HttpHeadReader } from '../../src/transport/websocket/http-head.ts';
import { LineClient } from '../cluster/line-client.ts';
import { temporaryFolder } from '../conformance/spawned-server.ts';
import { certsDir, startTarget } from '../conformance/target.ts';
import { freePort } from '../free-port.ts';
import { dashboardUpgrade } from '../fuzz/odd-http.ts';
import { Device, tcp } from '../mqtt/harness/device.ts';
import { encodeHello } from '../mqtt/harness/packets.ts';
import { LogLines, MovedClock } from '../ocsp/responder.ts';
import { until } from '../patience.ts';
import { RawWebSocket, upgradeRequest } from './raw-websocket.ts';

// The runner of the tests sets it, so that an exception fails every other test.
delete process.env.TNATSD_EXIT_ON_FAULT;

/** The next call of the method that `applies` to throws. */
function breakOnce(
  t: TestContext,
  target: object,
  name: string,
  applies = (_self: never): boolean => true,
): void {
  const methods = target as Record<string, (...args: unknown[]) => unknown>;
  const own = Object.getOwnPropertyDescriptor(target, name);
  const original = methods[name]!;
  const mend = (): void => {
    if (own === undefined) delete methods[name];
    else methods[name] = original;
  };
  methods[name] = function (this: never, ...args) {
    if (!applies(this)) return original.apply(this, args);
    mend();
    throw new TypeError('planted');
  };
  t.after(mend);
}

const portNames = ['client', 'http', 'web', 'mqtt', 'leaf', 'route', 'gateway'] as const;
type Ports = Record<(typeof portNames)[number], number>;
const pair = `cert_file: "${certsDir}/server.pem", key_file: "${certsDir}/server-key.pem"`;
const hashed = hashSync('h', 4);

const listeners = {
  users: (
    ports: Ports,
    tls: string,
  ) => `jetstream { store_dir: "@DIR@" }, dashboard_login: ${tls === ''}
    http: "127.0.0.1:${ports.http}", mqtt { listen: "127.0.0.1:${ports.mqtt}", ${tls} }
    websocket { listen: "127.0.0.1:${ports.web}", ${tls || 'no_tls: true'} }
    leafnodes { listen: "127.0.0.1:${ports.leaf}", ${tls} }`,
  servers: (
    ports: Ports,
    tls: string,
  ) => `cluster { name: C, listen: "127.0.0.1:${ports.route}", ${tls} }
    gateway { name: C, listen: "127.0.0.1:${ports.gateway}", ${tls} }`,
};

interface Case {
  readonly listeners?: keyof typeof listeners;
  readonly isSecured?: true;
  readonly config?: string;
  /** Resolves with the connection that is to be closed. */
  play(t: TestContext, ports: Ports, bystander: LineClient): Promise<{ closed: boolean } | Device>;
}

async function say(port: number, text: string): Promise<LineClient> {
  const client = await LineClient.open(port);
  client.send(text);
  return client;
}

const leafHello = (user: string): string =>
  `CONNECT {"name":"far","user":"${user}","pass":"${user}"}\r\n`;
const device = (ports: Ports): Promise<Device> => new Device(tcp(ports.mqtt)).login();
const breakDelivery = (t: TestContext): void =>
  breakOnce(t, Deliverer.prototype, 'countDeliveries');

/** Shows a trusted certificate; some ports send INFO first. */
async function handshake(t: TestContext, port: number, isGreeted: boolean): Promise<LineClient> {
  const plain = await LineClient.open(port);
  if (isGreeted) await plain.until(/\r\n/);
  plain.socket.removeAllListeners('data');
  const isAccepted = (socket: TLSSocket): boolean => socket.localPort === port;
  breakOnce(t, TLSSocket.prototype, 'getPeerX509Certificate', isAccepted);
  const [cert, key] = ['client.pem', 'client-key.pem'].map((name) =>
    readFileSync(join(certsDir, name)),
  );
  return new LineClient(connectTls({ socket: plain.socket, cert, key, rejectUnauthorized: false }));
}

const cases: Record<string, Case> = {
  'a client, in the middle of a delivery': {
    async play(t, ports) {
      const client = await LineClient.login(ports.client);
      breakDelivery(t);
      client.send('PUB watched 0\r\n\r\n');
      return client;
    },
  },
  'a client that is being accepted': {
    play(t, ports) {
      breakOnce(t, Connection.prototype, 'applyLimits');
      return LineClient.open(ports.client);
    },
  },
  'a client, in its timer': {
    async play(t, ports) {
      breakOnce(
        t,
        Connection.prototype,
        'sendPing',
        ({ options }: Connection) => options.name === 'victim',
      );
      return LineClient.login(ports.client, { name: 'victim' });
    },
  },
  'a client, when its password has been compared': {
    play(t, ports) {
      breakOnce(t, Server.prototype, 'bindAccount');
      return say(ports.client, 'CONNECT {"user":"h","pass":"h"}\r\n');
    },
  },
  'a client, in a delivery of what it sent while its password was compared': {
    play(t, ports) {
      breakDelivery(t);
      return say(ports.client, 'CONNECT {"user":"h","pass":"h"}\r\nPUB watched 0\r\n\r\n');
    },
  },
  'a client that is being closed': {
    async play(t, ports) {
      const client = await LineClient.login(ports.client);
      breakOnce(t, ClientSubscriptions.prototype, 'dropAll');
      client.send('nonsense\r\n');
      return client;
    },
  },
  'a PROXY header': {
    config: 'proxy_protocol: true',
    play(t, ports) {
      breakOnce(t, ProxyHeaderReader.prototype, 'feed');
      return say(ports.client, 'PROXY UNKNOWN\r\n');
    },
  },
  'the upgrade of a WebSocket': {
    play(t, ports) {
      breakOnce(t, HttpHeadReader.prototype, 'feed');
      return say(ports.web, upgradeRequest());
    },
  },
  'a frame of a WebSocket': {
    async play(t, ports) {
      const client = await RawWebSocket.open(ports.web);
      breakOnce(t, FrameReader.prototype, 'next');
      client.send('PING\r\n');
      return client;
    },
  },
  'a WebSocket that is written to with others': {
    async play(t, ports, bystander) {
      const client = await RawWebSocket.open(ports.web);
      client.send('CONNECT {}\r\nSUB watched 1\r\nPING\r\n');
      await until(() => client.text().includes('PONG'));
      breakOnce(t, FrameSender.prototype, 'write');
      bystander.send('PUB watched 4\r\nboth\r\n');
      await bystander.until(/both/);
      return client;
    },
  },
  'a device, in the middle of a delivery': {
    async play(t, ports) {
      const publisher = await device(ports);
      breakDelivery(t);
      publisher.post('watched', '');
      return publisher;
    },
  },
  'a device that gets the message of another': {
    async play(t, ports, bystander) {
      const subscriber = await (await device(ports)).subscribe('watched');
      breakOnce(t, Receiver.prototype, 'deliver');
      bystander.send('PUB watched 4\r\nboth\r\n');
      await bystander.until(/both/);
      return subscriber;
    },
  },
  'a device, when its session has been opened': {
    async play(t, ports) {
      breakOnce(t, Session.prototype, 'begin');
      return new Device(tcp(ports.mqtt)).send(encodeHello({}));
    },
  },
  'a leaf node, in the middle of a delivery': {
    async play(t, ports) {
      const leaf = await LineClient.open(ports.leaf);
      await leaf.flush(leafHello('a'));
      breakDelivery(t);
      leaf.send('LMSG watched 0\r\n\r\n');
      return leaf;
    },
  },
  'a leaf node that is being greeted': {
    play(t, ports) {
      breakOnce(t, AcceptedLeaf.prototype, 'sendGreeting');
      return LineClient.open(ports.leaf);
    },
  },
  'a leaf node, when its password has been compared': {
    play(t, ports) {
      breakOnce(t, Server.prototype, 'bindAccount');
      return say(ports.leaf, leafHello('h'));
    },
  },
  'a route that is being greeted': {
    listeners: 'servers',
    play(t, ports) {
      breakOnce(t, Route.prototype, 'start');
      return LineClient.open(ports.route);
    },
  },
  'a route, in the middle of a delivery': {
    listeners: 'servers',
    async play(t, ports) {
      const route = await LineClient.route(ports.route);
      await route.flush();
      breakDelivery(t);
      route.send('RMSG $G watched 0\r\n\r\n');
      return route;
    },
  },
  'a gateway that is being greeted': {
    listeners: 'servers',
    play(t, ports) {
      breakOnce(t, InboundGateway.prototype, 'start');
      return LineClient.open(ports.gateway);
    },
  },
  'a line of a gateway': {
    listeners: 'servers',
    play(t, ports) {
      breakOnce(t, InboundGateway.prototype, 'processConnect');
      return say(ports.gateway, 'CONNECT {}\r\n');
    },
  },
  'an HTTP request': {
    play(t, ports) {
      breakOnce(t, ServerResponse.prototype, 'writeHead');
      return say(ports.http, 'GET /varz HTTP/1.1\r\nHost: x\r\n\r\n');
    },
  },
  "the upgrade of the dashboard's socket": {
    async play(t, ports) {
      const client = await LineClient.open(ports.http);
      client.send('GET /healthz HTTP/1.1\r\nHost: x\r\n\r\n');
      await client.until(/"ok"/);
      const isUpgraded = (socket: Socket & { parser?: unknown }) =>
        socket.localPort === ports.http && !socket.parser;
      breakOnce(t, Socket.prototype, 'setTimeout', isUpgraded);
      client.send(dashboardUpgrade(ports.http, 'http'));
      return client;
    },
  },
};

for (const port of ['web', 'mqtt', 'leaf', 'route', 'gateway'] as const) {
  cases[`the TLS handshake on the ${port} port`] = {
    listeners: port === 'route' || port === 'gateway' ? 'servers' : 'users',
    isSecured: true,
    play: (t, ports) => handshake(t, ports[port], port === 'leaf'),
  };
}

for (const [name, one] of Object.entries(cases)) {
  test(`an exception closes only its own connection: ${name}`, async (t) => {
    const ports = {} as Ports;
    for (const each of portNames) ports[each] = await freePort();
    const tls = one.isSecured
      ? `tls { ${pair}, ca_file: "${certsDir}/ca.pem", verify: true, timeout: 20 }`
      : '';
    const config = `server_name: n, no_auth_user: a, ${one.config ?? ''}
      accounts { SYS { users: [{ user: s, password: s }] } }, system_account: SYS
      authorization { timeout: 20, users: [{ user: a, password: a }, { user: h, password: "${hashed}" }] }
      ${listeners[one.listeners ?? 'users'](ports, tls)}`;
    const folder = mkdtempSync(join(tmpdir(), 'tnatsd-exceptions-'));
    const server = await startTestServer({ config: config.replace('@DIR@', folder) });
    t.after(() => server.close().finally(() => rmSync(folder, { recursive: true })));
    ports.client = server.port;
    const bystander = new LineClient(connect(server.port, '127.0.0.1'));
    await bystander.flush('CONNECT {"verbose":false}\r\nSUB watched 1\r\nSUB answer 2\r\n');
    const victim = await one.play(t, ports, bystander);
    await until(() => (victim instanceof Device ? victim.isClosed : victim.closed));
    assert.equal(
      server.log.filter((line) => /Internal error.*planted/.test(line)).length,
      1,
      server.log.join('\n'),
    );
    // The server answers this only when it is not in the middle of a delivery.
    bystander.send('PUB $SYS.REQ.USER.INFO answer 0\r\n\r\n');
    await bystander.until(/"user":"a"/);
    bystander.end();
  });
}

function faultsWith(logger: LogLines, clock = new MovedClock()): Faults {
  return new Faults({ clock, logger, containsFaults: true, recover() {} });
}

test('the log has a bound, and says how many exceptions it has left out', () => {
  const [logger, clock] = [new LogLines(), new MovedClock()];
  clock.monotonicMs = () => clock.offsetMs;
  const faults = faultsWith(logger, clock);
  for (let i = 0; i < 1000; i++) faults.contain(new Error('a\r\n    at b'.repeat(1000)), 'c');
  const { perMinute, lines, lineLength } = faultLogLimits;
  assert.equal(logger.lines.filter((line) => line.includes('Internal error')).length, perMinute);
  assert.ok(logger.lines.length <= perMinute * lines);
  assert.ok(logger.lines.every((line) => line.length < lineLength + 100 && !/[\r\n]/.test(line)));
  clock.offsetMs = 60_000;
  faults.contain('later', 'c');
  assert.match(logger.lines.at(-1)!, /\(990 earlier errors were not logged\): later/);
});

test('a broken invariant is not contained, and the simulator contains nothing', () => {
  assert.throws(
    () => faultsWith(new LogLines()).contain(new InvariantError('x'), 'c'),
    InvariantError,
  );
  assert.notEqual(simPlatform(1, readArea).containsFaults, true);
});

const preload = `const { latin1Slice } = Buffer.prototype;
Buffer.prototype.latin1Slice = function (...args) {
  const text = latin1Slice.apply(this, args);
  if (text === 'poison 1') throw new Error('planted');
  return text;
};`;

for (const isFatal of [false, true]) {
  test(
    isFatal
      ? 'with TNATSD_EXIT_ON_FAULT the process ends instead'
      : 'the process goes on, and /connz has the reason',
    async (t) => {
      const file = join(temporaryFolder(t), 'preload.cjs');
      writeFileSync(file, preload);
      const env = { NODE_OPTIONS: `--require ${file}`, TNATSD_EXIT_ON_FAULT: isFatal ? '1' : '' };
      const server = await startTarget('tnatsd', { text: 'http: "127.0.0.1:-1"', env });
      t.after(() => server.stop());
      await (await say(server.clientPort, 'CONNECT {}\r\nSUB poison 1\r\n')).untilClosed();
      if (isFatal) assert.equal(await server.exited, 1);
      else {
        const closed = await fetch(`${server.ports.monitoring![0]}/connz?state=closed`);
        assert.match(await closed.text(), /"reason": "Internal Error"/);
        await until(() =>
          /cid:\d+ - Internal error, closing the connection: Error: planted\n.* {4}at /.test(
            server.log(),
          ),
        );
      }
    },
  );
}
