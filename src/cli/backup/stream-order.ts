/** A copy that is restored before its origin would find none, so origins come first in a manifest. */
import { type Json, listOf, objectOf, textOf } from '../../base/foreign-json.ts';

export interface Configured {
  readonly stream: string;
  readonly config: Json;
}

/** The mirror or the sources of a stream. */
export const linksOf = ({ mirror, sources }: Json): Json[] =>
  [mirror ?? [], listOf(sources)].flat().map(objectOf);

/** An origin may be in another account, so every stream with its name counts. Cycles are cut anywhere. */
export function originsFirst<Item extends Configured>(items: readonly Item[]): Item[] {
  const byName = new Map<string, Item[]>();
  for (const item of items) byName.set(item.stream, [...(byName.get(item.stream) ?? []), item]);
  const seen = new Set<Item>();
  const ordered: Item[] = [];
  const visit = (item: Item): void => {
    if (seen.has(item)) return;
    seen.add(item);
    for (const { name } of linksOf(item.config))
      for (const other of byName.get(textOf(name)) ?? []) visit(other);
    ordered.push(item);
  };
  for (const item of items) visit(item);
  return ordered;
}
