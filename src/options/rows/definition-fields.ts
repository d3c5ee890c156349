/** Short forms for the rows of declared streams and consumers. Each sets the field of the API that has its key. */
import { goQuote } from '../../base/go-quote.ts';
import type { ConfNode } from '../../conf/node.ts';
import { placeOf } from '../../conf/replacement.ts';
import { readAmount, readFreeDuration, unescapedKey } from '../read/free-readers.ts';
import { ConfigError, type ParseContext, UnreadableValue } from '../read/parse-context.ts';
import { asArray, asBool, asMap, asString } from '../read/readers.ts';
import { fileWords, shapeWords } from '../read/value-words.ts';
import type { Definition } from '../types.ts';
import { asChildren, type OptionRow, readEntries, type ValueShape } from './option-row.ts';
import { withoutReports } from './pasted-info.ts';
import { factsOf } from './row-makers.ts';

export type Field = OptionRow<Definition>;
type Read = (node: ConfNode, key: string, context: ParseContext) => unknown;

function fieldOf(shape: ValueShape, read: Read): (key: string, doc: string) => Field {
  return (key, doc) => ({
    keys: [key],
    shape,
    ...factsOf({ doc }),
    read: (context, node, definition) => {
      // JSON has null for what is not set. A name is required, so there it is the word.
      if (node.written === 'null') {
        if (!/(name|bucket)$/.test(key)) return;
        context.slips.push(
          `"${key}" (${placeOf(node)}) is the word "null": give it a name, or write it in quotes`,
        );
      }
      definition[key] = read(node, key, context);
    },
  });
}

/** The `nats` CLI prints this word. It is read only for the fields that can be without a limit. */
function isUnlimited({ value }: ConfNode, key: string): boolean {
  const isLimit = /^(ttl$|max_(?!waiting))/.test(key);
  return isLimit && typeof value === 'string' && value.toLowerCase() === 'unlimited';
}

const amount = (shape: 'integer' | 'size') =>
  fieldOf(shape, (node, key) => (isUnlimited(node, key) ? -1n : readAmount(node, shape)));

export const text = fieldOf('string', asString);
export const flag = fieldOf('boolean', asBool);
export const count = amount('integer');
export const size = amount('size');
export const duration = fieldOf('free duration', (node, key) =>
  isUnlimited(node, key) ? 0n : readFreeDuration(node),
);
export const texts = fieldOf('string array', (node) => asArray(node).items.map(asString));
export const durations = fieldOf('free durations', (node) =>
  asArray(node).items.map(readFreeDuration),
);
export const time = fieldOf('string', (node) =>
  node.value instanceof Date ? node.value.toISOString() : asString(node),
);
export const textMap = fieldOf(
  'string map',
  (node) =>
    new Map([...asMap(node).entries].map(([name, value]) => [unescapedKey(name), asString(value)])),
);

/** `WorkQueue`, `work_queue` and `Work Queue` are one word. */
const plainWord = (word: string): string => word.toLowerCase().replace(/[\s_-]/g, '');

/** `others` are further words, each with the value that it stands for. */
export function choice(
  key: string,
  values: readonly string[],
  doc: string,
  others: Readonly<Record<string, string>> = {},
): Field {
  const words = new Map(Object.entries(others));
  for (const value of values) words.set(plainWord(value), value);
  return fieldOf({ values }, (node) => {
    const isWord = typeof node.value !== 'object';
    const value = isWord ? words.get(plainWord(String(node.value))) : undefined;
    if (value !== undefined) return value;
    if (typeof node.value !== 'string') throw new UnreadableValue(node, { values }, 'choose one');
    const takes = shapeWords({ values }, fileWords);
    throw new ConfigError(node, `${key} takes ${takes}, not ${goQuote(node.value)}`);
  })(key, doc);
}

export function readDefinition(
  context: ParseContext,
  node: ConfNode,
  fields: readonly Field[],
): Definition {
  const definition: Definition = {};
  readEntries(context, asMap(node), fields, definition);
  return definition;
}

export function block(key: string, fields: readonly Field[], doc: string): Field {
  const read: Read = (node, _key, context) => readDefinition(context, node, fields);
  return { ...fieldOf('block', read)(key, doc), children: asChildren(fields) };
}

export function blocks(key: string, fields: readonly Field[], doc: string): Field {
  const read: Read = (node, _key, context) =>
    asArray(node).items.map((item) => readDefinition(context, item, fields));
  return { ...fieldOf('block array', read)(key, doc), children: asChildren(fields) };
}

/** A stream or consumer, which may be pasted from its info. */
export function readAsset(
  context: ParseContext,
  node: ConfNode,
  fields: readonly Field[],
): Definition {
  return readDefinition(context, withoutReports(context, node, asChildren(fields)), fields);
}

export function assets(key: string, fields: readonly Field[], doc: string): Field {
  const read: Read = (node, _key, context) =>
    asArray(node).items.map((item) => readAsset(context, item, fields));
  return { ...fieldOf('block array', read)(key, doc), children: asChildren(fields) };
}
