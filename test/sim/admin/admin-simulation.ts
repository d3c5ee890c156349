/** An administration (administration.ts) on a simulated machine. The same seed gives the same course. */
import { SimRandom } from '../../../src/platform/sim/sim-random.ts';
import type { Life, Step } from './act.ts';
import { Administration, type AdminResult } from './administration.ts';
import { type PlanRules, planOf } from './plan.ts';
import { SimGround } from './sim-ground.ts';

const rules: PlanRules = {
  lives: [1, 3],
  lifeMs: [500, 2000, 7000],
  pauseMs: 40,
  moods: ['slow', 'hangs', 'fails', 'full'],
  stepBytesMax: 3_000_000,
};

export function adminPlanOf(seed: number): readonly Life[] {
  return planOf(seed, rules);
}

export interface AdminSimulationResult extends AdminResult {
  readonly hash: string;
  /** The last events. */
  readonly tail: readonly string[];
  /** What the servers said. */
  readonly log: readonly string[];
}

/** `isKept`: which steps of the plan are done. `luck`: another one gives the same plan another course. */
export async function simulateAdmin(
  seed: number,
  isKept: (step: Step) => boolean = () => true,
  luck = 0,
): Promise<AdminSimulationResult> {
  const random = new SimRandom(seed).fork('setup');
  const groundSeed = luck === 0 ? seed : random.fork(`luck ${luck}`).seed;
  const ground = new SimGround(groundSeed, random.chance(0.2) ? 'key: "secret"' : '');
  const lives = adminPlanOf(seed).map((life) => ({ ...life, steps: life.steps.filter(isKept) }));
  const result = await new Administration(ground, lives).run();
  const { hash, tail } = ground.parts.platform.trace;
  return { ...result, hash, tail, log: ground.log };
}
