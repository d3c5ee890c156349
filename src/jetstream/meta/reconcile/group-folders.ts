/**
 * Folders of Raft groups that are not open. A log has the messages of its stream, so the folder of a group that is not
 * assigned to this server shares the fate of other files: deleted if there is a tombstone, else taken into quarantine.
 * It stays while a stream or consumer may still have to apply it.
 */
import { errorText } from '../../../base/error-text.ts';
import type { Disk } from '../../../platform/disk.ts';
import { namesIn, removeTree } from '../../../platform/files/read-if-there.ts';
import type { Logger } from '../../../platform/logger.ts';
import { metaGroupName } from '../../replication/driver/raft-groups.ts';
import type { Quarantine } from '../../replication/quarantine.ts';
import type { ClusterKnowledge } from './run.ts';

export interface GroupFoldersParts {
  readonly disk: Disk;
  readonly logger: Logger;
  readonly quarantine: Quarantine;
  readonly view: ClusterKnowledge;
  readonly storeDir: string;
  /** Of all groups, below `storeDir`. */
  readonly path: string;
  /** The groups that are assigned to this server, or are open. */
  inUse(): ReadonlySet<string>;
  /** Streams or consumers are being reconciled. */
  isBusy(): boolean;
  /** One whose data only this server has may need the log of a group that it has left. */
  mayNeedFormerLogs(): boolean;
}

export class GroupFolders {
  private readonly parts: GroupFoldersParts;
  private readonly foundAtStart = new Set<string>();
  private readonly unclaimed = new Set<string>();
  private isSweepDue = true;
  private sweeping: Promise<void> = Promise.resolve();

  constructor(parts: GroupFoldersParts) {
    this.parts = parts;
  }

  async find(): Promise<void> {
    const { disk, storeDir, path } = this.parts;
    for (const name of await namesIn(disk, `${storeDir}/${path}`)) {
      // With a dot: its removal was interrupted.
      if (name.startsWith('.')) await removeTree(disk, `${storeDir}/${path}/${name}`);
      else if (name !== metaGroupName) {
        this.foundAtStart.add(name);
        this.unclaimed.add(name);
      }
    }
  }

  wasFound(name: string): boolean {
    return this.foundAtStart.has(name);
  }

  /** Resolves when the group may be opened. */
  claim(name: string): Promise<void> {
    this.unclaimed.delete(name);
    return this.sweeping;
  }

  /** The group is closed, and its files stay. */
  release(name: string): void {
    this.unclaimed.add(name);
    this.askForSweep();
  }

  /** Its log does not go with what this server is going to store: the member begins as after a lost disk. */
  async quarantine(name: string): Promise<void> {
    if (!this.unclaimed.has(name)) return;
    await this.parts.quarantine.take(`${this.parts.path}/${name}`);
    this.forget(name);
  }

  /** Groups may have lost their assignment. */
  askForSweep(): void {
    this.isSweepDue = true;
  }

  sweepIfDue(): void {
    const { view } = this.parts;
    if (!this.isSweepDue || !view.isCaughtUp() || !view.mayAct() || this.parts.isBusy()) return;
    this.isSweepDue = false;
    if (this.unclaimed.size === 0) return;
    const inUse = this.parts.inUse();
    const names = [...this.unclaimed].filter((one) => !inUse.has(one));
    this.isSweepDue = names.length > 0 && this.parts.mayNeedFormerLogs();
    for (const name of names) if (!this.isSweepDue || this.isDeleted(name)) this.sweep(name);
  }

  private isDeleted(name: string): boolean {
    return this.parts.view.tombstoneOf('', { createdNs: 0n, group: name, sync: '' }) !== undefined;
  }

  private sweep(name: string): void {
    const { view, quarantine, logger } = this.parts;
    const isDeleted = this.isDeleted(name);
    if (!isDeleted && !view.hasAskedForTombstones()) {
      void view.askForTombstones().then(() => {
        this.askForSweep();
        this.sweepIfDue();
      });
      return;
    }
    const path = `${this.parts.path}/${name}`;
    this.forget(name);
    this.sweeping = this.sweeping
      .then(async () => {
        await (isDeleted ? quarantine.discard(path) : quarantine.take(path));
      })
      .catch((error: unknown) =>
        logger.warn(`JetStream cluster could not remove Raft group ${name}: ${errorText(error)}`),
      );
  }

  /** Its folder is gone. */
  forget(name: string): void {
    this.foundAtStart.delete(name);
    this.unclaimed.delete(name);
  }

  idle(): Promise<void> {
    return this.sweeping;
  }
}
