/**
 * A member whose messages are damaged, or differ from those of the majority, gets them from the leader. From the first
 * sign until then it does not lead, nothing is read from it, and it takes no snapshot, which would tell others that lost
 * messages are deleted. stream/damage-mark.ts keeps that true across a restart.
 *
 * Nothing is changed before another member leads. After damage only the lost messages are fetched (lost-messages.ts). If
 * that does not do, or the replica differs, it begins empty; what a replica had that differed stays in the quarantine.
 */

import { errorText } from '../../../base/error-text.ts';
import { nextBackoffMs } from '../../../platform/backoff.ts';
import { removeIfThere, removeTree } from '../../../platform/files/read-if-there.ts';
import { Waits } from '../../../platform/waits.ts';
import { FileStreamStore } from '../../../store/file/file-store.ts';
import { QuietListener } from '../../../store/file/open-store.ts';
import { restoreMessages } from '../../../store/file/restore-messages.ts';
import type { FileStoreParts } from '../../../store/file/store-parts.ts';
import { storeNames } from '../../../store/format/meta-files.ts';
import { openStore } from '../../local/stream-life.ts';
import {
  damageMarkName,
  isOfMessages,
  lackingMarkText,
  lostMarkName,
  markDamaged,
  outvotedMarkName,
} from '../../stream/damage-mark.ts';
import type { AppliedConfig } from './applied-config.ts';
import { searchDamage } from './damage-search.ts';
import type { FetchHost } from './fetch-messages.ts';
import { keepOutvoted } from './keep-outvoted.ts';
import { fetchLost } from './lost-messages.ts';
import type { ApplierHost } from './stream-applier.ts';
import { SyncRounds } from './sync-round.ts';

export interface RepairHost extends FetchHost, Pick<ApplierHost, 'fetch'> {
  readonly config: Pick<AppliedConfig, 'hasOrphanedStubs' | 'onEmptied'>;
  /** `isDamaged` has changed. */
  onRepair(): void;
}

const leaderWaitMs = 60_000;
/** Reading all blocks may show more damage, and the leader may have been busy. */
const patchesMax = 3;
/** The delay before the second refill of a replica that keeps differing. It doubles for each further refill. */
const againAfterMs = { first: 60_000, most: 3_600_000 } as const;

export class StoreRepair {
  /** Why it is being repaired. With `lack` and `difference` its files can be read. */
  private cause: 'damage' | 'lack' | 'difference' | undefined;
  private readonly host: RepairHost;
  private readonly wakeup: Waits;
  private readonly rounds: SyncRounds;
  private releaseReads: (() => void) | undefined;
  /** The last refill of a replica that differed, and how long the next one waits after it. */
  private refilled = { atMs: Number.NEGATIVE_INFINITY, restMs: 0 };
  private isClosed = false;

  constructor(host: RepairHost) {
    this.host = host;
    this.wakeup = new Waits(host.stream.host.timers);
    this.rounds = new SyncRounds(host);
  }

  /** It is repaired because of what other replicas have, and not because of damaged files. */
  get isOutvoted(): boolean {
    return this.cause === 'lack' || this.cause === 'difference';
  }

  /** Also true while it is outvoted. */
  get isDamaged(): boolean {
    return this.releaseReads !== undefined;
  }

  private get files(): FileStoreParts {
    const { account, name } = this.host.stream;
    return { ...account.storeParts(name), committer: this.host.committer };
  }

  /** Call it before the group starts. */
  async open(): Promise<void> {
    const { stream, store } = this.host;
    const { account, name } = stream;
    if (store.storage !== 'file') return;
    if ((await account.readSideFile(name, outvotedMarkName)) !== undefined) this.onOutvoted();
    const mark = (await account.readSideFile(name, damageMarkName))?.toString();
    if (stream.damage.some(isOfMessages)) this.onDamage();
    else if (mark === lackingMarkText) this.onLacking();
    else if (mark !== undefined) this.onDamage();
    if (store.state().msgs === 0) return;
    searchDamage(account.js, store.local, this.wakeup, () => !this.isClosed && !this.isDamaged);
  }

  /** The only member of a group has no peer to be repaired from. */
  private get mayBegin(): boolean {
    return !this.isDamaged && !this.isClosed && this.host.group.core.members.size > 1;
  }

  onDamage(): void {
    const { account, label } = this.host.stream;
    if (!this.mayBegin && this.cause !== 'lack') return;
    this.cause = 'damage';
    account.host.logger.error(
      `JetStream stream ${label} is damaged on this server, and will be repaired as soon as another replica is the leader. ` +
        `If all replicas are damaged, stop one server, remove ${this.files.directory}/${damageMarkName} and start that server again. It then becomes the leader with the remaining messages`,
    );
    if (this.mayBegin) this.begin();
  }

  /** A snapshot or another replica has messages that no entry of the log has removed from this one. */
  onLacking(): void {
    if (!this.mayBegin) return;
    const { stream } = this.host;
    this.cause = 'lack';
    void markDamaged(stream, damageMarkName, lackingMarkText);
    stream.host.logger.warn(
      `JetStream stream ${stream.label} has fewer messages on this server than on another replica. ` +
        'It fetches them by itself as soon as another replica is the leader, so keep the other servers running',
    );
    this.begin();
  }

  onOutvoted(): void {
    if (!this.mayBegin) return;
    this.cause = 'difference';
    void markDamaged(this.host.stream, outvotedMarkName);
    this.begin();
  }

  /** Its stubs would compare equal to the messages of the others, so the comparison of replicas cannot find this. */
  checkStubs(): void {
    const { stream, config } = this.host;
    if (!config.hasOrphanedStubs || !this.mayBegin) return;
    stream.host.logger.warn(
      `JetStream stream ${stream.label} has stopped offloading while this server was away. It fetches all messages from another replica, so keep the other servers running`,
    );
    this.onOutvoted();
  }

  private begin(): void {
    const { store, stream } = this.host;
    this.releaseReads = store.holdReads();
    this.host.onRepair();
    this.repair().catch((error: unknown) => {
      stream.host.logger.error(
        `JetStream stream ${stream.label} was not repaired: ${errorText(error)}`,
      );
    });
  }

  private async repair(): Promise<void> {
    const { group, stream } = this.host;
    const { clock } = stream.host;
    const dueMs = this.cause === 'difference' ? this.refilled.atMs + this.refilled.restMs : 0;
    const isDue = (): boolean =>
      group.core.role === 'follower' && group.isCurrent && clock.monotonicMs() >= dueMs;
    const isOver = (): boolean =>
      this.isClosed || group.isClosed || group.faults.error !== undefined;
    while (!isOver() && !isDue()) {
      const restMs = dueMs - clock.monotonicMs();
      await group.changes.until(() => isOver() || isDue(), restMs > 0 ? restMs : leaderWaitMs);
    }
    if (!isOver()) await group.queue.pause(() => this.mend());
  }

  private async mend(): Promise<void> {
    const { host } = this;
    const { stream, store } = host;
    const through = store.local.tailSequence;
    const isUseless = this.cause === 'difference' || host.config.hasOrphanedStubs;
    const patched = isUseless ? undefined : await this.patch(through);
    if (this.isClosed) throw new Error('the stream was closed');
    const how =
      patched === undefined ? await this.refill(through) : `${patched} messages were fetched`;
    store.local.listener = stream;
    stream.damage.splice(0, Infinity, ...stream.damage.filter((one) => !isOfMessages(one)));
    stream.hasLostMessages = false;
    this.cause = undefined;
    this.release();
    host.onRepair();
    stream.onCommitted();
    stream.host.logger.notice(
      `JetStream stream ${stream.label} was repaired from its peers: ${how}`,
    );
  }

  /** Resolves with the number of messages fetched, or with undefined if the store cannot be repaired this way. */
  private async patch(through: number): Promise<number | undefined> {
    const { store, group, applier, committer } = this.host;
    let fetched = 0;
    for (let patches = 0; patches <= patchesMax && !this.isClosed; patches++) {
      const { local } = store;
      const lost = await fetchLost(this.rounds, local, group.applied);
      if (lost === undefined || !(local instanceof FileStreamStore)) return undefined;
      // A store knows exactly what it has only after it was rebuilt from all its blocks.
      if (patches > 0 && lost.messages.length === 0) {
        applier.correction.keep(lost.correction, through);
        await applier.correct(group.applied);
        await committer.whenDurable();
        await this.removeMarks();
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

  /** Replaces the store with an empty one. A start detects by itself that it is missing messages. */
  private async refill(through: number): Promise<string> {
    const { host, files } = this;
    const { stream, store, group } = host;
    const quarantined = `${files.directory}/${storeNames.damagedMessages}`;
    const { storeDir, host: server } = stream.account.js;
    const quarantine = { ...files, storeDir, logger: server.logger };
    let kept: string | undefined;
    await this.exchange(async () => {
      if (store.storage !== 'file') await store.local.destroy();
      else if (this.cause === 'difference') kept = await keepOutvoted(quarantine, files);
      else await this.quarantine(quarantined);
      if (store.storage === 'file') await this.removeMarks();
    });
    await host.config.onEmptied();
    await host.fetch(through, group.applied);
    await host.applier.correct(group.applied);
    await host.committer.whenDurable();
    if (store.storage === 'file' && (await files.disk.stat(quarantined)) !== undefined)
      await removeTree(files.disk, quarantined);
    if (this.cause === 'difference') this.noteRefilled(server.clock.monotonicMs());
    return `all its messages were fetched${kept === undefined ? '' : `; the previous files are kept in ${kept}`}`;
  }

  private noteRefilled(nowMs: number): void {
    const { atMs, restMs } = this.refilled;
    const isAgain = nowMs - atMs < 2 * againAfterMs.most;
    this.refilled = {
      atMs: nowMs,
      restMs: nextBackoffMs(againAfterMs, isAgain ? restMs : 0),
    };
  }

  private quarantine(quarantined: string): Promise<void> {
    const { disk, directory, path, committer } = this.files;
    return committer.remove([`${path}/${storeNames.messages}`], async () => {
      if ((await disk.stat(quarantined)) !== undefined) await removeTree(disk, quarantined);
      await disk.rename(`${directory}/${storeNames.messages}`, quarantined);
      await disk.syncDirectory(directory);
    });
  }

  private async removeMarks(): Promise<void> {
    const { disk, directory, path, committer } = this.files;
    const names = [damageMarkName, outvotedMarkName, lostMarkName];
    // A mark may still be on its way.
    await this.host.stream.account.js.committer.settled();
    await committer.remove(
      names.map((name) => `${path}/${name}`),
      async () => {
        for (const name of names) await removeIfThere(disk, `${directory}/${name}`);
      },
    );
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

  private release(): void {
    this.releaseReads?.();
    this.releaseReads = undefined;
  }

  /** Prevents further repairs from starting. */
  stop(): void {
    this.isClosed = true;
    this.wakeup.wake();
    this.rounds.cancel();
  }

  /** Call it when the group has ended. */
  close(): void {
    this.host.store.local.listener = this.host.stream;
    this.release();
  }
}
