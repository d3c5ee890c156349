/**
 * Finds, among many filters, those that overlap a given one, without comparing each with each. The tree only narrows the
 * candidates, and the matchers of match.ts decide. A branch is split when it is first visited, and only if it has many filters.
 */
import { isSubsetMatch, subjectsCollide } from './match.ts';
import { hasWildcard, splitTokens } from './tokens.ts';

/** So many filters are compared one by one. */
const comparedMax = 8;

interface Branch {
  readonly depth: number;
  /** Indexes of the filters that begin alike up to `depth`. After the split: of those that end there, or have `>` there. */
  indexes: number[];
  children: Map<string, Branch> | undefined;
}

/** A filter is covered only by one with wildcards, or by its like. */
interface Covering {
  /** Of the filters with wildcards. */
  readonly root: Branch;
  /** The literal filters that are there more than once. */
  readonly repeated: ReadonlySet<string>;
}

function coveringOf(filters: readonly string[]): Covering {
  const indexes: number[] = [];
  const seen = new Set<string>();
  const repeated = new Set<string>();
  filters.forEach((filter, index) => {
    if (hasWildcard(filter)) indexes.push(index);
    else if (seen.has(filter)) repeated.add(filter);
    else seen.add(filter);
  });
  return { root: { depth: 0, indexes, children: undefined }, repeated };
}

export class FilterTree {
  private readonly filters: readonly string[];
  private readonly tokens: (readonly string[] | undefined)[] = [];
  private readonly root: Branch;
  private covering: Covering | undefined;

  constructor(filters: readonly string[]) {
    this.filters = filters;
    this.root = { depth: 0, indexes: [...filters.keys()], children: undefined };
  }

  /** Is the filter with this index a subset of another one? */
  isCovered(index: number): boolean {
    const filter = this.filters[index]!;
    const { root, repeated } = (this.covering ??= coveringOf(this.filters));
    if (repeated.has(filter) && isSubsetMatch(filter, filter)) return true;
    for (const other of this.candidates(root, filter, false))
      if (other !== index && isSubsetMatch(filter, this.filters[other]!)) return true;
    return false;
  }

  /** Is there a subject that matches both `filter` and one of the tree, other than that with the index `except`? */
  collides(filter: string, except = -1): boolean {
    for (const other of this.candidates(this.root, filter, true))
      if (other !== except && subjectsCollide(filter, this.filters[other]!)) return true;
    return false;
  }

  /** The indexes of the filters that match all that `subject` matches. */
  matching(subject: string): number[] {
    return this.candidates(this.root, subject, false).filter((index) =>
      isSubsetMatch(subject, this.filters[index]!),
    );
  }

  /** In ascending order, the indexes of all filters that overlap `filter`, and perhaps of others. */
  near(filter: string): number[] {
    return this.candidates(this.root, filter, true).toSorted((a, b) => a - b);
  }

  /** `widens`: the wildcards of `filter` stand for every token, and not only for themselves. */
  private candidates(root: Branch, filter: string, widens: boolean): readonly number[] {
    if (this.split(root) === undefined) return root.indexes;
    const found: number[] = [];
    const tokens = splitTokens(filter);
    const tailAt = widens ? tokens.indexOf('>') : -1;
    const open = [root];
    for (let branch = open.pop(); branch !== undefined; branch = open.pop()) {
      const children = this.split(branch);
      for (const index of branch.indexes) found.push(index);
      if (children === undefined) continue;
      const token = tokens[branch.depth];
      if ((tailAt >= 0 && branch.depth >= tailAt) || (widens && token === '*')) {
        for (const child of children.values()) open.push(child);
      } else if (token !== undefined) {
        for (const key of token === '*' ? [token] : [token, '*']) {
          const child = children.get(key);
          if (child !== undefined) open.push(child);
        }
      }
    }
    return found;
  }

  private split(branch: Branch): Map<string, Branch> | undefined {
    const { depth, indexes } = branch;
    if (branch.children !== undefined || indexes.length <= comparedMax) return branch.children;
    const children = new Map<string, Branch>();
    branch.indexes = [];
    for (const index of indexes) {
      const token = (this.tokens[index] ??= splitTokens(this.filters[index]!))[depth];
      if (token === undefined || token === '>') branch.indexes.push(index);
      else if (children.has(token)) children.get(token)!.indexes.push(index);
      else children.set(token, { depth: depth + 1, indexes: [index], children: undefined });
    }
    branch.children = children;
    return children;
  }
}
