/**
 * The store that gets the stream. That of a stopped server is locked for as long as the restore runs, so no server can start on it.
 * Beside a running server only the work folders are locked, and the server takes the finished copy from its quarantine.
 */
import { stat } from 'node:fs/promises';
import { resolve } from 'node:path';
import { isTexts, objectOf, parseObject } from '../../../base/foreign-json.ts';
import { offloadIdKey } from '../../../jetstream/config/offload-keys.ts';
import { configuredKeys } from '../../../jetstream/local/configured-keys.ts';
import { bucketFolderPrefix } from '../../../jetstream/recovery/recovery-protocol.ts';
import { moveTree } from '../../../jetstream/replication/move-tree.ts';
import { orphansFolder } from '../../../jetstream/replication/quarantine.ts';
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
import type { RestorePlan } from './restore-plan.ts';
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
    const { host, request } = context;
    const directory = storeOf(context);
    const isLive = request.liveStream !== undefined;
    const locked = isLive ? `${directory}.restore` : directory;
    if (isLive) await checkOwner(directory);
    await prepareStore(host, locked);
    const lock = await lockStoreOf(host, locked, silentLogger);
    try {
      const store = new TargetStore(context, directory, lock.disk);
      if (!isLive) await store.checkUsable();
      await work(store);
    } finally {
      await lock.release();
      // It stays if it has the work of an unfinished restore.
      if (isLive) await host.disk.rmdir(locked).catch(() => {});
    }
  }

  get isLive(): boolean {
    return this.context.request.liveStream !== undefined;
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
  async hasStream(account: string, plan: RestorePlan, ownId?: string): Promise<boolean> {
    const { config } = plan.description;
    const { disk, directory, context } = this;
    if (this.isLive) return this.isInQuarantine(account, config.name, plan.last);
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

  private async isInQuarantine(account: string, stream: string, last: number): Promise<boolean> {
    const { id, liveStream } = this.context.request;
    if (stream !== liveStream)
      throw new Error(`${id} is a history of the stream ${stream}: check the name and the id`);
    return (await this.disk.stat(this.placeOf(account, stream, last))) !== undefined;
  }

  private placeOf(account: string, stream: string, last: number): string {
    const entry = `.quarantine/${entryOfCopy(this.context.request.id, last)}`;
    return `${this.directory}${this.isLive ? entry : ''}/${streamPath(account, stream)}`;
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
  moveIn(from: string, { account, stream, through }: RestoreState): Promise<void> {
    return moveTree(this.disk, from, this.placeOf(account, stream, through));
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

/** Where in the quarantine a history is copied to. The name has its last sequence, so that a repeated command knows whether it still fits. */
export const entryOfCopy = (id: string, last: number): string =>
  `${orphansFolder}/${bucketFolderPrefix}${id}-${last}`;

export const streamPath = (account: string, stream: string): string =>
  `${account}/${storeNames.offloaded}/${stream}`;

/** `<store_dir>/jetstream`. Throws if nothing names it. */
export function storeOf({ options, request }: RestoreContext): string {
  const storeDir = request.storeDir ?? options.storeDir;
  if (storeDir === '')
    throw new Error('the configuration has no store_dir: specify the store with -sd <dir>');
  return `${resolve(storeDir)}/${storeNames.root}`;
}

/** The server could not open the files of another user. */
async function checkOwner(directory: string): Promise<void> {
  const { uid } = await stat(directory).catch(() => {
    throw new Error(
      `there is no store in ${directory} that this user can read: run the command on the machine of the server and as its user, or pass -sd <dir>`,
    );
  });
  if (uid !== (process.getuid?.() ?? uid))
    throw new Error(`${directory} belongs to the user ${uid}: run the command as that user`);
}
