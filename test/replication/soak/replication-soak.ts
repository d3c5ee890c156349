/**
 * Replicated JetStream on three processes. A stream, a work queue, an interest stream, a key-value bucket, objects and consumers are
 * in use, and a stream is changed, while servers are killed, paused, cut off and emptied, for moments or for minutes,
 * leaders step down, and the work queue is scaled and moved. Without nats-servers, one server also gets a damaged disk, a wrong
 * clock or a broken link while a second one is down. For a third of the time each server is held to a quarter of a
 * core. After each fault all of them must be healthy soon, and work; in the end every copy must have what the clients were
 * promised.
 * Options: --minutes N, --seed N, --server PATH, --node PATH. SOAK_PROXIES=1 does without network namespaces.
 */
import { cpSync, mkdtempSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { throttle } from '../../../bench/throttle.mjs';
import { SimRandom } from '../../../src/platform/sim/sim-random.ts';
import type { Cleanup } from '../../conformance/spawned-server.ts';
import { pause } from '../../patience.ts';
import type { Json } from '../harness/js-client.ts';
import { ProcessJsCluster } from '../harness/process-js-cluster.ts';
import { DoubleFaults } from './double-faults.ts';
import { judgeSoak } from './judge-soak.ts';
import { isInOwnNamespace, namespacePartitions, runInOwnNamespace } from './namespaces.ts';
import { objectStream } from './object-load.ts';
import type { Partitions } from './partitions.ts';
import { proxyPartitions } from './proxies.ts';
import { SoakLoad, workQueue } from './soak-load.ts';

const text = { type: 'string' } as const;
const { values } = parseArgs({ options: { minutes: text, seed: text, server: text, node: text } });
const random = new SimRandom(Number(values.seed ?? 1));
const kind = /\.[cm]?js$/.test(values.server ?? '.js') ? 'tnatsd' : 'nats-server';
if (values.server)
  process.env[kind === 'tnatsd' ? 'TNATSD_PROGRAM' : 'NATS_SERVER'] = values.server;
if (values.node) process.env.TNATSD_NODE = values.node;

const endMs = Number(values.minutes ?? 1) * 60_000;
/** From the start of the last server until all say ok. An election takes up to 9 s, and may fail once. */
const healMsMax = { free: 30_000, throttled: 90_000 } as const;

const say = (line: string): void =>
  console.log(`  ${Math.round(performance.now() / 1000)} s: ${line}`);

async function strike(cluster: ProcessJsCluster, partitions: Partitions): Promise<void> {
  const node = random.pick(cluster.nodes);
  const other = random.pick(cluster.others(node));
  const isolate = (): void => {
    for (const one of cluster.others(node)) {
      partitions.block(node, one);
      partitions.block(one, node);
    }
  };
  const [what, fault] = random.pick<[string, () => unknown]>([
    [`kill -9 ${node.name}`, () => node.kill()],
    [
      `kill -9 all but ${node.name}`,
      () => Promise.all(cluster.others(node).map((one) => one.kill())),
    ],
    ['kill -9 all', () => Promise.all(cluster.nodes.map((one) => one.kill()))],
    [`stop ${node.name}`, () => node.stop()],
    [`SIGSTOP ${node.name}`, () => node.pause()],
    [`cut off ${node.name}`, isolate],
    [`nothing passes from ${node.name} to ${other.name}`, () => partitions.block(node, other)],
  ]);
  say(what);
  await fault();
  await cluster.sleep(random.pick([200, 2000, 6000, 13_000]));
}

/** One server is gone for minutes, with its disk or without, and the others work on. */
async function beAway(cluster: ProcessJsCluster): Promise<void> {
  const node = random.pick(cluster.nodes);
  const how = random.pick(['stop', 'kill', 'pause', 'wipe'] as const);
  const wantedMs = random.pick([30_000, 30_000, 60_000, 60_000, 150_000, 600_000]);
  const awayMs = Math.min(wantedMs, Math.max(0, endMs - performance.now()) / 4);
  say(`${how} ${node.name} for ${Math.round(awayMs / 1000)} s`);
  await node[how]();
  await cluster.sleep(awayMs);
}

/** So that each kind of server leads each kind of group. */
async function changeLeader(cluster: ProcessJsCluster): Promise<void> {
  const groups = ['LOG', 'WORK', 'NEWS', 'KV_KEYS', objectStream].map(
    (name) => `STREAM.LEADER.STEPDOWN.${name}`,
  );
  const consumers = ['LOG', 'WORK', 'NEWS'].map((name) => `CONSUMER.LEADER.STEPDOWN.${name}.C`);
  const subject = random.pick(['META.LEADER.STEPDOWN', ...groups, ...consumers]);
  const client = cluster.client(undefined, subject.startsWith('META') ? 'SYS' : 'A');
  await client.tryApi(subject, { placement: { preferred: random.pick(cluster.nodes).name } });
  client.close();
}

/** The work queue goes down to one replica, moves, and comes back to three; perhaps with a fault on the way. */
async function reshape(cluster: ProcessJsCluster, partitions: Partitions): Promise<void> {
  const { name } = random.pick(cluster.nodes);
  const shapes = [
    { num_replicas: 1 },
    { num_replicas: 1, placement: { tags: [name] } },
    { num_replicas: 3 },
  ];
  for (const shape of shapes) {
    say(`WORK becomes ${JSON.stringify(shape)}`);
    await cluster.until(
      'the update of WORK',
      async () =>
        (await askOnce(cluster, 'STREAM.UPDATE.WORK', { ...workQueue, ...shape }))?.config,
      120_000,
    );
    if (random.chance(0.3)) {
      await strike(cluster, partitions);
      partitions.heal();
      for (const node of cluster.nodes) node.resume();
      await cluster.startAll();
    }
    const isSettled = async (subject: string): Promise<boolean> => {
      const { leader, replicas = [], desired } = (await askOnce(cluster, subject))?.cluster ?? {};
      const isThere = shape.placement === undefined || leader === name;
      return (
        leader &&
        isThere &&
        !desired &&
        replicas.length === shape.num_replicas - 1 &&
        replicas.every((one: Json) => one.current)
      );
    };
    for (const subject of ['STREAM.INFO.WORK', 'CONSUMER.INFO.WORK.C'])
      await cluster.until(`${subject} has its shape`, () => isSettled(subject), 180_000);
  }
}

async function askOnce(
  cluster: ProcessJsCluster,
  subject: string,
  body: object | string = '',
): Promise<Json> {
  const client = cluster.client();
  const answer = await client.tryApi(subject, body, { timeoutMs: 2000 });
  client.close();
  return answer;
}

async function awaitHealth({ nodes }: ProcessJsCluster, limitMs: number): Promise<number> {
  const beganMs = performance.now();
  for (const node of nodes) {
    for (
      let healthError = await node.healthError();
      healthError !== undefined;
      healthError = await node.healthError()
    ) {
      if (performance.now() - beganMs > limitMs)
        throw new Error(`${node.name} does not heal: ${healthError}`);
      await pause(100);
    }
  }
  return Math.round(performance.now() - beganMs);
}

/** How many lines of each server's log have been checked. */
const checkedLines = new Map<string, number>();

/** What servers repair by themselves is a finding too, unless the soak has just damaged their files. */
function checkLogs({ nodes }: ProcessJsCluster, load: SoakLoad, doubles?: DoubleFaults): void {
  const alarm =
    / differs (from|between) |is missing messages that|assertion failed|cannot follow its leader|has stopped applying|served no client for/;
  const repair = / differs from the majority |is missing messages that/;
  for (const node of nodes) {
    const { name, log } = node;
    for (const line of log.slice(checkedLines.get(name) ?? 0)) {
      const isExpected = doubles?.damaged.has(node) === true && repair.test(line);
      if (alarm.test(line) && !isExpected) load.findings.add('replicas', `${name} ${line}`);
    }
    checkedLines.set(name, log.length);
  }
  doubles?.damaged.clear();
}

async function playRound(
  cluster: ProcessJsCluster,
  partitions: Partitions,
  load: SoakLoad,
  doubles: DoubleFaults | undefined,
): Promise<void> {
  const isThrottled = random.chance(1 / 3);
  const running = (): number[] =>
    cluster.nodes.flatMap(({ target, isPaused }) => (target && !isPaused ? target.pid : []));
  const release = isThrottled ? throttle(running, 0.25) : undefined;
  if (isThrottled) say('a quarter of a core for each');
  try {
    watchExits(cluster, load);
    await changeLeader(cluster);
    if (doubles !== undefined && random.chance(0.45)) await doubles.play();
    else if (random.chance(0.12)) await beAway(cluster);
    else if (random.chance(0.2)) await reshape(cluster, partitions);
    else {
      await strike(cluster, partitions);
      if (random.chance(0.3)) await strike(cluster, partitions);
    }
    partitions.heal();
    await recover(cluster, load, isThrottled ? healMsMax.throttled : healMsMax.free);
  } finally {
    release?.();
  }
  // A server has time to find its damage before the next one gets a fault.
  if (doubles !== undefined && doubles.damaged.size > 0) await cluster.sleep(20_000);
  checkLogs(cluster, load, doubles);
}

async function recover(cluster: ProcessJsCluster, load: SoakLoad, limitMs: number): Promise<void> {
  for (const node of cluster.nodes) node.resume();
  await cluster.startAll();
  const healedMs = await awaitHealth(cluster, limitMs);
  const before = Object.entries(load.counts);
  for (const [name, count] of before)
    await cluster.until(`${name} goes on`, () => load.counts[name]! > count + 20);
  say(`healthy after ${healedMs} ms, all work: ${JSON.stringify(load.counts)}`);
  await cluster.sleep(random.below(5000));
}

/** A server that ends by itself must not pass for one that was killed. */
function watchExits({ nodes }: ProcessJsCluster, { findings }: SoakLoad): void {
  for (const { name, target } of nodes) {
    void target?.exited.then((how) => {
      if (how !== 0 && how !== 'SIGKILL') findings.add('heals', `${name} ended with ${how}`);
    });
  }
}

async function keepEvidence({ nodes }: ProcessJsCluster): Promise<void> {
  const folder = mkdtempSync(join(tmpdir(), 'tnatsd-soak-'));
  for (const node of nodes) {
    await node.kill();
    writeFileSync(join(folder, `${node.name}.log`), node.log.join('\n'));
    cpSync(node.storeDir, join(folder, node.name), {
      recursive: true,
      filter: (path) => !/lock/.test(path),
    });
  }
  say(`logs and stores are kept in ${folder}`);
}

async function soak(t: Cleanup, references: number, jetstream: string): Promise<number> {
  const kinds = [0, 1, 2].map((index) => (index < references ? 'nats-server' : kind));
  const cluster = await ProcessJsCluster.prepare(t, kinds);
  const partitions = await (isInOwnNamespace() ? namespacePartitions : proxyPartitions)(
    t,
    cluster.nodes,
  );
  // The JavaScript client leaves the consumer of each object read to expire after five minutes, so 1,000 are too few.
  const settings = `sync_interval: always\nlimits { default_max_consumers: 20000 }\n${jetstream}`;
  // The partitions have written each configuration anew.
  for (const node of cluster.nodes) {
    const durable = node.config.replace(/^jetstream \{/m, `$&\n${settings}`);
    node.config = `${durable}server_tags: [${node.name}]\n`;
  }
  const doubles = kinds.includes('nats-server')
    ? undefined
    : new DoubleFaults(cluster, partitions, random.fork('doubles'), say);
  const load = new SoakLoad(random.fork('load'));
  const { problems } = load.findings;
  say(
    `${kinds.join(', ')}; partitions by ${isInOwnNamespace() ? 'network namespaces' : 'proxies'}`,
  );
  await cluster.startAll();
  try {
    await cluster.ready();
    await load.start(cluster);
    await recover(cluster, load, healMsMax.free);
    while (performance.now() < endMs && problems.length === 0)
      await playRound(cluster, partitions, load, doubles);
    await judgeSoak(cluster, load);
    checkLogs(cluster, load);
  } catch (error) {
    problems.push((error as Error).stack ?? String(error));
  }
  await load.close();
  say(
    problems.join('\n') ||
      `all three copies have what was promised: ${JSON.stringify(load.counts)}`,
  );
  if (problems.length === 0) return 0;
  await keepEvidence(cluster);
  return 1;
}

/** `references`: so many of the servers are nats-server. `jetstream`: more configuration. Ends the process. */
export async function soakReplication(references: number, jetstream = ''): Promise<never> {
  const cleanups: (() => unknown)[] = [];
  const inner = isInOwnNamespace() || process.env.SOAK_PROXIES ? undefined : runInOwnNamespace();
  try {
    process.exitCode =
      inner ??
      (await soak({ after: (cleanup) => void cleanups.push(cleanup) }, references, jetstream));
  } finally {
    for (const cleanup of cleanups) await cleanup();
  }
  process.exit();
}
