import { scaled } from '../base/scaled.ts';
import type { ConfValue } from './node.ts';

/** The value of a lexed number, boolean or date. `problem` is nats-server's error message. */
export type Scalar = { value: ConfValue } | { problem: string };

const INT64_MAX = 2n ** 63n - 1n;
const INT64_MIN = -(2n ** 63n);

/** `k` is 1000; `kb`, `ki` and `kib` are 1024. */
export const sizeUnits = new Map<string, bigint>([['', 1n]]);
for (const [i, letter] of [...'kmgtpe'].entries()) {
  sizeUnits.set(letter, 1000n ** BigInt(i + 1));
  for (const tail of ['b', 'i', 'ib']) sizeUnits.set(letter + tail, 1024n ** BigInt(i + 1));
}

/**
 * An integer with an optional unit, `64kb`. The digits must fit an int64; their product with the
 * unit wraps around, as in nats-server. With a unit that does not exist (`1kbb`) it is a text: nats-server
 * passes over the setting without a word, which may be a password.
 */
export function readInteger(text: string): Scalar {
  const [, digits, rest] = /^([-\p{Nd}]*)(.*)$/su.exec(text) ?? ['', '', ''];
  if (!/^-?[0-9]+$/.test(digits ?? '')) return { problem: `expected integer, but got '${text}'` };
  const number = BigInt(digits ?? '');
  if (number > INT64_MAX || number < INT64_MIN) {
    return { problem: `integer '${text}' is out of the range` };
  }
  const unit = sizeUnits.get((rest ?? '').trim().toLowerCase());
  return { value: unit === undefined ? text : BigInt.asIntN(64, number * unit) };
}

/** `1.5GB` is a size, and `1.5h` a text like `90s`; so is `1.5m`. nats-server refuses them all. */
function readWithUnit(digits: string, name: string): Scalar {
  const unit = name === 'm' ? undefined : sizeUnits.get(name.toLowerCase());
  if (unit === undefined) return { value: digits + name };
  const value = scaled(digits, unit);
  // 0 often means that there is no limit.
  if (value <= INT64_MAX && value >= INT64_MIN && (value !== 0n || Number(digits) === 0))
    return { value };
  return { problem: `size '${digits}${name}' is out of the range` };
}

export function readFloat(text: string): Scalar {
  const [, digits, unit] = /^(-?[0-9]+\.[0-9]+)[ \t]*([a-z]+)$/i.exec(text) ?? [];
  if (digits !== undefined && unit !== undefined) return readWithUnit(digits, unit);
  if (!/^-?[0-9]+\.[0-9]+(?:e[+-]?[0-9]+)?$/i.test(text))
    return { problem: `expected float, but got '${text}'` };
  const value = Number(text);
  if (!Number.isFinite(value)) return { problem: `float '${text}' is out of the range` };
  return { value };
}

export function readBoolean(text: string): Scalar {
  return { value: /^(?:true|yes|on)$/i.test(text) };
}

/** `2024-02-29T23:59:59Z`, with a day that exists. */
export function readDate(text: string): Scalar {
  const parts = /^(\d{4})-(\d\d)-(\d\d)T(\d\d):(\d\d):(\d\d)Z$/.exec(text);
  const problem = { problem: `expected Zulu formatted DateTime, but got '${text}'` };
  if (parts === null) return problem;
  const [year, month, day, hour, minute, second] = parts.slice(1).map(Number) as Six;
  const date = new Date(0);
  date.setUTCFullYear(year, month - 1, day);
  date.setUTCHours(hour, minute, second);
  const same = date.getUTCMonth() === month - 1 && date.getUTCDate() === day;
  if (!same || hour > 23 || minute > 59 || second > 59) return problem;
  return { value: date };
}

type Six = [number, number, number, number, number, number];
