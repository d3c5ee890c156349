/** Lame duck mode of a server that others are connected to: who may still come, who is told, who goes when. */
import assert from 'node:assert/strict';
import { connect } from 'node:net';
import { test } from 'node:test';
import { startTestServer } from '../../src/testing.ts';
import { freePort } from '../free-port.ts';
import { startNode, until } from './leaf-servers.ts';
import { LineClient } from './line-client.ts';

const kinds = ['client', 'leaf', 'websocket', 'route', 'gateway'] as const;

/** Somebody listens on the port. */
function isOpen(port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = connect(port, '127.0.0.1', () => {
      socket.destroy();
      resolve(true);
    });
    socket.on('error', () => resolve(false));
  });
}

test('JetStream answers until the end', async () => {
  const { port, server, close } = await startTestServer({ jetstream: true });
  const client = await LineClient.login(port, { protocol: 1 });
  void server.lameDuck();
  await client.until(/"ldm":true/);
  client.send('SUB a 1\r\nPUB $JS.API.INFO a 0\r\n\r\n');
  await client.until(/"type":"io.nats.jetstream.api.v1.account_info_response"/);
  await close();
});

test('servers may come until the end, clients and leaf nodes go one by one', async (t) => {
  const [leaf = 0, web = 0, route = 0, gateway = 0] = await Promise.all([1, 2, 3, 4].map(freePort));
  const node = await startNode(
    t,
    'tnatsd',
    `server_name: duck
    accounts { SYS { users: [ { user: sys, password: p } ] }, A { users: [ { user: a, password: p } ] } }
    system_account: SYS
    lame_duck_duration: "30s", lame_duck_grace_period: "3s"
    leafnodes { listen: "127.0.0.1:${leaf}" }
    websocket { listen: "127.0.0.1:${web}", no_tls: true }
    cluster { name: C, listen: "127.0.0.1:${route}" }
    gateway { name: C, listen: "127.0.0.1:${gateway}" }`,
  );
  const far = await startNode(
    t,
    'tnatsd',
    `server_name: far\nleafnodes { remotes: [ { url: "nats-leaf://a:p@127.0.0.1:${leaf}" } ] }`,
  );
  await until(
    () => node.log(),
    (log) => /Leafnode connection created/.test(log),
  );
  const peer = await LineClient.route(route);
  await peer.until(/RS\+ /);
  const client = await LineClient.login(node.port, { user: 'a', pass: 'p', protocol: 1 });
  await client.flush('');

  node.lameDuck();
  await client.until(/"ldm":true/);
  await peer.until(/"connect_urls":\["[^"]+"\].*"ldm":true/);
  const ports = [node.port, leaf, web, route, gateway];
  const open = await Promise.all(ports.map(isOpen));
  assert.deepEqual(
    kinds.filter((_, i) => open[i]),
    ['route', 'gateway'],
  );
  assert.doesNotMatch(node.log(), /Leafnode connection closed/);
  await until(
    () => node.log(),
    (log) => /Server Exiting/.test(log),
  );
  const order = /Closing existing clients.*Leafnode connection closed.*Initiating Shutdown/s;
  assert.match(node.log(), order);
  await until(
    () => far.log(),
    (log) => /Leafnode connection closed/.test(log),
  );
  for (const one of [client, peer]) one.end();
});
