/**
 * Every order in which a disk could do what it is asked, for programs that are small: where several operations are under way
 * any of them may end first, and time may pass before any does. Orders differ from that of asking in up to so many places;
 * most faults of order need one or two.
 *
 * A program that nobody lets go on, or that goes on for ever, is an error.
 */
import type { SimPlatform } from './sim.ts';

const stepsMax = 20_000;

/** Steps at which something else is done than what was asked for first: the number of the step, and what. */
type Plan = ReadonlyMap<number, number>;

/** Returns how many orders were played. `play` gets a world of its own each time and uses `run` in it. */
export async function eachOrder(
  places: number,
  play: (orders: Orders) => Promise<void>,
): Promise<number> {
  let count = 0;
  const explore = async (plan: Plan, from: number, left: number): Promise<void> => {
    const orders = new Orders(plan);
    count++;
    try {
      await play(orders);
    } catch (error) {
      (error as Error).message += ` (order ${JSON.stringify([...plan])})`;
      throw error;
    }
    if (left === 0) return;
    for (let step = from; step < orders.widths.length; step++) {
      for (let choice = 1; choice < (orders.widths[step] as number); choice++) {
        await explore(new Map([...plan, [step, choice]]), step + 1, left - 1);
      }
    }
  };
  await explore(new Map(), 0, places);
  return count;
}

export class Orders {
  /** How many ways there were at each step. */
  readonly widths: number[] = [];
  /** Called before each step. */
  onStep: (step: number) => void = () => {};
  private readonly plan: Plan;
  private waiting: (() => void)[] = [];

  constructor(plan: Plan = new Map()) {
    this.plan = plan;
  }

  /** Runs until the promise is settled, in this order. Before and after the disk works as it is asked. */
  async run<T>({ disk, time }: SimPlatform, program: () => Promise<T>): Promise<T> {
    const { schedule } = disk;
    disk.schedule = (operation) => this.waiting.push(operation);
    let over = false;
    const result = program();
    const end = (): void => void (over = true);
    result.then(end, end);
    const microtasks = () => new Promise<void>((resolve) => process.nextTick(resolve));
    for (let steps = 0; ; steps++) {
      do await microtasks();
      while (time.turn(time.monotonicMs()));
      if (over) break;
      if (steps > stepsMax) throw new Error('it goes on for ever');
      // The order may let time pass when no timer is set: the disk still has its work then.
      const hasMoved = this.step() || time.turn();
      if (!hasMoved && this.waiting.length === 0) throw new Error('nobody can go on');
    }
    disk.schedule = schedule;
    for (const operation of this.waiting.splice(0)) schedule(operation);
    return result;
  }

  /** Lets one operation end; false: time passes instead. */
  private step(): boolean {
    const { waiting, widths, plan } = this;
    if (waiting.length === 0) return false;
    const choice = plan.get(widths.length) ?? 0;
    this.onStep(widths.length);
    widths.push(waiting.length + 1);
    if (choice === waiting.length) return false;
    const [operation] = waiting.splice(choice, 1);
    operation?.();
    return true;
  }
}
