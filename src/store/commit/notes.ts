/**
 * Notes that are still needed, which a crash would give back to their owners. A batch that ends the validity of
 * earlier batches repeats them, until their owner drops them.
 */
import { dispensableSuffix } from '../committer.ts';
import type { GatheredBatch } from './commit-batch.ts';
import { entryKinds } from './journal-format.ts';
import { PathMap } from './path-map.ts';

export class Notes {
  private readonly alive = new PathMap<Buffer[]>();
  /** Keys whose notes were dropped since the last batch. */
  private readonly dropped = new Set<string>();
  /** Drops of the batch that is under way. */
  private inFlight: readonly string[] = [];

  constructor(found: ReadonlyMap<string, readonly Buffer[]>) {
    for (const [key, notes] of found) this.alive.set(key, [...notes]);
  }

  /** Whether a clean shutdown may remove the journal, and these notes with it. */
  get areDispensable(): boolean {
    return [...this.alive.entries()].every(([key]) => key.endsWith(dispensableSuffix));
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

  collectDrops(batch: GatheredBatch): void {
    this.inFlight = [...this.dropped];
    if (this.dropped.size > 0) this.dropped.clear();
    for (const key of this.inFlight) this.renew(key, batch);
    this.carried = batch.entries.length;
  }

  /** In place of what earlier batches have of a key: what lives. A drop does not touch notes that came after it. */
  private renew(key: string, batch: GatheredBatch): void {
    batch.voidNotes(key);
    for (const bytes of this.of(key)) batch.note(key, bytes);
  }

  /** Adds all of them again, in place of what earlier batches have. */
  carry(batch: GatheredBatch): void {
    for (const [key] of this.alive.entries()) this.renew(key, batch);
    this.carried = batch.entries.length;
  }

  /** Entries of the batch before this index are not new. */
  private carried = 0;

  committed(batch: GatheredBatch): void {
    for (let i = this.carried; i < batch.entries.length; i++) {
      const entry = batch.entries[i];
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
