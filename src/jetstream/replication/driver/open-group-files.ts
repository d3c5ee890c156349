/** Where the files of a Raft group are in a store, and how they are opened. */

import type { Clock, Random, Timers } from '../../../platform/clock.ts';
import type { Disk } from '../../../platform/disk.ts';
import type { Logger } from '../../../platform/logger.ts';
import type { Committer } from '../../../store/committer.ts';
import type { StoreEncryption } from '../../../store/file/store-parts.ts';
import { storeNames } from '../../../store/format/meta-files.ts';
import { type FoundGroup, GroupFiles } from '../../../store/raft/group-files.ts';
import type { RaftGroupParts } from '../../../store/raft/raft-group-parts.ts';
import { StagedWrites } from '../../../store/raft/staged-writes.ts';
import { FormerLog } from './former-log.ts';

export interface GroupStore {
  readonly clock: Clock;
  readonly timers: Timers;
  readonly random: Random;
  readonly logger: Logger;
  readonly disk: Disk;
  readonly committer: Committer;
  /** An absolute path. */
  readonly storeDir: string;
  /** The name of the system account. The groups are below its folder. */
  readonly accountName: string;
  readonly encryption: Omit<StoreEncryption, 'account'> | undefined;
}

type GroupToOpen = Pick<RaftGroupParts, 'name' | 'writes' | 'ledger'> & { inMemory: boolean };

const blockBytesMax = { meta: 1 << 20, others: 4 << 20 } as const;

/** Relative to the store directory. */
export const groupPathOf = ({ accountName }: GroupStore, name: string): string =>
  `${accountName}/${storeNames.groups}/${name}`;

/** Where damaged files of the group are kept. */
export const groupQuarantine = (store: GroupStore, name: string): string =>
  `${store.storeDir}.quarantine/${groupPathOf(store, name)}`;

/** Logs the damage of a group that its peers can repair. */
export function logDamagedGroup(store: GroupStore, name: string): void {
  store.logger.error(
    `Raft group ${name} has a damaged log or snapshot, which is kept in ${groupQuarantine(store, name)}: the group will be repaired from its peers`,
  );
}

/** Makes them if they are not there. Rejects with the error of the disk. */
export function openGroupFiles(
  store: GroupStore,
  { name, inMemory, writes, ledger }: GroupToOpen,
): Promise<{ files: GroupFiles; found: FoundGroup }> {
  const { disk, clock, random, storeDir, encryption } = store;
  const path = groupPathOf(store, name);
  return GroupFiles.open({
    disk,
    clock,
    random,
    logger: store.logger,
    name,
    path,
    writes,
    ledger,
    inMemory,
    directory: `${storeDir}/${path}`,
    quarantine: groupQuarantine(store, name),
    encryption: encryption && { ...encryption, account: name },
    blockBytesMax: name === storeNames.metaGroup ? blockBytesMax.meta : blockBytesMax.others,
  });
}

/** The log of a group that is not open. Undefined: the store has none. Rejects with the error of the disk. */
export async function openFormerLog(
  store: GroupStore,
  name: string,
): Promise<FormerLog | undefined> {
  if ((await store.disk.stat(`${store.storeDir}/${groupPathOf(store, name)}`)) === undefined)
    return undefined;
  const writes = new StagedWrites(store.committer, store.timers);
  try {
    const { files, found } = await openGroupFiles(store, { name, inMemory: false, writes });
    await writes.settled();
    if (found.isDamaged) {
      store.logger.error(
        `Raft group ${name} has a damaged log or snapshot, which is kept in ${groupQuarantine(store, name)}. ` +
          'No other server can repair it, so the last changes before the server stopped may be lost',
      );
    }
    const lastIndex = (found.snapshot?.index ?? 0) + found.log.length;
    return new FormerLog(name, files, { lastIndex, applied: 0 });
  } finally {
    writes.close();
  }
}
