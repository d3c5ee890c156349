/** What `tnatsd store` does with the quarantine of a store, and with streams that leave their cluster. */

import { basename, dirname } from 'node:path';
import { isAssetName } from '../jetstream/config/asset-names.ts';
import { ownerFile } from '../jetstream/context/owner-file.ts';
import { findStreamPath, storedStreams } from '../jetstream/context/stored-streams.ts';
import { moveTree } from '../jetstream/replication/move-tree.ts';
import {
  orphanPlace,
  orphansFolder,
  removeEmptyParents,
} from '../jetstream/replication/quarantine.ts';
import { restoredNote } from '../jetstream/stream/restored-note.ts';
import { gapEndAfter } from '../jetstream/stream/sequence-gap.ts';
import type { Disk } from '../platform/disk.ts';
import { namesIn, removeTree, visibleFoldersIn } from '../platform/files/read-if-there.ts';
import { silentLogger } from '../platform/logger.ts';
import type { Platform } from '../platform/platform.ts';
import { lockStoreOf } from '../server/jetstream/jetstream-start.ts';
import { journalDirectoryName } from '../store/commit/open-committer.ts';
import { storeNames, streamFolders } from '../store/format/meta-files.ts';
import { meantStream } from './stream-names.ts';

export interface QuarantineEntry {
  /** Its path below the quarantine. */
  readonly id: string;
  /** `damaged`: copies of files that could not be read, or were not like those of other replicas. */
  readonly kind: 'stream' | 'consumer' | 'raft' | 'damaged';
  readonly bytes: number;
}

const streamPath = `[^/]+/(?:${streamFolders.join('|')})/[^/]+`;
/** The path of an orphan in its store: account, then these. */
const orphanPaths = [
  ['stream', new RegExp(`^${streamPath}$`)],
  ['consumer', new RegExp(`^${streamPath}/obs/[^/]+$`)],
  ['raft', /^[^/]+\/_js_\/[^/]+$/],
] as const;

/** Undefined: it is no orphan. An orphan is below `strays/<time>/`. */
function homeOf(id: string): string | undefined {
  const [folder, , ...path] = id.split('/');
  return folder === orphansFolder && path.length > 0 ? path.join('/') : undefined;
}

export class StoreFolder {
  private readonly platform: Platform;
  private readonly disk: Disk;
  private readonly directory: string;
  private readonly quarantine: string;

  /** `storeDir`: as `store_dir` has it. */
  constructor(platform: Platform, storeDir: string) {
    this.platform = platform;
    this.disk = platform.disk;
    this.directory = `${storeDir}/jetstream`;
    this.quarantine = `${this.directory}.quarantine`;
  }

  /** Also while a server runs. */
  async list(): Promise<QuarantineEntry[]> {
    const isThere =
      (await this.disk.stat(this.directory)) ?? (await this.disk.stat(this.quarantine));
    if (isThere === undefined) throw new Error(`no such directory: ${this.directory}`);
    const entries: QuarantineEntry[] = [];
    for (const name of await namesIn(this.disk, this.quarantine)) await this.collect(name, entries);
    return entries;
  }

  /** An entry is the topmost folder that has files of its own, or is a Raft group. */
  private async collect(id: string, entries: QuarantineEntry[]): Promise<void> {
    const path = `${this.quarantine}/${id}`;
    const names = await namesIn(this.disk, path);
    const stats = await Promise.all(names.map((name) => this.disk.stat(`${path}/${name}`)));
    const kind = orphanPaths.find(([, shape]) => shape.test(homeOf(id) ?? ''))?.[0] ?? 'damaged';
    if (kind === 'raft' || stats.some((stat) => stat?.isDirectory === false))
      entries.push({ id, kind, bytes: await this.bytesOf(path) });
    else for (const name of names) await this.collect(`${id}/${name}`, entries);
  }

  private async bytesOf(path: string): Promise<number> {
    const stat = await this.disk.stat(path);
    if (stat?.isDirectory !== true) return stat?.size ?? 0;
    let bytes = 0;
    for (const name of await namesIn(this.disk, path))
      bytes += await this.bytesOf(`${path}/${name}`);
    return bytes;
  }

  /** Only what is listed can be named, so no id leads elsewhere. */
  private async find(id: string): Promise<QuarantineEntry> {
    const entry = (await this.list()).find((one) => one.id === id);
    if (entry === undefined) throw new Error(`not in quarantine: ${id}`);
    return entry;
  }

  /** Also while a server runs. */
  async delete(id: string): Promise<void> {
    await this.find(id);
    await removeTree(this.disk, `${this.quarantine}/${id}`);
    await removeEmptyParents(this.disk, this.quarantine, id);
  }

  /**
   * Resolves with its path in the store. With `replaces`, whatever has its name there goes to quarantine, and `replaced` is
   * the id of that new entry. `wasRestored`: an earlier call has done it.
   */
  async restore(
    id: string,
    replaces: boolean,
  ): Promise<{ path: string; replaced?: string; wasRestored?: true }> {
    const earlier = await this.restoredPathOf(id);
    if (earlier !== undefined) return { path: earlier, wasRestored: true };
    const { kind } = await this.find(id);
    const home = homeOf(id);
    if (home === undefined || (kind !== 'stream' && kind !== 'consumer'))
      throw new Error('only streams and consumers can be restored');
    const [account = '', folder, stream = '', ...below] = home.split('/');
    // The stream may have begun or ended to be offloaded since.
    const streamHome = await findStreamPath(this.disk, this.directory, { account, stream });
    const present = [streamHome ?? `${account}/${folder}/${stream}`, ...below].join('/');
    const [from, there] = [`${this.quarantine}/${id}`, `${this.directory}/${present}`];
    const to = kind === 'stream' ? `${this.directory}/${home}` : there;
    let replaced: string | undefined;
    await this.whileStopped(async (disk) => {
      const definition = `${dirname(dirname(to))}/${storeNames.meta}`;
      if (kind === 'consumer' && (await disk.stat(definition)) === undefined)
        throw new Error(`the consumer's stream ${stream} is not in the store`);
      if ((await disk.stat(there)) !== undefined) {
        if (!replaces)
          throw new Error(
            `${there} already exists: use --replace to move it to quarantine and restore this entry`,
          );
        const place = orphanPlace(this.directory, present, this.platform.clock.nowNs());
        await moveTree(disk, there, place);
        replaced = place.slice(this.quarantine.length + 1);
      }
      const gapEnd = kind === 'stream' ? gapEndAfter(0, this.platform.clock.nowMs()) : undefined;
      await restoredNote.replace(disk, from, { entry: id, gapEnd });
      if (kind === 'stream') await ownerFile.replace(disk, from, { owner: 'detached' });
      await moveTree(disk, from, to);
    });
    await removeEmptyParents(this.disk, this.quarantine, id);
    return { path: to, ...(replaced !== undefined && { replaced }) };
  }

  /** Undefined unless the entry has left the quarantine for the store. */
  private async restoredPathOf(id: string): Promise<string | undefined> {
    const home = homeOf(id);
    if (home === undefined || (await this.disk.stat(`${this.quarantine}/${id}`))) return undefined;
    const path = `${this.directory}/${home}`;
    return (await restoredNote.read(this.disk, path)).entry === id ? path : undefined;
  }

  /** The next server that opens it applies the rest of its Raft log first. `name` may be that of a bucket. Resolves with the stream's. */
  async detach(account: string, name: string): Promise<string> {
    const isListed = (await namesIn(this.disk, this.directory)).includes(account);
    const inFolder = (folder: string): Promise<string[]> =>
      namesIn(this.disk, `${this.directory}/${account}/${folder}`);
    const stream = meantStream(
      name,
      isListed ? (await Promise.all(streamFolders.map(inFolder))).flat() : [],
    );
    const home =
      isListed && isAssetName(stream)
        ? await findStreamPath(this.disk, this.directory, { account, stream })
        : undefined;
    const path = `${this.directory}/${home ?? `${account}/${storeNames.streams}/${stream}`}`;
    if (home === undefined) throw new Error(`no such stream: ${path}`);
    await this.whileStopped(async (disk) => {
      const { logName } = await ownerFile.read(disk, path);
      await ownerFile.replace(disk, path, { owner: 'detached', logName });
    });
    return stream;
  }

  /**
   * Offers all streams to the cluster in which the server starts next, and resolves with their labels. `leavesCluster`:
   * its Raft groups go to quarantine.
   */
  async adopt(leavesCluster: boolean): Promise<string[]> {
    if ((await this.disk.stat(this.directory)) === undefined)
      throw new Error(`no such directory: ${this.directory}`);
    const labels: string[] = [];
    await this.whileStopped(async (disk) => {
      const groups = await this.raftGroups(leavesCluster);
      for (const { account, stream, path } of await storedStreams(disk, this.directory)) {
        await ownerFile.replace(disk, path, { owner: 'offered' });
        labels.push(`${account} > ${stream}`);
      }
      const nowNs = this.platform.clock.nowNs();
      for (const home of groups)
        await moveTree(disk, `${this.directory}/${home}`, orphanPlace(this.directory, home, nowNs));
    });
    return labels;
  }

  /** Their paths in the store. Throws unless the server may give them up. */
  private async raftGroups(leavesCluster: boolean): Promise<string[]> {
    const { disk, directory } = this;
    const homes: string[] = [];
    for (const account of await visibleFoldersIn(disk, directory)) {
      const folder = `${account}/${storeNames.groups}`;
      for (const name of await visibleFoldersIn(disk, `${directory}/${folder}`))
        homes.push(`${folder}/${name}`);
    }
    if (homes.length > 0 && !leavesCluster)
      throw new Error(
        'the server is already a member of a cluster: use --leave-cluster to leave that cluster',
      );
    const replicated = homes.find((home) => basename(home) !== storeNames.metaGroup);
    if (replicated !== undefined && !(await this.areStreamsWhole()))
      throw new Error(
        `the store has replicas, such as ${basename(replicated)}, which may be missing messages: start the cluster and scale its streams to one replica first. If the cluster no longer exists, detach the streams and start the server once in standalone mode`,
      );
    return homes;
  }

  /** No stream can have a log that is ahead of it. */
  private async areStreamsWhole(): Promise<boolean> {
    for (const { path } of await storedStreams(this.disk, this.directory)) {
      const { owner, logName } = await ownerFile.read(this.disk, path);
      if (owner === undefined || logName !== undefined) return false;
    }
    return true;
  }

  private async whileStopped(work: (disk: Disk) => Promise<void>): Promise<void> {
    const lock = await lockStoreOf(this.platform, this.directory, silentLogger);
    try {
      // The next start would write it over what is changed here.
      if ((await lock.disk.stat(`${this.directory}/${journalDirectoryName}`)) !== undefined)
        throw new Error('the server was not shut down cleanly: run "tnatsd store fold" first');
      await work(lock.disk);
    } finally {
      await lock.release();
    }
  }
}
