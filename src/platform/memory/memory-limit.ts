import type { Platform } from '../platform.ts';

/** The smallest of the machine's memory, the limit of the container or unit, and `GOMEMLIMIT`, in bytes. */
export function memoryLimitOf({
  machine,
  processStats,
}: Pick<Platform, 'machine' | 'processStats'>): number {
  const allowed = processStats.memoryLimit ?? Number.NaN;
  return Math.min(machine.memoryBytes(), allowed >= 0 ? allowed : Number.POSITIVE_INFINITY);
}
