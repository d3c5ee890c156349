import { FilterTree } from './filter-tree.ts';

/** A map by subjects that may have wildcards. It finds the entry that covers a subject without comparing that with every key. */
export class SubjectMap<Value> extends Map<string, Value> {
  /** Made by the first search that needs it. */
  private index: { readonly keys: string[]; readonly tree: FilterTree } | undefined = undefined;

  /** The value of this very subject, or else of the first key that matches all that `subject` matches. */
  covering(subject: string): Value | undefined {
    if (this.has(subject)) return this.get(subject);
    if (this.index === undefined) {
      const keys = [...this.keys()];
      this.index = { keys, tree: new FilterTree(keys) };
    }
    const [first] = this.index.tree.matching(subject).sort((a, b) => a - b);
    return first === undefined ? undefined : this.get(this.index.keys[first]!);
  }

  override set(subject: string, value: Value): this {
    this.index = undefined;
    return super.set(subject, value);
  }

  override delete(subject: string): boolean {
    this.index = undefined;
    return super.delete(subject);
  }

  override clear(): void {
    this.index = undefined;
    super.clear();
  }
}
