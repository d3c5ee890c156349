import { FilterTree } from './filter-tree.ts';

/** Of valid filters: each once, and none that is a subset of another. */
export function widestFilters(filters: readonly string[]): string[] {
  const distinct = [...new Set(filters)];
  const tree = new FilterTree(distinct);
  return distinct.filter((_, index) => !tree.isCovered(index));
}
