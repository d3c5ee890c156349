import type { Committer } from '../../store/committer.ts';

/** Replaces a small file with the next commit. Resolves with whether that is durable; the committer logs why not. */
export function commitFile(committer: Committer, path: string, bytes: Buffer): Promise<boolean> {
  return new Promise((resolve) =>
    committer.enlist({
      collect: (batch) => batch.replace(path, bytes),
      onCommitted: () => resolve(true),
      onFailed: () => resolve(false),
    }),
  );
}
