/** Short forms for the rows of declared streams and consumers. Each sets the field of the API that has its key. */
import { goQuote } from '../../base/go-quote.ts';
import type { ConfNode } from '../../conf/node.ts';
import { ConfigError, type ParseContext } from '../read/parse-context.ts';
import { asArray, asBool, asInt64, asMap, asString, readDurationText } from '../read/readers.ts';
import { fileWords, shapeWords } from '../read/value-words.ts';
import type { Definition } from '../types.ts';
import { asChildren, type OptionRow, readEntries, type ValueShape } from './option-row.ts';
import { factsOf } from './row-makers.ts';

export type Field = OptionRow<Definition>;
type Read = (node: ConfNode, key: string, context: ParseContext) => unknown;

function fieldOf(shape: ValueShape, read: Read): (key: string, doc: string) => Field {
  return (key, doc) => ({
    keys: [key],
    shape,
    ...factsOf({ doc }),
    read: (context, node, definition) => {
      definition[key] = read(node, key, context);
    },
  });
}

/** A bare number is refused: the API would take it for nanoseconds, and other options take it for seconds. */
function readNanos(node: ConfNode, key: string): bigint {
  return readDurationText(node, asString(node), (reason) => `error parsing ${key}: ${reason}`);
}

export const text = fieldOf('string', asString);
export const flag = fieldOf('boolean', asBool);
export const count = fieldOf('integer', asInt64);
export const size = fieldOf('size', asInt64);
export const duration = fieldOf('duration text', readNanos);
export const texts = fieldOf('string array', (node) => asArray(node).items.map(asString));
export const durations = fieldOf('string array', (node, key) =>
  asArray(node).items.map((item) => readNanos(item, key)),
);
export const time = fieldOf('string', (node) =>
  node.value instanceof Date ? node.value.toISOString() : asString(node),
);
export const textMap = fieldOf(
  'string map',
  (node) => new Map([...asMap(node).entries].map(([name, value]) => [name, asString(value)])),
);

export function choice(key: string, values: readonly string[], doc: string): Field {
  return fieldOf({ values }, (node) => {
    const value = asString(node);
    if (values.includes(value)) return value;
    const takes = shapeWords({ values }, fileWords);
    throw new ConfigError(node, `${key} takes ${takes}, not ${goQuote(value)}`);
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
