/**
 * A map by path that finds what is below a directory without looking at the rest: a store of 10,000 batches has 200,000
 * files, and removes some of them all the time.
 */
export class PathMap<Value> {
  private readonly values = new Map<string, Value>();
  /** By directory: the paths in it that have a value, or something below them that has. */
  private readonly children = new Map<string, Set<string>>();

  get size(): number {
    return this.values.size;
  }

  get(path: string): Value | undefined {
    return this.values.get(path);
  }

  /** In the order in which they were set last. */
  entries(): MapIterator<[string, Value]> {
    return this.values.entries();
  }

  set(path: string, value: Value): void {
    if (!this.values.delete(path)) this.link(path);
    this.values.set(path, value);
  }

  private link(path: string): void {
    for (let child = path; child !== '';) {
      const parent = parentOf(child);
      const siblings = this.children.get(parent);
      this.children.set(parent, (siblings ?? new Set<string>()).add(child));
      child = siblings === undefined ? parent : '';
    }
  }

  delete(path: string): boolean {
    const { values, children } = this;
    if (!values.delete(path)) return false;
    for (let child = path; child !== '' && !values.has(child) && !children.has(child);) {
      const parent = parentOf(child);
      const siblings = children.get(parent)!;
      siblings.delete(child);
      if (siblings.size === 0) children.delete(parent);
      child = parent;
    }
    return true;
  }

  /** The paths directly in a directory that have a value, or something below them that has. */
  childrenOf(path: string): Iterable<string> {
    return this.children.get(path) ?? [];
  }

  /** The path itself and all that are below it, as far as they have a value. */
  inside(path: string): string[] {
    const found: string[] = [];
    const paths = [path];
    for (const one of paths) {
      if (this.values.has(one)) found.push(one);
      for (const child of this.children.get(one) ?? []) paths.push(child);
    }
    return found;
  }

  /** The value of the path, or of the nearest directory around it that has one. */
  around(path: string): Value | undefined {
    for (
      let end = path.length;
      end > 0 && this.values.size > 0;
      end = path.lastIndexOf('/', end - 1)
    ) {
      const value = this.values.get(path.slice(0, end));
      if (value !== undefined) return value;
    }
    return undefined;
  }
}

/** The topmost directory is ''. */
function parentOf(path: string): string {
  return path.slice(0, Math.max(0, path.lastIndexOf('/')));
}
