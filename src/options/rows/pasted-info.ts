/** Makes a declaration of what `nats stream info --json` or `nats consumer info --json` prints, or of its `config`. */
import { zeroTimeText } from '../../base/rfc3339.ts';
import { type ConfMap, type ConfNode, isConfArray, isConfMap } from '../../conf/node.ts';
import { placeOf } from '../../conf/replacement.ts';
import { plainNumberOf } from '../read/free-readers.ts';
import type { ParseContext } from '../read/parse-context.ts';
import { asMap } from '../read/readers.ts';
import { type OptionRow, rowOf } from './option-row.ts';

type Rows = readonly OptionRow<never>[];
type Entries = Map<string, ConfNode>;

/** What infos have beside `config`. Any other key there was added by the author, such as `consumers`. */
const reportKeys = new Set([
  ...['type', 'config', 'created', 'ts', 'cluster', 'domain', 'total', 'offset', 'limit'],
  ...['state', 'mirror', 'sources', 'alternates', 'did_create'],
  ...['stream_name', 'name', 'delivered', 'ack_floor', 'push_bound', 'priority_groups'],
  ...['num_ack_pending', 'num_redelivered', 'num_waiting', 'num_pending'],
  ...['paused', 'pause_remaining'],
]);

/** Metadata that servers write. */
export const isServersKey = (key: string): boolean => /^_(nats|tnatsd)\./.test(key);

function mapAt(entries: Entries, key: string): ConfMap | undefined {
  const node = entries.get(key);
  return node !== undefined && !node.usedVariable && isConfMap(node.value) ? node.value : undefined;
}

function withEntries(node: ConfNode, entries: Iterable<[string, ConfNode]>): ConfNode {
  return { ...node, value: { kind: 'map', entries: new Map(entries) } };
}

/** A copy; what was written by hand stays as it is. `rows` are those of a stream or of a consumer. */
export function withoutReports(context: ParseContext, node: ConfNode, rows: Rows): ConfNode {
  const outer = asMap(node).entries;
  const config = mapAt(outer, 'config');
  const entries = new Map(config?.entries ?? outer);
  const metadata = [...(mapAt(entries, 'metadata')?.entries ?? [])];
  const own = metadata.filter(([key]) => !isServersKey(key));
  const isPasted = config !== undefined || entries.has('sealed') || own.length < metadata.length;
  if (!isPasted) return node;
  if (own.length < metadata.length)
    entries.set('metadata', withEntries(entries.get('metadata')!, own));
  dropStates(context, entries);
  const added = config === undefined ? [] : [...outer].filter((one) => isAdded(one, config));
  if (added.some(([key]) => key === 'name')) entries.delete('durable_name');
  return withEntries(node, [...withUnits(entries, rows), ...added]);
}

/** Some keys of an info are also fields of a declaration. Their value tells who wrote them. */
function isAdded([key, { value }]: [string, ConfNode], config: ConfMap): boolean {
  if (key === 'name') return value !== config.entries.get('name')?.value;
  const first = isConfArray(value) ? value.items[0]?.value : value;
  if (first === undefined) return !reportKeys.has(key);
  if (key === 'mirror' || key === 'sources') return isConfMap(first) && !first.entries.has('lag');
  if (key === 'priority_groups') return isConfArray(value) && !isConfMap(first);
  return !reportKeys.has(key);
}

function dropStates(context: ParseContext, entries: Entries): void {
  const sealed = entries.get('sealed');
  if (sealed?.value === true) {
    context.slips.push(
      `"sealed" (${placeOf(sealed)}) is ignored, because a stream cannot be created sealed: remove it, and seal the stream through the API`,
    );
  }
  if (typeof sealed?.value === 'boolean') entries.delete('sealed');
  if (entries.get('pause_until')?.value === zeroTimeText) entries.delete('pause_until');
}

/** Here a number for a duration is certain to be nanoseconds. */
function withUnits(entries: Entries, rows: Rows): [string, ConfNode][] {
  return [...entries].map(([key, node]) => {
    const { shape, children = [] } = rowOf(rows, key) ?? {};
    const { value } = node;
    if (shape === 'free duration') return [key, inNanoseconds(node)];
    if (shape === 'free durations' && isConfArray(value))
      return [key, { ...node, value: { kind: 'array', items: value.items.map(inNanoseconds) } }];
    if (shape === 'block' && isConfMap(value))
      return [key, withEntries(node, withUnits(value.entries, children))];
    return [key, node];
  });
}

/** No server prints less than a millisecond in practice, so such a number was edited in. */
function inNanoseconds(node: ConfNode): ConfNode {
  const ns = plainNumberOf(node);
  return ns === undefined || ns < 1_000_000n ? node : { ...node, value: `${ns}ns` };
}
