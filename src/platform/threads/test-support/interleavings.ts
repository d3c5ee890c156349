/**
 * Plays threads that share rings in every order of their steps. Between any two accesses to shared memory, every other thread may do
 * anything. Tasks that are due run in any order, and a bell may take any time. Each state of the whole is visited once.
 */
import { type Input, replay, type Stop, type ThreadProgram } from './replayed-thread.ts';

/** Where another thread may cut in: before every access to shared memory, or only between tasks. */
export type Grain = 'access' | 'task';

/** A state of one thread, with one list of inputs that leads to it. */
interface Local {
  readonly id: number;
  readonly inputs: readonly Input[];
  readonly stop: Stop;
  readonly moves: Map<string, Move>;
}

interface Move {
  readonly to: Local;
  readonly rung: readonly number[];
}

interface State {
  readonly locals: readonly Local[];
  /** The shared words, by their place in `Exploration.places`. */
  readonly words: readonly (number | undefined)[];
  /** How often each bell was rung and not yet heard. */
  readonly bells: readonly number[];
  readonly before: State | undefined;
  readonly thread: number;
}

class Exploration {
  private readonly programs: readonly ThreadProgram[];
  private readonly ringSizes: readonly number[];
  private readonly grain: Grain;
  private readonly idle = new Map<string, Local>();
  private readonly places = new Map<number, number>();
  private lastId = 0;

  constructor(programs: readonly ThreadProgram[], ringSizes: readonly number[], grain: Grain) {
    this.grain = grain;
    this.programs = programs;
    this.ringSizes = ringSizes;
  }

  run(): number {
    const locals = this.programs.map((_, thread) => this.reach(thread, []).to);
    const bells = this.programs.flatMap((program) => program.bells.map(() => 0));
    const open: State[] = [{ locals, words: [], bells, before: undefined, thread: 0 }];
    const seen = new Set<string>();
    let ends = 0;
    for (let state = open.pop(); state !== undefined; state = open.pop()) {
      const next = this.successors(state);
      if (next.length === 0) ends += this.checkEnd(state);
      for (const one of next) {
        const key = `${one.locals.map(({ id }) => id).join()} ${one.bells.join()} ${one.words.join()}`;
        if (seen.size < seen.add(key).size) open.push(one);
      }
    }
    if (ends === 0) throw new Error('the threads never come to rest');
    return seen.size;
  }

  private checkEnd(end: State): 1 {
    if (end.locals.every(({ stop }) => stop.isDone)) return 1;
    const order: number[] = [];
    for (let state = end; state.before !== undefined; state = state.before)
      order.unshift(state.thread);
    throw new Error(
      `all threads sleep with work left, after steps of the threads ${order.join('')}`,
    );
  }

  private successors(state: State): State[] {
    return state.locals.flatMap(({ stop }, thread) => {
      if (stop.access !== undefined) return [this.access(state, thread)];
      const tasks = Array.from({ length: stop.tasks }, (_, task): Input => ({ task }));
      const bells = this.programs[thread]!.bells.filter((bell) => state.bells[bell]! > 0);
      const inputs = [...tasks, ...bells.map((bell) => ({ bell }))];
      return inputs.map((input) => this.goOn(this.step(state, thread, input, state.words)));
    });
  }

  /** No other thread can notice the start of a task, so its first access follows at once. */
  private goOn(started: State): State {
    const { thread } = started;
    let state = started;
    while (state.locals[thread]!.stop.access !== undefined) {
      state = this.access(state, thread);
      if (this.grain === 'access') break;
    }
    return state;
  }

  private access(state: State, thread: number): State {
    const { operation, ring, word, initial, value } = state.locals[thread]!.stop.access!;
    const place = this.placeOf(ring * 1000 + word);
    const old = state.words[place] ?? initial;
    if (operation === 'load') {
      const writer = this.programs.findIndex(({ writes }) => writes.includes(ring));
      const content = writer === thread ? undefined : state.locals[writer]!.stop.contents.get(ring);
      return this.step(state, thread, { value: old, content }, state.words);
    }
    const words = [...state.words];
    words[place] = value === initial ? undefined : value;
    while (words.length > 0 && words.at(-1) === undefined) words.pop();
    return this.step(state, thread, { value: operation === 'store' ? value : old }, words);
  }

  private placeOf(address: number): number {
    if (!this.places.has(address)) this.places.set(address, this.places.size);
    return this.places.get(address)!;
  }

  private step(before: State, thread: number, input: Input, words: State['words']): State {
    const from = before.locals[thread]!;
    const key = 'value' in input ? `${input.value} ${input.content}` : JSON.stringify(input);
    const move = from.moves.get(key) ?? this.reach(thread, [...from.inputs, input]);
    from.moves.set(key, move);
    const [locals, bells] = [[...before.locals], [...before.bells]];
    locals[thread] = move.to;
    if ('bell' in input) bells[input.bell]!--;
    for (const bell of move.rung) bells[bell]!++;
    return { locals, words, bells, before, thread };
  }

  private reach(thread: number, inputs: readonly Input[]): Move {
    const stop = replay(this.programs[thread]!, this.ringSizes, inputs);
    const key = `${thread} ${stop.text}`;
    const to = this.idle.get(key) ?? { id: ++this.lastId, inputs, stop, moves: new Map() };
    if (stop.access === undefined) this.idle.set(key, to);
    return { to, rung: stop.rung };
  }
}

/** Returns the number of states. Throws what a thread throws, and if the threads can come to rest before all are done. */
export function playAllInterleavings(
  programs: readonly ThreadProgram[],
  ringSizes: readonly number[],
  grain: Grain,
): number {
  return new Exploration(programs, ringSizes, grain).run();
}
