/** Durations, sizes and counts as people type them and as the `nats` CLI prints them. Each reader gives undefined for any other text. */
import { scaled, sizeUnits } from '../../conf/scalars.ts';
import {
  DurationError,
  hour,
  microsecond,
  millisecond,
  minute,
  parseDuration,
  second,
} from '../duration.ts';

export const day = 24n * hour;

const durationUnits: readonly [RegExp, bigint][] = [
  [/^(y|yrs?|years?)$/i, 365n * day],
  [/^(w|weeks?)$/i, 7n * day],
  [/^(d|days?)$/i, day],
  [/^(h|hrs?|hours?)$/i, hour],
  // Some mean months by a capital M.
  [/^m$/, minute],
  [/^(mins?|minutes?)$/i, minute],
  [/^(s|secs?|seconds?)$/i, second],
  [/^(ms|milliseconds?)$/i, millisecond],
  [/^[uµμ]s$/, microsecond],
  [/^ns$/, 1n],
];

function asInt64(value: bigint): bigint | undefined {
  return BigInt.asIntN(64, value) === value ? value : undefined;
}

/** In nanoseconds: Go's forms, and `7d`, `7 days`, `1w`, `1h 30m`. */
export function parseFreeDuration(text: string): bigint | undefined {
  try {
    return parseDuration(text.trim());
  } catch (error) {
    if (!(error instanceof DurationError)) throw error;
  }
  let total = 0n;
  for (const part of text.trim().split(/(?<=\p{L})\s*(?=\d)/u)) {
    const [, digits = '', name = ''] = /^(\d+(?:\.\d+)?)\s*(\p{L}+)$/u.exec(part) ?? [];
    const unit = durationUnits.find(([names]) => names.test(name))?.[1];
    if (unit === undefined) return undefined;
    total += scaled(digits, unit);
  }
  return asInt64(total);
}

/** `1.5GB`, `512 KiB`, `5k`, `10,000`, `10_000`, `1e6`. The units are those of the configuration language. */
export function parseAmount(text: string): bigint | undefined {
  const given = text.trim().toLowerCase();
  const power = /^(\d+)e\+?(\d\d?)$/.exec(given);
  if (power !== null) return asInt64(BigInt(power[1]!) * 10n ** BigInt(power[2]!));
  const [, whole, fraction = '', name = ''] =
    /^(-?\d+|[1-9]\d{0,2}(?:[,_\s]\d{3})+)(\.\d+)?\s*([a-z]*)$/.exec(given) ?? [];
  const unit = sizeUnits.get(/^(b|bytes?)$/.test(name) ? '' : name);
  if (whole === undefined || unit === undefined) return undefined;
  // In many countries 1.000 is a thousand, and 1,500 GB is one and a half.
  if (unit === 1n ? fraction !== '' : /^\d+,\d+$/.test(whole + fraction)) return undefined;
  const amount = scaled(whole.replace(/[,_\s]/g, '') + fraction, unit);
  // 0 means that there is no limit.
  return amount === 0n && /[1-9]/.test(fraction) ? undefined : asInt64(amount);
}
