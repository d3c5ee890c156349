/**
 * `npm run soak -- <minutes> ordinary`: three processes under the load of a small shop, with a rolling restart in each third of the
 * time. No server may report a finding, except that the server which is being restarted is offline.
 * Options: --minutes M, --seed S, --server PATH, --node PATH.
 */
import { parseArgs } from 'node:util';
import { AckPolicy, jetstream, jetstreamManager, RetentionPolicy } from '@nats-io/jetstream';
import { Kvm } from '@nats-io/kv';
import { connect, type NatsConnection, nanos } from '@nats-io/transport-node';
import { eventually, pause } from '../patience.ts';
import { ProcessJsCluster, type ProcessJsNode } from '../replication/harness/process-js-cluster.ts';

const text = { type: 'string' } as const;
const { values } = parseArgs({ options: { minutes: text, seed: text, server: text, node: text } });
if (values.server) process.env.TNATSD_PROGRAM = values.server;
if (values.node) process.env.TNATSD_NODE = values.node;

const lengthMs = Number(values.minutes ?? 10) * 60_000;
const restartMsMax = 120_000;
/** A response of another server is valid for five seconds, and so is the lack of one. */
const staleMs = 8000;

let state = Number(values.seed ?? 1) % 2_147_483_647 || 1;
function random(): number {
  state = (state * 48_271) % 2_147_483_647;
  return state / 2_147_483_647;
}

let isRunning = true;
const totals = { published: 0, consumed: 0, checks: 0, restarts: 0 };
const falseAlarms = new Set<string>();
/** For each server, until when it may be reported as offline. */
const awayUntilMs = new Map<string, number>();

async function createShop(nc: NatsConnection): Promise<void> {
  const { streams, consumers } = await jetstreamManager(nc);
  const kept = { num_replicas: 3, max_age: nanos(5 * 60_000) };
  await streams.add({ name: 'orders', subjects: ['orders.*'], ...kept });
  await streams.add({ name: 'archive', mirror: { name: 'orders' }, ...kept });
  const retentions = { jobs: RetentionPolicy.Workqueue, events: RetentionPolicy.Interest };
  for (const [name, retention] of Object.entries(retentions))
    await streams.add({ name, subjects: [`${name}.*`], retention, num_replicas: 3 });
  const worker = { durable_name: 'worker', ack_policy: AckPolicy.Explicit, max_deliver: 10 };
  for (const name of ['orders', 'jobs', 'events']) await consumers.add(name, worker);
}

/** One message in fifty fails, and is tried again. */
async function work(nc: NatsConnection, stream: string): Promise<void> {
  const consumer = await jetstream(nc).consumers.get(stream, 'worker');
  await consumer.consume({
    callback(message) {
      if (random() < 0.02) return message.nak(500);
      totals.consumed++;
      message.ack();
    },
  });
}

/** Writes about ten times a second, with a burst now and then. A write that fails is repeated. */
async function produce(write: (id: number) => Promise<unknown>): Promise<void> {
  let lastId = 0;
  const writeOne = async (id: number): Promise<void> => {
    const attempt = () => write(id).catch(() => pause(250));
    await eventually('an acknowledgement', attempt, restartMsMax);
    totals.published++;
  };
  for (; isRunning; await pause(random() * 200)) {
    const length = random() < 0.002 ? 500 : 1;
    await Promise.all(Array.from({ length }, () => writeOne(++lastId)));
  }
}

const monitor = (node: ProcessJsNode, page: string): Promise<Response> =>
  fetch(`http://${node.host}:${node.ports.http}/${page}`);

const mayBeAway = (name: string): boolean => performance.now() < (awayUntilMs.get(name) ?? 0);

async function watch(node: ProcessJsNode): Promise<void> {
  for (; isRunning; await pause(2000)) {
    const checkup = await monitor(node, 'findings').then(
      (response) => response.json() as Promise<{ findings: Record<string, string>[] }>,
      (error: unknown) => {
        if (!mayBeAway(node.name)) throw error;
      },
    );
    if (checkup === undefined) continue;
    totals.checks++;
    for (const { kind, server = '', stream = '', cause } of checkup.findings) {
      if (kind === 'server_offline' && mayBeAway(server)) continue;
      const key = `${node.name} ${kind} ${server} ${stream}`;
      if (!falseAlarms.has(key)) console.log(`  ${new Date().toISOString()} ${key}: ${cause}`);
      falseAlarms.add(key);
    }
  }
}

/** The steps of docs/UPGRADE.md. */
async function restart(node: ProcessJsNode): Promise<void> {
  await eventually('a safe stop', async () => (await monitor(node, 'stopz')).ok, restartMsMax);
  awayUntilMs.set(node.name, Number.POSITIVE_INFINITY);
  await node.stop();
  await pause((random() * lengthMs) / 120);
  await node.start();
  await eventually('health', async () => (await node.healthError()) === undefined, restartMsMax);
  awayUntilMs.set(node.name, performance.now() + staleMs);
  totals.restarts++;
}

async function rollThreeTimes(nodes: readonly ProcessJsNode[]): Promise<void> {
  const beganMs = performance.now();
  const reach = (share: number) => pause(beganMs + share * lengthMs - performance.now());
  for (const share of [1 / 6, 3 / 6, 5 / 6]) {
    await reach(share);
    for (const node of nodes) await restart(node);
  }
  await reach(1);
  isRunning = false;
}

const cleanups: (() => unknown)[] = [];
try {
  const { nodes } = await ProcessJsCluster.start(
    { after: (one) => void cleanups.push(one) },
    ['tnatsd', 'tnatsd', 'tnatsd'],
    { own: (index) => (index === 0 ? 'monitor_cluster: true' : '') },
  );
  const servers = nodes.map(({ url }) => url);
  const nc = await connect({ servers, user: 'a', pass: 'a', maxReconnectAttempts: -1 });
  await createShop(nc);
  const stock = await new Kvm(nc).create('stock', { replicas: 3 });
  const js = jetstream(nc);
  const streams = ['orders', 'jobs', 'events'];
  for (const stream of streams) await work(nc, stream);
  await Promise.all([
    ...streams.map((stream) =>
      produce((id) => js.publish(`${stream}.${id % 50}`, 'x'.repeat(200), { msgID: `${id}` })),
    ),
    produce((id) => stock.put(`item.${id % 200}`, `${id}`)),
    ...nodes.map(watch),
    rollThreeTimes(nodes),
  ]);
  console.log(
    `  ${totals.published} writes, ${totals.consumed} consumed, ${totals.restarts} restarts, ${totals.checks} checks, ${falseAlarms.size} findings`,
  );
  process.exitCode = falseAlarms.size === 0 ? 0 : 1;
} finally {
  for (const cleanup of cleanups) await cleanup();
}
process.exit();
