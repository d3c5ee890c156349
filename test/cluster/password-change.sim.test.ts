/** The password of routes and gateways is changed while the servers run, as docs/CREDENTIALS.md says. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { compareSync, hashSync } from 'bcryptjs';
import type { PasswordChecker } from '../../src/auth/bcrypt-checker.ts';
import { admitsPeer } from '../../src/cluster/peer-login.ts';
import { optionsOf } from '../options/sample-configs.ts';
import { SimJsCluster } from '../replication/harness/sim-js-cluster.ts';
import type { SimJsNode } from '../replication/harness/sim-js-node.ts';
import { logged } from '../replication/repair/healing-steps.ts';

type Change = (config: string) => string;

const login =
  (password: string, others?: string): Change =>
  (config) =>
    config
      .replace(
        /authorization \{ user: route[^}]*\}/,
        `authorization { user: route, password: ${password}${others ? `, other_passwords: ${others}` : ''} }`,
      )
      .replaceAll(/route:\w+@/g, `route:${password}@`);

const steps = [login('secret', 'fresh'), login('fresh', '[secret]'), login('fresh')];

const asGateways = (config: string, index: number): string => {
  const urls: string[] = JSON.parse(/routes: (.*)/.exec(config)![1]!);
  const remotes = urls.map((url, at) => `{ name: G${at}, url: "${url}" }`).join();
  return config
    .replace(/^jetstream \{[^}]*\}/m, '')
    .replaceAll('jetstream: enabled,', '')
    .replace(/^cluster \{\nname: C/m, `gateway {\nname: G${index}`)
    .replace(/routes: .*/, `gateways: [${remotes}]`);
};

const kinds: Record<string, (config: string, index: number) => string> = {
  'listed routes': (config) => config,
  'discovered routes': (config) => config.replace(/(routes: \["[^"]*").*/, '$1]'),
  gateways: asGateways,
  'gateways without a password in their URLs': (config, index) =>
    asGateways(config, index).replaceAll('route:secret@', ''),
};

async function start(kind: string): Promise<SimJsCluster> {
  const cluster = new SimJsCluster({ hasRouteLogin: true });
  for (const [index, node] of cluster.nodes.entries())
    node.config = kinds[kind]!(node.config, index);
  await cluster.startAll();
  await cluster.sleep(10_000);
  return cluster;
}

async function change(cluster: SimJsCluster, node: SimJsNode, how: Change): Promise<void> {
  node.config = how(node.config);
  await node.reload();
  await cluster.sleep(3000);
}

/** The ids of all connections between the servers. */
const linksOf = ({ nodes }: SimJsCluster): number[][] =>
  nodes.map(({ program }) => {
    const { links } = program!.server;
    return [...links.routeConnections(), ...links.allGateways()].map(({ id }) => id).sort();
  });

async function assertConnected(cluster: SimJsCluster): Promise<void> {
  await cluster.sleep(10_000);
  const clients = cluster.nodes.map((node) => cluster.client(node));
  const inboxes = clients.map((client) => client.collect('hello'));
  await cluster.sleep(1000);
  for (const client of clients) client.publish('hello', '');
  await cluster.sleep(1000);
  assert.deepEqual(
    inboxes.map(({ length }) => length),
    [3, 3, 3],
  );
}

for (const kind of Object.keys(kinds)) {
  test(`a new password closes no connection, and later ones use it: ${kind}`, async () => {
    const cluster = await start(kind);
    const before = linksOf(cluster);
    for (const step of steps) for (const node of cluster.nodes) await change(cluster, node, step);
    assert.deepEqual(linksOf(cluster), before);
    for (const { program } of cluster.nodes) {
      const { links } = program!.server;
      for (const one of [...links.routeConnections(), ...links.allGateways()]) one.stream.destroy();
    }
    await assertConnected(cluster);
    for (const node of cluster.nodes)
      assert.deepEqual(logged(node, /authentication error|not accept/), []);
  });
}

for (const kind of ['listed routes', 'gateways']) {
  test(`a reload that would disconnect a server is refused, unless it asks for that: ${kind}`, async () => {
    const cluster = await start(kind);
    // The server that starts last has dialled the others.
    const [n1, n2, n3] = cluster.nodes as [SimJsNode, SimJsNode, SimJsNode];
    await n3.stop();
    await cluster.sleep(500);
    await n3.start();
    await cluster.sleep(10_000);
    const before = linksOf(cluster);
    for (const node of cluster.nodes) await change(cluster, node, steps[0]!);
    for (const node of [n1, n2]) await change(cluster, node, steps[1]!);
    await assert.rejects(
      change(cluster, n1, steps[2]!),
      /would disconnect n3\. Keep the old password/,
    );
    assert.deepEqual(linksOf(cluster), before);
    await change(cluster, n1, login('fresh', '[]'));
    assert.notDeepEqual(logged(n1, /authentication error/), []);
    await change(cluster, n3, steps[2]!);
    await assertConnected(cluster);
  });

  test(`a password that the others do not accept yet is logged, and breaks nothing: ${kind}`, async () => {
    const cluster = await start(kind);
    const [n1, n2, n3] = cluster.nodes as [SimJsNode, SimJsNode, SimJsNode];
    await n3.stop();
    await cluster.sleep(500);
    await n3.start();
    await cluster.sleep(10_000);
    const before = linksOf(cluster);
    await change(cluster, n3, steps[1]!);
    assert.notDeepEqual(logged(n1, /n3 has a new password that this one does not accept/), []);
    for (const node of [n1, n2]) await change(cluster, node, steps[1]!);
    for (const node of cluster.nodes) await change(cluster, node, steps[2]!);
    assert.deepEqual(linksOf(cluster), before);
  });
}

test('other_passwords takes hashes, but no empty password, no long list, and no place in another block', async () => {
  const block = (list: string) =>
    `cluster { port: 6222, authorization { user: u, password: p, other_passwords: ${list} } }`;
  const { cluster } = optionsOf(block(`["${hashSync('a', 4)}", "${hashSync('b', 4)}", c]`)).options;
  const passwords = { compare: async (hash: string, text: string) => compareSync(text, hash) };
  const admits = (pass: string) =>
    admitsPeer(
      { ...cluster, urls: [] },
      { user: 'u', pass },
      undefined,
      passwords as PasswordChecker,
    );
  for (const pass of ['p', 'a', 'b', 'c']) assert.equal(await admits(pass), true);
  for (const pass of ['', 'd', cluster.otherPasswords![0]!])
    assert.equal(await admits(pass), false);
  assert.throws(() => optionsOf(block('[""]')), /empty password/);
  assert.throws(() => optionsOf(block('[a, b, c, d, e]')), /at most 4/);
  assert.throws(
    () => optionsOf('authorization { user: u, password: p, other_passwords: a }'),
    /unknown field/,
  );
});
