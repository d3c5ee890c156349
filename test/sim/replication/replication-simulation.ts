/**
 * `node scripts/sim.mjs --only replication`: a trial drawn from the seed. Each has a few of the workloads and of the
 * families of faults, so that those meet often, and a failure has a short story. Faults strike within milliseconds of a
 * burst, while its messages are on their way. `--only durability` plays the same with `durability: replicated`, and
 * `--only balance` with a balancer that keeps moving streams. `--only offload` plays one of these three with offloaded streams.
 */

import { SimRandom } from '../../../src/platform/sim/sim-random.ts';
import { type Absence, playAbsence } from './absence.ts';
import { eagerRules, endMoves, provokeMove } from './balancing.ts';
import { playDoubleFault } from './double-fault.ts';
import { durabilityFaults, type FaultFamily, faults, type Scene } from './faults.ts';
import { featureWorkloads } from './feature-workloads.ts';
import { bucketFaults, offloadSizesOf } from './offloading.ts';
import { promiseWorkloads } from './promise-workloads.ts';
import { Trial, type TrialResult, type TrialSetup } from './trial.ts';
import { basicWorkloads, type WorkloadName } from './workloads.ts';

interface Plan extends TrialSetup {
  readonly servers: number;
  readonly stream: { readonly num_replicas: number; readonly storage: 'file' | 'memory' };
  readonly families: readonly FaultFamily[];
  /** The servers begin with `durability: replicated`. */
  readonly isReplicated?: boolean;
  readonly isBalanced?: boolean;
}

const faultsPerRound = 5;
/** From within a commit to beyond an election. */
const waitsMs = [5, 50, 300, 1500, 6000, 12_000];

function planOf(seed: number, random: SimRandom): Plan {
  const names = Object.keys(basicWorkloads) as WorkloadName[];
  const families = (Object.keys(faults) as FaultFamily[]).filter(() => random.chance(0.45));
  const servers = random.pick(families.includes('members') ? [3, 4, 5] : [3, 3, 3, 3, 3, 5]);
  return {
    seed,
    servers,
    families: [...new Set([random.pick(['processes', 'network'] as const), ...families])],
    workloads: [
      ...new Set([random.pick(names.filter((name) => name !== 'assets')), random.pick(names)]),
    ],
    stream: {
      num_replicas: random.pick([3, 3, servers]),
      storage: random.chance(0.1) ? 'memory' : 'file',
    },
    snapshotEntries: random.pick([3, 10, 30, 10_000]),
    sleepsEagerly: seed % 2 === 1,
    // Handshakes of routes are much of what a restart costs.
    cluster: random.chance(0.8) ? 'pool_size: 1' : '',
    jetstream: random.chance(0.1) ? 'key: secret, cipher: aes' : '',
  };
}

/** Drawn apart from the rest of the plan, which stays the same for a seed when these change. */
function withFeatures(plan: Plan, random: SimRandom): Plan {
  const names = (Object.keys(featureWorkloads) as WorkloadName[]).filter(() => random.chance(0.15));
  const drift = (): number =>
    plan.families.includes('clocks') ? random.between(-10, 10) / 100 : 0;
  return {
    ...plan,
    workloads: [...plan.workloads, ...names],
    drifts: Array.from({ length: plan.servers }, drift),
  };
}

function withPromises(plan: Plan, random: SimRandom): Plan {
  const names = (Object.keys(promiseWorkloads) as WorkloadName[]).filter(() => random.chance(0.2));
  return { ...plan, workloads: [...plan.workloads, ...names] };
}

/** Half of the clusters have machines that take their time. */
function costsOf(random: SimRandom): TrialSetup['costs'] {
  if (random.chance(0.5)) return undefined;
  return {
    readMs: random.pick([1, 4, 10]),
    syncMs: random.pick([0, 2, 10]),
    turnMs: random.pick([0, 0.2, 2]),
  };
}

function absenceOf({ cluster }: Trial, random: SimRandom): Absence {
  return {
    node: random.pick(cluster.nodes),
    how: random.pick(['stop', 'kill', 'pause', 'partition']),
    awayMs: random.pick([20_000, 60_000, 60_000, 600_000]),
    messages: random.pick([100, 800]),
  };
}

function sceneOf(trial: Trial, random: SimRandom, plan: Plan): Scene {
  const { stream, families, servers } = plan;
  const { nodes } = trial.cluster;
  const victim = random.pick(nodes);
  const isInMemory = stream.storage === 'memory';
  const mayLoseCopy = isInMemory || families.includes('damage');
  const sizes = mayLoseCopy ? [3, servers] : [1, 1, 2, 3, 3, servers];
  const scene = { trial, random, victim, sizes, mortals: isInMemory ? [victim] : nodes };
  if (!plan.isReplicated) return scene;
  // Every group that confirms early has a third member.
  return { ...scene, unpowered: [victim, random.pick(trial.cluster.others(victim))] };
}

/** The next fault meets uploads and conversions at any of their steps. */
async function fillBlocks({ trial, random }: Scene): Promise<void> {
  await trial.work(random.below(6));
  await trial.cluster.sleep(random.pick([0, 250, 500, 1500]) + random.below(200));
}

async function playRound(
  scene: Scene,
  { families, isReplicated, isBalanced, offloadSizes }: Plan,
): Promise<void> {
  const { trial, random } = scene;
  const { cluster } = trial;
  const possible = families.flatMap((family) => [...faults[family]]);
  if (isReplicated) possible.push(...durabilityFaults);
  for (let i = 0; i < faultsPerRound && !trial.hasFailed; i++) {
    if (offloadSizes) await fillBlocks(scene);
    if (isBalanced) await provokeMove(scene);
    // The first entries after a pause are synced.
    await trial.work(random.below(3) + (isReplicated ? 3 : 0));
    trial.burst();
    await cluster.sleep(random.fraction() * 8);
    if (offloadSizes && random.chance(0.6)) await random.pick(bucketFaults)(scene);
    await random.pick(possible)(scene);
    trial.burst();
    await cluster.sleep(random.pick(waitsMs));
    await trial.checkDrift();
    if (random.chance(cluster.running.length > cluster.nodes.length / 2 ? 0.7 : 0.2)) continue;
    await trial.work(2);
    trial.tell('faults end');
    await trial.endFaults();
    await cluster.sleep(random.pick(waitsMs));
  }
  if (isBalanced) await endMoves(trial);
}

export function simulateReplication(
  seed: number,
  onLine?: TrialSetup['onLine'],
  variant: 'synced' | 'replicated' | 'balanced' = 'synced',
  isOffloaded = false,
): Promise<TrialResult> {
  const random = new SimRandom(seed).fork('plan');
  const late = new SimRandom(seed).fork('time');
  const features = new SimRandom(seed).fork('features');
  const drawn = withFeatures(planOf(seed, random), features);
  const plan = {
    ...withPromises(drawn, new SimRandom(seed).fork('promises')),
    costs: costsOf(late),
    ...(isOffloaded && {
      offloadSizes: offloadSizesOf(new SimRandom(seed).fork('offload')),
      stream: { ...drawn.stream, storage: 'file' as const },
    }),
    ...(variant === 'balanced' && {
      isBalanced: true,
      servers: Math.max(drawn.stream.num_replicas + 1, 4 + (seed % 2)),
      balanceRules: eagerRules,
    }),
    ...(variant === 'replicated' && {
      isReplicated: true,
      jetstream: `${drawn.jetstream}\ndurability: replicated`,
    }),
  };
  return Trial.play({ ...plan, onLine }, async (trial) => {
    trial.tell(JSON.stringify(plan));
    await playRound(sceneOf(trial, random, plan), plan);
    if (!random.chance(0.8)) {
      await trial.settle();
      await playRound(sceneOf(trial, random, plan), plan);
    }
    // The remaining scenes expect the streams on all servers.
    if (plan.isBalanced) return trial.settle().then(() => trial.awaitChecks());
    // With fewer replicas nothing may be acknowledged meanwhile.
    if (late.chance(0.3) && !plan.families.includes('members'))
      await playAbsence(trial, absenceOf(trial, late));
    const double = new SimRandom(seed).fork('double fault');
    if (double.chance(0.5) && !plan.families.includes('members') && plan.stream.storage === 'file')
      await playDoubleFault(trial, double);
    if (late.chance(0.5)) return;
    await trial.settle();
    await trial.awaitChecks();
  });
}

export function simulateOffload(seed: number, onLine?: TrialSetup['onLine']): Promise<TrialResult> {
  const variant = (['synced', 'replicated', 'balanced'] as const)[seed % 3];
  return simulateReplication(seed, onLine, variant, true);
}
