import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { openPorts } from '../../src/options/validate/open-ports.ts';
import { temporaryFolder } from '../conformance/spawned-server.ts';
import { findingsOf } from '../dashboard/sim-findings.ts';
import { certificates } from '../documents/blocks.ts';
import { inProject } from '../release/programs.ts';
import { SimJsCluster } from '../replication/harness/sim-js-cluster.ts';
import { optionsOf } from './sample-configs.ts';

const users = 'accounts { SHOP { users: [{ user: app, password: secret }] } }';
const login = 'authorization { user: route, password: secret }';
const tls = `cert_file: "${certificates}/server.pem", key_file: "${certificates}/server-key.pem"`;
const links = (more = ''): string =>
  ['cluster', 'gateway']
    .map((block, i) => `${block} { name: c, port: ${6222 + i}\n${more} }`)
    .join('\n');

const openIn = (...lines: string[]): string[] =>
  openPorts(optionsOf(lines.join('\n')).options).map(({ cause }) => cause.split(' ')[1]!);

test('ports for other servers are open without a password or TLS', () => {
  for (const clients of [users, 'authorization { token: secret }', login])
    assert.deepEqual(openIn(clients, links()), ['cluster', 'gateway']);
  assert.deepEqual(openIn(users, links(`tls { ${tls} }`)), []);
  assert.deepEqual(openIn(users, links(`tls { ${tls}, ca_file: "${certificates}/ca.pem" }`)), []);
  assert.deepEqual(openIn(users, links(login)), []);
  assert.deepEqual(openIn(links()), []);
});

test('a guest on the client port hides them only if it may do everything already', () => {
  const guest = (more = '', others = ''): string =>
    `no_auth_user: guest\naccounts { OPEN { users: [{ user: guest, ${more} }] }\n${others} }`;
  const both = ['cluster', 'gateway'];
  assert.deepEqual(
    openIn(guest('', 'SHOP { users: [{ user: app, password: a }] }'), links()),
    both,
  );
  assert.deepEqual(openIn(guest('permissions { publish: "public.>" }'), links()), both);
  assert.deepEqual(
    openIn('accounts { $SYS { users: [{ user: a, password: a }] } }', links()),
    both,
  );
  assert.deepEqual(openIn(guest(), links()), []);
});

test('ports for WebSocket and MQTT are open if their guest may do everything', () => {
  const guest = (more = ''): string => `authorization { users: [{ user: guest, ${more} }] }`;
  const ports = (more = ''): string =>
    `jetstream: true\nwebsocket { port: 8080, no_tls: true, ${more} }\nmqtt { port: 1883, ${more} }`;
  const toGuests = ports('no_auth_user: guest');
  assert.deepEqual(openIn(guest(), toGuests), ['websocket', 'mqtt']);
  assert.deepEqual(openIn(guest('permissions { publish: "public.>" }'), toGuests), []);
  assert.deepEqual(openIn(users, ports(), 'leafnodes { port: 7422 }'), []);
});

test('-t, the log and the findings report a cluster port until it has a login', async (t) => {
  const warning = /The cluster port needs no login, so anybody/;
  const file = join(temporaryFolder(t), 'server.conf');
  writeFileSync(file, `${users}\ncluster { name: c, port: 6222 }`);
  const args = [inProject('bin/tnatsd.cjs'), '-t', '-c', file];
  const { status, stdout, stderr } = spawnSync(process.execPath, args, { encoding: 'utf8' });
  assert.equal(status, 0);
  assert.match(stdout + stderr, warning);

  const accounts = `accounts {
    A { jetstream: enabled, users: [{ user: a, password: a }] }
    SYS { users: [{ user: sys, password: sys }] }
  }
  system_account: SYS`;
  const cluster = await SimJsCluster.start({ accounts });
  assert.match(cluster.node('n1').log.join('\n'), warning);
  const { findings } = await findingsOf(cluster, cluster.node('n1'));
  assert.deepEqual(
    findings
      .filter(({ kind }) => kind === 'port_open')
      .map(({ server }) => server)
      .sort(),
    ['n1', 'n2', 'n3'],
  );
  assert.match(findings[0]!.remedy, /On all servers, add authorization with a user and a password/);

  await cluster.client().api('STREAM.CREATE.S', { name: 'S', num_replicas: 3 });
  await cluster.client().store('S');
  for (const node of cluster.nodes) {
    await node.stop();
    node.config = node.config
      .replace('name: C', 'name: C\nauthorization { user: route, password: secret }')
      .replaceAll('nats://', 'nats://route:secret@');
  }
  await cluster.startAll();
  await cluster.sleep(30_000);
  assert.deepEqual((await findingsOf(cluster, cluster.node('n1'))).findings, []);
  assert.equal((await cluster.client().api('STREAM.INFO.S')).state.messages, 1);
});
