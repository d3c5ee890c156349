import { isConfMap } from '../conf/node.ts';
import { placeOf, type Replacement } from '../conf/replacement.ts';
import { jetstreamRows } from './rows/jetstream-block.ts';
import { rowOf } from './rows/option-row.ts';
import type { Options } from './types.ts';

/** Remembers the store of each `jetstream` block that a later one replaces, so that a start can look whether it has data. */
export function noteReplacedStores(replacements: readonly Replacement[], options: Options): void {
  for (const { key, earlier, later } of replacements) {
    if (key.toLowerCase() !== 'jetstream' || !isConfMap(earlier.value)) continue;
    const store = { storeDir: '', hasKey: false, place: placeOf(later) };
    for (const [written, { value }] of earlier.value.entries) {
      if (typeof value !== 'string') continue;
      const option = rowOf(jetstreamRows, written)?.keys[0];
      if (option === 'store_dir') store.storeDir = value;
      else if (option === 'key') store.hasKey = value !== '';
    }
    (options.replacedStores ??= []).push(store);
  }
}
