/* The check before a stop, on real servers and with the commands of docs/UPGRADE.md. */
import assert from 'node:assert/strict';
import { appendFileSync, writeFileSync } from 'node:fs';
import { test } from 'node:test';
import { connect } from '@nats-io/transport-node';
import { findReference } from '../conformance/target.ts';
import { eventually } from '../patience.ts';
import { certificates } from './blocks.ts';
import { ensureTool, type Machine, Site } from './runbook.ts';

ensureTool('nats', 'github.com/nats-io/natscli/nats@v0.5.0');

async function canStop(site: Site, machine: Machine, flags = ''): Promise<string> {
  const line = `tnatsd can-stop ${flags} -c ${machine.configFile} 2>&1; echo "exit $?"`;
  return (await site.shell(line)).output;
}

const probe = (machine: Machine): Promise<Response> =>
  fetch(machine.own('http://127.0.0.1:8222/stopz'));

test('a rolling restart is refused while another server is down or leaving', async (t) => {
  const site = new Site(t);
  const [n1, n2, n3] = [await site.addMachine(), await site.addMachine(), await site.addMachine()];
  const machines = [n1, n2, n3];
  n2.program = [findReference() ?? ''];
  for (const machine of machines) site.configure(machine, machines);
  appendFileSync(n3.configFile, 'lame_duck_grace_period: "9m"\nlame_duck_duration: "10m"\n');
  await Promise.all(machines.map((machine) => machine.start()));
  for (const machine of machines) await machine.untilHealthy();
  await site.follow('docs/REPLICATION.md', 'context add', n1);
  await site.type('nats consumer add ORDERS worker --pull --defaults');
  await site.type('nats stream add LOCAL --subjects local --tag n1 --defaults');
  assert.match(
    await canStop(site, n1, '--wait 30s'),
    /It is safe to stop n1\.\n.*unavailable while n1 is down:\n {2}stream SHOP > LOCAL\nexit 0/,
  );

  // A client keeps n3 in lame duck mode.
  const login = { user: 'app', pass: 'change-me', reconnect: false };
  const client = await connect({ servers: n3.own('127.0.0.1:4222'), ...login });
  t.after(() => client.close());
  n3.process?.signal('SIGUSR2');
  await n3.process?.logs('Entering lame duck mode');
  assert.equal((await probe(n1)).status, 503);
  await eventually('the reason', async () =>
    (await (await probe(n1)).text()).includes('it is starting or shutting down'),
  );

  await n3.stop('SIGKILL');
  const refusal = await canStop(site, n1, '--wait 1s');
  assert.match(refusal, /Do not stop n1 now[\s\S]*the meta group[\s\S]*exit 1/);
  assert.match(refusal, /stream SHOP > ORDERS \(.*n3: it is offline/);
  assert.match(refusal, /consumer SHOP > ORDERS > worker \(.*n3: it is offline/);
  // nats-server has no /stopz.
  const limited = await site.type(`tnatsd can-stop -c ${n2.configFile}`, 'n3: there is no route');
  assert.match(limited, /Do not stop n2 now[\s\S]*stream SHOP > ORDERS[\s\S]*n2 has no \/stopz/);

  const before = n1.process;
  const restart = site.follow('docs/UPGRADE.md', 'systemctl restart', n1);
  assert.match(await canStop(site, n1, '--json'), /"safe":false[\s\S]*exit 1/);
  assert.equal(n1.process, before);
  await n3.start();
  await restart;
  assert.notEqual(n1.process, before);
  await site.type(`tnatsd can-stop --wait 30s -c ${n2.configFile}`, 'It is safe to stop n2');
  await site.type('nats pub --jetstream orders.new more', 'Stored');

  // A signal needs no permission.
  await n3.stop('SIGKILL');
  assert.equal((await probe(n1)).status, 503);
  await n1.stop('SIGTERM');
  assert.match(await canStop(site, n1, '--wait 1h'), /is the server running[\s\S]*exit 2/);
});

test('a single server can stop, and a wrong command says what to do', async (t) => {
  const site = new Site(t);
  const n1 = await site.addMachine();
  writeFileSync(n1.configFile, 'server_name: n1');
  assert.match(await canStop(site, n1), /no fixed monitoring port: add http[\s\S]*exit 2/);
  assert.match(await canStop(site, n1, '--wait 60'), /--wait takes a time with a unit/);
  assert.match(await canStop(site, n1, '--force'), /unknown flag --force/);
  const tls = `cert_file: "${certificates}/server.pem", key_file: "${certificates}/server-key.pem"`;
  const monitor = n1.own('https: "127.0.0.1:8222", http_base_path: "/nats/"');
  appendFileSync(n1.configFile, `\n${monitor}\ntls { ${tls} }`);
  await n1.start();
  assert.equal(await canStop(site, n1), 'It is safe to stop n1.\nexit 0\n');
});
