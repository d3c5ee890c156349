/** The stopped store that gets the stream. It is locked for as long as the restore runs, so no server can start on it. */
import { resolve } from 'node:path';
import { isTexts, objectOf, parseObject } from '../../../base/foreign-json.ts';
import { offloadIdKey } from '../../../jetstream/config/offload-keys.ts';
import type { StreamConfig } from '../../../jetstream/config/stream-config.ts';
import { configuredKeys } from '../../../jetstream/local/configured-keys.ts';
import { moveTree } from '../../../jetstream/replication/move-tree.ts';
import type { Disk } from '../../../platform/disk.ts';
import { namesIn } from '../../../platform/files/read-if-there.ts';
import { silentLogger } from '../../../platform/logger.ts';
import { isPlainPath } from '../../../s3/s3-settings.ts';
import { lockStoreOf, prepareStore } from '../../../server/jetstream/jetstream-start.ts';
import { journalDirectoryName } from '../../../store/commit/open-committer.ts';
import { findStreams } from '../../../store/consumer/find-stores.ts';
import { DeletionMarks } from '../../../store/deletion-marks.ts';
import type { StoreEncryption } from '../../../store/file/store-parts.ts';
import { storeNames, streamFolders } from '../../../store/format/meta-files.ts';
import { isStoreLocked } from '../../../store/keys/check-keys.ts';
import { anyCollide } from '../../../subject/any-collide.ts';
import type { RestoreContext } from './restore-context.ts';
import type { RestoreState } from './restore-state.ts';

export class TargetStore {
  /** `<store_dir>/jetstream`. */
  readonly directory: string;
  /** It refuses to write once the lock is lost. */
  readonly disk: Disk;
  private readonly context: RestoreContext;
  private readonly marks: DeletionMarks;

  private constructor(context: RestoreContext, directory: string, disk: Disk) {
    this.context = context;
    this.directory = directory;
    this.disk = disk;
    this.marks = new DeletionMarks({ disk, clock: context.host.clock }, directory);
  }

  static async whileLocked(
    context: RestoreContext,
    work: (store: TargetStore) => Promise<void>,
  ): Promise<void> {
    const { host, options, request } = context;
    const storeDir = request.storeDir ?? options.storeDir;
    if (storeDir === '')
      throw new Error('the configuration has no store_dir: specify the store with -sd <dir>');
    const directory = `${resolve(storeDir)}/${storeNames.root}`;
    await prepareStore(host, directory);
    const lock = await lockStoreOf(host, directory, silentLogger);
    try {
      const store = new TargetStore(context, directory, lock.disk);
      await store.checkUsable();
      await work(store);
    } finally {
      await lock.release();
    }
  }

  private async checkUsable(): Promise<void> {
    const { disk, directory, context } = this;
    // The journal may have streams that the folders do not show yet.
    if ((await disk.stat(`${directory}/${journalDirectoryName}`)) !== undefined)
      throw new Error('the server was not shut down cleanly: run "tnatsd store fold" first');
    if (await isStoreLocked(disk, directory, configuredKeys(context.options.jetstream)))
      throw new Error('the store is encrypted, and the configuration file does not have its key');
  }

  encryptionOf(account: string): StoreEncryption | undefined {
    const keys = configuredKeys(this.context.options.jetstream);
    return keys && { key: keys.key, cipher: keys.cipher, previousKey: keys.previousKey, account };
  }

  checkAccount(account: string): void {
    if (!isPlainPath(account) || /^\.|\\/.test(account))
      throw new Error(`"${account}" cannot be the name of an account: use --account`);
    if (this.context.settings.accounts?.includes(account) === false)
      throw new Error(
        `the account ${account} is not in "accounts" of the offload block: add it, or use --account`,
      );
  }

  /** Resolves with whether the store has the stream already, with `ownId`. Rejects if another stream has its name or its subjects. */
  async hasStream(account: string, config: StreamConfig, ownId?: string): Promise<boolean> {
    const { disk, directory, context } = this;
    const parts = { disk, random: context.host.random, encryption: this.encryptionOf(account) };
    for (const folder of streamFolders) {
      for (const { name, definition } of await findStreams(
        parts,
        `${directory}/${account}`,
        folder,
      )) {
        const { subjects, metadata } = parseObject(definition?.toString() ?? '') ?? {};
        if (ownId !== undefined && objectOf(metadata)[offloadIdKey] === ownId) return true;
        const other = `the stream '${account} > ${name}'`;
        if (name === config.name)
          throw new Error(`the store already has ${other}: delete it, or use another store`);
        if (isTexts(subjects) && anyCollide(subjects, config.subjects ?? []))
          throw new Error(`the subjects of ${config.name} overlap with those of ${other}`);
      }
    }
    return false;
  }

  /** A stream that was deleted in this store has left a mark, by which the server would delete its objects. True: there was one. */
  async keepObjects(id: string): Promise<boolean> {
    let wasMarked = false;
    for await (const mark of this.marks) wasMarked ||= mark.id === id;
    if (!wasMarked) return false;
    await this.marks.remove(id);
    await this.disk.syncDirectory(`${this.directory}/.tnatsd.offload`);
    return true;
  }

  /** Has the server delete the objects of a copy that `discard` gives up. */
  giveUpObjects(
    { id, account, stream }: RestoreState,
    discard: () => Promise<void>,
  ): Promise<void> {
    return this.marks.around({ id, account, stream }, discard);
  }

  /** The stream appears whole or not at all. */
  moveIn(from: string, { account, stream }: RestoreState): Promise<void> {
    return moveTree(this.disk, from, `${this.directory}/${streamPath(account, stream)}`);
  }

  async isOfCluster(): Promise<boolean> {
    const { disk, directory } = this;
    for (const name of await namesIn(disk, directory)) {
      if ((await disk.stat(`${directory}/${name}`))?.isDirectory !== true) continue;
      if ((await namesIn(disk, `${directory}/${name}/${storeNames.groups}`)).length > 0)
        return true;
    }
    return false;
  }
}

export const streamPath = (account: string, stream: string): string =>
  `${account}/${storeNames.offloaded}/${stream}`;
