/** One run for `node scripts/sim.mjs --only raft`. */
import { SimTrace } from '../../../src/platform/sim/sim-trace.ts';
import { type RaftRun, simulateRaft } from './raft-simulation.ts';

/** Simulated time with faults; a few elections, or some thousand entries. */
export const raftMs = 30_000;

export async function playRaft(
  seed: number,
  isShown: boolean,
  onLine: ((line: string) => void) | undefined,
): Promise<RaftRun & { tail: readonly string[] }> {
  const trace = isShown || onLine !== undefined ? new SimTrace() : undefined;
  if (trace !== undefined) trace.onLine = onLine;
  const run = simulateRaft(seed, raftMs, { trace });
  return { ...run, tail: run.problems.length > 0 ? (trace?.tail ?? []) : [] };
}
