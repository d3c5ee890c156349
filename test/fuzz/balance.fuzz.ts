/**
 * `npm run soak -- 60 balance`: three loaded servers with `balance: auto` grow to twelve. Within five minutes the load must be even, and
 * then nothing may move for ten minutes, or for a sixth of a shorter run. No publisher may wait two seconds meanwhile.
 * For the rest of the time servers are drained and the load shifts, and a fault strikes in the middle of each move.
 * In the end every replica must have every acknowledged message, and the consumers must have delivered them all.
 */
import assert from 'node:assert/strict';
import { mkdtempSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { SimRandom } from '../../src/platform/sim/sim-random.ts';
import { withCleanup } from '../offload/outside-tests.ts';
import { ProcessJsCluster } from '../replication/harness/process-js-cluster.ts';
import { busiestOf, logged, onMachines, setOption } from '../replication/moves/balance-world.ts';
import { BalanceLoad } from '../replication/soak/balance-load.ts';
import { checkCopies } from '../replication/soak/judge-soak.ts';
import { serversOf, settled } from '../replication/steps/peers-world.ts';

const text = { type: 'string' } as const;
const { values } = parseArgs({ options: { minutes: text, seed: text, server: text, node: text } });
if (values.server) process.env.TNATSD_PROGRAM = values.server;
if (values.node) process.env.TNATSD_NODE = values.node;
// The harness has an exit listener for each server.
process.setMaxListeners(20);
const random = new SimRandom(Number(values.seed));
const endMs = Number(values.minutes) * 60_000;
const spreadMsMax = 300_000;
const restMs = Math.min(600_000, endMs / 6);
/** The last round, and reading all replicas, take about this long. An hour leaves 6 GB to read. */
const closingMs = 100_000 + endMs / 10;
const alarm = /differs|is missing messages|assertion|damaged|stopped applying|\[FTL\]/;

const say = (line: string): void =>
  console.log(`  ${Math.round(performance.now() / 1000)} s: ${line}`);
const stepsOf = (cluster: ProcessJsCluster): string[] => logged(cluster, /Balancer moves/);

async function grow(cluster: ProcessJsCluster, load: BalanceLoad): Promise<void> {
  const client = cluster.client();
  const beganMs = performance.now();
  for (const node of cluster.nodes) if (!node.isUp) await node.start();
  await cluster.sleep(spreadMsMax - (performance.now() - beganMs));
  const [steps, busiest] = [stepsOf(cluster), await busiestOf(cluster, client, 'C')];
  say(`${steps.length} steps; the busiest server has ${busiest.toFixed(2)} times the average load`);
  assert.ok(busiest <= 1.3);
  const elections = client.collect('$JS.EVENT.ADVISORY.*.LEADER_ELECTED.>');
  await cluster.sleep(restMs);
  assert.deepEqual([stepsOf(cluster), elections.map(({ subject }) => subject)], [steps, []]);
  const { ms, story } = load.longestWait;
  say(`nothing has moved since; the longest wait was ${ms} ms (${story})`);
  assert.ok(ms < 2000);
  client.close();
}

/** Resolves with the names of the two servers of the next move. */
async function provokeMove(cluster: ProcessJsCluster, load: BalanceLoad): Promise<string[]> {
  const before = new Set(stepsOf(cluster));
  for (const i of load.rates.keys()) load.rates[i] = random.chance(0.04) ? 150 : 2;
  const { name } = random.pick(load.consumers).stream;
  const drained = random.pick(serversOf(await settled(cluster, name, 3)));
  await setOption(cluster.nodes, 'drain', `[${drained}]`);
  const isNewMove = (line: string): boolean => line.includes('a replica') && !before.has(line);
  const line = await cluster.until('a move', () => stepsOf(cluster).find(isNewMove), 180_000, 100);
  return /from (\w+) to (\w+)/.exec(line)!.slice(1);
}

async function playRound(cluster: ProcessJsCluster, load: BalanceLoad): Promise<void> {
  const leader = await cluster.metaLeader();
  const [from, to] = await provokeMove(cluster, load);
  await cluster.sleep(random.below(random.pick([100, 2000])));
  const node = cluster.node(random.pick([from!, to!, leader.name]));
  const how = random.pick(['kill', 'kill', 'stop', 'pause', 'wipe'] as const);
  say(`${load.acknowledged} messages; ${how} ${node.name} during a move from ${from} to ${to}`);
  await node[how]();
  await cluster.sleep(random.pick([200, 2000, 13_000]));
  await (how === 'pause' ? node.resume() : node.start());
  await setOption(cluster.nodes, 'drain', '[]');
  for (const one of cluster.nodes)
    await cluster.until(
      `a healthy ${one.name}`,
      async () => !(await one.healthError()),
      120_000,
      500,
    );
  assert.deepEqual([...load.findings.problems, ...logged(cluster, alarm)], []);
}

async function checkAll(cluster: ProcessJsCluster, load: BalanceLoad): Promise<void> {
  await setOption(cluster.nodes, 'balance', 'manual');
  await load.end('writing');
  const client = cluster.client();
  for (const consumer of load.consumers) {
    const { name } = consumer.stream;
    const servers = serversOf(await settled(cluster, name, 3));
    assert.equal(new Set(servers.map((one) => Number(one.slice(1)) % 3)).size, 3, name);
    await cluster.until(`the consumer of ${name} comes to its end`, async () => {
      const info = await client.tryApi(`CONSUMER.INFO.${name}.${consumer.name}`);
      return info?.num_pending === 0 && info.num_ack_pending === 0;
    });
    consumer.check();
    const holders = servers.map((one) => cluster.node(one));
    await checkCopies(cluster, holders, consumer.stream, load.findings);
  }
  assert.deepEqual([...load.findings.problems, ...logged(cluster, alarm)], []);
  say(
    `all replicas have their ${load.acknowledged} messages after ${stepsOf(cluster).length} steps`,
  );
}

await withCleanup(async (t) => {
  const cluster = await ProcessJsCluster.prepare(t, Array(12).fill('tnatsd'), {
    ...onMachines,
    jetstream: `${onMachines.jetstream}\nbalance: auto`,
    seeds: 3,
  });
  const load = new BalanceLoad(24, 20);
  try {
    await Promise.all(cluster.nodes.slice(0, 3).map((node) => node.start()));
    await cluster.ready();
    await load.start(cluster);
    await grow(cluster, load);
    while (performance.now() < endMs - closingMs) await playRound(cluster, load);
    await checkAll(cluster, load);
  } catch (error) {
    const folder = mkdtempSync(join(tmpdir(), 'tnatsd-soak-'));
    for (const { name, log } of cluster.nodes) writeFileSync(join(folder, name), log.join('\n'));
    say(`the logs are kept in ${folder}`);
    throw error;
  } finally {
    await load.close();
  }
});
process.exit();
