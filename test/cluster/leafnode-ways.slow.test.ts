import assert from 'node:assert/strict';
import { rmSync, writeFileSync } from 'node:fs';
import { connect, createServer, type Server, type Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { encodeUser, fmtCreds } from '@nats-io/jwt';
import { createAccount, createUser } from '@nats-io/nkeys';
import { decodeS2Stream } from '../../src/codec/s2-stream.ts';
import { decodeFrames, encodeFrame } from '../../src/transport/test-support/test-frames.ts';
import { certsDir } from '../conformance/target.ts';
import { eventually, RawClient, withCore } from '../fault/raw-client.ts';
import { freePort } from '../free-port.ts';
import { accountJwt, makeTrust, userSigner } from '../resolver/world.ts';
import { type Node, reach, startNode, until } from './leaf-servers.ts';

/* How leaf nodes get to their hub, and who they say they are. */

async function hub(t: TestContext, leafnodes = '', text = ''): Promise<[Node, number]> {
  const port = await freePort();
  const block = `leafnodes { listen: "127.0.0.1:${port}"\n${leafnodes} }`;
  return [await startNode(t, 'tnatsd', `server_name: h\n${block}\n${text}`), port];
}

const leafOf = (t: TestContext, remote: string, text = ''): Promise<Node> =>
  startNode(
    t,
    'tnatsd',
    `server_name: l\nleafnodes { reconnect: 50ms, remotes: [{${remote}}] }\n${text}`,
  );

async function meet(one: Node, other: Node, user?: string): Promise<void> {
  const [a, b] = [await one.connect(user), await other.connect(user)];
  await b.send('SUB meet 1\r\n');
  await reach(a, b, 'meet');
}

async function listen(t: TestContext, onSocket: (socket: Socket) => void): Promise<number> {
  const sockets: Socket[] = [];
  const server: Server = createServer((socket) => {
    sockets.push(socket);
    socket.on('error', () => {});
    onSocket(socket);
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  t.after(() => {
    for (const socket of sockets) socket.destroy();
    server.close();
  });
  return (server.address() as { port: number }).port;
}

test('a remote is reached through an HTTP proxy, with its user', async (t) => {
  const [node, port] = await hub(t);
  const requests: string[] = [];
  const proxy = await listen(t, (socket) => {
    socket.once('data', (head: Buffer) => {
      requests.push(head.toString());
      const to = connect(port, '127.0.0.1', () => socket.write('HTTP/1.1 200 OK\r\n\r\n'));
      to.on('error', () => {});
      socket.pipe(to).pipe(socket);
    });
  });
  const way = `proxy { url: "http://127.0.0.1:${proxy}", username: u, password: p }`;
  await meet(node, await leafOf(t, `url: "nats-leaf://127.0.0.1:${port}", ${way}`));
  const request = requests.at(-1)!;
  assert.match(request, new RegExp(`^CONNECT 127\\.0\\.0\\.1:${port} HTTP/1\\.1\\r\\n`));
  assert.match(request, /\r\nProxy-Authorization: Basic dTpw\r\n/);
});

test('a hub that is silent or gone gives way to the next URL', async (t) => {
  const silent = await listen(t, () => {});
  const [node, port] = await hub(t);
  const urls = [await freePort(), silent, port].map((one) => `"nats-leaf://127.0.0.1:${one}"`);
  const leaf = await leafOf(t, `urls: [${urls}], no_randomize: true, first_info_timeout: 3s`);
  await meet(node, leaf);
  assert.match(leaf.log(), /attempt 1\): dial tcp 127\.0\.0\.1:\d+: connect: connection refused/);
  assert.match(leaf.log(), /Leafnode connection closed: Read Error/);
});

test('a hub that requires TLS gets it, though the remote has no tls block', async (t) => {
  const files = `cert_file: "${certsDir}/server.pem", key_file: "${certsDir}/server-key.pem"`;
  const [, port] = await hub(t, `tls { ${files} }`);
  const leaf = await leafOf(t, `url: "nats-leaf://127.0.0.1:${port}"`);
  // Nobody vouches for the certificate.
  await until(leaf.log, (log) => /connecting again.+TLS leafnode handshake error/s.test(log));
});

test('an account takes as many leaf nodes as it may have', async (t) => {
  const accounts = 'accounts { A { users [{user: a, password: p}], limits { max_leafnodes: 1 } } }';
  const [node, port] = await hub(t, '', accounts);
  const login = `CONNECT ${JSON.stringify({ user: 'a', pass: 'p', name: 'x' })}\r\nPING\r\n`;
  const first = await RawClient.open(port, login);
  await first.until('PONG');
  const second = await RawClient.open(port, login);
  assert.match(await second.untilClosed(), /maximum account active connections exceeded/);
  // Clients are counted apart.
  await node.connect('a');
  first.end();
});

test('with an operator leaf nodes show credentials, and are bound to the account of their user', async (t) => {
  const trust = await makeTrust();
  const account = createAccount();
  const name = account.getPublicKey();
  const operator = `operator: ${trust.operatorJwt}
    resolver: MEMORY
    resolver_preload {
      ${trust.system.getPublicKey()}: ${trust.systemJwt}
      ${name}: ${await accountJwt(account, trust.signing)}
    }`;
  const user = createUser();
  const rules = { pub: { allow: ['up.>'] }, sub: { allow: ['down.>'] } };
  const jwt = await encodeUser('U', user, userSigner, { issuer_account: name, ...rules });
  const file = join(tmpdir(), `tnatsd-leaf-${process.pid}.creds`);
  writeFileSync(file, fmtCreds(jwt, user));
  t.after(() => rmSync(file));
  const [node, port] = await hub(t, '', operator);
  const leaf = await leafOf(t, `url: "nats-leaf://127.0.0.1:${port}", credentials: "${file}"`);
  await until(node.log, (log) => log.includes('JetStream using domains'));
  const client = await leaf.connect();
  await client.send('SUB down.x 1\r\nSUB else 2\r\n');
  // What the hub lets us do came with its INFO.
  await until(leaf.log, (log) => log.includes('JetStream using domains'));
  const other = await RawClient.open(port);
  await other.until('INFO');
  other.send(`CONNECT ${JSON.stringify({ jwt, name: 'thief' })}\r\n`);
  assert.match(await other.untilClosed(), /-ERR 'Authorization Violation'/);
});

test('of too many leaf nodes without login the oldest must go', async () => {
  const port = await freePort();
  await withCore(`leafnodes { listen: "127.0.0.1:${port}" }`, async ({ server }) => {
    server.links.leafNodes!.strangersMax = 2;
    const strangers: RawClient[] = [];
    for (let i = 0; i < 3; i++) {
      const stranger = await RawClient.open(port);
      await stranger.until('INFO');
      strangers.push(stranger);
    }
    await eventually('the first one is closed', () => strangers[0]!.closed);
    assert.deepEqual(
      strangers.map(({ closed }) => closed),
      [true, false, false],
    );
    for (const stranger of strangers) stranger.end();
  });
});

test('of a WebSocket whole frames are compressed, not what is in them', async (t) => {
  const web = await freePort();
  await startNode(
    t,
    'tnatsd',
    `server_name: h\nwebsocket { listen: "127.0.0.1:${web}", no_tls: true }
     leafnodes { listen: "127.0.0.1:${await freePort()}" }`,
  );
  const socket = connect(web, '127.0.0.1');
  t.after(() => socket.destroy());
  let bytes = Buffer.alloc(0);
  socket.on('data', (chunk: Buffer) => (bytes = Buffer.concat([bytes, chunk])));
  const key = 'Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\nSec-WebSocket-Version: 13';
  const upgrade = 'Connection: Upgrade\r\nUpgrade: websocket';
  socket.write(`GET /leafnode HTTP/1.1\r\nHost: h\r\n${upgrade}\r\n${key}\r\n\r\n`);
  await until(
    () => bytes.latin1Slice(),
    (text) => /INFO .*\r\n$/.test(text),
  );
  bytes = Buffer.alloc(0);
  const payload = Buffer.from('INFO {"server_id":"x","client_id":1,"compression":"s2_fast"}\r\n');
  socket.write(encodeFrame({ opcode: 2, payload, mask: 7 }));
  await until(
    () => bytes.length,
    (length) => length > 0,
  );
  const [frame] = decodeFrames(decodeS2Stream(bytes, 100_000));
  assert.match(frame!.payload.toString(), /^INFO .*\r\n$/);
});

test('who dials another port by a WebSocket hears what is wrong', async (t) => {
  const port = await freePort();
  await startNode(t, 'tnatsd', `server_name: h\nleafnodes { listen: "127.0.0.1:${port}" }`);
  const remotes = `remotes: [{ url: "ws://127.0.0.1:${port}" }]`;
  const leaf = await startNode(t, 'tnatsd', `leafnodes { reconnect: 50ms, ${remotes} }`);
  await until(leaf.log, (log) =>
    /malformed HTTP response "INFO .*: this is not a websocket port/.test(log),
  );
});
