import type { OptionRow, ValueShape } from '../rows/option-row.ts';
import { optionRows } from '../table.ts';
import { unsupportedNote } from '../validate/unsupported-options.ts';

/*
 * A JSON Schema (draft 2020-12) of the configuration, for editors: a configuration file may be
 * written as JSON. Keys are accepted in any case there, which a schema cannot say; every spelling
 * of the table is listed.
 */

type Schema = Record<string, unknown>;

const sizePattern = '^-?[0-9]+(\\.[0-9]+)? ?([kmgtpeKMGTPE][iI]?)?[bB]?$';
const durationPattern = '^[-+]?(0|([0-9]+(\\.[0-9]*)?|\\.[0-9]+)(ns|us|µs|ms|s|m|h)+.*)$';

const freeDuration: Schema = { type: ['string', 'integer'] };

const plain: Partial<Record<string, Schema>> = {
  string: { type: 'string' },
  boolean: { type: 'boolean' },
  integer: { type: 'integer' },
  number: { type: 'number' },
  size: { anyOf: [{ type: 'integer' }, { type: 'string', pattern: sizePattern }] },
  'storage size': { type: ['integer', 'string'] },
  duration: { anyOf: [{ type: 'string', pattern: durationPattern }, { type: 'integer' }] },
  'duration text': { type: 'string', pattern: durationPattern },
  'free duration': freeDuration,
  'free durations': { type: 'array', items: freeDuration },
  seconds: { anyOf: [{ type: 'number' }, { type: 'string', pattern: durationPattern }] },
  listen: { type: ['integer', 'string'] },
  strings: { anyOf: [{ type: 'string' }, { type: 'array', items: { type: 'string' } }] },
  'string array': { type: 'array', items: { type: 'string' } },
  'string map': { type: 'object', additionalProperties: { type: 'string' } },
  map: { type: 'object' },
  'boolean map': { type: 'object', additionalProperties: { type: 'boolean' } },
};

/** The schema of a configuration file. */
export function configJsonSchema(): Schema {
  return {
    $schema: 'https://json-schema.org/draft/2020-12/schema',
    title: 'Configuration of tnatsd',
    ...objectSchema(optionRows as unknown as readonly OptionRow<never>[], ''),
  };
}

/** `above` is the path of the block with a dot, or empty. */
function objectSchema(rows: readonly OptionRow<never>[], above: string): Schema {
  const properties: Record<string, Schema> = {};
  for (const row of rows) {
    const [first, ...others] = row.keys;
    properties[first] = rowSchema(row, above + first);
    for (const key of others) {
      properties[key] = {
        ...rowSchema(row, above + first),
        description: `Other spelling of ${first}.`,
      };
    }
  }
  return { type: 'object', properties, additionalProperties: false };
}

function rowSchema(row: OptionRow<never>, path: string): Schema {
  const byDefault = row.byDefault === '' ? '' : ` Default: ${row.byDefault}.`;
  const description = `${row.doc}${byDefault} ${unsupportedNote(path)}`.trimEnd();
  return {
    description,
    ...shapeSchema(row.shape, () => objectSchema(row.children ?? [], `${path}.`)),
  };
}

function shapeSchema(shape: ValueShape, block: () => Schema): Schema {
  if (typeof shape === 'object') {
    if ('values' in shape) return { enum: shape.values };
    return { anyOf: shape.oneOf.map((one) => shapeSchema(one, block)) };
  }
  switch (shape) {
    case 'any':
      return {};
    case 'block':
      return block();
    case 'block array':
      return { type: 'array', items: block() };
    case 'named blocks':
      return { type: 'object', additionalProperties: block() };
    default:
      return plain[shape] ?? {};
  }
}
