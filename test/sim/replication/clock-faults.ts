/** One clock jumps by hours while another server is down. The streams keep their messages for longer than a trial lasts. */
import { SimRandom } from '../../../src/platform/sim/sim-random.ts';
import type { Scene } from './faults.ts';
import { Trial, type TrialResult } from './trial.ts';

const hourMs = 3_600_000;

async function jumpByHours({ trial, random, victim, mortals }: Scene): Promise<void> {
  const absent = random.pick(mortals.filter((node) => node !== victim));
  const restarts = random.chance(0.5);
  await absent.kill();
  if (restarts) await victim.kill();
  victim.clockOffsetMs = random.pick([-50, -3, 3, 50]) * hourMs;
  trial.tell(
    `kill ${absent.name}, the clock of ${victim.name} is ${victim.clockOffsetMs} ms ahead`,
  );
  if (!restarts) return;
  trial.tell(`restart ${victim.name}`);
  await victim.start();
}

export function simulateWrongClock(seed: number): Promise<TrialResult> {
  const random = new SimRandom(seed).fork('clock');
  const stream = { max_age: 7200e9 };
  return Trial.play({ seed, workloads: ['log'], stream }, async (trial) => {
    const { cluster } = trial;
    const victim = random.chance(0.7) ? await cluster.leaderOf('LOG') : random.pick(cluster.nodes);
    await trial.work(3);
    await jumpByHours({ trial, random, victim, mortals: cluster.nodes, sizes: [3] });
    for (let i = 0; i < 4; i++) {
      await trial.work(2);
      // A new leader looks for expired messages at once.
      await trial.users.client.tryApi('STREAM.LEADER.STEPDOWN.LOG');
      await cluster.sleep(6000);
    }
    victim.clockOffsetMs = 0;
    await cluster.sleep(15_000);
  });
}
