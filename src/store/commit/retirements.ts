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
  /** Of the batch under way. */
  private due: Retirement[] = [];
  private again: Retirement[] = [];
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
    this.due = this.asked.filter(({ file }) => isSettled(file));
    this.again = this.asked.filter((one) => !this.due.includes(one));
    this.asked = [];
    this.told = [...this.owed];
    for (const path of this.told) batch.mark(entryKinds.retireTree, path);
    for (const { file } of this.due) batch.mark(entryKinds.retire, file.path);
    return this.told.length + this.due.length + this.again.length > 0;
  }

  /** Before anybody hears of the batch: who writes next writes to another file. */
  committed(): void {
    for (const { file } of this.due) file.retire();
    for (const path of this.told) this.owed.delete(path);
    this.told = [];
  }

  /** The batch has ended. */
  tell(error?: Error): void {
    const { due, again } = this;
    this.due = [];
    this.again = [];
    for (const one of due) {
      if (error === undefined) one.resolve(true);
      else one.reject(error);
    }
    for (const one of again) {
      if (error === undefined) one.resolve(false);
      else one.reject(error);
    }
  }
}
