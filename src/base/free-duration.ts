/** Durations as people type them, in configurations, flags, tests and the dashboard. It also runs in a browser. */
import { scaled } from './scaled.ts';

const second = 1_000_000_000n;
const day = 86_400n * second;

const units: readonly [RegExp, bigint][] = [
  [/^(y|yrs?|years?)$/i, 365n * day],
  [/^(w|weeks?)$/i, 7n * day],
  [/^(d|days?)$/i, day],
  [/^(h|hrs?|hours?)$/i, 3600n * second],
  // Some mean months by a capital M.
  [/^m$/, 60n * second],
  [/^(mins?|minutes?)$/i, 60n * second],
  [/^(s|secs?|seconds?)$/i, second],
  [/^(ms|milliseconds?)$/i, 1_000_000n],
  [/^[uµμ]s$/, 1000n],
  [/^ns$/, 1n],
];

/** In nanoseconds: Go's forms, and `7d`, `7 days`, `1w`, `1h 30m`. Undefined for any other text, and beyond 64 bits. */
export function parseFreeDuration(text: string): bigint | undefined {
  const unsigned = text.trim().replace(/^[+-](?!\s)/, '');
  if (unsigned === '0') return 0n;
  let total = 0n;
  for (const part of unsigned.split(/(?<=\p{L})\s*(?=[\d.])/u)) {
    const [, digits = '', name = ''] = /^(\d+(?:\.\d*)?|\.\d+)\s*(\p{L}+)$/u.exec(part) ?? [];
    const unit = units.find(([names]) => names.test(name))?.[1];
    if (unit === undefined) return undefined;
    total += scaled(digits, unit);
  }
  if (text.trim().startsWith('-')) total = -total;
  return BigInt.asIntN(64, total) === total ? total : undefined;
}
