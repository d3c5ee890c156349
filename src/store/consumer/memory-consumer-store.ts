/**
 * The state of a consumer that is in memory only. A change still counts with the next batch, so that everything that
 * depends on it happens in the same order as with files.
 */
import type { CommitParticipant, Committer } from '../committer.ts';
import type { ConsumerDelta, ConsumerStore } from '../consumer-store.ts';
import type { ConsumerStateView } from '../format/consumer-state.ts';

type Done = (error?: Error) => void;

export class MemoryConsumerStore implements ConsumerStore, CommitParticipant {
  readonly recovered = undefined;
  encode: (() => ConsumerStateView) | undefined;
  private readonly committer: Committer;
  private staged: Done[] = [];
  private collected: Done[] = [];

  constructor(committer: Committer) {
    this.committer = committer;
  }

  markDirty(): void {}

  note(): void {}

  commit(_delta: ConsumerDelta, done: Done): void {
    this.staged.push(done);
    if (this.staged.length === 1) this.committer.enlist(this);
  }

  collect(): void {
    this.collected = this.staged;
    this.staged = [];
  }

  onCommitted(): void {
    const done = this.collected;
    this.collected = [];
    for (const one of done) one();
  }

  onFailed(error: Error): void {
    const done = this.collected;
    this.collected = [];
    for (const one of done) one(error);
  }

  async writeMeta(): Promise<void> {}

  async flush(done?: Done): Promise<void> {
    done?.();
  }

  async flushWith(): Promise<void> {}

  async close(): Promise<void> {}

  async destroy(): Promise<void> {
    this.staged = [];
    this.collected = [];
  }
}
