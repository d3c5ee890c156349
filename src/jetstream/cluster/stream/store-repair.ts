/**
 * A member whose messages are damaged gets them anew from the leader. From the first sign of damage until then it does
 * not lead, nothing is read from it, and it takes no snapshot, which would tell others that the lost messages are
 * deleted. stream/damage-mark.ts keeps that true across a restart.
 *
 * Its old messages are put aside only when another member leads, and removed when all have come. Damage that no client
 * comes upon is found by reading everything once after a start, slowly.
 */

import { errorText } from '../../../base/error-text.ts';
import { fewPerOwner } from '../../../base/few-at-a-time.ts';
import { removeIfThere, removeTree } from '../../../platform/read-if-there.ts';
import { QuietListener } from '../../../store/file/open-store.ts';
import { storeNames } from '../../../store/format/meta-files.ts';
import { StoredMsg } from '../../../store/stored-msg.ts';
import { everything } from '../../../store/stream-store.ts';
import type { RaftGroup } from '../../groups/raft-group.ts';
import { damageMarkName, isOfMessages } from '../../stream/damage-mark.ts';
import { openStore } from '../../stream/stream-life.ts';
import type { ApplierHost } from './stream-applier.ts';
import { Wakeup } from './wakeup.ts';

export interface RepairHost extends ApplierHost {
  readonly group: RaftGroup;
  /** `isDamaged` has changed. */
  onRepair(): void;
}

const asideName = 'damaged.msgs';
const lookAgainMs = 500;
/** The search for damage reads so much, and rests so long: 25 MiB a second, one stream of a server at a time. */
const search = { bytes: 256 << 10, restMs: 10, bytesPerMsg: 64 } as const;
const searching = fewPerOwner(1);

export class StoreRepair {
  private readonly host: RepairHost;
  private readonly wakeup: Wakeup;
  private releaseReads: (() => void) | undefined;
  private isClosed = false;

  constructor(host: RepairHost) {
    this.host = host;
    this.wakeup = new Wakeup(host.stream.account.js.host.timers);
  }

  get isDamaged(): boolean {
    return this.releaseReads !== undefined;
  }

  /** Before the group starts. */
  async open(): Promise<void> {
    const { stream, store } = this.host;
    const { js } = stream.account;
    if (store.storage !== 'file') return;
    const mark = await stream.account.readSideFile(stream.name, damageMarkName);
    if (mark !== undefined || stream.damage.some(isOfMessages)) this.onDamage();
    if (store.state().msgs === 0) return;
    const turns = searching(js);
    // The store reports what it finds.
    turns.run(() => this.search()).catch(() => {});
  }

  private async search(): Promise<void> {
    const { local } = this.host.store;
    const { lastSequence } = local.state();
    const msg = new StoredMsg();
    let bytes = 0;
    for (let next = 1; next <= lastSequence && !this.isClosed && !this.isDamaged; ) {
      const read = local.readNext(next, everything, msg);
      if (read === 'cold') await local.warmNext(next, everything);
      else if (read !== 'ok') return;
      else {
        next = msg.sequence + 1;
        bytes += search.bytesPerMsg + msg.payloadSize;
      }
      if (bytes < search.bytes) continue;
      bytes = 0;
      await this.wakeup.within(search.restMs);
    }
  }

  onDamage(): void {
    const { store, group, stream } = this.host;
    // Nobody has more than the only member.
    if (this.isDamaged || this.isClosed || group.core.members.size === 1) return;
    const { js } = stream.account;
    const { directory } = js.storeParts(stream.account, stream.name);
    this.releaseReads = store.holdReads();
    this.host.onRepair();
    js.host.logger.error(
      `JetStream stream ${stream.label} is damaged on this server, and is repaired as soon as a peer leads. ` +
        `If all its peers are damaged too, stop one, remove ${directory}/${damageMarkName} and start it: it leads with what is left`,
    );
    this.repair().catch((error: unknown) => {
      js.host.logger.error(
        `JetStream stream ${stream.label} was not repaired: ${errorText(error)}`,
      );
    });
  }

  private async repair(): Promise<void> {
    const { group } = this.host;
    const { core } = group;
    while (!this.isClosed && (core.role !== 'follower' || !group.isCurrent)) {
      await this.wakeup.within(lookAgainMs);
    }
    if (!this.isClosed) await group.queue.pause(() => this.refill());
  }

  private async refill(): Promise<void> {
    const { host } = this;
    const { stream, store, group } = host;
    const { js } = stream.account;
    const { disk, directory } = js.storeParts(stream.account, stream.name);
    const through = store.local.tailSequence;
    const exchanged = this.exchange();
    store.exchanging = exchanged.catch(() => {});
    await exchanged.finally(() => (store.exchanging = undefined));
    await host.fetch(through, group.applied);
    await host.committer.whenDurable();
    await removeTree(disk, `${directory}/${asideName}`);
    store.local.listener = stream;
    stream.damage.splice(0, Infinity, ...stream.damage.filter((one) => !isOfMessages(one)));
    this.release();
    host.onRepair();
    stream.onCommitted();
    js.host.logger.notice(`JetStream stream ${stream.label} was repaired from its peers`);
  }

  /** An empty store takes the place of the damaged one. That it lacks messages a start sees by itself. */
  private async exchange(): Promise<void> {
    const { stream, store, committer } = this.host;
    const { disk, directory, path } = stream.account.js.storeParts(stream.account, stream.name);
    const aside = `${directory}/${asideName}`;
    await store.local.close().catch(() => {});
    // A mark may still be on its way.
    await stream.account.js.committer.settled();
    await committer.remove(
      [`${path}/${storeNames.messages}`, `${path}/${damageMarkName}`],
      async () => {
        if ((await disk.stat(aside)) !== undefined) await removeTree(disk, aside);
        await disk.rename(`${directory}/${storeNames.messages}`, aside);
        await disk.syncDirectory(directory);
        await removeIfThere(disk, `${directory}/${damageMarkName}`);
      },
    );
    store.local = await openStore(stream);
    store.local.listener = new QuietListener(stream);
  }

  private release(): void {
    this.releaseReads?.();
    this.releaseReads = undefined;
  }

  /** Nothing more begins. */
  stop(): void {
    this.isClosed = true;
    this.wakeup.wake();
  }

  /** When the group has ended. */
  close(): void {
    this.host.store.local.listener = this.host.stream;
    this.release();
  }
}
