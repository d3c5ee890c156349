/** The balancer in a random trial: it is made to move streams all the time, so that faults strike in the middle of a move. */
import { logged, setOption } from '../../replication/moves/balance-world.ts';
import type { Scene } from './faults.ts';
import type { Trial } from './trial.ts';

/** Any load counts, at once, and nothing rests for long. */
export const eagerRules = {
  lookMs: 300,
  busyLookMs: 300,
  beginRatio: 1.1,
  lastingMs: 0,
  loadMin: 0,
  leaderRestMs: 1000,
  replicaRestMs: 1000,
  stalledMs: 4000,
  sparedMs: 2000,
  returnAfterMs: 3000,
};

const burstsMax = 12;

/** Lets clients work until a move has begun. Often a server is drained, because a single stream never moves for its load. */
export async function provokeMove({ trial, random }: Scene): Promise<void> {
  const { cluster } = trial;
  const moves = (): number => logged(cluster, /Balancer moves a replica/).length;
  const before = moves();
  // The balancer pauses during faults.
  if (random.chance(0.6)) {
    trial.tell('faults end');
    await trial.endFaults();
  }
  const drained = random.chance(0.7) ? random.pick(cluster.nodes).name : '';
  trial.tell(`balance: auto, drain: [${drained}]`);
  await setOption(cluster.nodes, 'balance', 'auto');
  await setOption(cluster.nodes, 'drain', `[${drained}]`);
  for (let i = 0; i < burstsMax && moves() === before; i++) {
    trial.burst();
    await cluster.sleep(200);
  }
}

/** Moves that have begun go on. The checkers need a cluster that comes to rest. */
export async function endMoves(trial: Trial): Promise<void> {
  trial.tell('faults end, balance: manual');
  await trial.endFaults();
  await setOption(trial.cluster.nodes, 'balance', 'manual');
  await setOption(trial.cluster.nodes, 'drain', '[]');
}
