/** `node scripts/sim.mjs`: simulations with fresh seeds until the time is up, or one fails. */

import { createWriteStream } from 'node:fs';
import { withSizesOfSeed } from '../../src/store/test-support/shrink-sizes.ts';
import { liveOnDisk } from '../crash/lives.ts';
import { watchForSpins } from '../spin-watch.ts';
import { playAdmin } from './admin/play-admin.ts';
import { serveTries, shrinkPlan } from './admin/shrink-plan.ts';
import { simulateCluster } from './cluster/cluster-simulation.ts';
import { type Topology, topologies } from './cluster/topology.ts';
import { playRaft } from './raft/play-raft.ts';
import { simulateHistories } from './replication/history-simulation.ts';
import { simulateMaintenance } from './replication/maintenance-simulation.ts';
import { simulateReaders } from './replication/reader-simulation.ts';
import { simulateOffload, simulateReplication } from './replication/replication-simulation.ts';
import { simulateSleep } from './replication/sleep-simulation.ts';
import { type Arguments, type Kind, parseArguments, usage } from './run-arguments.ts';
import { simulate } from './simulation.ts';

/** Without `--only`. */
const inTurns: readonly Kind[] = ['server', 'cluster', 'disk', 'admin', 'raft', 'replication'];
/** Rounds of faults and healing. */
const clusterRounds = 2;

interface Scene {
  readonly kind: Kind;
  readonly topology?: Topology;
}

/** What to play, in turns. */
function scenesOf({ only, topology }: Arguments): readonly Scene[] {
  const asked = topology === undefined ? (Object.keys(topologies) as Topology[]) : [topology];
  return (only === undefined ? inTurns : [only]).flatMap((kind): Scene[] =>
    kind === 'cluster' ? asked.map((one) => ({ kind, topology: one })) : [{ kind }],
  );
}

interface Outcome {
  readonly problems: readonly string[];
  /** What led to it, for a failure. */
  readonly story?: readonly string[];
  /** The last events. */
  readonly tail?: readonly string[];
}

function play(seed: number, { kind, topology }: Scene, given: Arguments): Promise<Outcome> {
  if (kind === 'server') return simulate(seed, given.length);
  if (kind === 'disk') return liveOnDisk(seed).then((life) => ({ problems: [], ...life }));
  const log = given.log === undefined ? undefined : createWriteStream(given.log);
  const onLine = log && ((line: string): void => void log.write(`${line}\n`));
  const players: Record<typeof kind, () => Promise<Outcome>> = {
    admin: () => playAdmin(seed, given, onLine),
    raft: () => playRaft(seed, given.verbose, onLine),
    cluster: () => simulateCluster(seed, clusterRounds, topology!, onLine),
    replication: () => simulateReplication(seed, onLine),
    durability: () => simulateReplication(seed, onLine, 'replicated'),
    balance: () => simulateReplication(seed, onLine, 'balanced'),
    maintenance: () => simulateMaintenance(seed),
    readers: () => simulateReaders(seed),
    sleep: () => simulateSleep(seed),
    histories: () => simulateHistories(seed),
    offload: () => simulateOffload(seed, onLine),
  };
  return players[kind]().finally(() => log?.end());
}

/** The arguments that play the same again. */
function again(
  seed: number,
  { kind, topology }: Scene,
  { length, steps, luck }: Arguments,
): string {
  const more = {
    server: ` --length ${length}`,
    cluster: ` --topology ${topology}`,
    disk: '',
    raft: '',
    replication: '',
    durability: '',
    balance: '',
    offload: '',
    histories: '',
    maintenance: '',
    sleep: '',
    readers: '',
    admin: `${steps === undefined ? '' : ` --steps ${steps}`}${luck === 0 ? '' : ` --luck ${luck}`}`,
  };
  return `--seed ${seed} --runs 1 --only ${kind}${more[kind]}`;
}

async function runOne(seed: number, scene: Scene, given: Arguments): Promise<boolean> {
  const began = performance.now();
  const result = await withSizesOfSeed(seed, () => play(seed, scene, given)).catch(
    (error: unknown): Outcome => ({
      problems: [error instanceof Error ? (error.stack ?? error.message) : String(error)],
    }),
  );
  const { problems, story = [], tail = [], ...shown } = result;
  const ms = Math.round(performance.now() - began);
  if (given.verbose) console.log(`seed ${seed}, ${scene.kind}: ${JSON.stringify(shown)}, ${ms} ms`);
  if (problems.length === 0) return true;
  if (given.verbose) console.error(tail.join('\n'));
  console.error(`seed ${seed} fails:\n  ${problems.slice(0, 30).join('\n  ')}`);
  if (story.length > 0) console.error(`after\n  ${story.join('\n  ')}`);
  console.error(`again: node scripts/sim.mjs ${again(seed, scene, given)} --verbose`);
  return false;
}

/** The server threw outside of anything that somebody waits for. */
let crashed = (error: unknown): void => console.error(error);
process.on('uncaughtException', (error) => {
  crashed(error);
  process.exit(1);
});

/** Runs until time or runs are used up. Sets the exit code. */
async function main(): Promise<void> {
  const given = parseArguments(process.argv.slice(2));
  if (given === undefined) {
    console.error(usage);
    process.exitCode = 2;
    return;
  }
  const say = watchForSpins(given.spin * 1000);
  if (given.tries) return serveTries();
  if (given.shrink) return shrinkPlan(given);
  const until = performance.now() + given.seconds * 1000;
  console.log(`simulating from seed ${given.seed}`);
  const scenes = scenesOf(given);
  let runs = 0;
  let failures = 0;
  while (runs < given.runs && performance.now() < until) {
    const seed = given.seed + runs;
    const scene = scenes[runs % scenes.length]!;
    const command = `again: node scripts/sim.mjs ${again(seed, scene, given)}`;
    say(command);
    crashed = (error) => console.error(`seed ${seed} fails:\n  `, error, `\n${command}`);
    if (!(await runOne(seed, scene, given))) {
      process.exitCode = 1;
      failures++;
      if (!given.goOn) return;
    }
    runs++;
    // Runs of the Raft core wait for nothing: together they would be taken for one that spins.
    await new Promise(setImmediate);
  }
  const outcome = failures === 0 ? 'ok' : `${failures} failed`;
  console.log(`${runs} simulations, seeds ${given.seed} to ${given.seed + runs - 1}: ${outcome}`);
}

await main();
