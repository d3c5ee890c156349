import { hasWildcard, splitTokens } from './tokens.ts';

interface FilterNode {
  /** The one that ends here. */
  filter: string | undefined;
  readonly children: Map<string, FilterNode>;
}

const emptyNode = (): FilterNode => ({ filter: undefined, children: new Map() });

/** Of valid filters: each once, and none that is a subset of another. It does not compare each with each. */
export function widestFilters(filters: readonly string[]): string[] {
  const distinct = [...new Set(filters)];
  const root = emptyNode();
  for (const filter of distinct.filter(hasWildcard)) {
    let node = root;
    for (const token of splitTokens(filter)) {
      const child = node.children.get(token) ?? emptyNode();
      node.children.set(token, child);
      node = child;
    }
    node.filter = filter;
  }
  return root.children.size === 0 ? distinct : distinct.filter((one) => !isCovered(one, root));
}

function isCovered(filter: string, root: FilterNode): boolean {
  const isOther = (node?: FilterNode): boolean => (node?.filter ?? filter) !== filter;
  let nodes = [root];
  for (const token of splitTokens(filter)) {
    if (nodes.some(({ children }) => isOther(children.get('>')))) return true;
    if (token === '>' || nodes.length === 0) return false;
    const keys = token === '*' ? ['*'] : ['*', token];
    nodes = nodes.flatMap(({ children }) => keys.flatMap((key) => children.get(key) ?? []));
  }
  return nodes.some(isOther);
}
