/**
 * Hot: holds the bytes of a subject against many filters without trying each. A tree over the hashes of their tokens narrows
 * the candidates, and the filters decide. So tokens with the same hash cost time, but change no result.
 */
import type { SubjectFilter, SubjectTest } from './subject-filter.ts';

const dot = 0x2e;
const star = 0x2a;
const greater = 0x3e;
/** So many filters are tried one by one. */
const comparedMax = 4;
/** Bounds the recursion. Filters that are alike in so many tokens are tried one by one. */
const depthMax = 64;
/** The key of `*`, which is no hash. */
const anyToken = -1;

/** Small enough to be stored without a box. */
const hashWith = (hash: number, byte: number): number =>
  Math.imul(hash ^ byte, 0x01000193) & 0x3fffffff;

class Branch {
  /** After the split: those that end here, or have `>` here. */
  filters: SubjectFilter[] = [];
  /** Until the split: where the next token of each filter begins. */
  starts: number[] = [];
  children: Map<number, Branch> | undefined = undefined;
  any: Branch | undefined = undefined;

  split(): void {
    const { filters, starts } = this;
    const children = new Map<number, Branch>();
    this.filters = [];
    this.starts = [];
    filters.forEach((filter, i) => {
      const { bytes } = filter;
      const start = starts[i]!;
      let end = start;
      let key = 0;
      while (end < bytes.length && bytes[end] !== dot) key = hashWith(key, bytes[end++]!);
      const only = end === start + 1 ? bytes[start] : undefined;
      if (start > bytes.length || only === greater) {
        this.filters.push(filter);
        return;
      }
      if (only === star) key = anyToken;
      let child = children.get(key);
      if (child === undefined) children.set(key, (child = new Branch()));
      child.filters.push(filter);
      child.starts.push(end + 1);
    });
    this.filters = distinct(this.filters);
    this.children = children;
    this.any = children.get(anyToken);
  }
}

function distinct(filters: SubjectFilter[]): SubjectFilter[] {
  if (filters.length <= 1) return filters;
  return [...new Map(filters.map((one) => [one.bytes.toString('latin1'), one])).values()];
}

export class FilterIndex implements SubjectTest {
  private readonly root = new Branch();

  /** None of the filters may be empty. A branch is split when it is first visited. */
  constructor(filters: readonly SubjectFilter[]) {
    this.root.filters = [...filters];
    this.root.starts = filters.map(() => 0);
  }

  matches(buffer: Buffer, start: number, end: number): boolean {
    return matchesBelow(this.root, 0, buffer, start, start, end);
  }
}

/** `at`: where the token of the subject begins that the children of the branch stand for. */
function matchesBelow(
  branch: Branch,
  depth: number,
  buffer: Buffer,
  start: number,
  at: number,
  end: number,
): boolean {
  if (branch.starts.length > comparedMax && depth < depthMax) branch.split();
  const { filters, children, any } = branch;
  for (const filter of filters) if (filter.matches(buffer, start, end)) return true;
  if (children === undefined || at > end) return false;
  let next = at;
  let key = 0;
  while (next < end && buffer[next] !== dot) key = hashWith(key, buffer[next++]!);
  const child = children.get(key);
  if (child !== undefined && matchesBelow(child, depth + 1, buffer, start, next + 1, end))
    return true;
  return any !== undefined && matchesBelow(any, depth + 1, buffer, start, next + 1, end);
}
