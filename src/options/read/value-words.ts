import { type ConfNode, type ConfValue, isConfArray, isConfMap } from '../../conf/node.ts';
import type { OptionRow, ValueShape } from '../rows/option-row.ts';

/**
 * Describes and tests the value shapes of the option table. Errors about a value of the wrong kind are built from this, for authors of
 * files and of programs.
 */

/** The names of values in messages: one set for files, one for JavaScript. */
export interface ValueWords {
  readonly shapes: Readonly<Record<PlainShape, string>>;
  readonly kinds: Readonly<Record<ValueKind, string>>;
  readonly quote: (text: string) => string;
}

type PlainShape = Extract<ValueShape, string>;
type ValueKind = 'text' | 'whole' | 'fraction' | 'boolean' | 'date' | 'list' | 'block';

export const fileWords: ValueWords = {
  shapes: {
    string: 'a string',
    boolean: 'true or false',
    integer: 'a whole number',
    number: 'a number',
    size: 'a number of bytes such as 64KB',
    'storage size': 'a number of bytes such as 10GB',
    duration: 'a duration such as "30s"',
    'duration text': 'a duration such as "30s"',
    'free duration': 'a duration such as "30s"',
    'free durations': 'a list of durations such as ["30s", "5m"]',
    seconds: 'seconds or a duration such as "2s"',
    listen: 'a port or "host:port"',
    strings: 'a string or a list of strings',
    'string array': 'a list of strings',
    'string map': 'a block of names and strings',
    'boolean map': 'a block of names with true or false',
    map: 'a block { … }',
    block: 'a block { … }',
    'block array': 'a list of blocks [ { … } ]',
    'named blocks': 'a block of names and blocks',
    any: 'another value',
  },
  kinds: {
    text: 'a string',
    whole: 'a number',
    fraction: 'a number with a fraction',
    boolean: 'true or false',
    date: 'a date',
    list: 'a list',
    block: 'a block',
  },
  quote: (text) => `"${text}"`,
};

export const programWords: ValueWords = {
  shapes: {
    string: 'a string',
    boolean: 'true or false',
    integer: 'an integer',
    number: 'a number',
    size: "a number of bytes or a string such as '64kb'",
    'storage size': "a number of bytes or a string such as '10gb'",
    duration: "a string such as '30s'",
    'duration text': "a string such as '30s'",
    'free duration': "a string such as '30s'",
    'free durations': "an array of strings such as '30s'",
    seconds: "a number of seconds or a string such as '2s'",
    listen: "a port number or a string such as '127.0.0.1:8222'",
    strings: 'a string or an array of strings',
    'string array': 'an array of strings',
    'string map': 'an object of strings',
    'boolean map': 'an object of booleans',
    map: 'an object',
    block: 'an object',
    'block array': 'an array of objects',
    'named blocks': 'an object of objects',
    any: 'another value',
  },
  kinds: {
    text: 'a string',
    whole: 'a number',
    fraction: 'a number with a fraction',
    boolean: 'a boolean',
    date: 'a date',
    list: 'an array',
    block: 'an object',
  },
  quote: (text) => `'${text}'`,
};

/** Describes the values that an option takes: `a text or a list of texts`. */
export function shapeWords(shape: ValueShape, words: ValueWords): string {
  if (typeof shape === 'string') return words.shapes[shape];
  if ('values' in shape) return either(shape.values.map(words.quote));
  return either(shape.oneOf.map((one) => shapeWords(one, words)));
}

/** `a, b or c`. */
function either(choices: readonly string[]): string {
  const [last = '', ...others] = [...new Set(choices)].reverse();
  return others.length === 0 ? last : `${others.reverse().join(', ')} or ${last}`;
}

function kindOf(value: ConfValue): ValueKind {
  switch (typeof value) {
    case 'string':
      return 'text';
    case 'bigint':
      return 'whole';
    case 'number':
      return 'fraction';
    case 'boolean':
      return 'boolean';
    default:
      if (value instanceof Date) return 'date';
      return isConfArray(value) ? 'list' : 'block';
  }
}

const takes: Readonly<Record<PlainShape, (value: ConfValue) => boolean>> = {
  string: (value) => typeof value === 'string',
  boolean: (value) => typeof value === 'boolean',
  integer: (value) => typeof value === 'bigint' || Number.isSafeInteger(value),
  number: (value) => typeof value === 'bigint' || typeof value === 'number',
  size: (value) => typeof value === 'bigint' || Number.isSafeInteger(value),
  'storage size': (value) => typeof value === 'string' || typeof value === 'bigint',
  duration: (value) => typeof value === 'string' || typeof value === 'bigint',
  'duration text': (value) => typeof value === 'string',
  'free duration': (value) => typeof value === 'string',
  'free durations': isConfArray,
  seconds: (value) => ['string', 'bigint', 'number'].includes(typeof value),
  listen: (value) => typeof value === 'string' || typeof value === 'bigint',
  strings: (value) => typeof value === 'string' || areItems(value, 'string'),
  'string array': (value) => areItems(value, 'string'),
  'string map': (value) => areEntries(value, 'string'),
  'boolean map': (value) => areEntries(value, 'boolean'),
  map: isConfMap,
  block: isConfMap,
  'block array': (value) => areItems(value, 'block'),
  'named blocks': (value) => areEntries(value, 'block'),
  any: () => true,
};

function areItems(value: ConfValue, shape: PlainShape): boolean {
  return isConfArray(value) && value.items.every((item) => takes[shape](item.value));
}

function areEntries(value: ConfValue, shape: PlainShape): boolean {
  return isConfMap(value) && [...value.entries.values()].every((item) => takes[shape](item.value));
}

/** Is the value of a kind that such an option takes? Its rules may refuse it all the same. */
export function fitsShape(shape: ValueShape, value: ConfValue): boolean {
  if (typeof shape === 'string') return takes[shape](value);
  if ('values' in shape) return typeof value === 'string';
  return shape.oneOf.some((one) => fitsShape(one, value));
}

/** Programs that keep numbers as floats write `4222.0`: where only whole numbers fit, it becomes one. */
export function makeWhole(shape: ValueShape, node: ConfNode): void {
  if (typeof node.value !== 'number' || !Number.isSafeInteger(node.value)) return;
  if (fitsShape(shape, 1n) && !fitsShape(shape, 0.5)) node.value = BigInt(node.value);
}

/** Describes the value that was found instead of the expected one: `a number`, `a list with a number`. */
export function valueWords(value: ConfValue, words: ValueWords): string {
  const outer = words.kinds[kindOf(value)];
  const members = isConfArray(value)
    ? value.items
    : isConfMap(value)
      ? [...value.entries.values()]
      : [];
  const odd = members.find((member) => typeof member.value !== 'string') ?? members[0];
  return odd === undefined ? outer : `${outer} with ${words.kinds[kindOf(odd.value)]}`;
}

const formed = new Set<unknown>([
  ...['duration', 'duration text', 'seconds', 'listen', 'size', 'storage size'],
]);

/** Does it take texts of a certain form? */
export function hasForm(shape: ValueShape): boolean {
  const choices = typeof shape === 'object' && 'oneOf' in shape ? shape.oneOf : [shape];
  return choices.some((one) => formed.has(one));
}

/** Is a number without a unit only tolerated there? */
export function wantsUnit(shape: ValueShape): boolean {
  const choices = typeof shape === 'object' && 'oneOf' in shape ? shape.oneOf : [shape];
  return choices.includes('duration') || choices.includes('free duration');
}

/** `30m` without quotes, which the language takes for 30 million. */
export function unquotedMinutes({ value, written = '' }: ConfNode): string | undefined {
  return typeof value === 'bigint' && /^\d+m$/.test(written) ? written : undefined;
}

/** Does it take a duration in the forms of nats-server? */
export function takesGoDuration(shape: ValueShape): boolean {
  if (typeof shape === 'object') return 'oneOf' in shape && shape.oneOf.some(takesGoDuration);
  return shape === 'duration' || shape === 'duration text' || shape === 'seconds';
}

export type DurationFacts = Pick<OptionRow<never>, 'shape' | 'minutes'>;

/**
 * Turns `2m` into `"2m"` in the value of a row that takes durations. The language reads it as two million, and nats-server takes that for
 * seconds: 23 days. Nobody means that of a timeout or an interval. A row keeps that meaning where a shorter time would delete something.
 */
export function quoteMinutes({ shape, minutes }: DurationFacts, node: ConfNode): void {
  if (minutes === 'need quotes' || !(minutes === 'read' || takesGoDuration(shape))) return;
  for (const one of isConfArray(node.value) ? node.value.items : [node]) {
    one.value = unquotedMinutes(one) ?? one.value;
  }
}

/** Advice on what to write in place of a duration that still counts as millions of seconds. Undefined if it does not. */
export function millionsAdvice({ shape }: DurationFacts, node: ConfNode): string | undefined {
  const { value, written = '' } = node;
  if (!takesGoDuration(shape) || typeof value !== 'bigint' || !/^\d+m$/i.test(written)) return;
  return `without quotes ${written} is ${value}, so write "${written.toLowerCase()}" for minutes`;
}

const number = /^(?!.*\.\d+m$)[+-]?\d+(\.\d+)?([kmgtpe]i?b?)?$/i;
const truth = /^(true|false|yes|no|on|off)$/i;

/** Advice on quoting the value in a file. Empty if quotes are not the cause. */
export function quotesAdvice(shape: ValueShape, node: ConfNode): string {
  const { value, variable } = node;
  const scalar = typeof value !== 'object';
  const isChoice = typeof shape === 'object' && 'values' in shape;
  const takesAnyText = fitsShape(shape, 'text') && !hasForm(shape) && !isChoice;
  if (scalar && typeof value !== 'string' && takesAnyText) {
    if (variable === undefined) return 'write it in quotes';
    return `the value of ${variable} needs quotes of its own, such as '"123"'`;
  }
  if (typeof value !== 'string') return '';
  if (value === 'null') return 'leave it out for the default';
  const bare = number.test(value)
    ? fitsShape(shape, 1n)
    : truth.test(value) && fitsShape(shape, true);
  return bare ? 'write it without quotes' : '';
}
