/** Waiting for a time, in a way that can be ended early. A wait that has ended leaves no timer behind. */
import type { Timers } from './clock.ts';

type After = Pick<Timers, 'after'>;

export interface Wait<Result> {
  readonly result: Promise<Result>;
  /** Ends it now. Only the first result counts. */
  readonly end: (result: Result) => void;
}

/** Every other wait is built on this one. `onTimeout` gives the result when `ms` have passed. `onEnd` is called however it ends. */
export function startWait<Result>(
  timers: After,
  ms: number,
  onTimeout: () => Result,
  onEnd?: () => void,
): Wait<Result> {
  let resolve: (result: Result) => void;
  const result = new Promise<Result>((given) => (resolve = given));
  const end = (value: Result): void => {
    timer.clear();
    onEnd?.();
    resolve(value);
  };
  const timer = timers.after(ms, () => end(onTimeout()));
  return { result, end };
}

/** For a short pause. A wait that may outlast its owner uses `Waits`. */
export function sleep(timers: After, ms: number): Promise<void> {
  return startWait<void>(timers, ms, () => {}).result;
}

/** Undefined: `work` is not done after `ms`. It goes on, and its failure is ignored then. */
export function within<T>(timers: After, ms: number, work: Promise<T>): Promise<T | undefined> {
  const wait = startWait<Promise<T> | T | undefined>(timers, ms, () => undefined);
  void work.then(wait.end, () => wait.end(work));
  return wait.result as Promise<T | undefined>;
}

/** The waits of one owner, who can wake them, and stops them when it ends, so that no timer keeps a stopped server. */
export class Waits {
  private readonly timers: After;
  /** It is made for the first wait, because most of thousands of owners never have one. */
  private open: Set<Wait<boolean>> | undefined = undefined;
  private isStopped = false;

  constructor(timers: After) {
    this.timers = timers;
  }

  /** Resolves after `ms`, at `wake`, or when `sooner` does, which must not reject. False: the owner has stopped. */
  wait(ms: number, sooner?: Promise<unknown>): Promise<boolean> {
    return this.start(ms, true, sooner);
  }

  /** True: `wake` was called within `ms`. */
  untilWoken(ms: number): Promise<boolean> {
    return this.start(ms, false, undefined);
  }

  /** Ends the waits that are open now. It has no effect on later ones. */
  wake(): void {
    for (const wait of this.open ?? []) wait.end(true);
  }

  /** Ends all waits with false, and later ones at once. */
  stop(): void {
    this.isStopped = true;
    for (const wait of this.open ?? []) wait.end(false);
  }

  private start(
    ms: number,
    atTimeout: boolean,
    sooner: Promise<unknown> | undefined,
  ): Promise<boolean> {
    if (this.isStopped) return Promise.resolve(false);
    const open = (this.open ??= new Set());
    const wait: Wait<boolean> = startWait(
      this.timers,
      ms,
      () => atTimeout,
      () => open.delete(wait),
    );
    open.add(wait);
    void sooner?.then(() => wait.end(true));
    return wait.result;
  }
}
