import type { Cleanup } from '../conformance/spawned-server.ts';

/** Lets the soak and the bench use the servers of the tests. */
export async function withCleanup(work: (t: Cleanup) => Promise<void>): Promise<void> {
  const hooks: (() => unknown)[] = [];
  try {
    await work({ after: (hook) => void hooks.push(hook) });
  } finally {
    for (const hook of hooks) await hook();
  }
}
