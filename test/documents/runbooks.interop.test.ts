/* The pages for operators, followed command by command. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { copyFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, type TestContext, test } from 'node:test';
import { projectRoot } from '../../src/base/test-support/project-root.ts';
import { findReference } from '../conformance/target.ts';
import { firstRelease, hasHistory, releasedProgram } from '../earlier-release.ts';
import { PackageUser } from '../embed/package-user.ts';
import { blocksOf, clusterPage, commandsOf, restorePage, runbooks } from './blocks.ts';
import { blocksRun, ensureTool, type Machine, Site } from './runbook.ts';

ensureTool('nats', 'github.com/nats-io/natscli/nats@v0.5.0');
ensureTool('nsc', 'github.com/nats-io/nsc/v2@v2.15.0');

const [security, trouble, upgrade] = runbooks;
type Three = [Machine, Machine, Machine];

async function publishOrders(site: Site): Promise<void> {
  for (const n of [1, 2, 3])
    await site.type(`nats pub --jetstream orders.new 'order ${n}' -H Nats-Msg-Id:${n}`, 'Stored');
}

async function joinAll(site: Site, machines: Three): Promise<void> {
  for (const machine of machines) site.configure(machine, machines);
  await Promise.all(machines.map((machine) => machine.start()));
  for (const machine of machines) await machine.untilHealthy();
}

/** The cluster of the example, with three orders in its stream. */
async function cluster(t: TestContext): Promise<[Site, ...Three]> {
  const site = new Site(t);
  const machines: Three = [
    await site.addMachine(),
    await site.addMachine(),
    await site.addMachine(),
  ];
  await joinAll(site, machines);
  await site.follow(clusterPage, 'context add', machines[0]);
  await publishOrders(site);
  return [site, ...machines];
}

/** The same without a cluster. `prepare` comes before the start. */
async function single(
  t: TestContext,
  prepare = (_: Machine): void => {},
): Promise<[Site, Machine]> {
  const site = new Site(t);
  const n1 = await site.addMachine();
  site.configure(n1, []);
  prepare(n1);
  await n1.start();
  for (const { text } of commandsOf(clusterPage).filter(({ text }) => text.startsWith('nats ')))
    await site.type(n1.own(text).replace('--replicas 3', ''));
  await publishOrders(site);
  return [site, n1];
}

const hasOrders = (site: Site, count: number): Promise<string> =>
  site.type('nats stream info ORDERS --json', `"messages": ${count},`);

const canMount = spawnSync('unshare', ['--mount', 'true']).status === 0;

describe('the pages for operators', { concurrency: 3 }, () => {
  test('a cluster changes to nats-server and back, server by server', async (t) => {
    const [site, ...machines] = await cluster(t);
    const [ours, theirs] = [machines[0].program, findReference()];
    assert.ok(theirs !== undefined);
    let count = 3;
    for (const program of [[theirs], ours]) {
      for (const machine of machines) {
        machine.program = program;
        await site.follow(upgrade, 'systemctl restart', machine);
        await site.type(`nats pub --jetstream orders.new more -H Nats-Msg-Id:${++count}`, 'Stored');
        await hasOrders(site, count);
      }
    }
  });

  test('a lost majority is rescued', async (t) => {
    const [site, n1, ...lost] = await cluster(t);
    await n1.untilHealthy();
    await site.follow(trouble, '"status":"ok"', n1);
    await site.follow(trouble, 'audit gather', n1);
    await Promise.all(lost.map((machine) => machine.stop('SIGKILL')));
    await site.follow(trouble, 'meta leader', n1);
    await site.follow(trouble, 'META.RESCUE', n1);
    await site.follow(trouble, 'Stored in', n1);
    const fresh = [await site.addMachine(), await site.addMachine()];
    for (const machine of fresh) site.configure(machine, [n1, ...fresh]);
    await Promise.all(fresh.map((machine) => machine.start()));
    for (const { name } of fresh)
      await site.type('nats stream info ORDERS', `Replica: ${name}, current`);
  });

  test('a stream of a server that ran alone comes back from quarantine', async (t) => {
    const [site, n1] = await single(t);
    await n1.stop('SIGTERM');
    await joinAll(site, [n1, await site.addMachine(), await site.addMachine()]);
    await n1.process?.logs('its files are kept in');
    await site.follow(restorePage, 'Restored SHOP', n1);
    await site.follow(trouble, 'tnatsd repair', n1);
    await site.type('nats stream edit ORDERS --replicas 3 --force');
    for (const name of ['n2', 'n3']) await site.type('nats stream info ORDERS --json', `"${name}"`);
  });

  test('a single server becomes a cluster with its streams', async (t) => {
    const [site, n1] = await single(t);
    await site.type('nats consumer add ORDERS worker --pull --defaults');
    await site.type('nats consumer next ORDERS worker', 'order 1');
    await site.follow(upgrade, 'store adopt', n1);
    await joinAll(site, [n1, await site.addMachine(), await site.addMachine()]);
    await site.follow(upgrade, 'stream edit', n1);
    await site.type('nats consumer next ORDERS worker', 'order 2');
  });

  test('a backup is restored into the cluster, and into a single server', async (t) => {
    const [site] = await cluster(t);
    await site.type('nats consumer add ORDERS worker --pull --defaults');
    await site.type('nats kv add SETTINGS && nats kv put SETTINGS colour blue');
    await site.type('nats backup account --force backup');
    await site.type('nats stream rm ORDERS --force');
    await site.type('nats backup restore stream backup/ORDERS');
    await hasOrders(site, 3);
    await site.type('nats consumer next ORDERS worker', 'order 1');
    await site.type('nats stream rm ORDERS --force && nats kv del SETTINGS --force');
    await site.type('nats backup restore account backup');
    await site.type('nats kv get SETTINGS colour', 'blue');
    const [other] = await single(t);
    await other.type('nats stream rm ORDERS --force');
    await other.type(`nats backup restore stream ${site.folder}/backup/ORDERS --replicas 1`);
    await hasOrders(other, 3);
  });

  test('nats-server opens the store of a tnatsd that was killed', async (t) => {
    const [site, n1] = await single(t);
    await n1.stop('SIGKILL');
    await site.follow(upgrade, 'store fold', n1);
    n1.program = [findReference() ?? ''];
    await n1.start();
    await hasOrders(site, 3);
  });

  test('a single server of 0.4.0 is upgraded, and goes back', { skip: !hasHistory }, async (t) => {
    const released = releasedProgram(firstRelease);
    let ours: readonly string[] = [];
    const [site, n1] = await single(t, (machine) => {
      [ours, machine.program] = [machine.program, released];
    });
    let count = 3;
    for (const program of [ours, released, ours]) {
      n1.program = program;
      await site.follow(upgrade, 'systemctl restart', n1);
      await site.type('nats pub --jetstream orders.new more', 'Stored');
      await hasOrders(site, ++count);
    }
  });

  test('a full disk gets room', { skip: !canMount }, async (t) => {
    const [site, n1] = await single(t, (machine) => {
      // A small disk that only the server sees, and that ends with it.
      const mount = `mount -t tmpfs -o size=24m tmpfs ${machine.store} && exec "$@"`;
      machine.program = ['unshare', '--mount', 'sh', '-c', mount, 'sh', ...machine.program];
    });
    const fill = async (size: number): Promise<string> =>
      site.type(
        `nats bench js pub sync orders.new --stream ORDERS --size ${size} --msgs 100000 --no-progress`,
        'insufficient resources',
      );
    // Three quarters of the disk are the default of max_file_store, which is no illness.
    await fill(100_000);
    await n1.untilHealthy();
    await site.type('nats stream purge ORDERS --keep 100 --force');
    await site.type(`cat /dev/zero > /proc/${n1.process?.pid}/root${n1.store}/other`, 'No space');
    for (const size of [100_000, 5]) await fill(size);
    await site.follow(trouble, 'insufficient resources', n1);
    await site.follow(trouble, 'stream purge', n1);
    await site.follow(trouble, 'Stored in', n1, 1);
    await n1.untilHealthy();
  });

  test('a stuck consumer goes on', async (t) => {
    const [site, n1] = await cluster(t);
    await site.type('nats consumer add ORDERS worker --pull --max-pending 2 --wait 2s --defaults');
    await site.type('nats consumer next ORDERS worker --no-ack --count 2', 'order 2');
    await site.follow(trouble, 'consumer info', n1);
    await site.follow(trouble, 'consumer edit', n1);
    await site.follow(trouble, 'consumer next', n1);
    await site.follow(trouble, 'consumer edit', n1, 1);
    await site.type('nats consumer info ORDERS worker --json', '"max_deliver": -1');
    await hasOrders(site, 3);
    await site.type('nats consumer pause ORDERS worker 1h --force');
    await site.type('nats consumer info ORDERS worker', 'Paused Until Deadline');
    await site.type('nats consumer resume ORDERS worker --force');
    for (const words of ['Waiting Pulls: 0', 'Unprocessed Messages: 0'])
      await site.type('nats consumer info ORDERS worker', words);
  });

  test('an auth callout admits the user that its service knows, with her permissions', async (t) => {
    const site = new Site(t);
    const n1 = await site.addMachine();
    const key = (await site.follow(security, 'nkey gen', n1)).trim();
    const config = blocksOf(security, 'conf').find(({ text }) => text.includes('auth_callout'));
    writeFileSync(n1.configFile, config?.text.replace(/\bA[A-Z2-7]{55}\b/, key) ?? '');
    await n1.start();
    site.install(['@nats-io/transport-node', '@nats-io/jwt', '@nats-io/nkeys']);
    site.startProgram(security, (text) => n1.own(text));
    const alice = n1.own('nats --server 127.0.0.1:4222 --user alice --password');
    await site.type(`${alice} change-me pub orders.new tea`, 'Published 3 bytes');
    await site.type(`${alice} change-me pub prices.set 0`, 'Permissions Violation');
    await site.type(`${alice} other pub orders.new tea`, 'Authorization Violation');
    await n1.process?.logs('wrong user or password');
  });

  test('operator mode admits the user whose account was pushed, and nobody else', async (t) => {
    const site = new Site(t);
    const n1 = await site.addMachine();
    await site.follow(security, 'add operator', n1);
    copyFileSync(join(site.folder, 'operator.conf'), n1.configFile);
    n1.program = ['sh', '-c', `cd ${n1.folder} && exec "$@"`, 'sh', ...n1.program];
    await n1.start();
    await site.follow(security, 'push', n1);
    await site.type(n1.own('nats --server 127.0.0.1:4222 pub a b'), 'Authorization Violation');
  });
});

test('no block of these pages was left out', { skip: !hasHistory || !canMount }, () => {
  const places = runbooks.flatMap((page) => blocksOf(page, 'sh').map(({ place }) => place));
  assert.deepEqual(
    places.filter((place) => !blocksRun.has(place)),
    [],
  );
});

test('the test of the README runs in a new project, after the commands before it', (t) => {
  const user = new PackageUser();
  t.after(() => user.remove());
  for (const { text, comment } of commandsOf('README.md')) {
    if (!/^npm (pack|install) /.test(text)) continue;
    const cwd = comment === 'in the clone' ? projectRoot : user.directory;
    user.run('sh', ['-c', text.replace('~', user.directory)], cwd);
  }
  writeFileSync(
    join(user.directory, 'session.test.mjs'),
    blocksOf('README.md', 'ts')[0]?.text ?? '',
  );
  const output = user.run('env', ['-u', 'NODE_TEST_CONTEXT', process.execPath, '--test']);
  assert.match(output, /pass 1\n/);
});
