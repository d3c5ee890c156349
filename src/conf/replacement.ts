/** A key that is set twice keeps its later value, as in nats-server. This says what the earlier one loses by that. */
import { type ConfMap, type ConfNode, type ConfValue, isConfArray, isConfMap } from './node.ts';

export interface Replacement {
  readonly key: string;
  readonly earlier: ConfNode;
  readonly later: ConfNode;
}

const shownMax = 10;
/** Their values are no secrets, and tell the blocks of a list apart. */
const nameKeys = ['name', 'bucket', 'durable_name', 'user', 'username'];

/** Undefined: the later value has every key and entry of the earlier one. No value is shown but names. */
export function replacementWarning({ key, earlier, later }: Replacement): string | undefined {
  // In an account, `streams` with a number is a limit, which a list of streams takes away.
  if (key.toLowerCase() === 'streams' && typeof earlier.value === 'bigint')
    return `"${key}" (${placeOf(later)}) replaces the earlier limit (${placeOf(earlier)}). Write the limit as max_streams`;
  const lost = lostParts(earlier.value, later.value, isConfMap(earlier.value) ? '' : key);
  if (lost.length === 0) return undefined;
  const more = lost.length > shownMax ? ` and ${lost.length - shownMax} more` : '';
  const kind = isConfMap(earlier.value) ? 'block' : 'list';
  const declares = [key, ...keysOf(earlier.value), ...keysOf(later.value)].some((one) =>
    /^(streams|buckets|object_stores)$/i.test(one),
  );
  return (
    `"${key}" (${placeOf(later)}) replaces the earlier ${kind} (${placeOf(earlier)}), ` +
    `which drops ${lost.slice(0, shownMax).join(', ')}${more}. Write both as one ${kind}` +
    (declares ? ', or list the files with streams in the option "declarations"' : '')
  );
}

/** For a line of the log. */
export function placeOf({ file, line, column }: ConfNode): string {
  return file === '' ? `line ${line}` : `${file}:${line}:${column}`;
}

function keysOf(value: ConfValue): string[] {
  return isConfMap(value) ? [...value.entries.keys()] : [];
}

function lostParts(earlier: ConfValue, later: ConfValue, path: string): string[] {
  if (earlier === later) return [];
  if (isConfMap(earlier)) return lostKeys(earlier, later, path);
  if (!isConfArray(earlier)) return [];
  const items = isConfArray(later) ? later.items.map(({ value }) => value) : [later];
  const kept = new Map(items.map((item) => [identityOf(item), item]));
  return earlier.items.flatMap(({ value }, index) => {
    const other = kept.get(identityOf(value));
    const label = `${path}[${nameOf(value) ?? index}]`;
    return other === undefined ? [label] : lostParts(value, other, label);
  });
}

function lostKeys(earlier: ConfMap, later: ConfValue, path: string): string[] {
  const entries = isConfMap(later) ? later.entries : new Map<string, ConfNode>();
  const anyCase = new Map([...entries].map(([key, node]) => [key.toLowerCase(), node]));
  // The keys of options have no case, but the names of accounts have.
  return [...earlier.entries].flatMap(([key, { value, usedVariable }]) => {
    const isName = isConfMap(value) && key !== key.toLowerCase();
    const other = entries.get(key) ?? (isName ? undefined : anyCase.get(key.toLowerCase()));
    const label = path === '' ? key : `${path}.${key}`;
    if (other !== undefined) return lostParts(value, other.value, label);
    return usedVariable ? [] : [label];
  });
}

function nameOf(value: ConfValue): string | undefined {
  if (!isConfMap(value)) return undefined;
  const names = nameKeys.map((key) => value.entries.get(key)?.value);
  return names.find((name) => typeof name === 'string');
}

/** Equal for the items of two lists that are the same thing. */
function identityOf(value: ConfValue): string {
  const name = nameOf(value);
  if (name !== undefined) return `name ${name}`;
  if (isConfArray(value)) return `[${value.items.map((item) => identityOf(item.value)).join()}]`;
  if (!isConfMap(value)) return JSON.stringify(String(value));
  const entries = [...value.entries].map(([key, node]) => `${key}:${identityOf(node.value)}`);
  return `{${entries.sort().join()}}`;
}
