/**
 * When a schedule (`Nats-Schedule`) is due next: `@at <RFC 3339>`, `@every <duration>`, six fields of cron or a
 * name for them (`@hourly`…), in UTC or an IANA time zone. As nats-server computes it.
 *
 * A cron expression is six sets of numbers. The next time is found by moving the smallest wrong field on, from
 * months down to seconds, and beginning anew whenever a larger field wraps: at most five years ahead.
 */
import { parseDuration, second } from '../base/duration.ts';
import { parseRfc3339 } from '../base/rfc3339.ts';
import { type CivilTime, civilOf, secondsOfCivil, type Zone } from './time-zone.ts';

export interface ScheduleTime {
  /** Nanoseconds since 1970. */
  readonly atNs: bigint;
  readonly repeats: boolean;
}

const zeroTimeNs = -62_135_596_800n * second;

const names = new Map([
  ['@yearly', '0 0 0 1 1 *'],
  ['@annually', '0 0 0 1 1 *'],
  ['@monthly', '0 0 0 1 * *'],
  ['@weekly', '0 0 0 * * 0'],
  ['@daily', '0 0 0 * * *'],
  ['@midnight', '0 0 0 * * *'],
  ['@hourly', '0 0 * * * *'],
]);

/**
 * The next time after `fromNs`; what was due while nobody looked is skipped, so that the answer lies after
 * `nowNs` (but for `@at`). Undefined: no such pattern. Null: the pattern says nothing (empty, or Go's zero time).
 */
export function nextSchedule(
  pattern: string,
  zone: Zone | undefined,
  fromNs: bigint,
  nowNs: bigint,
): ScheduleTime | undefined | null {
  if (pattern === '') return null;
  if (pattern.startsWith('@at ')) return zone === undefined ? at(pattern.slice(4)) : undefined;
  if (pattern.startsWith('@every ')) {
    return zone === undefined ? every(pattern.slice(7), fromNs, nowNs) : undefined;
  }
  const cron = parseCron(names.get(pattern) ?? pattern);
  if (cron === undefined) return undefined;
  let next = nextOf(cron, zone, fromNs);
  if (next !== undefined && next < nowNs) next = nextOf(cron, zone, roundToSecond(nowNs));
  return next === undefined ? undefined : { atNs: next, repeats: true };
}

function at(text: string): ScheduleTime | undefined | null {
  const ns = parseRfc3339(text);
  if (ns === undefined) return undefined;
  // To stores 0 means that there is no schedule, and they know no earlier time.
  return ns === zeroTimeNs ? null : { atNs: ns > 0n ? ns : 1n, repeats: false };
}

function every(text: string, fromNs: bigint, nowNs: bigint): ScheduleTime | undefined {
  let interval: bigint;
  try {
    interval = parseDuration(text);
  } catch {
    return undefined;
  }
  if (interval < second) return undefined;
  const next = roundToSecond(fromNs) + interval;
  return { atNs: next < nowNs ? roundToSecond(nowNs) + interval : next, repeats: true };
}

/**
 * When an interval that has run without a break since `fromNs` is due next. Undefined for other patterns, whose times do not depend
 * on when somebody looks.
 */
export function nextInRhythm(pattern: string, fromNs: bigint, nowNs: bigint): bigint | undefined {
  const first = pattern.startsWith('@every ')
    ? every(pattern.slice(7), fromNs, 0n)?.atNs
    : undefined;
  if (first === undefined || first >= nowNs) return first;
  // Each run counts from the whole second that is nearest to the one before.
  const step = roundToSecond(first) - roundToSecond(fromNs);
  return first + ((nowNs - first + step - 1n) / step) * step;
}

/** Half a second rounds up. */
function roundToSecond(ns: bigint): bigint {
  return ((ns + second / 2n) / second) * second;
}

// ---- cron ----

/** Which numbers a field allows; `star`: the field was open. */
interface Field {
  readonly allowed: readonly boolean[];
  readonly star: boolean;
}

interface Cron {
  readonly second: Field;
  readonly minute: Field;
  readonly hour: Field;
  readonly day: Field;
  readonly month: Field;
  readonly weekday: Field;
}

const monthNames = [
  'jan',
  'feb',
  'mar',
  'apr',
  'may',
  'jun',
  'jul',
  'aug',
  'sep',
  'oct',
  'nov',
  'dec',
];
const weekdayNames = ['sun', 'mon', 'tue', 'wed', 'thu', 'fri', 'sat'];

function parseCron(pattern: string): Cron | undefined {
  const fields = pattern.split(/[\t\n\v\f\r \u0085\u00a0]+/).filter((field) => field !== '');
  if (fields.length !== 6) return undefined;
  const [s, m, h, d, mo, w] = fields as [string, string, string, string, string, string];
  const parsed = [
    parseField(s, 0, 59, []),
    parseField(m, 0, 59, []),
    parseField(h, 0, 23, []),
    parseField(d, 1, 31, []),
    parseField(mo, 1, 12, monthNames),
    parseField(w, 0, 6, weekdayNames),
  ];
  if (parsed.includes(undefined)) return undefined;
  const [second, minute, hour, day, month, weekday] = parsed as [
    Field,
    Field,
    Field,
    Field,
    Field,
    Field,
  ];
  // A field of commas allows nothing: no time would be found, second by second.
  const possible = [second, minute, hour, month].every(({ allowed }) => allowed.includes(true));
  return possible ? { second, minute, hour, day, month, weekday } : undefined;
}

function parseField(
  text: string,
  min: number,
  max: number,
  words: readonly string[],
): Field | undefined {
  const allowed = new Array<boolean>(64).fill(false);
  let star = false;
  for (const range of text.split(',')) {
    if (range === '') continue;
    const parsed = parseRange(range, min, max, words);
    if (parsed === undefined) return undefined;
    for (let n = parsed.from; n <= parsed.to; n += parsed.step) allowed[n] = true;
    if (parsed.star) star = true;
  }
  return { allowed, star };
}

interface Range {
  readonly from: number;
  readonly to: number;
  readonly step: number;
  readonly star: boolean;
}

/** `*`, `5`, `5-9`, each with `/step`; `5/2` runs to the end. */
function parseRange(
  text: string,
  min: number,
  max: number,
  words: readonly string[],
): Range | undefined {
  const [span = '', stepText, ...more] = text.split('/');
  const [low = '', high, ...others] = span.split('-');
  if (more.length > 0) return undefined;
  const open = low === '*' || low === '?';
  let from: number | undefined = min;
  let to: number | undefined = max;
  if (!open) {
    if (others.length > 0) return undefined;
    from = numberOf(low, min, words);
    to = high === undefined ? from : numberOf(high, min, words);
  }
  const step = stepText === undefined ? 1 : numberOf(stepText, 0, []);
  if (from === undefined || to === undefined || step === undefined) return undefined;
  if (stepText !== undefined && high === undefined) to = max;
  if (from < min || to > max || from > to || step === 0) return undefined;
  return { from, to, step, star: open && step === 1 };
}

function numberOf(text: string, first: number, words: readonly string[]): number | undefined {
  const word = words.indexOf(text.toLowerCase());
  if (word >= 0) return word + first;
  return /^\+?[0-9]{1,18}$/.test(text) ? Number(text) : undefined;
}

/** The first time after `fromNs` that the expression names; undefined when there is none within five years. */
function nextOf(cron: Cron, zone: Zone | undefined, fromNs: bigint): bigint | undefined {
  let time = Number(fromNs / second) + 1;
  let civil = civilOf(time, zone);
  const lastYear = civil.year + 5;
  /** A larger field was moved: smaller ones begin at their start. */
  let moved = false;
  const goTo = (seconds: number): void => {
    time = seconds;
    civil = civilOf(time, zone);
  };
  const goToCivil = (to: CivilTime): void => goTo(secondsOfCivil(to, zone));
  for (;;) {
    if (civil.year > lastYear) return undefined;
    if (!findMonth() || !findDay() || !findHour()) continue;
    if (!findSmall(60, cron.minute, () => civil.minute)) continue;
    if (!findSmall(1, cron.second, () => civil.second)) continue;
    return BigInt(time) * second;
  }

  /** Each returns false when it wrapped around: the larger fields must be looked at again. */
  function findMonth(): boolean {
    while (!cron.month.allowed[civil.month]) {
      if (!moved) goToCivil({ ...civil, day: 1, hour: 0, minute: 0, second: 0 });
      moved = true;
      goToCivil({ ...civil, month: civil.month + 1 });
      if (civil.month === 1) return false;
    }
    return true;
  }

  function findDay(): boolean {
    while (!dayMatches(cron, civil)) {
      if (!moved) goToCivil({ ...civil, hour: 0, minute: 0, second: 0 });
      moved = true;
      goToCivil({ ...civil, day: civil.day + 1 });
      if (civil.day === 1) return false;
    }
    return true;
  }

  function findHour(): boolean {
    while (!cron.hour.allowed[civil.hour]) {
      if (!moved) goToCivil({ ...civil, minute: 0, second: 0 });
      moved = true;
      goTo(time + 3600);
      if (civil.hour === 0) return false;
    }
    return true;
  }

  function findSmall(step: number, field: Field, value: () => number): boolean {
    while (!field.allowed[value()]) {
      if (!moved) goTo(time - (((time % step) + step) % step));
      moved = true;
      goTo(time + step);
      if (value() === 0) return false;
    }
    return true;
  }
}

/** Days of the month and of the week: either suffices when both are restricted. */
function dayMatches({ day, weekday }: Cron, civil: CivilTime): boolean {
  const byDay = day.allowed[civil.day] === true;
  const byWeekday = weekday.allowed[civil.weekday] === true;
  return day.star || weekday.star ? byDay && byWeekday : byDay || byWeekday;
}
