import { memoryBudget } from '../../base/memory-budget.ts';
import { isRealNode } from '../node/is-node.ts';
import { afterIfAlive } from '../node/node-timers.ts';
import type { Platform } from '../platform.ts';
import { MemoryKeeper } from './memory-keeper.ts';
import { memoryLimitOf } from './memory-limit.ts';
import { nodeRuntime } from './node-memory.ts';

/** By then a usual start is over, and has written its code cache, which depends on V8's flags. */
const firstCheckMs = 500;

/** Runs the keeper until the process ends. Only the program calls this, because an embedded server does not own its process. */
export function keepMemory(platform: Platform): void {
  const limitBytes = memoryLimitOf(platform);
  if (!(limitBytes > 0)) return;
  const { clock } = platform;
  const keeper = new MemoryKeeper({
    limitBytes,
    budget: memoryBudget,
    runtime: nodeRuntime,
    clock,
  });
  const check = (): void => void afterIfAlive(keeper.check(), check);
  if (isRealNode) afterIfAlive(firstCheckMs, check);
}
