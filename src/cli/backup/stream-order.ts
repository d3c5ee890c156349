/** A mirror that is ahead of its origin skips messages. So copies are saved before their origins, and restored after them. */
import { type Json, listOf, objectOf, textOf } from '../../base/foreign-json.ts';

export interface Configured {
  readonly stream: string;
  readonly config: Json;
}

/** An origin may be in another account, so every stream with its name counts. Cycles are cut anywhere. */
export function originsFirst<Item extends Configured>(items: readonly Item[]): Item[] {
  const byName = new Map<string, Item[]>();
  for (const item of items) byName.set(item.stream, [...(byName.get(item.stream) ?? []), item]);
  const seen = new Set<Item>();
  const ordered: Item[] = [];
  const visit = (item: Item): void => {
    if (seen.has(item)) return;
    seen.add(item);
    for (const origin of [item.config.mirror ?? [], listOf(item.config.sources)].flat()) {
      const name = textOf(objectOf(origin).name);
      for (const other of byName.get(name) ?? []) visit(other);
    }
    ordered.push(item);
  };
  for (const item of items) visit(item);
  return ordered;
}
