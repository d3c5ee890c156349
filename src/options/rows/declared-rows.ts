/**
 * `streams`, `buckets` and `object_stores` of a block `jetstream`. Only a wrong form is an error of the configuration. A
 * declaration that breaks a rule carries its error, and is refused alone, like one that breaks a rule of the API
 * (jetstream/declared/). A bucket becomes the stream that the official clients make for it (ADR-8, ADR-20).
 */
import { goQuote } from '../../base/go-quote.ts';
import type { ConfNode } from '../../conf/node.ts';
import { placeOf } from '../../conf/replacement.ts';
import type { ParseContext } from '../read/parse-context.ts';
import { asArray } from '../read/readers.ts';
import type { DeclaredStream, Definition } from '../types.ts';
import { count, duration, type Field, readAsset, size, text } from './definition-fields.ts';
import { asChildren, type OptionRow } from './option-row.ts';
import { factsOf } from './row-makers.ts';
import { sharedFields, streamFields } from './stream-fields.ts';

type Declare = (definition: Definition, node: ConfNode) => DeclaredStream;

const historyMax = 64n;
const { republish, ...ofAllBuckets } = sharedFields;

const revision = count(
  'revision',
  'Enables [updates](DECLARED.md#updates): an existing stream, consumer or bucket with a lower revision is updated to the declared values.',
);

export const objectStoreFields: Field[] = [
  { ...text('bucket', 'The name. Required.'), keys: ['bucket', 'name'] },
  duration('ttl', 'How long a value is kept.'),
  ...Object.values(ofAllBuckets),
  revision,
];

export const bucketFields: Field[] = [
  ...objectStoreFields,
  count('history', `Values kept for each key, 1 to ${historyMax}. The default is 1.`),
  size('max_value_size', 'Maximum size of a value.'),
  duration(
    'limit_marker_ttl',
    'TTL of the marker for a key that has expired; also allows a TTL per key.',
  ),
  republish,
];

const nameOf = (name: unknown): string => (typeof name === 'string' ? name : '');
const unnamed = (what: string): string =>
  `a declared ${what} needs a name: add one, such as name: "orders"`;

/** With the first of its errors, if it has any. The options of a program have no places. */
function refusing<One extends { error?: string }>(
  one: One,
  node: ConfNode,
  ...errors: (string | false)[]
): One {
  const error = errors.find((text) => text !== false);
  if (error === undefined || one.error !== undefined) return one;
  return { ...one, error: node.file === '' ? error : `${error} (${placeOf(node)})` };
}

function bucketNameError(name: string): string | false {
  if (name === '') return unnamed('bucket');
  return (
    !/^[\w-]+$/.test(name) &&
    `the name of a bucket takes letters, digits, _ and -, not ${goQuote(name)}`
  );
}

function declareStream({ consumers = [], ...config }: Definition, node: ConfNode): DeclaredStream {
  const name = nameOf(config.name);
  const names = (consumers as Definition[]).map((consumer) => nameOf(consumer.durable_name));
  const declared = (consumers as Definition[]).map((consumer, at) =>
    refusing<DeclaredStream['consumers'][number]>(
      {
        name: names[at]!,
        config: { ack_policy: 'explicit', ...consumer },
        implied: consumer.ack_policy === undefined ? ['ack_policy'] : [],
      },
      node,
      names[at] === '' && unnamed(`consumer of stream ${name}`),
      names.indexOf(names[at]!) < at &&
        `consumer ${names[at]} of stream ${name} is declared twice: remove one`,
    ),
  );
  const stream: DeclaredStream = { name, config, consumers: declared };
  return refusing(stream, node, name === '' && unnamed('stream'));
}

function bucketStream(name: string, subjects: string[], fields: Definition): DeclaredStream {
  const fixed = { name, subjects, discard: 'new', allow_rollup_hdrs: true, allow_direct: true };
  const entries = Object.entries({ ...fixed, ...fields }).filter(
    ([, value]) => value !== undefined,
  );
  return { name, config: Object.fromEntries(entries), consumers: [] };
}

function declareBucket(definition: Definition, node: ConfNode): DeclaredStream {
  const { bucket, ttl, history = 1n, max_value_size, limit_marker_ttl, ...shared } = definition;
  const name = nameOf(bucket);
  const kept = history as bigint;
  const stream = bucketStream(`KV_${name}`, [`$KV.${name}.>`], {
    ...shared,
    deny_delete: true,
    max_age: ttl,
    max_msgs_per_subject: kept,
    max_msg_size: max_value_size,
    allow_msg_ttl: limit_marker_ttl ? true : undefined,
    subject_delete_marker_ttl: limit_marker_ttl,
  });
  stream.implied = definition.history === undefined ? ['max_msgs_per_subject'] : [];
  return refusing(
    stream,
    node,
    bucketNameError(name),
    (kept < 1n || kept > historyMax) &&
      `history of bucket ${name} takes 1 to ${historyMax}, not ${kept}`,
  );
}

function declareObjectStore(
  { bucket, ttl, ...shared }: Definition,
  node: ConfNode,
): DeclaredStream {
  const name = nameOf(bucket);
  const stream = bucketStream(`OBJ_${name}`, [`$O.${name}.C.>`, `$O.${name}.M.>`], {
    ...shared,
    max_age: ttl,
  });
  return refusing(stream, node, bucketNameError(name));
}

function declareRevised(
  declare: Declare,
  { revision: given, ...definition }: Definition,
  node: ConfNode,
): DeclaredStream {
  const declared = declare(definition, node);
  if (given === undefined) return declared;
  const number = Number(given);
  if (number >= 1 && Number.isSafeInteger(number)) return { ...declared, revision: number };
  return refusing(
    declared,
    node,
    `revision of stream ${declared.name} takes 1 to ${Number.MAX_SAFE_INTEGER}, not ${given as bigint}: begin with 1, and raise it with each change`,
  );
}

/** The options of a program are read after its file, and win over it. */
const readings = new WeakMap<DeclaredStream, ParseContext>();

function add(
  context: ParseContext,
  node: ConfNode,
  list: DeclaredStream[],
  one: DeclaredStream,
): void {
  const at = list.findIndex(({ name }) => name === one.name);
  if (at >= 0 && readings.get(list[at]!) === context) {
    list.push(refusing(one, node, `stream ${one.name} is declared twice: remove one`));
    return;
  }
  readings.set(one, context);
  list[at < 0 ? list.length : at] = one;
}

/** The rows for `streams`, `buckets` and `object_stores`. */
export function declaredRows<Target>(
  listOf: (target: Target) => DeclaredStream[],
): [streams: OptionRow<Target>, ...buckets: OptionRow<Target>[]] {
  const row = (
    key: string,
    fields: Field[],
    declare: Declare,
    what: string,
  ): OptionRow<Target> => ({
    keys: [key],
    shape: 'block array',
    children: asChildren(fields),
    ...factsOf({
      shownBy: 'test/jetstream/declared.slow.test.ts: streams, consumers and buckets are there',
      doc: `[${what} that are created](DECLARED.md) where they are missing.`,
    }),
    read(context, node, target) {
      context.guardItems(asArray(node).items, (item) => {
        const before = context.errors.length;
        const definition = readAsset(context, item, fields);
        if (context.errors.length === before)
          add(context, item, listOf(target), declareRevised(declare, definition, item));
      });
    },
  });
  return [
    row('streams', [...streamFields, revision], declareStream, 'Streams and consumers'),
    row('buckets', bucketFields, declareBucket, 'Key-value buckets'),
    row('object_stores', objectStoreFields, declareObjectStore, 'Object stores'),
  ];
}
