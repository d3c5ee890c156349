/** Keeps the census of a replica (store/file/census.ts) in step with what its store hands to the journal. */
import type { Timer } from '../../../platform/clock.ts';
import { censusKey, takeCensus } from '../../../store/file/census.ts';
import { FileStreamStore } from '../../../store/file/file-store.ts';
import type { DeferredCommitter } from '../../../store/raft/deferred-committer.ts';
import type { StreamStore } from '../../../store/stream-store.ts';
import type { Stream } from '../../local/stream.ts';
import { unsettledSuffix } from '../../stream/forgotten-removals.ts';

export interface CensusHost {
  readonly stream: Stream;
  readonly committer: DeferredCommitter;
  readonly store: { readonly local: StreamStore };
  /** A store with a fault has no census. */
  readonly fault: { readonly current: string | undefined };
}

const retryMs = 250;

export class CensusTaker {
  private readonly host: CensusHost;
  private readonly path: string;
  /** Empty: there is none. */
  private noted = '';
  private retry: Timer | undefined;

  constructor(host: CensusHost) {
    this.host = host;
    this.path = host.stream.account.storeParts(host.stream.name).path;
    host.committer.beforeFlush = () => this.update();
  }

  /** In the middle of a removal, the census is only an upper bound: a start would finish the removal, and find fewer messages. */
  update(): void {
    const { stream, committer, fault } = this.host;
    if (committer.beforeFlush === undefined) return;
    const store = fault.current === undefined ? this.host.store.local : undefined;
    const isFiled = store instanceof FileStreamStore;
    this.note(isFiled ? takeCensus(store) + (store.isSettled ? '' : unsettledSuffix) : '');
    if (!isFiled || store.isSettled) return;
    this.retry ??= stream.host.timers.after(retryMs, () => {
      this.retry = undefined;
      this.update();
    });
  }

  private note(census: string): void {
    const { committer } = this.host;
    if (census === this.noted) return;
    this.noted = census;
    committer.voidNotes(censusKey(this.path));
    if (census !== '') committer.note(censusKey(this.path), Buffer.from(census));
  }

  close(): void {
    this.retry?.clear();
    this.host.committer.beforeFlush = undefined;
    this.note('');
  }
}
