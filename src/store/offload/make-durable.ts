import type { Committer } from '../committer.ts';

/** Resolves when a power cut cannot take back what the store shows now. A replica shows its changes before they are written. */
export async function makeDurable(committer: Committer): Promise<void> {
  if (committer.whenDurable) await committer.whenDurable();
  if (committer.mode === 'interval') await committer.syncAll?.();
}
