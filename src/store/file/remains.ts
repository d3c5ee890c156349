/**
 * The second step of purges and erasures: getting the removed messages out of the files.
 *
 * The first step commits the removal, together with a note in the journal. The note stays until the blocks are deleted or rewritten.
 * So a disk error only delays the second step, and a start after a crash takes it up again.
 *
 * - A purge from the front writes no tombstones. Its note says through which sequence a start must ignore the messages.
 * - An erasure may have to rewrite its block, or to remove the block's index. Its note has the number of the block.
 *
 * The copies of an erased message in the journal, and its subject in index.db, go a few seconds later.
 */

import type { Chore } from '../../platform/chore.ts';
import type { Block } from './block.ts';
import type { Indexer } from './block-index/indexer.ts';
import type { Maintenance } from './maintenance.ts';
import {
  encodeNumberNote,
  erasedKey,
  numbersOf,
  purgedKeys,
  purgedThrough,
  staleIndexKey,
} from './remains-notes.ts';
import { removalChore } from './removal-chore.ts';
import type { Remover } from './remover.ts';
import type { Staging } from './staging.ts';
import type { StoreCore } from './store-core.ts';

export interface RemainsParts {
  readonly core: StoreCore;
  readonly staging: Pick<Staging, 'stream' | 'collectWith' | 'close'>;
  readonly indexer: Pick<Indexer, 'onErasing' | 'erase'>;
  readonly remover: Pick<Remover, 'isDrained' | 'finish'>;
  readonly maintenance: Pick<Maintenance, 'rewrite' | 'onErased'>;
}

/** What has to leave the files of a block. */
type Remainder = 'purged records' | 'erased records' | 'erased subjects';

export class Remains {
  private readonly parts: RemainsParts;
  private readonly due = new Map<Block, Set<Remainder>>();
  /** The last erasure that could not be completed at once. The API runs the erasures of a stream one after the other. */
  private failed: { readonly sequence: number; readonly error: Error } | undefined = undefined;
  /** Attempts run one after the other. This never rejects. */
  private line: Promise<unknown> = Promise.resolve();
  /** The notes that are not applied yet, and the attempts that have not ended. */
  private underWay = 0;
  private hasNotes = false;
  /** The notes of the last run must not be dropped before they were read. */
  private hasBegun = false;
  private readonly retry: Chore;

  constructor(parts: RemainsParts) {
    this.parts = parts;
    this.retry = removalChore(parts.core, () => void this.attemptAll());
  }

  /** Takes up the notes of the last run. Blocks without messages must have been handed to the remover. */
  async begin(): Promise<void> {
    const { core, maintenance } = this.parts;
    if (numbersOf(core.parts, staleIndexKey(core.parts)).length > 0) maintenance.onErased();
    const erased = new Set(numbersOf(core.parts, erasedKey(core.parts)));
    const isPurged = purgedThrough(core.parts) > 0;
    this.hasNotes ||= isPurged || erased.size > 0;
    if (isPurged && core.msgs > 0 && core.head.closed) this.add(core.head, 'purged records');
    for (const block of core.blocks) {
      if (erased.has(block.number) && block.closed)
        this.add(block, 'erased records', 'erased subjects');
    }
    this.hasBegun = true;
    await this.attemptAll();
  }

  /** Call it right after the purge was staged. */
  notePurge(through: number, applied: Promise<unknown>): void {
    const [key] = purgedKeys(this.parts.core.parts);
    this.parts.staging.collectWith((batch) => {
      batch.voidNotes(key);
      batch.note(key, encodeNumberNote(through));
    });
    this.hasNotes = true;
    void this.track(applied);
  }

  /** A purge has ended inside this block. */
  onCut(block: Block): void {
    this.add(block, 'purged records');
  }

  /** Call it right after the removal was staged. `isOverwritten`: its batch overwrites the record. */
  onErasing(block: Block, sequence: number, isOverwritten: boolean): void {
    const { core, staging, indexer, maintenance } = this.parts;
    if (indexer.onErasing(block)) this.add(block, 'erased subjects');
    const needsNote = !isOverwritten || this.due.has(block);
    const applied = staging.stream.act(() => {
      core.parts.committer.wipeSoon?.();
      maintenance.onErased();
      if (!isOverwritten) this.add(block, 'erased records');
      core.track(
        this.erase(block, isOverwritten, needsNote).catch((error: Error) => {
          this.failed = { sequence, error };
        }),
      );
    });
    void this.track(applied);
    const note = encodeNumberNote(block.number);
    staging.collectWith((batch) => {
      batch.voidNotes(staleIndexKey(core.parts));
      batch.note(staleIndexKey(core.parts), note);
      if (needsNote) batch.note(erasedKey(core.parts), note);
    });
    this.hasNotes ||= needsNote;
  }

  /** As in StreamStore. */
  eraseRemoved(sequence: number): void {
    const { core, staging } = this.parts;
    const block = core.blocks[core.blockFrom(sequence)] ?? core.blocks.at(-1)!;
    // Then it has nothing but live messages.
    if (block.size === block.bytes && !block.holds(sequence)) return;
    staging.close(block);
    this.onErasing(block, sequence, false);
  }

  /** Rejects if a file of the block still has something of the message. */
  private async erase(block: Block, isOverwritten: boolean, needsAttempt: boolean): Promise<void> {
    const error = needsAttempt ? await this.attempt(block, true) : undefined;
    if (error !== undefined) throw error;
    if (!isOverwritten) return;
    // The batch has put the new bytes only into the journal, and that of a replica not even there.
    await block.file.deferredBy?.whenDurable();
    await block.file.drain?.();
  }

  /** As in StreamStore. */
  erasureError(sequence: number): Error | undefined {
    return this.failed?.sequence === sequence ? this.failed.error : undefined;
  }

  private add(block: Block, ...remainders: Remainder[]): void {
    this.due.set(block, new Set([...(this.due.get(block) ?? []), ...remainders]));
    this.retry.retryLater();
  }

  private async attemptAll(): Promise<void> {
    for (const block of [...this.due.keys()]) await this.attempt(block, false);
    await this.line;
    if (this.due.size === 0) this.retry.onSuccess();
    await this.dropNotes();
  }

  /** Resolves with the error, if something is left. */
  private attempt(block: Block, onlyErased: boolean): Promise<Error | undefined> {
    const outcome = this.line.then(async () => {
      const taken = this.due.get(block);
      if (taken === undefined || this.parts.core.closed) return undefined;
      this.due.delete(block);
      // A rewrite would keep the purged records that a snapshot still has to read.
      if ((onlyErased || block.readers > 0) && taken.delete('purged records'))
        this.add(block, 'purged records');
      try {
        await this.remove(block, taken);
        return undefined;
      } catch (error) {
        this.add(block, ...taken);
        if (taken.has('erased records') || taken.has('erased subjects'))
          this.parts.core.listener.onNotErased?.(block.file.path, error as Error);
        return error as Error;
      }
    });
    this.line = this.track(outcome);
    return outcome;
  }

  private async remove(block: Block, remainders: Set<Remainder>): Promise<void> {
    const { core, indexer, maintenance, remover } = this.parts;
    if (remainders.has('erased subjects')) await indexer.erase(block);
    remainders.delete('erased subjects');
    if (remainders.size === 0) return;
    await maintenance.rewrite(block);
    if (!core.blocks.includes(block)) await remover.finish(block);
  }

  private async track(work: Promise<unknown>): Promise<void> {
    this.underWay++;
    await work.catch(() => {});
    this.underWay--;
    await this.dropNotes();
  }

  private get areNotesNeedless(): boolean {
    return (
      this.hasBegun &&
      this.hasNotes &&
      this.underWay + this.due.size === 0 &&
      this.parts.remover.isDrained
    );
  }

  /** Drops the notes if nothing is left to do. It never rejects. */
  async dropNotes(): Promise<void> {
    const { core } = this.parts;
    const { committer } = core.parts;
    if (!this.areNotesNeedless) return;
    // The notes of a replica may not have reached the journal yet.
    const isNoted = await Promise.resolve(committer.whenDurable?.()).then(
      () => true,
      () => false,
    );
    if (!isNoted || !this.areNotesNeedless || core.closed) return;
    this.hasNotes = false;
    for (const key of [...purgedKeys(core.parts), erasedKey(core.parts)]) committer.dropNotes(key);
  }

  /** Makes a last attempt, unless the store is removed. What fails stays in the journal. */
  stop(): Promise<void> {
    void this.retry.stop();
    return this.attemptAll();
  }
}
