/** One server has a fault while a second one is down for maintenance, and so misses what is acknowledged meanwhile. */
import type { SimRandom } from '../../../src/platform/sim/sim-random.ts';
import type { SimJsNode } from '../../replication/harness/sim-js-node.ts';
import {
  copyStore,
  type Damage,
  damageFile,
  damages,
  type FileKind,
  fileKinds,
  filesOfKind,
  type StoreCopy,
} from './damage.ts';
import type { Trial } from './trial.ts';

export interface DoubleFault {
  /** Undefined: the victim's link to the witness breaks in one direction instead. */
  readonly storage:
    | {
        readonly kind: FileKind;
        readonly damage: Damage;
        readonly how: 'stop' | 'kill' | 'powerCut';
      }
    | undefined;
  /** The worst order: the two servers that know least meet first. */
  readonly isWitnessKilled: boolean;
}

function drawFault(random: SimRandom): DoubleFault {
  const kind = random.pick(Object.keys(fileKinds) as FileKind[]);
  // After a power cut the witness of the journal may be behind.
  const how = kind === 'journal' ? 'kill' : random.pick(['stop', 'kill', 'powerCut'] as const);
  const storage = random.chance(0.8) ? { kind, how, damage: random.pick(damages) } : undefined;
  return { storage, isWitnessKilled: random.chance(0.6) };
}

export async function playDoubleFault(
  trial: Trial,
  random: SimRandom,
  { storage, isWitnessKilled }: DoubleFault = drawFault(random),
): Promise<void> {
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
  if (storage !== undefined) await damageStore(trial, random, victim, { ...storage, older });
  else {
    const [from, to] = random.chance(0.5) ? [victim, witness] : [witness, victim];
    trial.tell(`nothing passes from ${from.name} to ${to.name}`);
    cluster.block(from, to);
  }
  if (isWitnessKilled) {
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
  { kind, damage, how, older }: DoubleFault['storage'] & { readonly older: StoreCopy },
): Promise<void> {
  await victim[how]();
  const paths = filesOfKind(victim, kind);
  const path = paths.length > 0 ? random.pick(paths) : undefined;
  if (path !== undefined) damageFile(victim, path, damage, older);
  trial.tell(`${how} ${victim.name}; ${damage}: ${path ?? `it has no ${kind}`}`);
}
