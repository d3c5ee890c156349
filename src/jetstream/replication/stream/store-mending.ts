/**
 * The two ways in which a repair (store-repair.ts) changes the files of a store: it puts the lost messages back, or it begins empty
 * and fetches all. Both run while the log is paused.
 */

import { removeTree } from '../../../platform/files/read-if-there.ts';
import { FileStreamStore } from '../../../store/file/file-store.ts';
import { QuietListener } from '../../../store/file/open-store.ts';
import { restoreMessages } from '../../../store/file/restore-messages.ts';
import type { FileStoreParts } from '../../../store/file/store-parts.ts';
import { storeNames } from '../../../store/format/meta-files.ts';
import { openStore } from '../../local/stream-life.ts';
import type { AppliedConfig } from './applied-config.ts';
import type { FetchHost } from './fetch-messages.ts';
import { keepOutvoted } from './keep-outvoted.ts';
import { fetchLost } from './lost-messages.ts';
import type { ApplierHost } from './stream-applier.ts';
import type { SyncRounds } from './sync-round.ts';

export interface MendingHost extends FetchHost, Pick<ApplierHost, 'fetch'> {
  readonly config: Pick<AppliedConfig, 'hasOrphanedStubs' | 'onEmptied' | 'onCompared'>;
}

/** Reading all blocks may show more damage, and the leader may have been busy. */
const patchesMax = 3;

export class StoreMending {
  private readonly host: MendingHost;
  private readonly rounds: SyncRounds;

  constructor(host: MendingHost, rounds: SyncRounds) {
    this.host = host;
    this.rounds = rounds;
  }

  private get files(): FileStoreParts {
    const { account, name } = this.host.stream;
    return { ...account.storeParts(name), committer: this.host.committer };
  }

  /** Resolves with the number of messages fetched, or with undefined if the store cannot be repaired this way. */
  async patch(through: number): Promise<number | undefined> {
    const { store, group, applier, committer } = this.host;
    let fetched = 0;
    for (let patches = 0; patches <= patchesMax && !this.rounds.isCancelled; patches++) {
      const { local } = store;
      const lost = await fetchLost(this.rounds, local, group.applied);
      if (lost === undefined || !(local instanceof FileStreamStore)) return undefined;
      // A store knows exactly what it has only after it was rebuilt from all its blocks.
      if (patches > 0 && lost.messages.length === 0) {
        applier.correction.keep(lost.correction, through);
        await applier.correct(group.applied);
        await committer.whenDurable();
        return fetched;
      }
      await this.exchange(() => restoreMessages(this.files, local.blockEnds, lost.messages));
      fetched += lost.messages.length + through - store.local.tailSequence;
      if (store.local.tailSequence < through) await this.host.fetch(through, group.applied);
      // Remove the unreadable bytes, or they would be reported again.
      if (store.local instanceof FileStreamStore) await store.local.maintain();
    }
    return undefined;
  }

  /** Replaces the store with an empty one, and fills that. Resolves with a text for the log. */
  async refill(through: number, keepsFiles: boolean): Promise<string> {
    const { host, files } = this;
    const { stream, store, group } = host;
    const quarantined = `${files.directory}/${storeNames.damagedMessages}`;
    const { storeDir, host: server } = stream.account.js;
    const quarantine = { ...files, storeDir, logger: server.logger };
    let kept: string | undefined;
    await this.exchange(async () => {
      if (store.storage !== 'file') await store.local.destroy();
      else if (keepsFiles) kept = await keepOutvoted(quarantine, files);
      else await this.quarantine(quarantined);
      // A start detects by itself that an empty store is missing messages.
      await stream.replicaFile.update({ fault: undefined });
    });
    await host.config.onEmptied();
    await host.fetch(through, group.applied);
    await host.applier.correct(group.applied);
    await host.committer.whenDurable();
    if (store.storage === 'file' && (await files.disk.stat(quarantined)) !== undefined)
      await removeTree(files.disk, quarantined);
    return `all its messages were fetched${kept === undefined ? '' : `; the previous files are kept in ${kept}`}`;
  }

  private quarantine(quarantined: string): Promise<void> {
    const { disk, directory, path, committer } = this.files;
    return committer.remove([`${path}/${storeNames.messages}`], async () => {
      if ((await disk.stat(quarantined)) !== undefined) await removeTree(disk, quarantined);
      await disk.rename(`${directory}/${storeNames.messages}`, quarantined);
      await disk.syncDirectory(directory);
    });
  }

  /** Closes the store, has `change` work on its files, and opens it again. */
  private async exchange(change: () => Promise<void>): Promise<void> {
    const { stream, store } = this.host;
    const exchanged = (async () => {
      await stream.offload?.stop(false);
      await store.local.close().catch(() => {});
      await stream.account.js.committer.settled();
      await change();
      store.local = await openStore(stream);
      store.local.listener = new QuietListener(stream);
      stream.onStoreOpened(store.local);
    })();
    store.exchanging = exchanged.catch(() => {});
    await exchanged.finally(() => (store.exchanging = undefined));
  }
}
