/* `tnatsd backup`: interruptions, missing permissions, domains, and other versions of the server. */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { connect } from '@nats-io/transport-node';
import { projectRoot } from '../../src/base/test-support/project-root.ts';
import { backupsPage, blocksOf, read } from './blocks.ts';
import { type Machine, Site } from './runbook.ts';

const tools = join(projectRoot, '.cache/go-bin');
const [permissions] = /permissions: \{[^}]*\}/.exec(blocksOf(backupsPage, 'conf')[0]!.text)!;
const accounts = `accounts {
  SHOP { jetstream: enabled, users: [
    { user: all, password: pw }
    { user: app, password: pw, ${permissions} }
    { user: weak, password: pw, permissions: { publish: ["$JS.API.>", "$SYS.REQ.USER.INFO"] } }
  ] }
  SYS { users: [{ user: admin, password: pw }] }
}
system_account: SYS`;

class BackupSite extends Site {
  async serve({ jetstream = '', more = '', program = '' } = {}): Promise<Machine> {
    const machine = await this.addMachine();
    const text = `server_name: ${machine.name}\njetstream { store_dir: "/var/lib/nats"\n${jetstream} }\n${accounts}\n${more}`;
    writeFileSync(machine.configFile, machine.own(text));
    if (program) machine.program = [join(tools, program)];
    await machine.start();
    for (const user of ['app', 'weak', 'admin']) this.addContext(user, machine, { user });
    return machine;
  }

  addContext(name: string, machine: Machine, settings: object): void {
    const folder = join(this.folder, 'nats/context');
    mkdirSync(folder, { recursive: true });
    const url = machine.own('nats://127.0.0.1:4222');
    writeFileSync(
      join(folder, `${name}.json`),
      JSON.stringify({ url, password: 'pw', ...settings }),
    );
  }

  async backup(words: string, expected: RegExp): Promise<void> {
    const line = `tnatsd backup ${words} 2>&1; echo "exit $?"`;
    assert.match((await this.shell(line)).output, expected);
  }
}

const finished = /^(Server: .*\n)+(Note: .*paused.*\n)?(Restored .*\n)+.*is finished\.\nexit 0/;
const complete = /is complete\.\nexit 0/;

async function clientOf(t: TestContext, machine: Machine) {
  const nc = await connect({ servers: machine.own('127.0.0.1:4222'), user: 'all', pass: 'pw' });
  t.after(() => nc.close());
  const request = (subject: string, body: string | Buffer = '') =>
    nc.request(subject, body, { timeout: 30_000, noMux: true });
  const api = async (subject: string, body?: object) =>
    JSON.parse((await request(`$JS.API.${subject}`, JSON.stringify(body))).string());
  const fill = async (config = {}, count = 3): Promise<void> => {
    const [subject] = (await api('STREAM.CREATE.S', { name: 'S', ...config })).config.subjects;
    for (let n = 0; n < count; n++) await request(subject, randomBytes(100_000));
    await api('CONSUMER.CREATE.S.C', {
      stream_name: 'S',
      config: { durable_name: 'C', ack_policy: 'explicit' },
    });
    await request((await request('$JS.API.CONSUMER.MSG.NEXT.S.C')).reply!);
  };
  /** Serves the API under the prefix `mock`, where the last chunk of a restore gets no response. */
  const takeChunksOnly = (): (() => void) => {
    nc.subscribe('chunks', {
      callback: (_, msg) => {
        if (msg.data.length > 0) msg.respond();
      },
    });
    const mock = nc.subscribe('mock.>', {
      callback(_, msg) {
        if (msg.subject.includes('RESTORE')) msg.respond('{"deliver_subject":"chunks"}');
        else nc.publish(msg.subject.replace('mock', '$JS.API'), msg.data, { reply: msg.reply! });
      },
    });
    return () => mock.unsubscribe();
  };
  return { request, api, fill, takeChunksOnly };
}

test('a restore reports success only for what it has compared', async (t) => {
  const site = new BackupSite(t);
  const machine = await site.serve();
  const { request, api, fill, takeChunksOnly } = await clientOf(t, machine);
  await fill({}, 100);
  await site.backup('create b app', complete);

  await t.test('a missing permission is named', async () => {
    await site.backup('create b weak', /publish to \$JS.SNAPSHOT.ACK.>\n.*\nexit 1/);
    await api('STREAM.DELETE.S');
    await site.backup('restore b weak', /publish to \$JS.SNAPSHOT.RESTORE.>\n.*\nexit 1/);
  });

  await t.test('it waits until an interrupted restore has freed the name', async () => {
    await api('STREAM.DELETE.S');
    const { deliver_subject } = await api('STREAM.RESTORE.S', { config: { name: 'S' } });
    await request(deliver_subject, Buffer.of(0xff));
    await site.backup('restore --skip-existing b app', finished);
  });

  await t.test('a skipped stream may be ahead, but must not lack anything', async () => {
    for (let n = 0; n < 3; n++) await request('S');
    await api('STREAM.MSG.DELETE.S', { seq: (await api('STREAM.INFO.S')).state.last_seq - 1 });
    await site.backup(
      'restore --skip-existing b app',
      /^Server: .*\nSkipped.*\n.*is finished\.\nexit 0/,
    );
    await api('STREAM.DELETE.S');
    await api('STREAM.CREATE.S', { name: 'S' });
    await request('S');
    await site.backup(
      'restore --skip-existing b app',
      /ends at sequence 1,.*C is missing.*exit 1/s,
    );
    await fill({}, 100);
    await site.backup('restore --skip-existing b app', /message 1 is not the one.*exit 1/s);
  });

  await t.test('the wait for the response to the last chunk has a limit', async () => {
    await api('STREAM.DELETE.S');
    await fill();
    await site.backup('create small weak', complete);
    await api('STREAM.DELETE.S');
    const stop = takeChunksOnly();
    site.addContext('mock', machine, { user: 'all', jetstream_api_prefix: 'mock' });
    await request('mock.INFO');
    await site.backup(
      'restore --timeout 2s small mock',
      /no response within .* on chunks.*exit 1/s,
    );
    stop();
  });
});

for (const program of ['', '2.10.29/nats-server']) {
  test(`a recreated stream that has overtaken its backup is reported: ${program || 'tnatsd'}`, async (t) => {
    const site = new BackupSite(t);
    const { api, fill } = await clientOf(t, await site.serve({ program }));
    await fill();
    await api('STREAM.PURGE.S', { seq: 2 });
    await site.backup('create b app', complete);
    await api('STREAM.DELETE.S');
    await fill({}, 5);
    await site.backup('restore --skip-existing b app', /it is another stream.*exit 1/s);
  });
}

test('a stream in memory is saved and restored', async (t) => {
  const site = new BackupSite(t);
  const { api, fill } = await clientOf(t, await site.serve());
  await fill({ storage: 'memory' });
  await site.backup('create b app', complete);
  await api('STREAM.DELETE.S');
  await site.backup('restore b app', finished);
});

for (const version of ['2.10.29', '2.14.11']) {
  test(`a backup of nats-server ${version} is restored there, and into tnatsd`, async (t) => {
    const site = new BackupSite(t);
    const old = await clientOf(t, await site.serve({ program: `${version}/nats-server` }));
    await old.fill();
    await old.api('STREAM.CREATE.M', { name: 'M', storage: 'memory' });
    await site.backup('create b app', /M is left out.*is complete\.\nexit 0/s);
    await old.api('STREAM.DELETE.S');
    await site.type('nats --context app backup restore stream b/*/SHOP/S');
    await old.api('STREAM.DELETE.S');
    await site.backup(
      'restore b app',
      /Restored SHOP > S\nWarning: SHOP > S uses the sequences of lost messages again.*\n.*is finished\.\nexit 0/,
    );
    const { api } = await clientOf(t, await site.serve());
    await site.backup('restore b app', finished);
    await api('CONSUMER.DELETE.S.C');
    await site.backup('restore --skip-existing b app', /C is missing.*exit 1/s);
  });
}

test('each domain of an account needs a context, and gets its own streams back', async (t) => {
  const site = new BackupSite(t);
  const hub = await site.serve({
    jetstream: 'domain: hub',
    more: 'leafnodes { listen: "127.0.0.1:6222" }',
  });
  const remote = (user: string, account: string): string =>
    hub.own(`{ url: "nats://${user}:pw@127.0.0.1:6222", account: ${account} }`);
  const more = `leafnodes { remotes: [${remote('all', 'SHOP')}, ${remote('admin', 'SYS')}] }`;
  const leaf = await site.serve({ jetstream: 'domain: edge', more });
  site.addContext('app', hub, { user: 'app' });
  site.addContext('edge', hub, { user: 'app', jetstream_domain: 'edge' });
  const clients = [await clientOf(t, hub), await clientOf(t, leaf)];
  for (const [n, { fill }] of clients.entries()) await fill({ subjects: [`s${n}`] }, 3 + n);
  await site.type('nats --context edge stream ls --names', 'S\n');
  await site.backup('create --system admin b app', /SHOP \(domain edge\) has streams.*exit 1/s);
  await site.backup('create --system admin b app edge', complete);
  for (const { api } of clients) await api('STREAM.DELETE.S');
  await site.backup('restore b app', /no context is in the account SHOP \(domain edge\).*exit 1/s);
  await site.backup('restore b edge app', finished);
  for (const [n, { api }] of clients.entries())
    assert.equal((await api('STREAM.INFO.S')).state.messages, 3 + n);
});

test('the service repeats a failed backup', () => {
  assert.match(read('deploy/tnatsd-backup.service'), /^Restart=on-failure\nRestartSec=\d+min$/m);
});
