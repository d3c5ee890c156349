/** Servers by hand at the other end of a route, against ours and the real one: what each must be told, to the byte. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import type { TestContext } from 'node:test';
import type { TargetKind } from '../conformance/target.ts';
import { freePort } from '../free-port.ts';
import { startNode } from './leaf-servers.ts';
import { LineClient } from './line-client.ts';
import { clusterText } from './route-servers.ts';

const login = { user: 'route', pass: 'secret' };
const block = `authorization { user: route, password: secret, timeout: 1 }
  accounts: [A], compression: off, pool_size: 3`;
const self = 'itself';

/** Members of CONNECT and INFO, and how the server answers; empty: it closes without a word. */
const badPeers: readonly [name: string, connect: object, info: object, answer: string][] = [
  ['a wrong password', { ...login, pass: 'x' }, {}, 'Authorization Violation'],
  ['no password', {}, {}, 'Authorization Violation'],
  [
    'another cluster',
    { ...login, cluster: 'ZZ' },
    {},
    'Rejecting connection, cluster name "ZZ" does not match "C"',
  ],
  [
    'the reserved cluster',
    { ...login, cluster: '_' },
    {},
    'Rejecting connection, cluster name "_" is reserved',
  ],
  [
    'a gateway',
    { ...login, gateway: 'G' },
    {},
    'Rejecting connection from gateway "G" on the Route port',
  ],
  ['a client', { ...login, lang: 'go' }, {}, 'attempted to connect to route port'],
  ['a name that is taken', login, { server_name: 'n0' }, ''],
  ['itself', login, { server_id: self }, ''],
  [
    'a place outside the pool',
    login,
    { route_pool_idx: 7 },
    'Invalid route pool index: 7 - pool size is 3',
  ],
  ['an account of the pool', login, { route_account: 'B' }, 'No route for account "B"'],
  [
    'an account that is none',
    login,
    { route_account: 'NOPE' },
    'Unable to lookup account "NOPE": account missing',
  ],
  [
    'an account, and no pool',
    login,
    { route_account: 'A', route_pool_size: 0 },
    'Not possible to have a dedicated route for account "A" between those servers',
  ],
];

const connectLine = (members: object): string =>
  `CONNECT ${JSON.stringify({ echo: true, verbose: false, pedantic: false, tls_required: false, headers: true, name: 'NPEER', cluster: 'C', lnoc: true, ln: true, ...members })}\r\n`;

const infoLine = (members: object): string =>
  `INFO ${JSON.stringify({ server_id: 'NPEER', server_name: 'peer', version: '2.15.4', proto: 3, go: '', host: '127.0.0.1', port: 1, headers: true, max_payload: 1048576, cluster: 'C', compression: 'off', lnoc: true, lnocu: true, ln: true, route_pool_size: 3, ...members })} \r\n`;

export async function checkBadPeers(t: TestContext, kind: TargetKind): Promise<void> {
  const port = await freePort();
  await startNode(t, kind, clusterText('n0', port, [], block));
  for (const [name, connect, info, answer] of badPeers) {
    const peer = await LineClient.open(port);
    const hello = await peer.until(/INFO .*\r\n/);
    const [, id = ''] = /"server_id":"(\w+)"/.exec(hello) ?? [];
    peer.send(connectLine(connect) + infoLine(info).replace(self, id));
    if (!peer.closed) await once(peer.socket, 'close');
    const errors = peer.text.split('\r\n').filter((line) => line.startsWith('-ERR'));
    assert.deepEqual(errors, answer === '' ? [] : [`-ERR '${answer}'`], name);
  }
}

/** Without what differs from server to server. */
function masked(text: string): string {
  return text
    .replace(/"(server_id|name)":"N\w{50,}"/g, '"$1":"ID"')
    .replace(/"nonce":"[\w-]{15}"/g, '"nonce":"NONCE"')
    .replace(/"go":"[^"]*"/g, '"go":"GO"')
    .replace(/"port":\d+/g, '"port":0')
    .replace(/127\.0\.0\.1:\d+/g, 'HERE');
}

const ownInfo = (more: string): string =>
  `INFO {"server_id":"ID","server_name":"n0","version":"2.15.4","proto":3,"go":"GO","host":"127.0.0.1","port":0,"headers":true,"max_payload":1048576,${more}} \r\n`;

/** What who is dialled is told, and what a server says that dials. */
export async function checkHandshakes(t: TestContext, kind: TargetKind): Promise<void> {
  const server = createServer();
  server.listen(0, '127.0.0.1');
  await once(server, 'listening');
  t.after(() => server.close());
  const { port: theirs } = server.address() as AddressInfo;
  const calls: LineClient[] = [];
  server.on('connection', (socket) => calls.push(new LineClient(socket)));
  const port = await freePort();
  await startNode(t, kind, clusterText('n0', port, [theirs]));
  const common = '"cluster":"C","connect_urls":["HERE"]';
  const last = '"lnoc":true,"lnocu":true,"ln":true,"route_pool_size":3';

  const peer = await LineClient.open(port);
  const hello = ownInfo(`"nonce":"NONCE",${common},"compression":"accept",${last}`);
  assert.equal(masked(await peer.until(/\r\n/)), hello);
  peer.socket.destroy();

  // One for the pool, one for the system account.
  while (calls.length < 2) await once(server, 'connection');
  const first: string[] = [];
  for (const call of calls.slice(0, 2)) {
    first.push(masked(await call.until(/CONNECT .*\r\n/)));
    call.send(infoLine({}));
  }
  const connect =
    'CONNECT {"echo":true,"verbose":false,"pedantic":false,"tls_required":false,"headers":true,"name":"ID","cluster":"C","lnoc":true,"ln":true}\r\n';
  assert.deepEqual(first, [connect, connect]);
  const answers: string[] = [];
  for (const call of calls.slice(0, 2)) answers.push(masked(await call.until(/INFO .*\r\n/)));
  const answer = (more: string): string =>
    ownInfo(`"nonce":"NONCE",${common},"compression":"off",${last}${more}`);
  assert.deepEqual(answers.sort(), [answer(''), answer(',"route_account":"SYS"')].sort());
}
