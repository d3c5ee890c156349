/** Readers for the options that only tnatsd has. Those of nats-server take only its forms, so that both can share a file. */
import { parseJson } from '../../base/foreign-json.ts';
import { parseFreeDuration } from '../../base/free-duration.ts';
import type { ConfNode } from '../../conf/node.ts';
import { second } from '../duration.ts';
import { UnreadableValue } from './parse-context.ts';
import { parseAmount } from './quantities.ts';
import { unquotedMinutes } from './value-words.ts';

/** A whole number without a unit, however the language has taken it: `6e10` is a text to it. */
export function plainNumberOf({ value, written = '' }: ConfNode): bigint | undefined {
  if (/^[\d.]+[a-z]+$/i.test(written)) return undefined;
  if (typeof value === 'bigint') return value;
  if (typeof value === 'number') return Number.isInteger(value) ? BigInt(value) : undefined;
  return typeof value === 'string' && /^\d+(e\+?\d+)?$/i.test(value)
    ? parseAmount(value)
    : undefined;
}

/**
 * In nanoseconds. A number without a unit counts as the API's nanoseconds only if it makes whole seconds: who writes
 * 3600 or 604800000 means seconds or milliseconds, and would lose all messages at once.
 */
export function readFreeDuration(node: ConfNode): bigint {
  const number = plainNumberOf(node);
  if (number !== undefined && number % second === 0n) return number;
  if (number !== undefined) {
    const advice = `add a unit, such as ${number}s or ${number}ms`;
    throw new UnreadableValue(node, 'free duration', advice);
  }
  const text = unquotedMinutes(node) ?? node.value;
  const ns = typeof text === 'string' ? parseFreeDuration(text) : undefined;
  if (ns !== undefined) return ns;
  const advice = 'the units are ms, s, m (minutes), h, d, w and y, up to 292 years';
  throw new UnreadableValue(node, 'free duration', advice);
}

const amountAdvice = {
  size: 'write it as 1048576, 512KB or 1.5GB',
  integer: 'write it as 10000 or 10k',
} as const;

export function readAmount(node: ConfNode, shape: 'size' | 'integer'): bigint {
  const { value } = node;
  if (typeof value === 'bigint') return value;
  const amount = typeof value === 'string' ? parseAmount(value) : plainNumberOf(node);
  if (amount !== undefined) return amount;
  throw new UnreadableValue(node, shape, amountAdvice[shape]);
}

/** The language has no escapes in keys, but programs that write JSON use them: `\u00e9`, `\u003e`, `\/`. */
export function unescapedKey(key: string): string {
  if (!key.includes('\\')) return key;
  return (parseJson(`"${key}"`) as string | undefined) ?? key;
}
