/** Applies what a user has edited to a configuration that somebody else may have changed meanwhile. */

type Members = Readonly<Record<string, unknown>>;

export interface Merged {
  config: Members;
  /** The keys that both have changed, to different values. `config` has the user's. */
  conflicts: string[];
}

const isSame = (a: unknown, b: unknown): boolean => JSON.stringify(a) === JSON.stringify(b);

/** Also true of a missing member, and false of the raw numbers of `parseExactly`. */
const hasMembers = (value: unknown): value is Members | undefined =>
  value === undefined || JSON.stringify(value).startsWith('{');

/** `edited` and `current` both come from `seen`. Objects, such as the metadata, are merged member by member. */
export function mergeEdits(seen: Members, edited: Members, current: Members): Merged {
  const config = new Map(Object.entries(current));
  const conflicts: string[] = [];
  for (const key of Object.keys({ ...seen, ...edited })) {
    const [before, ours, theirs] = [seen[key], edited[key], current[key]];
    if (isSame(ours, before) || isSame(ours, theirs)) continue;
    config.set(key, ours);
    if (isSame(theirs, before)) continue;
    if (hasMembers(before) && hasMembers(ours) && hasMembers(theirs)) {
      const inner = mergeEdits(before ?? {}, ours ?? {}, theirs ?? {});
      config.set(key, inner.config);
      if (inner.conflicts.length === 0) continue;
    }
    conflicts.push(key);
  }
  return { config: Object.fromEntries(config), conflicts };
}
