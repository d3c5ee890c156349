/** The threads of this process for small work on many files (files/file-thread.ts). */
import type { FileTasks } from '../files/file-tasks.ts';
import { FileThread } from '../files/file-thread.ts';
import { JournalThread } from '../files/journal-thread.ts';
import { isRealNode } from './is-node.ts';
import { afterIfAlive, nodeScheduler } from './node-timers.ts';
import { nodeWorkers } from './node-worker.ts';
import { performance } from './real-time.ts';

const parts = {
  workers: nodeWorkers,
  clock: { monotonicMs: () => performance.now() },
  timers: { after: afterIfAlive },
  scheduler: nodeScheduler,
};

export const fileThread = new FileThread(parts);
/** Syncs have their own, so that nothing else waits behind them. */
export const syncThread = new FileThread(parts);
/** A busy server in a cluster writes its journal and the journal's witness here. */
export const journalThread = new JournalThread(parts);

/** A single call is cheaper by Node's way. */
const aloneMax = 2;
let underWay = 0;

/** For tasks with a descriptor. Runs the task in the thread for files while other such calls are under way, and otherwise calls `alone`. */
export async function inBatchIfCrowded<Name extends keyof FileTasks, Result>(
  thread: Pick<FileThread, 'run'>,
  alone: () => Promise<Result>,
  name: Name,
  ...args: Parameters<FileTasks[Name]>
): Promise<Result | ReturnType<FileTasks[Name]>> {
  const isCrowded = underWay++ >= aloneMax && isRealNode;
  try {
    return await ((isCrowded ? thread.run(name, ...args) : undefined) ?? alone());
  } finally {
    underWay--;
  }
}
