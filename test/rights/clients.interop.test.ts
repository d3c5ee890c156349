/** The official clients do each job with only its one-line rule. They connect to a tnatsd, and nats-servers may hold the streams. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { statSync } from 'node:fs';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { promisify } from 'node:util';
import { jetstream } from '@nats-io/jetstream';
import { Kvm } from '@nats-io/kv';
import { Objm } from '@nats-io/obj';
import { connect } from '@nats-io/transport-node';
import { projectRoot } from '../../src/base/test-support/project-root.ts';
import { temporaryFolder } from '../conformance/spawned-server.ts';
import type { TargetKind } from '../conformance/target.ts';
import { pythonWithClient } from '../interop/python-client.ts';
import { ProcessJsCluster } from '../replication/harness/process-js-cluster.ts';
import { accountsWith, assertRefused, textOf, User } from './world.ts';

const users = {
  worker: 'consumers: { "JOBS.thumbnails": work }',
  watcher: 'buckets: { config: { read: "shared.>" } }',
  device: 'buckets: { config: { write: "devices.{{name()}}.>" } }',
  reader: 'object_stores: { firmware: read }',
  uploader: 'object_stores: { firmware: write }',
  app: 'subscribe: { deny: "$KV.config.secret" }',
};
/** Large enough for flow control. */
const imageBytes = 6_000_000;
const results = { worker: 'job', watcher: 'shared', device: 'on', reader: `${imageBytes}` };

type Job = keyof typeof results;
type DoJob = (job: Job, server: string) => Promise<string>;

async function run(command: string, args: string[], more: object = {}): Promise<string> {
  return (await promisify(execFile)(command, args, { encoding: 'utf8', timeout: 120_000, ...more }))
    .stdout;
}

const javascript: DoJob = async (job, servers) => {
  const nc = await connect({ servers, user: job, pass: job, ignoreClusterUpdates: true });
  try {
    if (job === 'worker') {
      const msg = await (await jetstream(nc).consumers.get('JOBS', 'thumbnails')).next();
      assert.ok(await msg?.ackAck());
      return msg!.string();
    }
    if (job === 'reader') {
      const store = await new Objm(nc).open('firmware');
      await store.list();
      return `${(await store.getBlob('image'))?.length}`;
    }
    const kv = await new Kvm(nc).open('config');
    await assert.rejects(kv.get('secret'), /permission denied/);
    if (job === 'watcher') {
      for await (const entry of await kv.watch({ key: 'shared.>' })) return entry.string();
    }
    const key = 'devices.device.js';
    const revision = await kv.update(key, 'on', await kv.create(key, ''));
    const entry = await kv.get(key, { revision });
    await kv.purge(key);
    return entry!.string();
  } finally {
    await nc.drain();
  }
};

function cli(t: TestContext): DoJob {
  const folder = temporaryFolder(t);
  return async (job, server) => {
    const login = ['--no-context', '-s', server, '--user', job, '--password', job];
    const nats = async (...args: string[]): Promise<string> =>
      (await run(join(projectRoot, '.cache/go-bin/nats'), [...login, ...args])).trim();
    if (job === 'worker') return nats('consumer', 'next', 'JOBS', 'thumbnails', '--raw');
    if (job === 'reader') {
      const file = join(folder, 'image');
      await nats(
        'object',
        'get',
        'firmware',
        'image',
        '--output',
        file,
        '--force',
        '--no-progress',
      );
      return `${statSync(file).size}`;
    }
    if (job === 'watcher') {
      await nats('kv', 'history', 'config', 'shared.a');
      return nats('kv', 'get', 'config', 'shared.a', '--raw');
    }
    await nats('kv', 'put', 'config', 'devices.device.cli', 'on');
    return nats('kv', 'get', 'config', 'devices.device.cli', '--raw');
  };
}

async function go(t: TestContext): Promise<DoJob> {
  const binary = join(temporaryFolder(t), 'rights');
  await run('go', ['build', '-o', binary, './rights'], {
    cwd: join(projectRoot, 'test/interop/go'),
  });
  return (job, server) => run(binary, [job, server]);
}

function python(): DoJob {
  const found = pythonWithClient();
  if ('missing' in found) throw new Error(found.missing);
  const file = join(projectRoot, 'test/interop/python/rights.py');
  return (job, server) =>
    run('python3', [file, job, server], { env: { ...process.env, ...found.env } });
}

/** The first server has the restricted users, and the streams are on the second. */
async function start(t: TestContext, holder: TargetKind) {
  const cluster = await ProcessJsCluster.prepare(t, ['tnatsd', holder], {
    accounts: accountsWith({}),
    own: (index) => `server_tags: [s${index}]`,
  });
  const entrance = cluster.node('n1');
  entrance.config = entrance.config.replace(accountsWith({}), () => accountsWith(users));
  await cluster.startAll();
  await cluster.ready();
  const server = `127.0.0.1:${entrance.ports.client}`;
  const nc = await connect({ servers: server, user: 'a', pass: 'a' });
  t.after(() => nc.close());
  const placement = { cluster: 'C', tags: ['s1'] };
  const admin = new User(cluster, 'a');
  await admin.api('STREAM.CREATE.JOBS', {
    name: 'JOBS',
    subjects: ['jobs.*'],
    retention: 'workqueue',
    placement,
  });
  await admin.consumer('JOBS', 'thumbnails', { filter_subject: 'jobs.thumb' });
  await admin.consumer('JOBS', 'mail', { filter_subject: 'jobs.mail' });
  const kv = await new Kvm(nc).create('config', { placement, history: 5 });
  await kv.put('secret', 'secret');
  await kv.put('shared.a', 'shared');
  await new Objm(nc).create('firmware', { placement });
  const uploader = await connect({ servers: server, user: 'uploader', pass: 'uploader' });
  const store = await new Objm(uploader).open('firmware');
  for (const size of [1, imageBytes]) await store.putBlob({ name: 'image' }, Buffer.alloc(size));
  await uploader.close();
  return { cluster, entrance, server, admin };
}

for (const holder of ['tnatsd', 'nats-server'] as const) {
  test(`each client does each job with its one rule, on streams of a ${holder}`, async (t) => {
    const { cluster, entrance, server, admin } = await start(t, holder);
    const clients = { javascript, cli: cli(t), go: await go(t), python: python() };
    for (const [name, doJob] of Object.entries(clients)) {
      await t.test(name, async () => {
        await admin.store('jobs.thumb', 'job');
        const logged = entrance.log.length;
        for (const [job, result] of Object.entries(results))
          assert.equal(await doJob(job as Job, server), result, job);
        // Only what the programs try on purpose was refused.
        const refusals = entrance.log.slice(logged).filter((line) => line.includes('Violation'));
        assert.deepEqual(
          refusals.filter(
            (line) =>
              !/JOBS\.mail|secret|not "\$KV\.config\.>"|writing "\$KV\.config\.shared/.test(line),
          ),
          [],
        );
      });
    }
    await cluster.until(
      'an empty queue',
      async () => (await admin.api('STREAM.INFO.JOBS')).state.messages === 0,
    );
    const app = new User(cluster, 'app', entrance);
    assertRefused(await app.tryApi('STREAM.MSG.GET.KV_config', { seq: 1 }));
    assertRefused(await app.request('$JS.API.DIRECT.GET.KV_config', { seq: 1 }));
    assert.equal(textOf(await app.request('$JS.API.DIRECT.GET.KV_config', { seq: 2 })), 'shared');
    const { config } = await admin.api('STREAM.INFO.KV_config');
    await admin.api('STREAM.UPDATE.KV_config', { ...config, subjects: ['elsewhere'] });
    await app.consumer('KV_config', 'c');
    assertRefused(await app.next('KV_config', 'c'));
    assert.deepEqual(
      (await new User(cluster, 'worker', entrance).api('CONSUMER.NAMES.JOBS')).consumers,
      ['thumbnails'],
    );
  });
}

test("JavaScript ends a watch whose right is withdrawn, and reports why in the connection's status", async (t) => {
  const { entrance, server, admin } = await start(t, 'tnatsd');
  const nc = await connect({ servers: server, user: 'watcher', pass: 'watcher' });
  t.after(() => nc.close());
  const status = nc.status();
  const reported = (async () => {
    for await (const one of status) if (one.type === 'error') return one.error.message;
    return 'closed';
  })();
  const values: string[] = [];
  for await (const entry of await (await new Kvm(nc).open('config')).watch({ key: 'shared.>' })) {
    values.push(entry.string());
    entrance.config = entrance.config.replace('read: "shared.>"', 'read: "other.>"');
    await entrance.reload();
    await admin.store('$KV.config.shared.b', 'late');
  }
  assert.deepEqual(values, ['shared']);
  assert.match(await reported, /Permissions Violation for Subscription .* covered by no right/);
});
