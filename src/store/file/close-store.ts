/** The order in which the parts of a file store stop, at a clean shutdown and when its stream is deleted. */

import { runAll } from '../../base/run-all.ts';
import { removeTree } from '../../platform/files/read-if-there.ts';
import type { StoreAssembly } from './assemble-store.ts';
import { leaveDirectory } from './removal.ts';

interface Settling {
  readonly isSettled: boolean;
  settled(): Promise<void>;
}

export async function closeStore(parts: StoreAssembly, store: Settling): Promise<void> {
  const { core, remains, maintenance, indexer } = parts;
  let complete = false;
  core.isClosing = true;
  core.snapshots.close();
  void parts.retry.stop();
  parts.changes.retryPurges();
  await runAll([
    async () => {
      // Applying a batch may have staged another tombstone.
      do await store.settled();
      while (!store.isSettled);
      complete = true;
    },
    () => remains.stop(),
    () => maintenance.stop(),
    () => store.settled().catch(() => {}),
    () => (complete ? parts.gone.catchUp() : undefined),
    () => (complete ? parts.ledger.catchUp() : undefined),
    () => parts.remover.idle(),
    () => remains.dropNotes(),
    () => indexer.stop(),
    () => (complete && (core.changes > 0 || core.rebuilt) ? maintenance.saveState() : undefined),
    () => indexer.formers.release(),
  ]).finally(() => {
    core.closed = true;
    core.leaveCache();
  });
}

export async function destroyStore(parts: StoreAssembly): Promise<void> {
  const { core } = parts;
  core.isClosing = true;
  core.closed = true;
  core.snapshots.close();
  void parts.retry.stop();
  await parts.maintenance.stop();
  parts.staging.onDropped();
  parts.changes.abandon(core.config);
  parts.keyFiles.length = 0;
  await parts.remains.stop();
  await parts.remover.idle();
  await parts.indexer.stop();
  const left = await leaveDirectory(core.parts);
  core.leaveCache();
  if (left !== undefined) await removeTree(core.parts.disk, left);
}
