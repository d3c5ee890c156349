/* Backups and restores on real servers with two accounts. guides.interop.test.ts follows the commands of the manual. */
import assert from 'node:assert/strict';
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { read, restorePage } from './blocks.ts';
import { ensureTool, type Machine, Site } from './runbook.ts';

ensureTool('nats', 'github.com/nats-io/natscli/nats@v0.5.0');

const billing = 'BILLING { jetstream: enabled, users: [{ user: billing, password: "change-me" }] }';

async function startCluster(site: Site): Promise<[Machine, ...Machine[]]> {
  const all = [await site.addMachine(), await site.addMachine(), await site.addMachine()] as const;
  for (const machine of all) {
    site.configure(machine, all);
    const text = readFileSync(machine.configFile, 'utf8');
    writeFileSync(machine.configFile, text.replace('accounts {', `accounts {\n${billing}`));
  }
  await Promise.all(all.map((machine) => machine.start()));
  for (const machine of all) await machine.untilHealthy();
  const server = all[0].own('--server 127.0.0.1:4222');
  for (const user of ['admin', 'billing', 'app'])
    await site.type(`nats context add ${user} ${server} --user ${user} --password change-me`);
  await site.type('nats context select app');
  return [...all];
}

async function fill(site: Site): Promise<void> {
  await site.type("nats stream add ORDERS --subjects 'orders.>' --replicas 3 --defaults");
  for (const n of [1, 2, 3])
    await site.type(`nats pub --jetstream orders.new 'order ${n}' -H Nats-Msg-Id:${n}`, 'Stored');
  await site.type('nats consumer add ORDERS worker --pull --defaults');
  await site.type('nats consumer next ORDERS worker', 'order 1');
  await site.type('nats stream add ARCHIVE --mirror ORDERS --defaults');
  await site.type('nats consumer add ARCHIVE audit --pull --replicas 1 --defaults');
  await site.type('nats --context billing kv add RATES');
  await site.type('nats --context billing kv add CACHE --storage memory');
  await site.type('nats --context billing kv put RATES vat 19');
  await site.type('nats --context billing stream add ALL --source KV_RATES --defaults');
}

test('two accounts are backed up twice, and restored into a new cluster', async (t) => {
  const site = new Site(t);
  const once = async (line: string): Promise<string> =>
    (await site.shell(`${line} 2>&1; echo "exit $?"`)).output;
  const backups = join(site.folder, 'backups');
  const old = await startCluster(site);
  await fill(site);
  await site.type(
    'tnatsd backup create --keep 7 --system admin backups app billing',
    'is complete',
  );
  const [first] = readdirSync(backups);

  await t.test('a forgotten account fails the run, which deletes no complete backup', async () => {
    const output = await once('tnatsd backup create --keep 1 --system admin backups billing typo');
    assert.match(output, /context "typo": .*\n.*account SHOP has streams that were not saved/);
    assert.match(output, /Saved and validated BILLING > KV_RATES[\s\S]*is incomplete\nexit 1/);
    assert.match(await once('tnatsd backup verify backups'), RegExp(`${first} is intact`));
  });

  await t.test(
    'the command of the service replaces the old backups, and nothing else',
    async () => {
      mkdirSync(join(backups, 'mine'));
      const [, command] = /^ExecStart=\S+\/(.*)/m.exec(read('deploy/tnatsd-backup.service')) ?? [];
      const settings = 'KEEP=1 SYSTEM_CONTEXT=admin CONTEXTS="app billing"';
      const output = await once(`${settings}; ${command?.replace('/var/lib/nats-backup/', '')}`);
      assert.match(output, /SHOP > ARCHIVE[\s\S]*SHOP > ORDERS[\s\S]*is complete\.\nexit 0/);
      assert.match(output, /Saved and validated BILLING > KV_CACHE/);
      assert.match(readdirSync(backups).sort().join(), /^[\dT-]+Z,mine$/);
      assert.ok(!readdirSync(backups).includes(first ?? ''));
      assert.match(await once('tnatsd backup verify --max-age 0s backups'), /old: read.*\nexit 1/);
    },
  );

  await site.follow('docs/TROUBLESHOOTING.md', 'audit gather', old[0]);
  assert.match(readFileSync(join(site.folder, 'audit.zip'), 'latin1'), /SHOP\/streams\/ORDERS/);
  await Promise.all(old.map((machine) => machine.stop('SIGKILL')));
  const [n1] = await startCluster(site);

  await t.test('an empty cluster displaces no backup', async () => {
    const output = await once('tnatsd backup create --keep 1 backups app billing');
    assert.match(output, /no streams to save[\s\S]*exit 1/);
  });

  await t.test('damage or a missing context prevents the whole restore', async () => {
    await site.type('cp -r backups/*Z copy && truncate -s -1 copy/SHOP/ORDERS/*.s2');
    assert.match(await once('tnatsd backup verify copy'), /ORDERS.* is missing or damaged\nexit 1/);
    const output = await once('tnatsd backup restore copy app');
    assert.match(output, /no context is in the account BILLING.*\n.*damaged\n.*nothing was/);
    assert.equal(await once('nats stream ls --names'), 'exit 0\n');
  });

  await site.type('tnatsd backup restore backups app billing', 'is finished');
  await site.type('nats consumer next ORDERS worker', 'order 2');
  await site.type('nats --context billing kv get RATES vat --raw', '19');
  await site.type('nats stream info ORDERS --json', '"num_replicas": 3');
  await site.type('nats stream info ARCHIVE --json', '"messages": 3');

  await site.type("nats pub --jetstream orders.new 'order 4' -H Nats-Msg-Id:4", 'Stored');
  await site.type('nats stream info ARCHIVE --json', '"messages": 4');

  await t.test('streams that exist are kept', async () => {
    await site.type('nats stream rm ARCHIVE --force');
    const restore = 'tnatsd backup restore --partial backups app';
    assert.match(
      await once(`${restore} --replicas 3`),
      /Skipped SHOP > ORDERS.*\nRestored SHOP > ARCHIVE\n.*\nexit 0/,
    );
    await site.type('nats stream info ARCHIVE --json', '"num_replicas": 3');
    await site.type('nats consumer info ARCHIVE audit --json', '"num_replicas": 3');
    // An interruption before the consumers are scaled leaves this state.
    await site.type('nats consumer edit ARCHIVE audit --replicas 1 --force');
    await site.type('nats consumer info ARCHIVE audit --json', '"num_replicas": 1');
    assert.match(await once(`${restore} --skip-existing --replicas 3`), /is finished/);
    await site.type('nats consumer info ARCHIVE audit --json', '"num_replicas": 3');
  });

  await t.test('a stream with sources does not copy again what it had removed', async () => {
    await site.type('nats --context billing stream get ALL 1', 'RATES');
    await site.type('nats --context billing stream purge ALL --force');
    await site.type('tnatsd backup create purged billing', 'is complete');
    await site.type('nats --context billing stream rm ALL --force');
    const output = await once('tnatsd backup restore --partial --skip-existing purged billing');
    assert.match(output, /Restored BILLING > ALL\n(?!Warning)/);
    await site.type('nats --context billing kv put RATES tip 10');
    await site.type("nats --context billing stream get ALL --last-for '$KV.RATES.tip'", '10');
    await site.type('nats --context billing stream info ALL --json', '"messages": 1,');
  });

  await site.type('nats stream rm ORDERS --force');
  await site.follow(restorePage, 'backups --context', n1);
  await site.type('nats backup validate backups/*Z/SHOP/ORDERS');
  await site.type('nats stream rm ORDERS --force');
  await site.follow(restorePage, 'restore stream', n1);
  await site.type('nats stream info ORDERS --json', '"messages": 3');
});

test('a wrong backup command says what to do', async (t) => {
  const site = new Site(t);
  const cases: [string, RegExp][] = [
    ['tnatsd backup create', /a context of the nats CLI for each account/],
    ['tnatsd backup create --keep 0 backups app', /--keep takes a whole number of at least 1/],
    ['tnatsd backup verify nowhere', /nowhere holds no complete backup/],
    ['tnatsd backup create b app', /app.json does not exist: check the name/],
  ];
  for (const [line, expected] of cases) {
    const { ok, output } = await site.shell(line);
    assert.match(output, expected);
    assert.equal(ok, false);
  }
});
