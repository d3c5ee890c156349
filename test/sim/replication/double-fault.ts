/** One server has a fault while a second one is down for maintenance, and so misses what is acknowledged meanwhile. */
import type { SimRandom } from '../../../src/platform/sim/sim-random.ts';
import type { SimJsNode } from '../../replication/harness/sim-js-node.ts';
import {
  copyStore,
  damageFile,
  damages,
  type FileKind,
  fileKinds,
  filesOfKind,
  type StoreCopy,
} from './damage.ts';
import type { Trial } from './trial.ts';

export async function playDoubleFault(trial: Trial, random: SimRandom): Promise<void> {
  const { cluster } = trial;
  await trial.settle();
  if (trial.hasFailed) return;
  const victim = random.pick(cluster.nodes);
  const absent = random.pick(cluster.others(victim));
  const witness = random.pick(cluster.others(victim, absent));
  const older = copyStore(victim);
  trial.tell(`stop ${absent.name} for maintenance`);
  await absent.stop();
  await cluster.sleep(random.pick([100, 3000]));
  await trial.work(random.between(3, 20));
  await cluster.sleep(random.pick([0, 1500, 3000]));
  if (random.chance(0.8)) await damageStore(trial, random, victim, older);
  else {
    const [from, to] = random.chance(0.5) ? [victim, witness] : [witness, victim];
    trial.tell(`nothing passes from ${from.name} to ${to.name}`);
    cluster.block(from, to);
  }
  // The worst order: the two servers that know least meet first.
  if (random.chance(0.6)) {
    trial.tell(`kill ${witness.name}, start ${absent.name}`);
    await witness.kill();
    await absent.start();
  }
  if (!victim.isUp) await victim.start();
  await cluster.sleep(random.pick([1000, 15_000]));
  await trial.work(3);
  await trial.settle();
}

async function damageStore(
  trial: Trial,
  random: SimRandom,
  victim: SimJsNode,
  older: StoreCopy,
): Promise<void> {
  const kind = random.pick(Object.keys(fileKinds) as FileKind[]);
  // After a power cut the witness of the journal may be behind.
  const how = kind === 'journal' ? 'kill' : random.pick(['stop', 'kill', 'powerCut'] as const);
  await victim[how]();
  const paths = filesOfKind(victim, kind);
  const damage = random.pick(damages);
  const path = paths.length > 0 ? random.pick(paths) : undefined;
  if (path !== undefined) damageFile(victim, path, damage, older);
  trial.tell(`${how} ${victim.name}; ${damage}: ${path ?? `it has no ${kind}`}`);
}
