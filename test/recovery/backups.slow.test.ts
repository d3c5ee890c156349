/** Backups on a machine without the `nats` CLI. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { type AddressInfo, connect, createServer } from 'node:net';
import { describe, test } from 'node:test';
import { encodeAccount, encodeOperator, encodeUser, fmtCreds } from '@nats-io/jwt';
import { createAccount, createOperator, createUser } from '@nats-io/nkeys';
import { parse, parseAllDocuments } from 'yaml';
import { projectRoot } from '../../src/base/test-support/project-root.ts';
import { read } from '../documents/blocks.ts';
import { tnatsd } from '../offload/offload-server.ts';
import { Rig } from './recovery-rig.ts';

const complete = /is complete\.\nexit 0$/;
const loggedIn = /^No server has a copy.*\nexit 0$/;
const pem = (name: string): string => `${projectRoot}/test/fixtures/tls/${name}.pem`;

function addContext({ folder, nodes }: Rig, name: string, settings: object): void {
  const contexts = `${folder}/.config/nats/context`;
  mkdirSync(contexts, { recursive: true });
  writeFileSync(`${contexts}/${name}.json`, JSON.stringify({ url: nodes[0]!.url, ...settings }));
}

async function logIn(rig: Rig, settings: object, expected = loggedIn, env = {}): Promise<void> {
  addContext(rig, 'app', settings);
  await rig.run('restore S --list --context app', expected, env);
}

describe('backups', { concurrency: 3 }, () => {
  test('the command of the CronJob saves a cluster, whose declared streams a restore replaces', async (t) => {
    const rig = await Rig.start(t);
    await rig.fill(30, {}, 100_000);
    await rig.client.api(
      'STREAM.CREATE.M',
      '{"name":"M","mirror":{"name":"S"},"max_msgs":9007199254740993}',
    );
    addContext(rig, 'app', { user: 'a', password: 'a' });
    addContext(rig, 'admin', { user: 'sys', password: 'sys' });
    const job = parseAllDocuments(read('deploy/backup-cronjob.yaml'))[1]!.toJS();
    const [{ image, command, args, env, volumeMounts }] =
      job.spec.jobTemplate.spec.template.spec.containers;
    assert.equal(image, parse(read('deploy/helm-values.yaml')).container.image.fullImageName);
    assert.equal(volumeMounts[0].mountPath, `${env[0].value}/nats/context`);
    const words = [...command.slice(1), ...args].join(' ').replace(volumeMounts[1].mountPath, 'b');
    await rig.run(words, complete, {
      HOME: `${rig.folder}/other`,
      [env[0].name]: `${rig.folder}/.config`,
    });
    const streams = '[{ name: S, num_replicas: 3 }, { name: M, mirror: { name: S } }]';
    await rig.restart('wipe', () => {
      for (const node of rig.nodes)
        node.config = node.config.replace(
          'jetstream: enabled',
          `jetstream { streams: ${streams} }`,
        );
    });
    await rig.untilHealthy();
    for (const name of ['S', 'M']) await rig.info(name);
    await rig.run(
      'backup restore b app',
      /^Server: .*\nNote: .*paused.*\n(Restored A > ., in place of .*\n){2}.*finished\.\nexit 0$/,
    );
    await rig.assertDelivers(2, 30, 100_000);
    assert.match(
      `${(await rig.client.request('$JS.API.STREAM.INFO.M'))?.payload}`,
      /9007199254740993/,
    );
    for (const name of ['S', 'M']) await rig.client.api(`STREAM.DELETE.${name}`);
    await rig.run(
      'restore S --backup b --replicas 1',
      /^Server: .*\nRestored A > S\n.*finished\.\nexit 0$/,
    );
    await rig.run('restore S --backup b', /\nSkipped A > S.*exit 0$/s);
    await rig.run('restore X --backup b', /has no stream X.*exit 1$/s);
  });

  test('a message that arrives while an unused stream is being replaced is never lost', async (t) => {
    const rig = await Rig.start(t, { servers: 1 });
    const { client } = rig;
    await rig.fill(3);
    addContext(rig, 'app', { jetstream_api_prefix: 'late' });
    // It forwards the API, and puts a message in front of each change.
    client.subscribe('late.>', ({ subject, reply, payload }) => {
      if (/UPDATE|DELETE/.test(subject)) client.publish('S', 'new');
      client.publish(subject.replace('late', '$JS.API'), payload, {}, reply);
    });
    await client.flush();
    await rig.run('backup create b app', complete);
    await client.api('STREAM.DELETE.S');
    await client.api('STREAM.CREATE.S', { name: 'S' });
    await rig.run('backup restore b app', /differs from the backup.*exit 1$/s);
    assert.equal(atob((await client.api('STREAM.MSG.GET.S', { seq: 1 })).message.data), 'new');
    assert.equal(await client.store('S'), 2);
  });

  test('a backup whose server dies is incomplete', async (t) => {
    const rig = await Rig.start(t, { servers: 1 });
    await rig.fill(500, {}, 200_000);
    rig.client.subscribe(
      '$JS.EVENT.ADVISORY.STREAM.SNAPSHOT_CREATE.S',
      () => void rig.nodes[0]!.kill(),
    );
    await rig.client.flush();
    await rig.run(
      `backup create b ${rig.nodes[0]!.url}`,
      /connection to the server was lost.*exit 1$/s,
    );
    assert.match(readdirSync(`${rig.folder}/b`).join(), /^[^,]*-incomplete$/);
  });

  test('a context logs in with a password or an nkey, wherever it keeps them', async (t) => {
    const key = createUser();
    const users = `[{ user: a, password: "p@ss", permissions { subscribe: ["own.>"] } }, { nkey: ${key.getPublicKey()} }]`;
    const rig = await Rig.start(t, { servers: 1, accounts: `authorization { users: ${users} }` });
    const { url } = rig.nodes[0]!;
    writeFileSync(`${rig.folder}/password`, 'p@ss\n');
    writeFileSync(`${rig.folder}/seed`, key.getSeed());
    writeFileSync(`${rig.folder}/op`, '#!/bin/sh\n[ "$*" = "read op://v/i" ] && echo p@ss', {
      mode: 0o755,
    });
    for (const password of [
      'env://P',
      'file://~/password',
      `data:;base64,${btoa('p@ss')}`,
      'op://v/i',
    ])
      await logIn(rig, { user: 'a', password, inbox_prefix: 'own' }, loggedIn, {
        P: 'p@ss',
        PATH: rig.folder,
      });
    await logIn(rig, { url: `${url},${url.replace('//', '//a:p%40ss@')}`, inbox_prefix: 'own' });
    await logIn(rig, { nkey: '$HOME/seed' });
    writeFileSync(`${rig.folder}/.config/nats/context.txt`, 'app');
    await rig.run('restore S --list', loggedIn, { NATS_CONTEXT: '' });
    await logIn(
      rig,
      { user: 'a', password: 'p@ss' },
      /allow the user to subscribe to _INBOX.>\nexit 1$/,
    );
    await logIn(rig, { user: 'a', password: 'env://P' }, /variable P is not set\nexit 1$/);
    await logIn(rig, { socks_proxy: 'http://x' }, /"socks_proxy" is invalid/);
    await logIn(rig, { windows_cert_store: 'x' }, /"windows_cert_store" is not supported/);
    const refused = await rig.run(
      `repair S --context ${url.replace('//', '//a:hidden@')}`,
      /Authorization Violation.*exit 1$/s,
    );
    assert.doesNotMatch(refused, /hidden/);
  });

  test('a context connects through its SOCKS proxy, which resolves the name', async (t) => {
    const rig = await Rig.start(t, { servers: 1 });
    let requests = '';
    const proxy = createServer((client) => {
      const responses = [
        [5, 2],
        [1, 0],
        [5, 0, 0, 1, 0, 0, 0, 0, 0, 0],
      ];
      client.on('error', () => {});
      client.on('data', (bytes) => {
        if (responses.length === 0) return;
        requests += bytes.toString('latin1');
        client.write(Buffer.from(responses.shift()!));
        if (responses.length > 0) return;
        const server = connect(Number(new URL(rig.nodes[0]!.url).port), '127.0.0.1');
        client.pipe(server.on('error', () => {})).pipe(client);
      });
    });
    await once(proxy.listen(0, '127.0.0.1'), 'listening');
    t.after(() => proxy.close());
    const socks_proxy = `socks5://me:p%40ss@127.0.0.1:${(proxy.address() as AddressInfo).port}`;
    await logIn(rig, { url: 'nats://a:a@inside.invalid:4222', socks_proxy });
    assert.match(requests, /me.p@ss.*inside\.invalid/s);
  });

  test('--keep spares the last backup of a stream that has begun again', async (t) => {
    const rig = await Rig.start(t, { servers: 1 });
    addContext(rig, 'app', { user: 'a', password: 'a' });
    await rig.fill(3);
    await rig.run('backup create --keep 1 b app', complete);
    const [good] = readdirSync(`${rig.folder}/b`);
    await rig.client.api('STREAM.DELETE.S');
    await rig.client.api('STREAM.CREATE.S', { name: 'S' });
    for (const count of [0, 5]) {
      for (let i = 0; i < count; i++) await rig.client.store('S', 'new');
      await rig.run(
        'backup create --keep 1 b app',
        new RegExp(`${good}-kept has its earlier messages.*exit 0$`, 's'),
      );
      assert.deepEqual(readdirSync(`${rig.folder}/b`).sort().slice(0, -1), [`${good}-kept`]);
    }
    await rig.run('restore S --backup b --context app', /name one of these two backups.*exit 1$/s);
  });

  test('a watcher on a server that is down does not prevent a backup', async (t) => {
    const rig = await Rig.start(t);
    await rig.fill(3);
    const add = async (config: object): Promise<string> =>
      (
        await rig.client.api('CONSUMER.CREATE.S', {
          stream_name: 'S',
          config: { num_replicas: 1, ...config },
        })
      ).cluster.leader;
    const server = await add({ inactive_threshold: 3600e9 });
    const { url } = rig.cluster.others(rig.cluster.node(server))[0]!;
    await rig.cluster.node(server).kill();
    await rig.cluster.leaderOf('S', 'C');
    await rig.cluster.leaderOf('S');
    await rig.cluster.metaLeader();
    await rig.run(`backup create b ${url}`, complete);
  });

  test('a stream comes back with more consumers than its limit, which was lowered', async (t) => {
    const rig = await Rig.start(t, { servers: 1 });
    addContext(rig, 'app', { user: 'a', password: 'a' });
    await rig.fill(3);
    const another = (name: string) =>
      rig.client.tryApi(`CONSUMER.CREATE.S.${name}`, {
        stream_name: 'S',
        config: { durable_name: name },
      });
    await another('D');
    await rig.client.api('STREAM.UPDATE.S', { name: 'S', max_consumers: 1 });
    await rig.run('backup create b app', complete);
    await rig.client.api('STREAM.DELETE.S');
    await rig.run('restore S --backup b --context app', /exit 0$/);
    assert.equal((await rig.info()).state.consumer_count, 2);
    assert.equal((await another('E')).error.err_code, 10026);
  });

  test('a new work queue that has done more jobs does not pass for the saved one', async (t) => {
    const rig = await Rig.start(t, { servers: 1 });
    addContext(rig, 'app', { user: 'a', password: 'a' });
    await rig.fill(3, { retention: 'workqueue' });
    await rig.run('backup create b app', complete);
    await rig.client.api('STREAM.DELETE.S');
    await rig.fill(5, { retention: 'workqueue' });
    for (const job of await rig.client.fetch('S', 'C', 4)) assert.ok(await rig.client.ack(job));
    await rig.run('restore S --backup b --context app', /has restored nothing.*exit 1$/s);
  });

  test('a context logs in with a JWT', async (t) => {
    const [operator, system, account, user] = [
      createOperator(),
      createAccount(),
      createAccount(),
      createUser(),
    ];
    const limits = {
      disk_storage: -1,
      mem_storage: -1,
      streams: -1,
      consumer: -1,
      conn: -1,
      subs: -1,
      data: -1,
      payload: -1,
    };
    const signing = { signer: operator };
    const accounts = `operator: ${await encodeOperator('O', operator)}
      system_account: ${system.getPublicKey()}
      resolver: MEMORY
      resolver_preload {
        ${system.getPublicKey()}: ${await encodeAccount('SYS', system, {}, signing)}
        ${account.getPublicKey()}: ${await encodeAccount('A', account, { limits }, signing)}
      }`;
    const rig = await Rig.start(t, { servers: 1, accounts });
    const jwt = await encodeUser('U', user, account);
    writeFileSync(`${rig.folder}/u.creds`, fmtCreds(jwt, user));
    await logIn(rig, { creds: 'u.creds' });
    await logIn(rig, { user_jwt: jwt, user_seed: Buffer.from(user.getSeed()).toString() });
  });

  for (const tls_first of [false, true]) {
    test(`a context uses a token and certificates: tls_first is ${tls_first}`, async (t) => {
      const files = `cert_file: "${pem('server')}", key_file: "${pem('server-key')}", ca_file: "${pem('ca')}"`;
      const accounts = `authorization { token: t }\ntls { ${files}, verify: true, handshake_first: ${tls_first} }`;
      const rig = await Rig.start(t, { servers: 1, accounts });
      const settings = { token: 't', cert: pem('client'), key: pem('client-key'), tls_first };
      await logIn(rig, { ...settings, ca: pem('ca') });
      await logIn(
        rig,
        { ...settings, ca: pem('other-ca') },
        /cannot connect.*certificate.*exit 1$/s,
      );
    });
  }

  const hasTerminal = process.platform === 'linux' && spawnSync('script', ['-V']).status === 0;
  test('each command shows its progress on a terminal', { skip: !hasTerminal }, async (t) => {
    const rig = await Rig.start(t, { servers: 1 });
    await rig.fill(3);
    addContext(rig, 'app', {});
    const options = {
      cwd: rig.folder,
      env: { PATH: process.env.PATH, HOME: rig.folder, NATS_CONTEXT: 'app' },
    };
    for (const words of ['backup create b app', 'restore S --list', 'repair S']) {
      spawnSync('script', ['-qc', `'${tnatsd.join("' '")}' ${words}`, 'screen'], options);
      assert.match(
        readFileSync(`${rig.folder}/screen`, 'utf8'),
        /\[K(Saving A > S|Asking the servers) \(/,
      );
    }
  });

  test('a wrong command says what to do', async (t) => {
    const rig = await Rig.start(t, { servers: 1 });
    await rig.run('restore', /name one stream.*exit 2$/s);
    await rig.run('repair a.b', /cannot be the name of a stream.*exit 2$/s);
    await rig.run('restore S --until 3', /"until" does not apply to a restore from the quarantine/);
    await rig.run('restore S --bucket', /pass it with -c <file>.*exit 2$/s);
    await rig.run('repair S', /no server has the stream A > S.*exit 1$/s);
  });
});
