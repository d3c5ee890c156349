/**
 * Finds the steps of an administration's plan that it takes to fail in the same way. Another process tries: a server that spins
 * takes its process with it.
 */

import { type ChildProcess, fork } from 'node:child_process';
import { withSizesOfSeed } from '../../../src/store/test-support/shrink-sizes.ts';
import { describeStep } from './act.ts';
import { adminPlanOf, simulateAdmin } from './admin-simulation.ts';
import { shrink } from './shrink.ts';

/** A spinning server is believed to do so after so much CPU time. */
const spinSeconds = 4;
const toldMax = 60;
/** What a power cut leaves is a matter of luck: a smaller plan gets several chances to fail. */
const lucks = 4;

interface Try {
  readonly seed: number;
  readonly steps: readonly number[];
  readonly luck: number;
}

/** What went wrong without its numbers; '' when nothing did. */
async function faultOf({ seed, steps, luck }: Try): Promise<string> {
  const kept = new Set(steps);
  try {
    const { problems } = await withSizesOfSeed(seed, () =>
      simulateAdmin(seed, ({ number }) => kept.has(number), luck),
    );
    return problems[0] ?? '';
  } catch (error) {
    return String(error);
  }
}

/** The process that tries: answers each message with the fault. */
export function serveTries(): void {
  process.on('message', (asked: Try) => {
    // Simulated time counts on being asked by a microtask: ticks run behind them all.
    void Promise.resolve(asked)
      .then(faultOf)
      .then((fault) => process.send?.(fault));
  });
}

class Trier {
  private child: ChildProcess | undefined;

  /** Resolves with the fault. */
  play(asked: Try): Promise<string> {
    const child = this.child ?? this.start();
    return new Promise((resolve) => {
      const end = (fault: unknown): void => {
        child.off('message', end).off('exit', onExit);
        resolve(String(fault).replace(/\d+/g, 'N').split('\n')[0] as string);
      };
      const onExit = (code: number | null): void => {
        this.child = undefined;
        end(code === null ? 'the server spins' : 'the server ends by itself');
      };
      child.on('message', end).on('exit', onExit);
      child.send(asked);
    });
  }

  private start(): ChildProcess {
    const args = ['--tries', '--spin', String(spinSeconds)];
    this.child = fork(process.argv[1] as string, args, {
      stdio: ['ignore', 'ignore', 'ignore', 'ipc'],
    });
    return this.child;
  }

  end(): void {
    this.child?.kill();
  }
}

export interface ShrinkParts {
  readonly seed: number;
  /** Undefined: all of the plan. */
  readonly steps: readonly number[] | undefined;
  readonly luck: number;
  readonly seconds: number;
}

/** Prints what is left of the plan after so many seconds, or when nothing more can go. */
export async function shrinkPlan({
  seed,
  steps: given,
  luck: first,
  seconds,
}: ShrinkParts): Promise<void> {
  const plan = adminPlanOf(seed).flatMap(({ steps }) => steps);
  const all = given ?? plan.map(({ number }) => number);
  const trier = new Trier();
  let luck = first;
  const fault = await trier.play({ seed, steps: all, luck });
  console.log(`seed ${seed}: ${fault || 'no fault'}`);
  const until = performance.now() + seconds * 1000;
  const kept = await shrink(
    fault === '' ? [] : all,
    async (steps) => {
      for (let i = 0; i < lucks; i++) {
        const tried = (luck + i) % lucks;
        if ((await trier.play({ seed, steps, luck: tried })) !== fault) continue;
        luck = tried;
        return true;
      }
      return false;
    },
    () => performance.now() > until,
  );
  trier.end();
  const left = plan.filter(({ number }) => kept.includes(number));
  for (const step of left.slice(-toldMax)) console.log(`  ${describeStep(step)}`);
  console.log(
    `again: node scripts/sim.mjs --only admin --seed ${seed} --runs 1 --steps ${kept} --luck ${luck}`,
  );
}
