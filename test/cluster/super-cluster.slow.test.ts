/** Three clusters, the first of two servers, that know only that one: they find each other. */
import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { play, scenarioAccounts, scenarios } from './gateway-scenarios.ts';
import { connected, type GatewayServer, gatewayConfig, startGateway } from './gateway-server.ts';
import { eventually } from './line-client.ts';

const x = { user: 'x', pass: 'x' };
const servers: GatewayServer[] = [];
let a0: GatewayServer;
let a1: GatewayServer;
let b: GatewayServer;
let c: GatewayServer;

async function start(name: string, config: string): Promise<GatewayServer> {
  const server = await startGateway(name, config);
  servers.push(server);
  return server;
}

before(async () => {
  const cluster = (routes: string): string =>
    `cluster { name: A, host: 127.0.0.1, port: -1, routes: [${routes}] }\n${scenarioAccounts}`;
  a0 = await start('a0', gatewayConfig('A', {}, { more: cluster('') }));
  const route = `"nats-route://127.0.0.1:${a0.routePort}"`;
  a1 = await start('a1', gatewayConfig('A', {}, { more: cluster(route) }));
  const more = { more: scenarioAccounts };
  [b, c] = await Promise.all([
    start('b0', gatewayConfig('B', { A: a0.gatewayPort }, more)),
    start('c0', gatewayConfig('C', { A: a0.gatewayPort }, more)),
  ]);
  // Each dials the two other clusters; who is dialled of A is a matter of chance.
  await Promise.all([
    connected(a0, 2, 0),
    connected(a1, 2, 0),
    connected(b, 2, 3),
    connected(c, 2, 3),
  ]);
});
after(() => Promise.all(servers.map((server) => server.close())));

test('members of a cluster with gateways know the way to all clusters', () => {
  for (const server of [a0, a1]) {
    assert.match(server.log(), /Outbound gateway connection to "B"/);
    assert.match(server.log(), /Outbound gateway connection to "C"/);
  }
  assert.match(b.log(), /Outbound gateway connection to "C"/);
});

for (const name of Object.keys(scenarios)) {
  test(`${name}: between clusters that were not configured`, () => play(name, b, c));
  test(`${name}: to a cluster of two`, async () => {
    await play(name, c, a0);
    await play(name, c, a1);
  });
  test(`${name}: from a cluster of two`, async () => {
    await play(name, a0, b);
    await play(name, a1, b);
  });
}

test('each subscriber gets a message once, wherever it is', async () => {
  const everywhere = [a0, a1, b, c];
  const subs = await Promise.all(everywhere.map((server) => server.login(x)));
  await Promise.all(subs.map((sub) => sub.flush('SUB all.> 1\r\n')));
  const pubs = await Promise.all(everywhere.map((server) => server.login(x)));
  for (const [i, pub] of pubs.entries()) {
    // Interest takes a moment.
    await eventually('interest everywhere', async () => {
      await pub.flush(`PUB all.try${i} 0\r\n\r\n`);
      return subs.every((sub) => sub.text.includes(`all.try${i}`));
    });
    for (let n = 0; n < 10; n++) pub.send(`PUB all.from${i} 1\r\n${n}\r\n`);
    await pub.flush();
  }
  for (const sub of subs) {
    await eventually('the last message', () => /all.from3 1 1\r\n9/.test(sub.text));
    await sub.flush();
    for (const i of pubs.keys()) {
      const got = sub.text.match(new RegExp(`all.from${i} 1 1\r\n\\d`, 'g')) ?? [];
      const expected = Array.from({ length: 10 }, (_, n) => `all.from${i} 1 1\r\n${n}`);
      assert.deepEqual(got, expected);
    }
  }
  for (const client of [...subs, ...pubs]) client.end();
});

test('a queue group over three clusters gets each message once', async () => {
  const workers = await Promise.all([b, c].map((server) => server.login(x)));
  await Promise.all(workers.map((worker) => worker.flush('SUB q.jobs w 1\r\n')));
  const pub = await a1.login(x);
  await eventually('interest', async () => {
    await pub.flush('PUB q.jobs 3\r\ntry\r\n');
    return workers.some((worker) => worker.text.includes('try'));
  });
  // By now the other one is known, too.
  await new Promise((resolve) => setTimeout(resolve, 50));
  for (const worker of workers) await worker.flush();
  for (const worker of workers) worker.text = '';
  for (let n = 0; n < 50; n++) pub.send('PUB q.jobs 1\r\nj\r\n');
  await pub.flush();
  const count = (): number =>
    workers.reduce((sum, { text }) => sum + (text.match(/\nj\r/g)?.length ?? 0), 0);
  await eventually('all jobs', () => count() >= 50);
  for (const worker of workers) await worker.flush();
  assert.equal(count(), 50);
  for (const client of [...workers, pub]) client.end();
});
