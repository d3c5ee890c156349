/* The tasks of a new user, done with nothing but the commands, files and programs of the guides. */
import assert from 'node:assert/strict';
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { freePort } from '../free-port.ts';
import {
  backupsPage,
  blocksOf,
  clientsPage,
  clusterPage,
  firstStepsPage,
  guides,
  restorePage,
  sitesPage,
} from './blocks.ts';
import { blocksRun, ensureTool, type Machine, Site } from './runbook.ts';

ensureTool('nats', 'github.com/nats-io/natscli/nats@v0.5.0');

type Three = [Machine, Machine, Machine];

test('first steps: a stream, a worker, a bucket and a restart', async (t) => {
  const site = new Site(t);
  const machine = await site.addMachine();
  writeFileSync(machine.configFile, '');
  site.env.NATS_URL = machine.own('nats://127.0.0.1:4222');
  for (const words of ['npm start', 'stream add', 'consumer add'])
    await site.follow(firstStepsPage, words, machine);
  const worker = site.startProgram(firstStepsPage, (text) => machine.own(text));
  await worker.prints('shipping tea\nshipping coffee\n');
  await site.type('nats consumer info ORDERS shipping --json', '"num_ack_pending": 0');
  worker.stop();
  await worker.exit;
  await site.follow(firstStepsPage, 'kv add', machine);
  await machine.stop('SIGINT');
  await machine.start();
  await site.follow(firstStepsPage, 'juice', machine);
});

/** Steps 2 and 3 of the page. */
async function install(site: Site, machines: Three): Promise<void> {
  for (const machine of machines) {
    machine.hasTls = true;
    site.configure(machine, machines, join(site.folder, 'server.conf'));
    await site.follow(clusterPage, 'sudo install', machine);
  }
  for (const machine of machines) await machine.untilHealthy();
}

test('the example cluster', async (t) => {
  const site = new Site(t);
  const machines: Three = [
    await site.addMachine(),
    await site.addMachine(),
    await site.addMachine(),
  ];
  const [n1, n2] = machines;
  const hasMessages = (stream: string, count: number): Promise<string> =>
    site.type(`nats stream info ${stream} --json`, `"messages": ${count},`);
  const publish = (id: string): Promise<string> =>
    site.type(`nats pub --jetstream orders.new ${id} -H Nats-Msg-Id:${id}`, 'Stored');
  const deleteOrders = (): Promise<string> => site.type('nats stream rm ORDERS --force');

  await site.follow(clusterPage, 'openssl', n1);
  await install(site, machines);
  await site.follow(clusterPage, 'context add', n1);
  for (const id of ['a', 'b', 'c']) await publish(id);

  await t.test('it needs TLS and a password, and a route needs a certificate too', async () => {
    const client = n1.own('nats --no-context --server 127.0.0.1:4222 pub a b');
    await site.type(`${client} --tlsca ca.pem`, 'Authorization Violation');
    await site.type(`${client} --user app --password change-me`, 'unknown authority');
    const route = n1.own('openssl s_client -connect 127.0.0.1:6222 -CAfile ca.pem -quiet');
    await site.type(route, 'certificate required');
  });

  await t.test('a stream is undeleted, restored, copied and appended', async () => {
    await site.follow(backupsPage, 'backup create', n1);
    for (const { configFile, process } of machines) {
      const text = readFileSync(configFile, 'utf8');
      writeFileSync(configFile, text.replace('jetstream {', 'jetstream { keep_deleted: 24h'));
      await site.type(`tnatsd reload ${process?.pid}`);
    }
    for (const words of ['Restored SHOP', 'backups --context', 'restore stream']) {
      await deleteOrders();
      await site.follow(restorePage, words, n1);
      await hasMessages('ORDERS', 3);
    }
    await deleteOrders();
    await site.type("nats stream add ORDERS --subjects 'orders.>' --replicas 3 --defaults");
    await publish('d');
    await site.follow(restorePage, '--as', n1);
    await hasMessages('ORDERS_OLD', 3);
    await site.follow(restorePage, '--append', n1);
    await hasMessages('ORDERS', 4);
  });

  await t.test('everything is restored into a new cluster', async () => {
    await Promise.all(machines.map((machine) => machine.stop('SIGKILL')));
    for (const { store } of machines) rmSync(store, { recursive: true });
    await install(site, machines);
    await site.follow(restorePage, 'tnatsd backup restore', n1);
  });

  await t.test('the publisher stores each order once, although its server is killed', async () => {
    site.install(['@nats-io/transport-node', '@nats-io/jetstream']);
    site.env.NATS_PASSWORD = 'change-me';
    const publisher = site.startProgram(clientsPage, (text) =>
      text.replace(/10\.0\.0\.(\d):4222/g, (_, n) => `127.0.0.1:${machines[n - 1]?.ports[4222]}`),
    );
    delete site.env.NATS_PASSWORD;
    await publisher.prints('stored as 10\n');
    const lists = await Promise.all(
      machines.map(async (one) => (await fetch(one.own('http://127.0.0.1:8222/connz'))).text()),
    );
    const own = machines[lists.findIndex((list) => list.includes('"checkout"'))];
    assert.ok(own !== undefined);
    await own.stop('SIGKILL');
    await publisher.prints('stored as 103\n');
    assert.equal(await publisher.exit, 0);
    await own.start();
    await own.untilHealthy();
    await hasMessages('ORDERS', 103);
  });

  await t.test('a server whose disk is lost fetches its replicas', async () => {
    await n2.stop('SIGKILL');
    rmSync(n2.store, { recursive: true });
    await n2.start();
    await site.type(n2.own('curl http://127.0.0.1:8222/jsz'), '"messages": 103,');
    await n2.untilHealthy();
  });

  await t.test('its servers are restarted one by one', async () => {
    for (const machine of machines)
      await site.follow('docs/UPGRADE.md', 'systemctl restart', machine);
    await hasMessages('ORDERS', 103);
  });
});

test('a mirror at a second site copies, and catches up after an outage', async (t) => {
  const site = new Site(t);
  const [main, standby] = [await site.addMachine(), await site.addMachine()];
  const hub = `127.0.0.1:${await freePort()}`;
  for (const [domain, machine] of Object.entries({ main, standby })) {
    const block = blocksOf(sitesPage, 'conf').find(({ text }) =>
      text.includes(`domain: "${domain}"`),
    );
    writeFileSync(machine.configFile, machine.own(block?.text ?? '').replace(/[\w.]+:7422/, hub));
    await machine.start();
  }
  site.env.NATS_URL = main.own('nats://127.0.0.1:4222');
  await site.follow(sitesPage, 'js-domain', main);
  await standby.stop('SIGTERM');
  await site.type('nats pub --jetstream orders.new coffee', 'Sequence: 2');
  await standby.start();
  await site.type('nats --js-domain standby stream get ORDERS_COPY 2', 'coffee');
});

test('no command or program of the guides was left out', () => {
  const blocks = guides.flatMap((page) => [...blocksOf(page, 'sh'), ...blocksOf(page, 'js')]);
  assert.deepEqual(
    blocks.map(({ place }) => place).filter((place) => !blocksRun.has(place)),
    [],
  );
});
