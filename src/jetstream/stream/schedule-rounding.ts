import type { Clock } from '../../platform/clock.ts';

/** `@every` counts from the nearest whole second. A test's clock has to know, or a jump by one interval would often fall short. */
export function reportRounding(clock: Clock, pattern: string, fromNs: bigint, dueNs: bigint): void {
  if (clock.onRounded === undefined || !pattern.startsWith('@every ')) return;
  const fromMs = Number(fromNs / 1_000_000n);
  const dueMs = Number(dueNs / 1_000_000n);
  clock.onRounded(dueMs + fromMs - Math.round(fromMs / 1000) * 1000, dueMs);
}
