/**
 * A thread that writes a batch of the journal and then its witness. Through Node's pool that takes two round trips. It is fed through
 * shared memory, because messages between threads cost as much as they save.
 */
import type { FileNote } from '../disk.ts';
import { JournalSlot } from './journal-slot.ts';
import { OnDemandThread, type ThreadParts } from './on-demand-thread.ts';

export class JournalThread {
  private readonly thread: OnDemandThread;
  private slot: JournalSlot | undefined;
  /** Set while a write is under way. */
  private finish: ((error: Error | undefined) => void) | undefined;

  constructor(parts: ThreadParts) {
    this.thread = new OnDemandThread(parts, {
      source: import.meta.resolve('./journal-worker.ts'),
      greeting: () => (this.slot = new JournalSlot()).memory,
      onBroken: (error) => this.finish?.(error),
    });
  }

  /** Returns undefined, and does nothing, if there is no thread now, it works for another store, or the write is too large. */
  writeAndNote(
    fd: number,
    buffers: readonly Uint8Array[],
    position: number,
    note: FileNote,
  ): Promise<void> | undefined {
    if (this.finish !== undefined || !JournalSlot.fits(buffers, note) || !this.thread.claim())
      return undefined;
    return new Promise((resolve, reject) => {
      this.finish = (error) => {
        this.finish = undefined;
        this.thread.onIdle();
        if (error === undefined) resolve();
        else reject(error);
      };
      void this.slot!.ask(fd, buffers, position, note).then((error) => this.finish?.(error));
    });
  }
}
