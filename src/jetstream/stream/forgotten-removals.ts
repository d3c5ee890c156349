/**
 * How a start finds that a replica may have forgotten a removal. The log cannot repeat what limits, purges and rollups did to a
 * store that already has later messages. So such a replica is `unverified` (context/replica-state.ts).
 */

import type { Disk } from '../../platform/disk.ts';
import { allFiles } from '../../store/commit/each-file.ts';
import type { StoreState } from '../../store/stream-store.ts';
import { ownerFile } from '../context/owner-file.ts';
import { storedStreams } from '../context/stored-streams.ts';
import { replicaFile } from './replica-file.ts';

/** Ends the census of a store in the middle of a removal. `checkCensus` passes over it, because the limits do not match. */
export const unsettledSuffix = ',unsettled';

/**
 * When the journal has lost writes, it is unknown whose they were. Call this before any stream is opened. Resolves when the faults
 * are durable, and rejects with the error of the disk.
 */
export async function doubtAllReplicas(disk: Disk, storeDir: string): Promise<void> {
  await allFiles(await storedStreams(disk, storeDir), async ({ path }) => {
    const { owner, logName } = await ownerFile.read(disk, path);
    if (owner !== undefined && logName === undefined) return;
    const { fault = 'unverified', correction, unreadable } = await replicaFile.read(disk, path);
    await replicaFile.replace(disk, path, { fault, correction, unreadable });
  });
}

/**
 * Whether a store that was just opened has messages that its census (store/file/census.ts) did not count. That shows the loss of
 * any record of a removal, whether it was in `tnatsd-gone.db` or a tombstone in a block.
 */
export function exceedsCensus(state: StoreState, census: string): boolean {
  const [msgs = 0, first = 0, last = 0] = census.split(' ').map(Number);
  if (state.lastSequence !== last) return false;
  if (state.msgs !== msgs) return state.msgs > msgs;
  // In a full stream, a message that has returned pushes out the first one.
  return msgs > 0 && state.firstSequence !== first && !census.endsWith(unsettledSuffix);
}
