import assert from 'node:assert/strict';
import { createServer, type Socket } from 'node:net';
import { test } from 'node:test';
import { createUser } from '@nats-io/nkeys';
import { startNode, until } from '../cluster/leaf-servers.ts';
import { findReference, type TargetKind } from '../conformance/target.ts';
import { RawClient } from '../fault/raw-client.ts';
import { freePort } from '../free-port.ts';

/* The same peer by hand on this server and on the real one: both must say the same, but for what is random. */

const skip = findReference() === undefined && 'nats-server is not installed';

/** Without ids, ports and times; interest in the order of the alphabet, for nats-server has none. */
function masked(text: string): string[] {
  const lines = text
    .replaceAll(/"(server_id|nonce|go|git_commit|xkey)":"[^"]*"/g, '"$1":"?"')
    .replaceAll(/"(client_id|port)":\d+/g, '"$1":0')
    .replaceAll(/127\.0\.0\.1:\d+/g, '127.0.0.1:0')
    .replaceAll(/\$LDS\.\w{22}/g, '$LDS.?')
    .replaceAll(/_R_\.\w+/g, '_R_.?')
    .split('\r\n');
  const isInterest = (line: string): boolean => line.startsWith('LS+');
  return [...lines.filter((line) => !isInterest(line)), ...lines.filter(isInterest).sort()];
}

const hubText = `accounts {
  A { users [
        {user: a, password: p}
        {user: few, password: p, permissions: {publish: {allow: ["up.>", "x"], deny: "up.no"}, subscribe: "down.>"}}]
      mappings { from: to }
      imports [{service: {account: B, subject: svc}}, {stream: {account: B, subject: "ticks.>"}}] }
  B { users [{user: b, password: p}], exports [{service: svc}, {stream: "ticks.>"}] }
}`;

/** What a leaf node by hand gets from a hub. */
async function heard(
  t: Parameters<typeof startNode>[0],
  kind: TargetKind,
  { leafnodes = '', connect, lines = '' }: { leafnodes?: string; connect: object; lines?: string },
): Promise<string[]> {
  const port = await freePort();
  const listen = `leafnodes { listen: "127.0.0.1:${port}"\n${leafnodes} }`;
  const hub = await startNode(t, kind, `server_name: h\n${listen}\n${hubText}`);
  const client = await hub.connect('a');
  await client.send('SUB plain 1\r\nSUB q g 2\r\nSUB q g 3\r\nSUB up.no 4\r\nSUB up.> 5\r\n');
  const leaf = await RawClient.open(port);
  await leaf.until('\r\n');
  leaf.send(
    `CONNECT ${JSON.stringify({ name: 'l', version: '2.15.2', ...connect })}\r\n${lines}PING\r\n`,
  );
  await until(
    () => leaf.closed || leaf.text.includes('PONG\r\n'),
    (done) => done,
  );
  await client.send(
    'UNSUB 1\r\nUNSUB 3\r\nPUB down.x re 2\r\nhi\r\nPUB down.q 1\r\nq\r\nPUB end 0\r\n\r\n',
  );
  if (!leaf.closed) await leaf.flush();
  const { text } = leaf;
  leaf.end();
  return masked(text);
}

const sessions: Readonly<Record<string, Parameters<typeof heard>[2]>> = {
  'a user': {
    connect: { user: 'a', pass: 'p', headers: true, cluster: 'L' },
    lines: 'LS+ down.x\r\nLS+ down.q g 2\r\nLS+ end\r\n',
  },
  'a user with permissions': {
    connect: { user: 'few', pass: 'p' },
    lines: 'LS+ down.x\r\nLS+ end.>\r\n',
  },
  'interest that it may not have': { connect: { user: 'few', pass: 'p' }, lines: 'LS+ no\r\n' },
  'a message that it may not publish': {
    connect: { user: 'few', pass: 'p' },
    lines: 'LMSG no 1\r\nx\r\n',
  },
  'no compression': {
    leafnodes: 'compression: off',
    connect: { user: 'a', pass: 'p', deny_pub: ['down.x'] },
    lines: 'LS+ down.x\r\nLS+ end\r\n',
  },
  'users of the block': {
    leafnodes: 'authorization { user: u, password: p, account: B }',
    connect: { user: 'u', pass: 'p' },
  },
  'a wrong password': { connect: { user: 'a', pass: 'x' } },
  'not advertised': { leafnodes: 'no_advertise: true', connect: { user: 'a', pass: 'p' } },
};

for (const [name, session] of Object.entries(sessions)) {
  test(`a hub says the same as nats-server: ${name}`, { skip }, async (t) => {
    const [real, ours] = [
      await heard(t, 'nats-server', session),
      await heard(t, 'tnatsd', session),
    ];
    assert.deepEqual(ours, real);
  });
}

/** What a hub by hand gets from a leaf node. */
async function told(
  t: Parameters<typeof startNode>[0],
  kind: TargetKind,
  remote: string,
  text: string,
): Promise<string[]> {
  let seen = '';
  const sockets: Socket[] = [];
  const server = createServer((socket) => {
    sockets.push(socket);
    const info = {
      server_id: 'N',
      server_name: 'h',
      version: '2.15.2',
      proto: 3,
      host: '127.0.0.1',
      port: 1,
      headers: true,
      max_payload: 1_048_576,
      client_id: 5,
      nonce: 'nonce',
      cluster: 'H',
      info_on_connect: true,
      leafnode_urls: ['127.0.0.1:1'],
    };
    socket.write(`INFO ${JSON.stringify(info)} \r\n`);
    socket.on('data', (chunk: Buffer) => {
      seen += chunk.toString('latin1');
      if (chunk.includes('CONNECT')) {
        socket.write(
          `INFO ${JSON.stringify({ ...info, connect_info: true, remote_account: 'R', import: { deny: ['not'] } })} \r\nLS+ there\r\nPING\r\n`,
        );
      }
    });
    socket.on('error', () => {});
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  t.after(() => {
    for (const socket of sockets) socket.destroy();
    server.close();
  });
  const { port } = server.address() as { port: number };
  const leaf = await startNode(
    t,
    kind,
    `server_name: l\nleafnodes { remotes: [{url: "nats-leaf://${remote.replace('PORT', String(port))}}] }\n${text}`,
  );
  await until(
    () => seen,
    (all) => all.includes('PONG\r\n'),
  );
  const client = await leaf.connect();
  await client.send(
    'SUB not 1\r\nSUB own g 2\r\nSUB own g 3\r\nPUB there re 2\r\nhi\r\nUNSUB 2\r\n',
  );
  await until(
    () => seen,
    (all) => all.includes('hi\r\n') && /own g 1\r\n.*own g 1\r\n/s.test(all),
  );
  return masked(seen.replaceAll(/PING\r\n/g, ''));
}

const remotes: Readonly<Record<string, readonly [remote: string, text: string]>> = {
  'user and password': ['u:p@127.0.0.1:PORT", deny_imports: "no.in", deny_exports: "no.out"', ''],
  'a token, as a hub that wants no interest of others': [
    'tok@127.0.0.1:PORT", hub: true, request_isolation: true, compression: off',
    '',
  ],
  'an nkey': [`127.0.0.1:PORT", nkey: "${new TextDecoder().decode(createUser().getSeed())}"`, ''],
};

for (const [name, [remote, text]] of Object.entries(remotes)) {
  test(`a leaf node says the same as nats-server: ${name}`, { skip }, async (t) => {
    const [real, ours] = [
      await told(t, 'nats-server', remote, text),
      await told(t, 'tnatsd', remote, text),
    ];
    assert.deepEqual(ours, real);
  });
}
