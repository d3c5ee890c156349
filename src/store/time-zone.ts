/** Civil times in the time zones of schedules, as Go computes them. */
import type { TimeZone as Zone } from '../platform/zones/time-zones.ts';

export { findTimeZone as findZone, type TimeZone as Zone } from '../platform/zones/time-zones.ts';

export interface CivilTime {
  readonly year: number;
  /** 1 to 12; more or less is normalised. */
  readonly month: number;
  readonly day: number;
  readonly hour: number;
  readonly minute: number;
  readonly second: number;
  /** 0: Sunday. Ignored where a time is given. */
  readonly weekday: number;
}

export function civilOf(time: number, zone: Zone | undefined): CivilTime {
  const local = new Date((time + (zone?.offsetAt(time) ?? 0)) * 1000);
  return {
    year: local.getUTCFullYear(),
    month: local.getUTCMonth() + 1,
    day: local.getUTCDate(),
    hour: local.getUTCHours(),
    minute: local.getUTCMinutes(),
    second: local.getUTCSeconds(),
    weekday: local.getUTCDay(),
  };
}

/** Seconds since 1970. Where a civil time exists twice or not at all it is the one that Go picks. */
export function secondsOfCivil(civil: CivilTime, zone: Zone | undefined): number {
  const { year, month, day, hour, minute, second } = civil;
  const local = Date.UTC(year, month - 1, day, hour, minute, second) / 1000;
  if (zone === undefined) return local;
  const first = zone.offsetAt(local);
  return first === 0 ? local : local - zone.offsetAt(local - first);
}
