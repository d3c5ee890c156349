/**
 * `npm run soak -- 60 crowd`: four servers with `balance: auto` keep 20 offloaded streams with 100 consumers each, most of which sleep.
 * In each round some consumers get messages, and others fetch theirs, while a server or the bucket fails and a server may be drained.
 * Each consumer has to deliver exactly its acknowledged messages, and none again after a confirmed acknowledgement.
 */
import assert from 'node:assert/strict';
import { mkdtempSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { mapConcurrently } from '../../src/base/concurrently.ts';
import { SimRandom } from '../../src/platform/sim/sim-random.ts';
import { bucketFaultsOf } from '../offload/bucket-faults.ts';
import { openBucket, settingsFor } from '../offload/client.ts';
import { FaultProxy } from '../offload/fault-proxy.ts';
import { blockOf, OffloadProcesses } from '../offload/offload-processes.ts';
import { contentOf, metadata } from '../offload/offload-server.ts';
import { withCleanup } from '../offload/outside-tests.ts';
import { SeaweedFs } from '../offload/seaweedfs.ts';
import { pause } from '../patience.ts';
import { logged, setOption } from '../replication/moves/balance-world.ts';
import { addConsumer } from '../replication/steps/peers-world.ts';

const text = { type: 'string' } as const;
const { values } = parseArgs({ options: { minutes: text, seed: text, server: text, node: text } });
if (values.server) process.env.TNATSD_PROGRAM = values.server;
if (values.node) process.env.TNATSD_NODE = values.node;
const random = new SimRandom(Number(values.seed));
const bucketFaults = bucketFaultsOf(random);
const patienceMs = 120_000;
const streams = Array.from({ length: 20 }, (_, i) => `S${i}`);
const users = streams.flatMap((stream) =>
  Array.from({ length: 100 }, (_, i) => ({
    stream,
    name: `U${i}`,
    /** The content of each sequence whose acknowledgement has not been confirmed. */
    open: new Map<number, number>(),
    undelivered: new Set<number>(),
  })),
);
type User = (typeof users)[number];
let published = 0;

async function publish(world: OffloadProcesses, user: User): Promise<void> {
  const n = ++published;
  const options = { headers: { 'Nats-Msg-Id': n }, timeoutMs: 2000 };
  const attempt = async () =>
    (await world.client.ask(`${user.stream}.${user.name}`, contentOf(n), options))?.seq || false;
  const seq = await world.cluster.until(`a message in ${user.stream}`, attempt, patienceMs);
  user.open.set(seq, n);
  user.undelivered.add(seq);
}

async function fetchAll(world: OffloadProcesses, { stream, name, open, undelivered }: User) {
  const attempt = async (): Promise<boolean> => {
    if (undelivered.size === 0) return true;
    const { client } = world;
    const confirmed: number[] = [];
    for (const message of await client.fetch(stream, name, undelivered.size, 2000)) {
      const seq = Number(message.reply.split('.').at(-4));
      assert.ok(open.has(seq), `${stream}.${name} should not deliver ${seq}`);
      assert.ok(contentOf(open.get(seq)!).equals(message.payload), `${stream} ${seq}`);
      undelivered.delete(seq);
      if (await client.ack(message)) confirmed.push(seq);
    }
    for (const seq of confirmed) open.delete(seq);
    return undelivered.size === 0;
  };
  await world.cluster.until(`the messages of ${stream}.${name}`, attempt, patienceMs);
}

async function strike({ cluster }: OffloadProcesses): Promise<void> {
  await pause(random.below(2000));
  const node = random.pick(cluster.nodes);
  const how = random.pick(['kill', 'kill', 'stop', 'pause', 'wipe'] as const);
  console.log(
    `  ${Math.round(performance.now() / 1000)} s: ${published} messages, ${how} ${node.name}`,
  );
  await node[how]();
  await pause(random.pick([200, 2000, 13_000]));
  await (how === 'pause' ? node.resume() : node.start());
}

async function playRound(world: OffloadProcesses, proxy: FaultProxy): Promise<void> {
  const { nodes } = world.cluster;
  if (random.chance(0.2))
    await setOption(nodes, 'drain', random.pick(['[]', `[${random.pick(nodes).name}]`]));
  // The longer pause lets the consumers fall asleep.
  await pause(random.pick([0, 20_000]));
  proxy.faultOf = random.pick(bucketFaults);
  const active = users.filter(() => random.chance(0.2));
  await Promise.all([
    mapConcurrently(active, 8, (user) => random.pick([publish, publish, fetchAll])(world, user)),
    strike(world).then(() => (proxy.faultOf = bucketFaults[0]!)),
  ]);
  proxy.requests.length = 0;
  await world.untilHealthy();
  // A leader that was paused finds that its successor has the lease.
  assert.deepEqual(
    world.alarms.filter((line) => !/copy of the store, or has lost contact/.test(line)),
    [],
  );
}

async function setUp({ cluster }: OffloadProcesses): Promise<void> {
  await cluster.startAll();
  await cluster.ready();
  const client = cluster.client();
  const config = { num_replicas: 3, duplicate_window: 300e9, metadata };
  for (const name of streams)
    await client.api(`STREAM.CREATE.${name}`, { name, subjects: [`${name}.*`], ...config });
  await mapConcurrently(users, 8, ({ stream, name }) =>
    addConsumer(client, stream, {
      durable_name: name,
      filter_subject: `${stream}.${name}`,
      ack_wait: 5e9,
    }),
  );
}

await withCleanup(async (t) => {
  const weed = await SeaweedFs.start(t);
  const proxy = await FaultProxy.start(t, weed.url);
  const times = { uploadAfter: '20s', sweepInterval: '30s', deleteAfter: '60s' };
  const durability = `durability: ${random.pick(['synced', 'replicated'])}`;
  const settings = `balance: auto\n${durability}\n${blockOf(proxy.url, times)}`;
  const world = await OffloadProcesses.prepare(t, settings, 4);
  try {
    await setUp(world);
    do await playRound(world, proxy);
    while (performance.now() < (Number(values.minutes) - 1) * 60_000);
    await mapConcurrently(users, 16, (user) => fetchAll(world, user));
  } catch (error) {
    const folder = mkdtempSync(join(tmpdir(), 'tnatsd-soak-'));
    for (const { name, log } of world.cluster.nodes)
      writeFileSync(join(folder, name), log.join('\n'));
    console.log(`  the logs are kept in ${folder}`);
    throw error;
  }
  const { length: objects } = await openBucket(t, settingsFor(weed.url)).list('');
  const { length: steps } = logged(world.cluster, /Balancer moves/);
  console.log(
    `  ${durability}, ${published} messages, ${objects} objects, ${steps} steps of the balancer`,
  );
  assert.ok(objects > 0);
});
