/** Finds the cluster's time in the readings of its servers. It is right as long as only one server's clock is wrong. */
import { clockToleranceMs } from '../../context/cluster-clock.ts';
import type { ClockReading } from './clock-reading.ts';

export type Agreement =
  /** `isMajority`: a majority of the wall clocks shows this time now. */
  | { readonly kind: 'agreed'; readonly timeMs: number; readonly isMajority: boolean }
  /** Two servers differ, and nothing tells which of them is right. */
  | { readonly kind: 'disputed'; readonly earliestMs: number; readonly latestMs: number }
  /** Nobody has answered, and nothing was confirmed before. */
  | { readonly kind: 'unknown' };

export const isSameTime = (a: number, b: number): boolean => Math.abs(a - b) <= clockToleranceMs;

const medianOf = (times: readonly number[]): number =>
  times.toSorted((a, b) => a - b)[(times.length - 1) >> 1]!;

/** `readings` has this server's own among them. `quorum` is the majority of the servers that could answer. */
export function agreeOnTime(readings: readonly ClockReading[], quorum: number): Agreement {
  const walls = readings.map(({ wallMs }) => wallMs);
  const medianMs = medianOf(walls);
  if (walls.filter((wallMs) => isSameTime(wallMs, medianMs)).length >= quorum)
    return { kind: 'agreed', timeMs: medianMs, isMajority: true };
  const confirmed = confirmedTimes(readings);
  if (confirmed.length > 0) return withoutMajority(confirmed);
  return walls.length > 1 ? withoutMajority(walls) : { kind: 'unknown' };
}

/** The server whose wall clock is closest to its confirmed time comes first: it has the best reason to be believed. */
function confirmedTimes(readings: readonly ClockReading[]): number[] {
  return readings
    .flatMap(({ wallMs, confirmedMs }) =>
      confirmedMs === undefined ? [] : [{ confirmedMs, errorMs: Math.abs(wallMs - confirmedMs) }],
    )
    .sort((a, b) => a.errorMs - b.errorMs)
    .map(({ confirmedMs }) => confirmedMs);
}

function withoutMajority(times: readonly number[]): Agreement {
  const earliestMs = Math.min(...times);
  const latestMs = Math.max(...times);
  if (isSameTime(earliestMs, latestMs))
    return { kind: 'agreed', timeMs: times[0]!, isMajority: false };
  // One wrong time among three or more is never the one in the middle.
  if (times.length > 2) return { kind: 'agreed', timeMs: medianOf(times), isMajority: false };
  return { kind: 'disputed', earliestMs, latestMs };
}
