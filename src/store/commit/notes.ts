/**
 * Notes that are still needed, which a crash would give back to their owners. A group that ends the validity of
 * earlier groups repeats them, until their owner drops them.
 */
import type { GatheredGroup } from './commit-group.ts';
import { entryKinds } from './journal-format.ts';
import { PathMap } from './path-map.ts';

export class Notes {
  private readonly alive = new PathMap<Buffer[]>();
  /** Keys whose notes were dropped since the last group. */
  private dropped = new Set<string>();
  /** Drops of the group that is under way. */
  private inFlight = new Set<string>();

  constructor(found: ReadonlyMap<string, readonly Buffer[]>) {
    for (const [key, notes] of found) this.alive.set(key, [...notes]);
  }

  get isEmpty(): boolean {
    return this.alive.size === 0;
  }

  of(key: string): readonly Buffer[] {
    return this.alive.get(key) ?? [];
  }

  drop(key: string): void {
    if (this.alive.delete(key)) this.dropped.add(key);
  }

  dropTree(path: string): void {
    for (const key of this.alive.inside(path)) this.alive.delete(key);
  }

  collectDrops(group: GatheredGroup): void {
    this.inFlight = this.dropped;
    this.dropped = new Set();
    for (const key of this.inFlight) this.renew(key, group);
    this.carried = group.entries.length;
  }

  /** In place of what earlier groups have of a key: what lives. A drop does not touch notes that came after it. */
  private renew(key: string, group: GatheredGroup): void {
    group.voidNotes(key);
    for (const bytes of this.of(key)) group.note(key, bytes);
  }

  /** Adds all of them again, in place of what earlier groups have. */
  carry(group: GatheredGroup): void {
    for (const [key] of this.alive.entries()) this.renew(key, group);
    this.carried = group.entries.length;
  }

  /** Entries of the group before this index are not new. */
  private carried = 0;

  committed(group: GatheredGroup): void {
    for (let i = this.carried; i < group.entries.length; i++) {
      const entry = group.entries[i];
      if (entry?.kind === entryKinds.dropNotes) this.alive.delete(entry.path);
      if (entry?.kind !== entryKinds.note) continue;
      const known = this.alive.get(entry.path);
      if (known === undefined) this.alive.set(entry.path, [entry.bytes]);
      else known.push(entry.bytes);
    }
    this.carried = 0;
  }

  failed(): void {
    for (const key of this.inFlight) this.dropped.add(key);
    this.carried = 0;
  }
}
