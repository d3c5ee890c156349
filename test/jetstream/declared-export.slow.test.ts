/** `tnatsd declarations` prints what exists, and a server that reads it creates the same. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { AckPolicy, type JetStreamManager, jetstreamManager } from '@nats-io/jetstream';
import { Kvm } from '@nats-io/kv';
import { Objm } from '@nats-io/obj';
import { connect } from '@nats-io/transport-node';
import { builtRoot } from '../../src/platform/test-support/built-root.ts';
import { startTestCluster, startTestServer, type TestServer } from '../../src/testing.ts';
import { temporaryFolder } from '../conformance/spawned-server.ts';

function run(...args: string[]): Promise<{ code: number; out: string; err: string }> {
  const program = join(builtRoot, 'bin/tnatsd.cjs');
  return new Promise((resolve) => {
    execFile(process.execPath, [program, 'declarations', ...args], (error, out, err) =>
      resolve({ code: Number(error?.code ?? 0), out, err }),
    );
  });
}

const config = `listen: "127.0.0.1:-1", http: "127.0.0.1:-1", jetstream: enabled, no_auth_user: a
  accounts { A { jetstream: enabled, users: [{ user: a, password: a }] } }`;

async function started(t: TestContext, more = ''): Promise<[TestServer, JetStreamManager]> {
  const server = await startTestServer({ config: `${config}\n${more}` });
  t.after(() => server.close());
  const nc = await connect({ servers: server.url });
  t.after(() => nc.close());
  return [server, await jetstreamManager(nc)];
}

async function configsOf(jsm: JetStreamManager): Promise<object[]> {
  const all: object[] = [];
  for await (const stream of jsm.streams.list()) {
    all.push(stream.config);
    for await (const consumer of jsm.consumers.list(stream.config.name))
      if (consumer.config.durable_name !== undefined) all.push(consumer.config);
  }
  return all;
}

async function fill(jsm: JetStreamManager): Promise<void> {
  await jsm.streams.add({
    name: 'ORDERS',
    description: 'Grüße, "quotes", $HOME\n\\',
    subjects: ['orders.>'],
    max_age: 400 * 86_400e9,
    max_bytes: 3 << 29,
    duplicate_window: 1500e6,
    metadata: { 'owner team': 'null', empty: '', 'a"b\\n\n': 'c' },
    republish: { src: 'orders.>', dest: 'seen.>' },
    consumer_limits: { max_ack_pending: 2000 },
  });
  const ack_policy = AckPolicy.Explicit;
  const work = {
    durable_name: 'work',
    max_deliver: 5,
    max_ack_pending: 1000,
    backoff: [250e6, 1800e9],
  };
  await jsm.consumers.add('ORDERS', {
    ...work,
    ack_policy,
    metadata: { 'tnatsd.order': 'subject' },
  });
  await jsm.consumers.add('ORDERS', {
    durable_name: 'push',
    ack_policy: AckPolicy.All,
    deliver_subject: 'd',
  });
  await jsm.consumers.add('ORDERS', { name: 'ephemeral', ack_policy, inactive_threshold: 3600e9 });
  await jsm.streams.add({ name: 'COPY', mirror: { name: 'ORDERS', opt_start_seq: 3 } });
  await jsm.streams.add({ name: 'KV_ODD', subjects: ['$KV.ODD.>'] });
  await new Kvm(jsm.jetstream()).create('SETTINGS', { history: 5, ttl: 60_000 });
  const { config: settings } = await jsm.streams.info('KV_SETTINGS');
  await jsm.streams.add({
    ...settings,
    name: 'KV_LOCKS',
    subjects: ['$KV.LOCKS.>'],
    deny_delete: true,
  });
  await new Objm(jsm.jetstream()).create('FILES');
}

test('existing streams are printed as declarations that create the same, in both formats', async (t) => {
  const [origin, jsm] = await started(t);
  await fill(jsm);
  for (const flags of [[], ['--json']]) {
    const { code, out, err } = await run(...flags, origin.server.monitoringUrl!);
    assert.deepEqual([code, err], [0, '']);
    assert.match(out, /max_age"?: "400d"/);
    assert.deepEqual(out.match(/(?<=bucket"?: ")\w+/g), ['LOCKS', 'FILES']);
    assert.doesNotMatch(out, /ephemeral|_nats|max_consumers/);
    if (flags.length > 0) JSON.parse(out);
    const file = join(temporaryFolder(t), 'streams.conf');
    writeFileSync(file, out);
    const [copy, other] = await started(t, `declarations: ${JSON.stringify(file)}`);
    assert.deepEqual(await configsOf(other), await configsOf(jsm));
    assert.deepEqual(
      copy.log.filter((line) => /(WRN|ERR).*declar/.test(line)),
      [],
    );
  }
  await jsm.streams.update('KV_ODD', { sealed: true } as object);
  assert.match(
    (await run(origin.server.monitoringUrl!)).err,
    /'A > KV_ODD': sealed cannot be declared/,
  );
});

test('defaults of consumers and buckets are left out, and the same values stay where they are no default', async (t) => {
  const pinned = { priority_groups: ['g'], priority_policy: 'pinned_client' };
  const consumers = [
    { durable_name: 'backoff', backoff: ['1s', '2s'] },
    { durable_name: 'flow', ack_policy: 'flow_control', deliver_subject: 'd' },
    { durable_name: 'none', ack_policy: 'none', ack_wait: '30s' },
    { durable_name: 'pinned', ...pinned },
    { durable_name: 'plain' },
  ];
  const limited = {
    name: 'LIMITED',
    subjects: ['l'],
    consumer_limits: { max_ack_pending: 2000 },
    consumers: [{ durable_name: 'c', max_ack_pending: 1000 }],
  };
  const lists = {
    streams: [limited, { name: 'S', subjects: ['s'], consumers }],
    buckets: [{ bucket: 'B' }],
  };
  const config = `jetstream ${JSON.stringify(lists)}`;
  const server = await startTestServer({ config, host: '127.0.0.1', port: -1, http: -1 });
  t.after(() => server.close());
  assert.deepEqual(JSON.parse((await run('--json', server.server.monitoringUrl!)).out), lists);
});

test('the servers of a cluster add up, and a warning says when some were not asked', async (t) => {
  const streams = ['A', 'B', 'C', 'D'].map((name) => ({ name, revision: 2 }));
  const cluster = await startTestCluster({ http: -1, jetstream: { streams } });
  t.after(() => cluster.close());
  const urls = cluster.servers.map(({ server }) => server.monitoringUrl!);
  const { out, err } = await run('--json', ...urls);
  assert.deepEqual(JSON.parse(out), {
    streams: streams.map((one) => ({ ...one, subjects: [one.name] })),
  });
  assert.equal(err, '');
  assert.match((await run(urls[0]!)).err, /1 of 3 servers were queried/);
});

test('what is no monitoring port of JetStream is an error that says so', async (t) => {
  const server = await startTestServer({ http: -1, jetstream: false });
  t.after(() => server.close());
  const cases: [string, RegExp][] = [
    [server.server.monitoringUrl!, /does not have JetStream enabled/],
    [`127.0.0.1:${new URL(server.url).port}`, /is it the monitoring port of a server\?/],
    [server.url, /specify the address of a monitoring port/],
  ];
  for (const [url, expected] of cases) {
    const { code, out, err } = await run(url);
    assert.deepEqual([code, out], [1, '']);
    assert.match(err, expected);
  }
});
