import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type ConfMap, type ConfNode, isConfArray, isConfMap } from '../../../src/conf/node.ts';
import { parseConfigFile } from '../../../src/conf/parse.ts';
import { fitsShape } from '../../../src/options/read/value-words.ts';
import { asChildren, type OptionRow } from '../../../src/options/rows/option-row.ts';
import { optionRows } from '../../../src/options/table.ts';
import { readRecorded, worldOf } from './recorded.ts';

/* Messages, schema and documentation say of each option what its row says that it takes: that has to be true. */

type Rows = readonly OptionRow<never>[];

/** The maps that a value with rows of its own is made of. */
function blocksIn({ value }: ConfNode): ConfMap[] {
  if (isConfMap(value)) return [value];
  return isConfArray(value) ? value.items.flatMap(blocksIn) : [];
}

function misfits(map: ConfMap, rows: Rows, path: string, found: Map<string, string>): void {
  for (const [key, node] of map.entries) {
    const row = rows.find(({ keys }) => keys.includes(key.toLowerCase()));
    if (row === undefined) continue;
    const where = `${path}${row.keys[0]}`;
    if (!fitsShape(row.shape, node.value)) found.set(where, JSON.stringify(row.shape));
    const { children = [] } = row;
    const named = row.keys[0] === 'accounts' && isConfMap(node.value);
    const blocks = named
      ? [...(node.value as ConfMap).entries.values()].flatMap(blocksIn)
      : blocksIn(node);
    for (const block of blocks) misfits(block, children, `${where}.`, found);
  }
}

/** Whatever else stands there is passed over without a word. */
const anything = new Set(['accounts', 'tls.ca_certs_match', 'websocket.authorization.timeout']);

test('every value that nats-server accepts is of a kind that its row names', () => {
  const recorded = readRecorded();
  const found = new Map<string, string>();
  for (const one of recorded.cases) {
    if (!one.accepted) continue;
    const { root } = parseConfigFile('main.conf', worldOf(one, recorded));
    misfits(root, asChildren(optionRows), '', found);
  }
  assert.deepEqual(
    [...found].filter(([where]) => !anything.has(where)),
    [],
  );
});
