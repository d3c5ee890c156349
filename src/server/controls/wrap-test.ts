/** Runs a test function with servers, and closes them even if the runner gives up on a function that never ends. */

type Hook = (close: () => Promise<unknown>) => void;

/** The result declares no parameters, because runners would take one for a `done` callback or a list of fixtures. */
export function wrapTest<Servers extends { close(): Promise<void> }, Args extends unknown[]>(
  start: () => Promise<Servers>,
  body: (servers: Servers, ...args: Args) => Promise<void> | void,
): (...args: Args) => Promise<void> {
  const open = new Set<() => Promise<void>>();
  afterAllOfJest()?.(() => Promise.all([...open].map((close) => close())));
  return async function (this: unknown) {
    // biome-ignore lint/complexity/noArguments: Vitest reads the parameters from the source, and refuses a rest parameter
    const args = [...arguments] as Args;
    const starting = start();
    const close = (): Promise<void> =>
      starting.then(
        (servers) => servers.close(),
        () => {},
      );
    open.add(close);
    try {
      afterTestOf(args.at(-1))?.(close);
      await body.call(this, await starting, ...args);
    } finally {
      open.delete(close);
      await close();
    }
  };
}

/** The context of node:test has `after`, and that of Vitest has `onTestFinished`. A row of a table has no `skip` function. */
function afterTestOf(context: unknown): Hook | undefined {
  const { after, onTestFinished, skip } = Object(context) as Record<string, unknown>;
  const hook = onTestFinished ?? after;
  return typeof hook === 'function' && typeof skip === 'function' ? hook.bind(context) : undefined;
}

/** Jest passes no context. It fails a test that adds a hook, so its state has to say that no test has started. */
function afterAllOfJest(): Hook | undefined {
  const key = Object.getOwnPropertySymbols(globalThis).find(
    ({ description }) => description === 'JEST_STATE_SYMBOL',
  );
  const isCollecting = key !== undefined && Reflect.get(globalThis, key)?.hasStarted === false;
  return isCollecting ? Reflect.get(globalThis, 'afterAll') : undefined;
}
