/**
 * The two ways in which a repair (store-repair.ts) changes the files of a store: it puts the lost messages back, or it begins empty
 * and fetches all. Both run while the log is paused, and can be repeated after an error of the disk.
 */

import { removeTree } from '../../../platform/files/read-if-there.ts';
import { FileStreamStore } from '../../../store/file/file-store.ts';
import { QuietListener } from '../../../store/file/open-store.ts';
import { restoreMessages } from '../../../store/file/restore-messages.ts';
import type { FileStoreParts } from '../../../store/file/store-parts.ts';
import { storeNames } from '../../../store/format/meta-files.ts';
import { openStore } from '../../local/stream-life.ts';
import { orphanPlace } from '../quarantine.ts';
import type { AppliedConfig } from './applied-config.ts';
import type { Fetcher } from './fetcher.ts';
import { keepOutvoted } from './keep-outvoted.ts';
import { fetchLost } from './lost-messages.ts';
import type { ApplierHost } from './stream-applier.ts';
import type { FetchHost } from './tail-fetch.ts';

export interface MendingHost extends FetchHost, Pick<ApplierHost, 'fetch'> {
  readonly config: Pick<AppliedConfig, 'hasOrphanedStubs' | 'onEmptied' | 'onCompared'>;
}

/** Reading all blocks may show more damage, and the leader may have been busy. */
const patchesMax = 3;

/** After so many failed attempts, the files are taken to be unreadable for good. */
const failedPatchesMax = 4;

interface MendingPlan {
  /** The last sequence that the store must have afterwards. */
  readonly through: number;
  /** None of its messages can stay. */
  readonly isUseless: boolean;
  /** Its files go to the quarantine. */
  readonly isOutvoted: boolean;
}

/** One repair of a store. */
export class StoreMending {
  /** For the log, when an attempt has succeeded. */
  outcome = '';
  private readonly plan: MendingPlan;
  private step: 'patching' | 'emptying' | 'filling';
  private attempts = 0;
  private isFetchOpen = false;
  /** Where the files of an outvoted replica go. */
  private keptIn: string | undefined;
  private readonly host: MendingHost;
  private readonly fetcher: Fetcher;

  constructor(host: MendingHost, fetcher: Fetcher, plan: MendingPlan) {
    this.plan = plan;
    this.step = plan.isUseless ? 'emptying' : 'patching';
    this.host = host;
    this.fetcher = fetcher;
  }

  get isPatched(): boolean {
    return this.step === 'patching';
  }

  /** Goes on where the last attempt has failed. */
  async attempt(): Promise<void> {
    const failures = this.attempts++;
    if (this.isPatched && failures >= failedPatchesMax) this.step = 'emptying';
    // A failure may have left the store closed.
    if (failures > 0 && this.step !== 'emptying') await this.exchange(async () => {});
    const patched = this.isPatched ? await this.patch(this.plan.through) : undefined;
    if (this.fetcher.isCancelled) throw new Error('the stream was closed');
    this.outcome = patched === undefined ? await this.refill() : `${patched} messages were fetched`;
  }

  /** The replica counts as fetching until a fetch has ended well. */
  private async fetch(): Promise<void> {
    this.isFetchOpen = true;
    await this.host.fetch(this.plan.through, this.host.group.applied);
    this.isFetchOpen = false;
  }

  private get files(): FileStoreParts {
    const { account, name } = this.host.stream;
    return { ...account.storeParts(name), committer: this.host.committer };
  }

  /** Resolves with the number of messages fetched, or with undefined if the store cannot be repaired this way. */
  private async patch(through: number): Promise<number | undefined> {
    const { store, group, applier, committer } = this.host;
    let fetched = 0;
    for (let patches = 0; patches <= patchesMax && !this.fetcher.isCancelled; patches++) {
      const { local } = store;
      const lost = await fetchLost(this.fetcher, local, group.applied);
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
      if (store.local.tailSequence < through || this.isFetchOpen) await this.fetch();
      // Remove the unreadable bytes, or they would be reported again.
      if (store.local instanceof FileStreamStore) await store.local.maintain();
    }
    return undefined;
  }

  /** Replaces the store with an empty one, and fills that. Resolves with a text for the log. */
  private async refill(): Promise<string> {
    const { host, files } = this;
    const { store, group } = host;
    const quarantined = `${files.directory}/${storeNames.damagedMessages}`;
    if (this.step !== 'filling') {
      this.step = 'emptying';
      await this.exchange(() => this.empty(quarantined));
    }
    await host.config.onEmptied();
    await this.fetch();
    await host.applier.correct(group.applied);
    await host.committer.whenDurable();
    if (store.storage === 'file' && (await files.disk.stat(quarantined)) !== undefined)
      await removeTree(files.disk, quarantined);
    return `all its messages were fetched${this.keptIn === undefined ? '' : `; the previous files are kept in ${this.keptIn}`}`;
  }

  private async empty(quarantined: string): Promise<void> {
    const { files } = this;
    const { stream, store } = this.host;
    const { storeDir, host } = stream.account.js;
    if (store.storage !== 'file') await store.local.destroy();
    else if (this.plan.isOutvoted) {
      this.keptIn ??= orphanPlace(storeDir, files.path, host.clock.nowNs());
      await keepOutvoted({ ...files, storeDir, logger: host.logger }, files, this.keptIn);
    } else await this.quarantine(quarantined);
    // A start detects by itself that an empty store is missing messages.
    await stream.replicaFile.update({ fault: undefined });
    this.step = 'filling';
  }

  private quarantine(quarantined: string): Promise<void> {
    const { disk, directory, path, committer } = this.files;
    return committer.remove([`${path}/${storeNames.messages}`], async () => {
      const messages = `${directory}/${storeNames.messages}`;
      if ((await disk.stat(messages)) !== undefined) {
        if ((await disk.stat(quarantined)) !== undefined) await removeTree(disk, quarantined);
        await disk.rename(messages, quarantined);
      }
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
