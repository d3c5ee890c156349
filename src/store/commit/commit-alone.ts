import type { CommitBatch, Committer } from '../committer.ts';

/** Adds something to the next batch, for an owner that has nothing to apply. Settles as that batch does. */
export function commitAlone(
  committer: Pick<Committer, 'enlist'>,
  collect: (batch: CommitBatch) => void,
): Promise<void> {
  return new Promise((onCommitted, onFailed) =>
    committer.enlist({ collect, onCommitted, onFailed }),
  );
}
