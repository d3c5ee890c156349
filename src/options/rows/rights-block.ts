/** `streams`, `consumers`, `buckets` and `object_stores` of a user's permissions. They become the entries of auth/rights.ts. */
import { rightPrefix } from '../../auth/permission-entries.ts';
import { parseRight, type RightKind, verbsOf } from '../../auth/rights.ts';
import { goQuote } from '../../base/go-quote.ts';
import { type ConfNode, isConfArray, isConfMap } from '../../conf/node.ts';
import { unescapedKey } from '../read/free-readers.ts';
import { ConfigError } from '../read/parse-context.ts';
import { asMap } from '../read/readers.ts';
import type { OptionRow } from './option-row.ts';
import { factsOf } from './row-makers.ts';

export interface RightsTarget {
  /** Undefined: the block has none of the keys. */
  rights: string[] | undefined;
}

const template = /\{\{(?:name\(\)|claim(?:-hex)?\([^(){}]+\))\}\}/g;

export const rightsRows: OptionRow<RightsTarget>[] = [
  rightsRow(
    'streams',
    'Streams by name, each with `read` or `manage`, or with a block that gives `read`, `write` and `manage` their subjects.',
  ),
  rightsRow('consumers', 'Consumers as `"stream.consumer"`, each with `work`.'),
  rightsRow(
    'buckets',
    'Key-value buckets by name, each with `read`, `write` or `manage`, or with a block that gives `read` and `write` their keys.',
  ),
  rightsRow('object_stores', 'Object stores by name, each with `read`, `write` or `manage`.'),
];

function rightsRow(kind: RightKind, doc: string): OptionRow<RightsTarget> {
  return {
    keys: [kind],
    shape: 'map',
    ...factsOf({ doc, shownBy: 'test/rights/rights.sim.test.ts: each right grants its job' }),
    read: (_context, node, target) => {
      target.rights ??= [];
      for (const [name, value] of asMap(node).entries)
        target.rights.push(...readEntries(kind, unescapedKey(name), value));
    },
  };
}

function readEntries(kind: RightKind, name: string, node: ConfNode): string[] {
  const grants: [verb: string, part: string | undefined][] = isConfMap(node.value)
    ? [...node.value.entries].flatMap(([verb, parts]) =>
        textsOf(kind, parts).map((part): [string, string] => [verb, part]),
      )
    : textsOf(kind, node).map((verb) => [verb, undefined]);
  return grants.map(([verb, part]) => {
    const entry = `${rightPrefix}${kind}.${name}.${verb}${part === undefined ? '' : `.${part}`}`;
    const error = errorOf(kind, name, verb, part, entry.replace(template, 'x'));
    if (error !== undefined) throw new ConfigError(node, `${kind}: ${goQuote(name)}: ${error}`);
    return entry;
  });
}

function textsOf(kind: RightKind, node: ConfNode): string[] {
  return (isConfArray(node.value) ? node.value.items : [node]).map((item) => {
    if (typeof item.value === 'string') return item.value;
    throw new ConfigError(item, `${kind}: expected a string or a list of strings`);
  });
}

/** `entry` has a plain token for each template. */
function errorOf(
  kind: RightKind,
  name: string,
  verb: string,
  part: string | undefined,
  entry: string,
): string | undefined {
  const isConsumer = kind === 'consumers';
  if (/\{\{|\}\}/.test(entry))
    return 'the templates are {{name()}}, and in an oidc rule {{claim(name)}} and {{claim-hex(name)}}';
  if (!(isConsumer ? /^[^.>\s]+\.[^.>\s]+$/ : /^[^.>\s]+$/).test(name.replace(template, 'x'))) {
    return isConsumer
      ? 'write the name as "stream.consumer"'
      : 'this is not a valid name; only "*" is a wildcard in names';
  }
  if (!verbsOf[kind].some((one) => one === verb))
    return `unknown right ${goQuote(verb)}; use ${verbsOf[kind].join(', ')}`;
  if (parseRight(entry) !== undefined) return undefined;
  if (part === undefined) return 'name the subjects, as in { write: "orders.>" }';
  return kind === 'streams' || (kind === 'buckets' && verb !== 'manage')
    ? `${goQuote(part)} is not a valid subject`
    : `${verb} takes no subjects; write ${goQuote(name)}: ${verb}`;
}
