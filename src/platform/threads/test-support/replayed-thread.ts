/**
 * Runs the code of one thread a single step at a time. A step is one access to shared memory, or the start of a task.
 *
 * A function cannot be suspended in the middle. But a thread depends only on the inputs that it has got so far, so it is run again from
 * its start with those inputs, on memory of its own, and is stopped by an exception when it needs the next one.
 */
import type { Scheduler } from '../../clock.ts';
import { createRing } from '../ring.ts';

export interface ThreadParts {
  /** This thread's copies of all rings. */
  readonly rings: readonly SharedArrayBuffer[];
  readonly scheduler: Scheduler;
  ring(bell: number): void;
}

export interface ThreadProgram {
  /** The rings that it writes, and the bells that it hears. */
  readonly writes: readonly number[];
  readonly bells: readonly number[];
  /** `state` must reach all that the thread remembers between two tasks. */
  start(parts: ThreadParts): { state: object; onBell(bell: number): void; isDone(): boolean };
}

export interface Access {
  readonly operation: 'load' | 'store' | 'exchange';
  readonly ring: number;
  readonly word: number;
  /** The word's value in a new ring, and the value that is written. */
  readonly initial: number;
  readonly value: number;
}

export type Input =
  | { readonly task: number }
  | { readonly bell: number }
  | { readonly value: number; readonly content?: string | undefined };

export interface Stop {
  /** What it does next. Undefined: it is between two tasks. */
  readonly access: Access | undefined;
  /** Between two tasks, stops with the same text behave alike. */
  readonly text: string;
  readonly tasks: number;
  readonly isDone: boolean;
  /** The bells that it has rung since its last input. */
  readonly rung: readonly number[];
  /** The bytes of each ring that it writes. */
  readonly contents: ReadonlyMap<number, string>;
}

const operations = ['load', 'store', 'exchange'] as const;
const stopped = new Error('the thread needs its next input');

/** Gives each function the number of its first appearance. Leaves out shared memory, and a counter that only grows. */
function describe(value: object, functions: unknown[]): string {
  return JSON.stringify(value, function (this: Record<string, unknown>, key, shown: unknown) {
    const field = this[key];
    if (key === 'turn') return undefined;
    if (ArrayBuffer.isView(field) && field.buffer instanceof SharedArrayBuffer) return undefined;
    if (typeof field !== 'function') return shown;
    return functions.includes(field) ? functions.indexOf(field) : functions.push(field) - 1;
  });
}

export function replay(
  program: ThreadProgram,
  ringSizes: readonly number[],
  inputs: readonly Input[],
): Stop {
  const rings = ringSizes.map(createRing);
  const due: (() => void)[] = [];
  const functions: unknown[] = [];
  // Tasks are played in every order, so the order in which they became due is not part of the state.
  const sortDue = () => due.sort((a, b) => functions.indexOf(a) - functions.indexOf(b));
  const later = (task: () => void): void => void due.push(task);
  let rung: number[] = [];
  let position = 0;
  let access: Access | undefined;
  const nextInput = (): Input | undefined => {
    if (position < inputs.length) rung = [];
    return inputs[position++];
  };
  const intercept =
    (operation: Access['operation']) =>
    (words: Int32Array, word: number, value = 0): number => {
      const ring = rings.indexOf(words.buffer as SharedArrayBuffer);
      const input = nextInput();
      if (input === undefined || !('value' in input)) {
        access = { operation, ring, word, initial: words[word]!, value };
        throw stopped;
      }
      if (input.content !== undefined) Buffer.from(words.buffer).latin1Write(input.content);
      return input.value;
    };

  const scheduler = { endOfTurn: later, yieldThen: later };
  const thread = program.start({ rings, scheduler, ring: (bell) => void rung.push(bell) });
  const textOf = (): string => describe([thread.state, sortDue()], functions);
  // This numbers the functions in the same way in every run.
  textOf();
  const real = Object.fromEntries(operations.map((name) => [name, Atomics[name]]));
  for (const name of operations) Object.assign(Atomics, { [name]: intercept(name) });
  try {
    for (let input = nextInput(); input !== undefined; input = nextInput()) {
      if ('bell' in input) thread.onBell(input.bell);
      else if ('task' in input) sortDue().splice(input.task, 1)[0]!();
    }
  } catch (error) {
    if (error !== stopped) throw error;
  } finally {
    Object.assign(Atomics, real);
  }
  const contents = new Map(program.writes.map((i) => [i, Buffer.from(rings[i]!).latin1Slice()]));
  const text = access === undefined ? textOf() + [...contents.values()].join() : '';
  return { access, text, tasks: due.length, isDone: thread.isDone(), rung, contents };
}
