/**
 * What the next batch tells the journal to forget, before its other entries:
 * - `add`: a file that its owner is about to replace. It was synced, and the owner waits for the batch.
 * - `gone`: files that are deleted already. The next batch that can be written says so, whoever it is for. So a full
 *   disk, which accepts no batch, does not prevent deletions.
 */
import type { GatheredBatch } from './commit-batch.ts';
import { entryKinds } from './journal-format.ts';
import type { JournaledFile } from './journaled-file.ts';
import { isInside } from './replay.ts';

interface Retirement {
  readonly file: JournaledFile;
  /** False: it was written to meanwhile, and has to be synced again. */
  resolve(done: boolean): void;
  reject(error: Error): void;
}

export class Retirements {
  private asked: Retirement[] = [];
  /** Those of the batch under way, with whether it says that they are retired. */
  private readonly taken = new Map<Retirement, boolean>();
  private readonly owed = new Set<string>();
  private told: readonly string[] = [];

  /** Somebody waits for the next batch. */
  get isAsked(): boolean {
    return this.asked.length > 0;
  }

  /** Resolves with the next batch; true: the journal has forgotten the file. */
  add(file: JournaledFile): Promise<boolean> {
    return new Promise((resolve, reject) => this.asked.push({ file, resolve, reject }));
  }

  /** Files and trees that are no more. */
  gone(paths: readonly string[]): void {
    for (const path of paths) this.owed.add(path);
  }

  /** Whether the journal may have something that a path, or what is below, had before it was removed. */
  owes(path: string): boolean {
    for (const owed of this.owed) if (isInside(owed, path) || isInside(path, owed)) return true;
    return false;
  }

  /** Returns whether the batch has to be a durable one for this, or somebody waits for it. */
  collect(batch: GatheredBatch, isSettled: (file: JournaledFile) => boolean): boolean {
    if (this.asked.length + this.owed.size === 0) return false;
    this.told = [...this.owed];
    for (const path of this.told) batch.mark(entryKinds.retireTree, path);
    for (const one of this.asked.splice(0)) {
      const isDue = isSettled(one.file);
      this.taken.set(one, isDue);
      if (isDue) batch.mark(entryKinds.retire, one.file.path);
    }
    return true;
  }

  /** Before anybody hears of the batch: who writes next writes to another file. */
  committed(): void {
    for (const [{ file }, isDue] of this.taken) if (isDue) file.retire();
    for (const path of this.told) this.owed.delete(path);
    this.told = [];
  }

  /** The batch has ended. */
  tell(error?: Error): void {
    for (const [one, isDue] of this.taken) {
      this.taken.delete(one);
      if (error === undefined) one.resolve(isDue);
      else one.reject(error);
    }
  }
}
