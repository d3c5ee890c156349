/** Durations, sizes, counts and times as people write them. Each reader throws an Error that says what would be right. */
import { parseFreeDuration } from '../../base/free-duration.ts';

type Units = readonly (readonly [name: string, factor: number, spellings: RegExp])[];

const shownDurationUnits = { d: 86_400e9, h: 3600e9, m: 60e9, s: 1e9, ms: 1e6, us: 1e3, ns: 1 };

/** As in the configuration file: K is 1000, KB and KiB are 1024. */
const sizeUnits: Units = [
  ['TiB', 2 ** 40, /^t(ib?|b)$/],
  ['GiB', 2 ** 30, /^g(ib?|b)$/],
  ['MiB', 2 ** 20, /^m(ib?|b)$/],
  ['KiB', 2 ** 10, /^k(ib?|b)$/],
  ['T', 1e12, /^t$/],
  ['G', 1e9, /^g$/],
  ['M', 1e6, /^m$/],
  ['K', 1e3, /^k$/],
  ['B', 1, /^(b|bytes?|)$/],
];

const countUnits: Units = [
  ['M', 1e6, /^m$/],
  ['K', 1e3, /^k$/],
  ['', 1, /^$/],
];

const int64Limit = 2 ** 63;

/** NaN: it is no amount of one of the units. */
function amountOf(text: string, units: Units): number {
  const [, digits, name = ''] =
    /^(\d+(?:\.\d+)?)\s*([a-z]*)$/.exec(text.trim().toLowerCase()) ?? [];
  const [, factor = Number.NaN] = units.find(([, , spellings]) => spellings.test(name)) ?? [];
  return Number(digits) * factor;
}

/** A fraction must not become 0, which means "no limit". */
function checked(amount: number, text: string, advice: string): number {
  if (amount === 0 || (amount >= 1 && amount < int64Limit)) return Math.round(amount);
  throw new Error(`"${text}" ${advice}`);
}

/** In nanoseconds. A bare number is refused: nobody knows its unit. */
export function parseDuration(text: string): number {
  const parsed = Number(parseFreeDuration(text));
  // Less than a nanosecond must not become 0.
  const ns = parsed === 0 && /[1-9]/.test(text) ? Number.NaN : parsed;
  return checked(ns, text, 'is not a duration: write it as 30s, 1h 30m or 7 days');
}

export function parseSize(text: string): number {
  return checked(amountOf(text, sizeUnits), text, 'is not a size: write it as 512 KiB or 1.5 GB');
}

export function parseCount(text: string): number {
  const isGrouped = /^\s*\d{1,3}(,\d{3})+\s*$/.test(text);
  // 1.000 is a thousand in many countries.
  const isFraction = /\.\d+\s*$/.test(text);
  const amount = amountOf(isGrouped ? text.replaceAll(',', '') : text, countUnits);
  return checked(isFraction ? Number.NaN : amount, text, 'is not a count: write it as 5000 or 5k');
}

/** Exactly, in days and smaller units. */
export function durationText(ns: number): string {
  let rest = BigInt(ns);
  const parts: string[] = [];
  for (const [name, factor] of Object.entries(shownDurationUnits)) {
    if (rest >= factor) parts.push(`${rest / BigInt(factor)}${name}`);
    rest %= BigInt(factor);
  }
  return parts.join(' ') || '0s';
}

/** Exactly, in the unit that gives the smallest number. */
export function sizeText(size: number): string {
  const fitting = sizeUnits.filter(([, factor]) => size % factor === 0);
  const [name, factor] = fitting.sort((a, b) => b[1] - a[1])[0] ?? ['B', 1];
  return `${size / factor} ${name}`;
}

/** `15m ago`, a time of today, or a date; in the browser's zone, unless it names one. */
export function parseTime(text: string, now = new Date()): Date {
  const given = text.trim();
  const today = now.toLocaleDateString('sv');
  const dated = /^\d\d?:/.test(given) ? `${today} ${given}` : given;
  const [, day, clock = '00:00', zone = ''] =
    /^(\d{4}-\d\d-\d\d)(?:[T ](\d\d?:\d\d(?::\d\d(?:\.\d+)?)?) ?(Z|[+-]\d\d:\d\d)?)?$/.exec(
      dated,
    ) ?? [];
  const date =
    day === undefined
      ? new Date(now.getTime() - agoMs(given))
      : new Date(isDay(day) ? `${day}T${clock.replace(/^\d:/, '0$&')}${zone}` : Number.NaN);
  if (!Number.isNaN(date.getTime())) return date;
  throw new Error(`"${text}" is not a time: write it as 15m ago, 14:30 or ${today} 14:30`);
}

/** `Date` would take the 31st of February for a day of March. */
const isDay = (day: string): boolean => new Date(day).toJSON()?.startsWith(day) === true;

function agoMs(text: string): number {
  try {
    return parseDuration(text.replace(/\s*ago$/i, '')) / 1e6;
  } catch {
    return Number.NaN;
  }
}
