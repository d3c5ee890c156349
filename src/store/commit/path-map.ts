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
    const parent = parentOf(path);
    if (parent === undefined) return;
    const siblings = this.children.get(parent);
    if (siblings !== undefined) {
      siblings.add(path);
      return;
    }
    this.children.set(parent, new Set([path]));
    this.link(parent);
  }

  delete(path: string): boolean {
    if (!this.values.delete(path)) return false;
    this.unlink(path);
    return true;
  }

  private unlink(path: string): void {
    const parent = parentOf(path);
    if (parent === undefined || this.values.has(path) || this.children.has(path)) return;
    const siblings = this.children.get(parent)!;
    siblings.delete(path);
    if (siblings.size > 0) return;
    this.children.delete(parent);
    this.unlink(parent);
  }

  /** The path itself and all that are below it, as far as they have a value. */
  inside(path: string, found: string[] = []): string[] {
    if (this.values.has(path)) found.push(path);
    for (const child of this.children.get(path) ?? []) this.inside(child, found);
    return found;
  }

  /** The value of the path, or of the nearest directory around it that has one. */
  around(path: string): Value | undefined {
    const parent = parentOf(path);
    return this.values.get(path) ?? (parent === undefined ? undefined : this.around(parent));
  }
}

function parentOf(path: string): string | undefined {
  const slash = path.lastIndexOf('/');
  return slash < 0 ? undefined : path.slice(0, slash);
}
