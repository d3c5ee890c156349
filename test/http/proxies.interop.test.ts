/** The manual's commands through Debian's nginx and HAProxy, to a cluster that loses a server on the way. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { blocksOf, loadBalancersPage, withCertificates } from '../documents/blocks.ts';
import { freePort } from '../free-port.ts';
import { page, startServer } from '../oidc/issuer.ts';
import { eventually } from '../patience.ts';
import { Api, basic } from './api.ts';
import { exampleCommands, exampleConfig, runCommands } from './manual.ts';
import { programs, runProxy } from './proxy-programs.ts';

const servers = ['10.0.0.1:8080', '10.0.0.2:8080', '10.0.0.3:8080'];
const failoverMs = 60_000;

/** The least that makes each a load balancer. */
const bare = {
  nginx: `upstream nats { ${servers.map((one) => `server ${one};`).join(' ')} }
    server { listen 80; location / { proxy_pass http://nats; } }`,
  haproxy: `listen nats\nbind :80\noption httpchk\n${servers.map((one, i) => `server n${i} ${one} check\n`).join('')}`,
};

const exampleOf = (name: string): string => blocksOf(loadBalancersPage, name)[0]!.text;

/** The clients and servers of these tests speak plain HTTP. The lines about TLS have a test of their own. */
const withoutTls = (text: string): string =>
  text
    .replace(/^ *(ssl_|proxy_ssl_|default-server ssl ).*\n/gm, '')
    .replace(/443 ssl( crt \S+)?/, '80')
    .replace('https://', 'http://');

for (const name of ['nginx', 'haproxy'] as const) {
  test(`${name} accepts the TLS settings of the manual`, async (t) => {
    const folder = mkdtempSync(join(tmpdir(), 'tnatsd-proxy-'));
    t.after(() => rmSync(folder, { recursive: true }));
    const parts = ['server.pem', 'server-key.pem'].map((file) =>
      readFileSync(withCertificates(`/etc/nats/${file}`), 'utf8'),
    );
    writeFileSync(join(folder, 'nats.pem'), parts.join(''));
    const local = withCertificates(exampleOf(name))
      .replace('/etc/haproxy', folder)
      .replace(/10\.0\.0\.\d/g, '127.0.0.1')
      .replace(/:?443(?= ssl)/, `127.0.0.1:${await freePort()}`);
    const { text, args } = programs[name](local, folder);
    writeFileSync(join(folder, 'conf'), text);
    const onlyCheck = name === 'nginx' ? '-t' : '-c';
    const { status, stderr } = spawnSync(`/usr/sbin/${name}`, [
      onlyCheck,
      ...args,
      join(folder, 'conf'),
    ]);
    assert.equal(status, 0, String(stderr));
  });
}

async function startProxy(
  t: TestContext,
  name: keyof typeof programs,
  given: string,
  ports: number[],
) {
  const port = await freePort();
  const local = given
    .replace(/10\.0\.0\.(\d):8080/g, (_, n: string) => `127.0.0.1:${ports[Number(n) - 1]}`)
    .replace(/(listen |bind ):?80\b/, (_, word: string) => `${word}127.0.0.1:${port}`);
  await runProxy(t, name, local, port);
  const api = new Api(`http://127.0.0.1:${port}`, basic('alice', 'secret'), {
    localAddress: '127.0.0.9',
  });
  await eventually(name, () =>
    api.status('GET /healthz').then(
      (status) => status === 200,
      () => false,
    ),
  );
  return { port, api };
}

async function startCluster(t: TestContext) {
  const links = [await freePort(), await freePort(), await freePort()];
  const routes = JSON.stringify(links.map((port) => `nats://127.0.0.1:${port}`));
  const members = [];
  for (const link of links) {
    const port = await freePort();
    const example = exampleConfig(port)
      .replace('no_tls: true', '$&, trusted_proxies: "127.0.0.1"')
      .replace('name: ORDERS', '$&, num_replicas: 3')
      .replace(/bucket: \w+/g, '$&, replicas: 3');
    const cluster = `server_name: s${link}, cluster { name: C, listen: "127.0.0.1:${link}", routes: ${routes} }`;
    members.push({
      port,
      server: await startServer(t, `${example}\n${cluster}`, '-sd', '@DIR@/store'),
    });
  }
  return members;
}

/** Waits until the proxy uses only servers that work, and every group responds. */
async function settled(api: Api): Promise<void> {
  const subjects = ['ORDERS', 'KV_settings', 'OBJ_files'].map((name) => `STREAM.INFO.${name}`);
  const hasLeader = async (subject: string) =>
    /"leader":\s*"s/.test(
      (await api.send(`POST /nats/subjects/$JS.API.${subject}?timeout=1000`)).text,
    );
  const isWell = async (): Promise<boolean> => {
    for (const subject of [...subjects, 'CONSUMER.INFO.ORDERS.billing'])
      for (let i = 0; i < 3; i++) if (!(await hasLeader(subject))) return false;
    return true;
  };
  await eventually('leaders', isWell, failoverMs);
}

for (const name of ['nginx', 'haproxy'] as const) {
  for (const settings of ['default settings', "the manual's settings"]) {
    test(`${name} with ${settings}`, async (t) => {
      const isBare = settings === 'default settings';
      const members = await startCluster(t);
      const text = isBare ? bare[name] : withoutTls(exampleOf(name));
      const { port, api } = await startProxy(
        t,
        name,
        text,
        members.map((one) => one.port),
      );
      await settled(api);
      const killAt = exampleCommands.findIndex((command) => command.text.startsWith('REPLY='));
      await runCommands(port, exampleCommands.slice(0, killAt));

      const events = await api.events(t, '/js/streams/ORDERS/events?inbox=victim');
      await eventually('the position', () => events.resumeId.startsWith('1-'));
      const pages = await Promise.all(members.map(({ server }) => page(server, '/connz?subs=1')));
      const victim = members[pages.findIndex((one) => one.includes('"victim.'))]!.server;
      if (!isBare) assert.match(await page(victim, '/connz'), /"ip": "127\.0\.0\.9"/);
      victim.signal('SIGKILL');
      await events.ended();
      await settled(api);
      await runCommands(port, exampleCommands.slice(killAt));

      const store = (last: string) =>
        api.status('POST /js/publish/orders.new', 'coffee', {
          'NatsH-Nats-Expected-Last-Sequence': last,
        });
      assert.deepEqual([await store('9'), await store('1')], [409, 200]);
      const resume = { 'Last-Event-ID': events.resumeId };
      const again = await api.events(t, '/js/streams/ORDERS/events', resume);
      assert.deepEqual(await again.texts(1), ['coffee']);
      if (isBare) return;
      const large = 'x'.repeat(5_000_000);
      await api.text('PUT /obj/files/large', large);
      assert.ok((await api.text('GET /obj/files/large')) === large);
    });
  }
}
