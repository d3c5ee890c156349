import { type ConfMap, type ConfNode, isConfArray, isConfMap } from '../conf/node.ts';
import type { Pieces } from '../platform/work-turns.ts';
import type { Audience } from './read/config-problem.ts';
import type { ParseContext } from './read/parse-context.ts';
import { type OptionRow, rowOf } from './rows/option-row.ts';
import type { WrittenOption } from './types.ts';
import { referencePaths } from './validate/name-references.ts';
import { unsupportedOptions } from './validate/unsupported-options.ts';

/*
 * Options hold values, not where they stood. The few of which a message may have to speak after the file was
 * read are remembered with their places: those that have no effect, and names of accounts and users.
 */

type Rows = readonly OptionRow<never>[];

const wanted = new Set([...referencePaths, ...unsupportedOptions.flatMap(({ paths }) => paths)]);

/** The blocks on the way to a wanted option: no others are entered. */
const onTheWay = new Set(
  [...wanted].flatMap((path) =>
    path.split('.').map((_, index, keys) => keys.slice(0, index).join('.')),
  ),
);

/** In the order of the file. `rows` are those of the top level. */
export function* findWritten(
  context: ParseContext,
  rows: Rows,
  audience: Audience,
): Pieces<WrittenOption[]> {
  const found: WrittenOption[] = [];
  function* visit(map: ConfMap, rows: Rows, above: string): Pieces<void> {
    for (const [key, node] of map.entries) {
      if (context.countStep()) yield;
      const row = rowOf(rows, key);
      if (row === undefined) continue;
      const path = above + row.keys[0];
      if (wanted.has(path)) found.push(...describe(path, audience.option(key, node), node));
      if (!onTheWay.has(path)) continue;
      for (const block of blocksIn(node, path)) yield* visit(block, row.children ?? [], `${path}.`);
    }
  }
  yield* visit(context.root, rows, '');
  return found;
}

function blocksIn({ value }: ConfNode, path: string): ConfMap[] {
  if (isConfArray(value)) return value.items.map((item) => item.value).filter(isConfMap);
  if (!isConfMap(value)) return [];
  if (path !== 'accounts') return [value];
  const accounts = [...value.entries.values()].filter((entry) => !entry.usedVariable);
  return accounts.map((entry) => entry.value).filter(isConfMap);
}

function describe(path: string, option: string, node: ConfNode): WrittenOption[] {
  const one = (at: ConfNode, name: string): WrittenOption => {
    const place = at.file === '' ? '' : `${at.file}:${at.line}:${at.column}`;
    return { path, option: option.replaceAll('"', ''), place, name };
  };
  if (referencePaths.includes(path)) return namesIn(node).map(([name, at]) => one(at, name));
  // Switched off, it asks for nothing.
  return node.value === false || node.value === 0n ? [] : [one(node, '')];
}

/** A name, those of a list, or the keys of a map. */
function namesIn(node: ConfNode): [name: string, node: ConfNode][] {
  const { value } = node;
  if (typeof value === 'string') return [[value, node]];
  if (isConfMap(value)) return [...value.entries];
  return isConfArray(value) ? value.items.flatMap(namesIn) : [];
}
