/** Ways to a hub that need TLS before anything else, or for somebody in between. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { connect, createServer as createPlainServer } from 'node:net';
import { type TestContext, test } from 'node:test';
import { createServer } from 'node:tls';
import { certsDir } from '../conformance/target.ts';
import { freePort } from '../free-port.ts';
import { type Node, reach, startNode, until } from './leaf-servers.ts';
import { LineClient } from './line-client.ts';

const own = `cert_file: "${certsDir}/server.pem", key_file: "${certsDir}/server-key.pem"`;
const trust = `tls { ca_file: "${certsDir}/ca.pem" }`;

async function meet(hub: Node, leaf: Node): Promise<void> {
  for (const [from, to] of [
    [hub, leaf],
    [leaf, hub],
  ] as const) {
    const [sender, receiver] = [await from.connect(), await to.connect()];
    await receiver.send('SUB meet 1\r\n');
    await reach(sender, receiver, 'meet');
    for (const client of [sender, receiver]) client.end();
  }
}

const leafOf = (t: TestContext, remote: string): Promise<Node> =>
  startNode(
    t,
    'tnatsd',
    `server_name: leaf\nleafnodes { reconnect: 50ms, remotes: [ { ${remote} } ] }`,
  );

test('handshake_first with a delay: whoever waits for INFO gets it then, others need not wait', async (t) => {
  const port = await freePort();
  const block = `listen: "127.0.0.1:${port}", tls { ${own}, handshake_first: "400ms" }`;
  const hub = await startNode(t, 'tnatsd', `server_name: hub\nleafnodes { ${block} }`);
  const start = Date.now();
  const patient = await LineClient.open(port);
  await patient.until(/INFO .*"tls_required":true.*\r\n/);
  assert.ok(Date.now() - start >= 390);
  patient.end();
  const url = `url: "nats-leaf://127.0.0.1:${port}"`;
  const later = await leafOf(t, `${url}, ${trust}`);
  await meet(hub, later);
  const first = await leafOf(t, `${url}, ${trust.replace('}', ', handshake_first: true }')}`);
  await meet(hub, first);
});

test('handshake_first without a delay: who waits for INFO gets none', async (t) => {
  const port = await freePort();
  const block = `listen: "127.0.0.1:${port}", tls { ${own}, timeout: 0.3, handshake_first: true }`;
  await startNode(t, 'tnatsd', `server_name: hub\nleafnodes { ${block} }`);
  const patient = await LineClient.open(port);
  assert.equal(await patient.untilClosed(), '');
});

for (const compression of [false, true]) {
  test(`a remote is a secured WebSocket${compression ? ', and compressed' : ''}`, async (t) => {
    const [port, web] = [await freePort(), await freePort()];
    const hub = await startNode(
      t,
      'tnatsd',
      `server_name: hub
      leafnodes { listen: "127.0.0.1:${port}" }
      websocket { listen: "127.0.0.1:${web}", compression: ${compression}, tls { ${own} } }`,
    );
    const more = `ws_compression: ${compression}, ${trust}`;
    const leaf = await leafOf(t, `url: "wss://127.0.0.1:${web}", ${more}`);
    await meet(hub, leaf);
    assert.match(leaf.log(), new RegExp(`Leafnode compression=${compression} masking=true`));
    assert.match(hub.log(), /lid_wss?:\d+ - Leafnode connection created/);
  });
}

test('a remote is reached through an HTTPS proxy, if its certificate is good', async (t) => {
  const port = await freePort();
  const hub = await startNode(
    t,
    'tnatsd',
    `server_name: hub\nleafnodes { listen: "127.0.0.1:${port}" }`,
  );
  const [cert, key] = ['server', 'server-key'].map((name) =>
    readFileSync(`${certsDir}/${name}.pem`),
  );
  let asked = '';
  const proxy = createServer({ cert, key }, (socket) => {
    socket.on('error', () => {});
    socket.once('data', (head: Buffer) => {
      asked = head.toString();
      const to = connect(port, '127.0.0.1', () => socket.write('HTTP/1.1 200 OK\r\n\r\n'));
      to.on('error', () => {});
      socket.pipe(to).pipe(socket);
    });
  });
  proxy.on('tlsClientError', () => {});
  await new Promise<void>((resolve) => proxy.listen(0, '127.0.0.1', resolve));
  t.after(() => proxy.close());
  const { port: at } = proxy.address() as { port: number };
  const way = (tls: string): string =>
    `url: "nats-leaf://127.0.0.1:${port}", proxy { url: "https://127.0.0.1:${at}", ${tls} }`;
  const stranger = await leafOf(t, way(''));
  await until(stranger.log, (log) => /proxy TLS handshake failed/.test(log));
  assert.equal(asked, '');
  await stranger.stop();
  await meet(hub, await leafOf(t, way(trust)));
  assert.match(asked, new RegExp(`^CONNECT 127\\.0\\.0\\.1:${port} HTTP/1\\.1\\r\\n`));
});

test('a remote with TLS says nothing to a hub without', async (t) => {
  let said = '';
  const hub = createPlainServer((socket) => {
    socket.on('error', () => {}).on('data', (chunk) => (said += chunk.toString('latin1')));
    const info = { server_id: 'N', server_name: 'h', client_id: 1, info_on_connect: true };
    socket.write(`INFO ${JSON.stringify({ ...info, version: '2.15.2', proto: 3 })}\r\n`);
  });
  await new Promise<void>((resolve) => hub.listen(0, '127.0.0.1', resolve));
  t.after(() => hub.close());
  const { port } = hub.address() as { port: number };
  const leaf = await leafOf(t, `url: "nats-leaf://u:secret@127.0.0.1:${port}", ${trust}`);
  await until(
    () => said + leaf.log(),
    (text) => /Leafnode connection closed|CONNECT/.test(text),
  );
  assert.doesNotMatch(said, /CONNECT|secret/);
});

test('who dials a server without TLS by TLS hears what is wrong', async (t) => {
  const port = await freePort();
  await startNode(t, 'tnatsd', `server_name: h\nleafnodes { listen: "127.0.0.1:${port}" }`);
  const url = `url: "nats-leaf://127.0.0.1:${port}"`;
  const leaf = await leafOf(t, `${url}, ${trust.replace('}', ', handshake_first: true }')}`);
  const text = 'handshake error: tls: first record does not look like a TLS handshake';
  await until(leaf.log, (log) => log.includes(text));
});
