/* The configurations of docs/SECURITY.md keep out whom the page says, and no example leaves a port for servers open. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { type ConnectionOptions, connect } from '@nats-io/transport-node';
import { WebSocket } from 'ws';
import { parse } from 'yaml';
import { projectRoot } from '../../src/base/test-support/project-root.ts';
import { startTestServer, type TestServer } from '../../src/testing.ts';
import { freePort } from '../free-port.ts';
import { optionsOf } from '../options/sample-configs.ts';
import { eventually } from '../patience.ts';
import { blocksOf, certificates, manual, read, withCertificates } from './blocks.ts';

function example(first: string, words = ''): string {
  const block = blocksOf('docs/SECURITY.md', 'conf').find(
    ({ text }) => text.startsWith(first) && text.includes(words),
  );
  assert.ok(block !== undefined, first);
  return withCertificates(block.text).replace('127.0.0.1:8222', '127.0.0.1:-1');
}

async function start(t: TestContext, config: string, jetstream = false): Promise<TestServer> {
  const server = await startTestServer({ config, host: '127.0.0.1', port: -1, jetstream });
  t.after(() => server.close());
  return server;
}

async function enter(t: TestContext, { port }: TestServer, options: ConnectionOptions) {
  const client = await connect({ servers: `127.0.0.1:${port}`, reconnect: false, ...options });
  t.after(() => client.close());
  return client;
}

const as = (user: string): ConnectionOptions => ({ user, pass: 'change-me' });

test('TLS admits only certificates of the authority', async (t) => {
  const server = await start(t, example('tls'));
  const caFile = join(certificates, 'ca.pem');
  const tlsOf = (name: string) => ({
    caFile,
    certFile: join(certificates, `${name}.pem`),
    keyFile: join(certificates, `${name}-key.pem`),
  });
  await enter(t, server, { tls: tlsOf('client') });
  for (const tls of [{ caFile }, tlsOf('client-other')])
    await assert.rejects(enter(t, server, { tls }));
});

test('accounts need their passwords, and keep their users within their permissions', async (t) => {
  const server = await start(t, example('accounts'), true);
  for (const login of [{}, { user: 'app', pass: 'other' }]) {
    await assert.rejects(enter(t, server, login), /Authorization Violation/);
  }
  const [app, viewer, admin] = await Promise.all(
    ['app', 'viewer', 'admin'].map((user) => enter(t, server, as(user))),
  );
  assert.ok(app && viewer && admin);
  const [seen, foreign] = [viewer.subscribe('orders.>'), admin.subscribe('orders.>')];
  viewer.publish('orders.forged');
  await Promise.all([viewer.flush(), admin.flush()]);
  app.publish('orders.new');
  for (const client of [app, viewer, admin]) await client.flush();
  assert.deepEqual([seen.getReceived(), foreign.getReceived()], [1, 0]);
  await admin.request('$SYS.REQ.SERVER.PING.HEALTHZ');
  await assert.rejects(app.request('$SYS.REQ.SERVER.PING.HEALTHZ'), /no responders/i);
});

test('an account gets what another exports, and nothing else', async (t) => {
  const server = await start(t, example('accounts', 'exports'));
  const [app, billing] = [await enter(t, server, as('app')), await enter(t, server, as('billing'))];
  const subjects: string[] = [];
  billing.subscribe('shop.*.>', { callback: (_, { subject }) => void subjects.push(subject) });
  app.subscribe('prices.get', { callback: (_, request) => void request.respond('3 EUR') });
  await billing.flush();
  for (const subject of ['orders.new', 'carts.new']) app.publish(subject);
  await app.flush();
  assert.equal((await billing.request('shop.prices')).string(), '3 EUR');
  assert.deepEqual(subjects, ['shop.orders.new']);
});

test('the WebSocket port has TLS, and admits only the listed page', async (t) => {
  const server = await start(
    t,
    example('websocket').replace('port: 8443', 'listen: "127.0.0.1:-1"'),
  );
  const url = server.websocketUrl ?? '';
  assert.match(url, /^wss:\/\/127\.0\.0\.1:/);
  const ca = readFileSync(join(certificates, 'ca.pem'));
  const page = new WebSocket(url, { ca, origin: 'https://app.example.com' });
  t.after(() => page.terminate());
  assert.match(String(await once(page, 'message')), /^INFO /);
  const foreign = new WebSocket(url, { ca, origin: 'https://other.example.com' });
  await assert.rejects(once(foreign, 'open'), /403/);
});

test('a cluster takes servers with its password and authority, and no others', async (t) => {
  const port = await freePort();
  const seed = example('cluster').replace('10.0.0.1:6222', `127.0.0.1:${port}`);
  const first = await start(t, seed.replace('0.0.0.0:6222', `127.0.0.1:${port}`));
  const member = seed.replace('0.0.0.0:6222', '127.0.0.1:-1');
  const logs = (words: RegExp) =>
    eventually(`${words}`, () => first.log.some((line) => words.test(line)));
  await start(t, member.replaceAll('change-me', 'other'));
  await logs(/authentication error/i);
  await start(t, member.replaceAll(`${certificates}/server`, `${certificates}/client-other`));
  await logs(/TLS route handshake error/i);
  const [here, there] = [await enter(t, first, {}), await enter(t, await start(t, member), {})];
  const heard = there.subscribe('a');
  await eventually('a message over the route', () => {
    here.publish('a');
    return heard.getReceived() > 0;
  });
});

test('the monitoring port shows names to programs, no secret, and nothing to foreign pages', async (t) => {
  const server = await start(t, `${example('accounts')}\n${example('http')}`, true);
  const app = await enter(t, server, as('app'));
  await app.request('$JS.API.STREAM.CREATE.ORDERS', '{"name":"ORDERS"}');
  await app.request('ORDERS', 'the payload');
  const load = (path: string, headers = {}) =>
    fetch(server.server.monitoringUrl + path, { headers });
  let all = '';
  for (const path of [
    '/varz',
    '/connz?auth=1&subs=1',
    '/jsz?streams=1&config=1',
    '/accountz?acc=SHOP',
  ]) {
    assert.equal((await load(path, { Origin: 'https://example.com' })).status, 403, path);
    all += await (await load(path)).text();
  }
  for (const shown of ['"app"', '"SHOP"', '"ORDERS"', '_INBOX'])
    assert.ok(all.includes(shown), shown);
  assert.doesNotMatch(all, /change-me|the payload/);
  assert.equal((await load('/ui')).status, 404);
});

const deployed = readdirSync(join(projectRoot, 'deploy'), {
  recursive: true,
  encoding: 'utf8',
})
  .filter((name) => name.includes('.'))
  .map((name) => ({ place: `deploy/${name}`, text: read(`deploy/${name}`) }));

test('no configuration of the manual or of deploy/ opens a port for servers without a password', () => {
  const files = [
    ...manual.flatMap((page) => blocksOf(page, 'conf')),
    ...deployed.filter(({ place }) => place.endsWith('.conf')),
  ];
  // The template unit sets the variables of deploy/instances.conf.
  const settings = read('deploy/tnatsd@.service').matchAll(/^Environment='?(\w+)=(.*?)'?$/gm);
  const variables = new Map(
    [...settings].map(([, name, value = '']) => [`$${name}`, value.replace('%i', '1')]),
  );
  const open = files.flatMap(({ place, text }) => {
    const filled = text.replace(/\$\w+/g, (name) => variables.get(name) ?? name);
    const { cluster, gateway, leafNode } = optionsOf(withCertificates(filled)).options;
    return [cluster, gateway, leafNode]
      .filter(({ port }) => port !== 0)
      .map((one) => ({ place, ...one }));
  });
  assert.ok(open.length >= 5, `${open.length} ports`);
  for (const { place, username, password } of open) assert.ok(username && password, place);
});

test('nor does a command, a program or the Helm chart', () => {
  const pages = manual.filter((page) => page !== 'docs/OPTIONS.md');
  const lines = [...pages.map(read), ...deployed.map(({ text }) => text)].join('\n').split('\n');
  for (const line of lines) {
    assert.doesNotMatch(line, /-cluster(_listen)?[ =]["']?nats:\/\/(?![^\s@:]+:[^\s@]+@)/);
    if (line.includes('cluster.enabled=true')) assert.match(line, /routeURLs\.password=\S/);
  }
  for (const { place, text } of manual.flatMap((page) => blocksOf(page, 'ts'))) {
    assert.ok(!/\bcluster:? \{/.test(text) || text.includes('password'), place);
  }
  const { enabled, routeURLs } = parse(read('deploy/helm-values.yaml')).config.cluster;
  assert.deepEqual([enabled, routeURLs], [undefined, { user: 'route' }]);
  assert.equal(
    parse(read('deploy/helm-values-shared-nodes.yaml')).config.cluster.enabled,
    undefined,
  );
});
