/** The message that a due schedule produces, from the message that is the schedule. */

import { rfc3339Of } from '../../base/rfc3339.ts';
import type { Clock } from '../../platform/clock.ts';
import { parseMessageTtl } from '../../store/message-ttl.ts';
import { nextSchedule } from '../../store/schedule-time.ts';
import { findZone, type Zone } from '../../store/time-zone.ts';
import { withHeaderAdded, withoutHeader, withoutHeaderPrefix } from './header-edit.ts';
import { HeaderScan, headers } from './header-scan.ts';
import { reportRounding } from './schedule-rounding.ts';

export interface Produced {
  readonly subject: string;
  readonly header: Buffer | undefined;
  readonly payload: Buffer;
}

/** What is read of a schedule before its message can be made. */
export interface ScheduleSpec {
  readonly target: string;
  /** Whose last message is repeated; '': the schedule's own content. */
  readonly source: string;
  readonly ttl: string;
  readonly rollup: string;
  /** `purge` when the schedule has done its work, or when it is due next. */
  readonly next: string;
}

const scan = new HeaderScan();

/** Undefined: the message is no schedule any more. */
export function readSchedule(
  header: Buffer | undefined,
  nowNs: bigint,
  clock: Clock,
): ScheduleSpec | undefined {
  if (header === undefined) return undefined;
  scan.scan(header, 0, header.length);
  const zone = scan.has(headers.scheduleTimeZone)
    ? findZone(scan.text(headers.scheduleTimeZone))
    : undefined;
  if (zone === undefined && scan.has(headers.scheduleTimeZone)) return undefined;
  const time = nextSchedule(scan.text(headers.schedule), zone, nowNs, nowNs);
  const ttl = scan.text(headers.scheduleTtl);
  const target = scan.text(headers.scheduleTarget);
  if (!time || target === '' || parseMessageTtl(ttl) === undefined) return undefined;
  reportRounding(clock, scan.text(headers.schedule), nowNs, time.atNs);
  return {
    target,
    source: scan.text(headers.scheduleSource),
    ttl,
    rollup: scan.text(headers.scheduleRollup),
    next: time.repeats ? timeIn(time.atNs, zone) : 'purge',
  };
}

/** `header` and `payload`: the content, of the schedule or of its source's last message. */
export function produce(
  spec: ScheduleSpec,
  scheduler: string,
  content: Buffer | undefined,
  payload: Buffer,
): Produced {
  let header = content && withoutHeaderPrefix(content, 'Nats-Schedule');
  header &&= withoutHeaderPrefix(header, 'Nats-Expected-');
  for (const name of ['Nats-Msg-Id', 'Nats-TTL', 'Nats-Rollup']) {
    header &&= withoutHeader(header, name);
  }
  header = withHeaderAdded(header, 'Nats-Scheduler', scheduler);
  header = withHeaderAdded(header, 'Nats-Schedule-Next', spec.next);
  if (spec.ttl !== '') header = withHeaderAdded(header, 'Nats-TTL', spec.ttl);
  if (spec.rollup !== '') header = withHeaderAdded(header, 'Nats-Rollup', spec.rollup);
  return { subject: spec.target, header, payload };
}

/** RFC 3339 with the zone's offset, as Go prints a time in its location. */
function timeIn(ns: bigint, zone: Zone | undefined): string {
  const seconds = Number(ns / 1_000_000_000n);
  const nanos = Number(ns % 1_000_000_000n);
  const offset = zone?.offsetAt(seconds) ?? 0;
  const text = rfc3339Of(seconds + offset, nanos);
  if (offset === 0) return text;
  const minutes = Math.trunc(Math.abs(offset) / 60);
  const two = (n: number): string => String(n).padStart(2, '0');
  const sign = offset < 0 ? '-' : '+';
  return `${text.slice(0, -1)}${sign}${two(Math.floor(minutes / 60))}:${two(minutes % 60)}`;
}
