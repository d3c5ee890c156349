/** Keeps the census of a replica (store/file/census.ts) in step with what its store hands to the journal. */
import type { Timer, Timers } from '../../../platform/clock.ts';
import { censusKey, takeCensus } from '../../../store/file/census.ts';
import { FileStreamStore } from '../../../store/file/file-store.ts';
import type { DeferredCommitter } from '../../../store/raft/deferred-committer.ts';
import type { StreamStore } from '../../../store/stream-store.ts';
import { unsettledSuffix } from '../../stream/forgotten-removals.ts';

export interface CensusParts {
  readonly committer: DeferredCommitter;
  readonly timers: Timers;
  /** Of the stream's folder, relative to the store directory. */
  readonly path: string;
  /** Undefined: it is being repaired. */
  store(): StreamStore | undefined;
}

const retryMs = 250;

export class CensusTaker {
  private readonly parts: CensusParts;
  /** Empty: there is none. */
  private noted = '';
  private retry: Timer | undefined;

  constructor(parts: CensusParts) {
    this.parts = parts;
    parts.committer.beforeFlush = () => this.update();
  }

  /** In the middle of a removal, the census is only an upper bound: a start would finish the removal, and find fewer messages. */
  update(): void {
    const { committer, timers } = this.parts;
    if (committer.beforeFlush === undefined) return;
    const store = this.parts.store();
    const isFiled = store instanceof FileStreamStore;
    this.note(isFiled ? takeCensus(store) + (store.isSettled ? '' : unsettledSuffix) : '');
    if (!isFiled || store.isSettled) return;
    this.retry ??= timers.after(retryMs, () => {
      this.retry = undefined;
      this.update();
    });
  }

  private note(census: string): void {
    const { committer, path } = this.parts;
    if (census === this.noted) return;
    this.noted = census;
    committer.voidNotes(censusKey(path));
    if (census !== '') committer.note(censusKey(path), Buffer.from(census));
  }

  close(): void {
    this.retry?.clear();
    this.parts.committer.beforeFlush = undefined;
    this.note('');
  }
}
