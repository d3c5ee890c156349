/** Streams, consumers and buckets of the configuration, as the official client finds them. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { jetstream, jetstreamManager } from '@nats-io/jetstream';
import { Kvm } from '@nats-io/kv';
import { Objm } from '@nats-io/obj';
import { connect, type NatsConnection } from '@nats-io/transport-node';
import type { GoShape } from '../../src/base/go-struct-decode.ts';
import { type CreateServerOptions, createServer } from '../../src/index.ts';
import {
  consumerConfigShape,
  streamConfigShape,
} from '../../src/jetstream/config/config-shapes.ts';
import { consumerFields } from '../../src/options/rows/consumer-fields.ts';
import { streamFields } from '../../src/options/rows/stream-fields.ts';
import { builtRoot } from '../../src/platform/test-support/built-root.ts';
import { startTestCluster, startTestServer, type TestServer } from '../../src/testing.ts';
import { temporaryFolder } from '../conformance/spawned-server.ts';
import { eventually, patienceMs } from '../patience.ts';

async function connected(t: TestContext, servers: string, user = ''): Promise<NatsConnection> {
  const nc = await connect({ servers, ...(user !== '' && { user, pass: user }) });
  t.after(() => nc.close());
  return nc;
}

async function started(t: TestContext, options: CreateServerOptions): Promise<TestServer> {
  const server = await startTestServer(options);
  t.after(() => server.close());
  return server;
}

const metricsOf = async ({ server }: TestServer): Promise<string[]> =>
  (await (await fetch(`${server.monitoringUrl}/metrics`)).text())
    .split('\n')
    .filter((line) => /^tnatsd_(declared|consumer|stream)/.test(line))
    .map((line) =>
      line.replace(/\{.*?(?:,(?:state|reason|result)="(\w+)")?\}/, ' $1').replace(/ +/g, ' '),
    );

const shop = (numReplicas: number) =>
  ({
    streams: [
      { name: 'COPY', mirror: { name: 'ORDERS' } },
      {
        name: 'ORDERS',
        subjects: ['orders.>'],
        numReplicas,
        maxAge: '8760h',
        maxBytes: '1mb',
        metadata: { ownerTeam: 'shop' },
        consumers: [
          {
            durableName: 'work',
            maxDeliver: 3,
            backoff: ['1m', '2m'],
            metadata: {
              'tnatsd.order': 'subject',
              'tnatsd.order.look_ahead': '1',
              'tnatsd.dead_letter': 'all',
            },
          },
        ],
      },
      { name: 'DLQ', subjects: ['_DLQ.>'], numReplicas },
    ],
    buckets: [
      {
        bucket: 'LOCKS',
        history: 5,
        ttl: '1h',
        numReplicas,
        metadata: { 'tnatsd.read_consistency': 'strong' },
      },
    ],
    objectStores: [{ bucket: 'FILES', storage: 'memory' }],
  }) as const;

async function useShop(nc: NatsConnection, replicas: number): Promise<void> {
  const js = jetstream(nc, { timeout: patienceMs });
  const { config } = await (await js.streams.get('ORDERS')).info();
  assert.deepEqual(
    [config.num_replicas, config.max_age, config.max_bytes, config.metadata?.ownerTeam],
    [replicas, 8760 * 3600e9, 1 << 20, 'shop'],
  );
  for (let i = 0; i < 4; i++) await js.publish('orders.1');
  const work = await js.consumers.get('ORDERS', 'work');
  assert.deepEqual((await work.info()).config.backoff, [60e9, 120e9]);
  (await work.next())?.term();
  assert.equal((await work.next())?.seq, 2);
  assert.equal(await work.next({ expires: 1000 }), null);
  const locks = await new Kvm(js).open('LOCKS');
  await locks.create('door', 'mine');
  assert.equal((await locks.get('door'))?.string(), 'mine');
  const { history, ttl } = await locks.status();
  assert.deepEqual([history, ttl], [5, 3600e3]);
  const files = await new Objm(js).open('FILES');
  await files.putBlob({ name: 'a' }, Buffer.from('bytes'));
  assert.equal(Buffer.from((await files.getBlob('a'))!).toString(), 'bytes');
}

test('streams, consumers and buckets are there when the first client connects, and have metrics', async (t) => {
  const server = await started(t, { jetstream: shop(1), http: -1 });
  await useShop(await connected(t, server.url), 1);
  assert.deepEqual((await metricsOf(server)).sort(), [
    'tnatsd_consumer_dead_letters_total max_deliver 0',
    'tnatsd_consumer_dead_letters_total term 1',
    'tnatsd_consumer_dead_letters_waiting 0',
    'tnatsd_consumer_order_held 1',
    'tnatsd_consumer_order_stalled 1',
    'tnatsd_consumer_terminated_total 1',
    'tnatsd_declared_assets differs 0',
    'tnatsd_declared_assets missing 0',
    'tnatsd_declared_assets present 6',
    'tnatsd_stream_strong_reads_total passed 1',
    'tnatsd_stream_strong_reads_total refused 0',
    'tnatsd_stream_strong_reads_waiting 0',
  ]);
  const before = server.log.length;
  await server.restart();
  assert.deepEqual(
    server.log.slice(before).filter((line) => /declar/.test(line)),
    ["[INF] JetStream created the declared stream '$G > OBJ_FILES'"],
  );
});

test('a test cluster resolves when they have their leaders', async (t) => {
  const cluster = await startTestCluster({ jetstream: shop(3) });
  t.after(() => cluster.close());
  await useShop(await connected(t, cluster.urls[2]!), 3);
});

test('a reload creates what is new, and neither updates nor deletes: a difference is a warning', async (t) => {
  const configFile = join(temporaryFolder(t), 'server.conf');
  const declare = (streams: string): void =>
    writeFileSync(
      configFile,
      `accounts { A { users: [{ user: a, password: a }], jetstream { streams: [${streams}] } } }`,
    );
  declare(
    '{ name: S, max_msgs: 5, discard: old, consumers: [{ name: C, ack_wait: "5s" }] }, { name: GONE }',
  );
  const server = await started(t, { configFile, jetstream: true, http: -1 });
  declare(`{ name: S, max_msgs: 6, discard: old, metadata { team: a }, max_bytes: 0, subjects: [S],
    consumers: [{ name: C, ack_wait: "6s" }, { name: D }] }, { name: NEW }`);
  await server.server.reload();
  const jsm = await jetstreamManager(await connected(t, server.url, 'a'));
  assert.deepEqual(await jsm.streams.names().next(), ['GONE', 'NEW', 'S']);
  const { config, state } = await jsm.streams.info('S');
  assert.deepEqual([config.max_msgs, state.consumer_count], [5, 2]);
  assert.deepEqual(
    server.log.flatMap(
      (line) => /JetStream (.* does not match .*), and was not changed/.exec(line)?.[1] ?? [],
    ),
    [
      "stream 'A > S' does not match its declaration in max_msgs, metadata.team",
      "consumer 'A > S > C' does not match its declaration in ack_wait",
    ],
  );
  assert.ok((await metricsOf(server)).includes('tnatsd_declared_assets differs 2'));
  declare('{ name: OTHER, subjects: [S] }');
  await server.server.reload();
  await eventually('the error', () =>
    server.log.some((line) => /ERR.*stream 'A > OTHER': subjects overlap/.test(line)),
  );
});

test('a definition that is wrong stops the start, and says what and where', async () => {
  const cases: [string, RegExp][] = [
    [
      'streams: [{ name: S, max_mgs: 1 }]',
      /1:\d+: unknown field "max_mgs" \(did you mean "max_msgs"\?\)/,
    ],
    [
      'streams: [{ name: S, max_age: 5 }]',
      /"max_age" takes a duration such as "30s", not a number/,
    ],
    ['streams: [{ name: S, storage: disk }]', /storage takes "file" or "memory", not "disk"/],
    ['streams: [{ subjects: [a] }]', /a declared stream needs a name/],
    [
      'streams: [{ name: S, consumers: [{ max_deliver: 1 }] }]',
      /a declared consumer of stream S needs a name/,
    ],
    [
      'streams: [{ name: S, consumers: [{ name: C }, { name: C }] }]',
      /consumer C of stream S is declared twice/,
    ],
    ['streams: [{ name: KV_B }], buckets: [{ bucket: B }]', /stream KV_B is declared twice/],
    ['streams: [{ name: "my orders" }]', /a name cannot contain spaces/],
    ['buckets: [{ bucket: "a.b" }]', /the name of a bucket takes letters/],
    ['buckets: [{ bucket: B, history: 65 }]', /history of bucket B takes 1 to 64, not 65/],
    [
      'streams: [{ name: "a.b" }]',
      /declared stream '\$G > a.b': stream name is required and can not contain/,
    ],
    [
      'streams: [{ name: S }, { name: T, subjects: [S] }]',
      /'\$G > T': subjects overlap with those of stream S/,
    ],
    [
      'streams: [{ name: S, replicas: 3 }]',
      /declared stream '\$G > S': replicas > 1 not supported/,
    ],
    [
      'streams: [{ name: S, consumers: [{ name: C, metadata { "tnatsd.order": x } }] }]',
      /'\$G > S > C': metadata tnatsd.order takes/,
    ],
    [
      'streams: [{ name: S }] }\naccounts { A { jetstream { streams: 2 } }',
      /the global account has no JetStream/,
    ],
  ];
  for (const [text, expected] of cases)
    await assert.rejects(createServer({ config: `jetstream { ${text} }` }), expected);
  await assert.rejects(
    createServer({
      jetstream: {
        streams: [{ name: 'S', consumers: [{ durableName: 'C', ackWait: 5 as never }] }],
      },
    }),
    /jetstream.streams\[0\].consumers\[0\].ackWait takes a string such as '30s', not a number/,
  );
});

test('tnatsd -t checks the definitions of a cluster, too', (t) => {
  const folder = temporaryFolder(t);
  const check = (maxAge: string) => {
    const cluster =
      'server_name: n1\ncluster { name: C, listen: "127.0.0.1:6222", routes: ["nats://127.0.0.1:6223"] }';
    writeFileSync(
      join(folder, 'n1.conf'),
      `${cluster}\njetstream { streams: [{ name: S, replicas: 3, max_age: "${maxAge}" }] }`,
    );
    const args = [join(builtRoot, 'bin/tnatsd.cjs'), '-t', '-c', 'n1.conf'];
    return spawnSync(process.execPath, args, {
      cwd: folder,
      encoding: 'utf8',
      timeout: 3 * patienceMs,
    });
  };
  assert.equal(check('1h').status, 0);
  const { status, stderr } = check('1ms');
  assert.match(stderr, /declared stream '\$G > S': max age needs to be >= 100ms/);
  assert.equal(status, 1);
});

test('every field of the API can be declared', () => {
  const lacking = ({ fields }: GoShape, rows: readonly { keys: readonly string[] }[]): string[] =>
    fields.map(({ key }) => key).filter((key) => !rows.some(({ keys }) => keys.includes(key)));
  assert.deepEqual(lacking(streamConfigShape, streamFields), ['sealed']);
  assert.deepEqual(lacking(consumerConfigShape, consumerFields), ['direct', 'sourcing']);
});
