/**
 * Takes folders that nobody has open out of the store: for good, or into quarantine. Orphans, of which no assignment
 * speaks and no tombstone, go to `<store>.quarantine/strays/<time>/`, from where `tnatsd restore` brings them back.
 * nats-server deletes them, and so all streams when the meta group has lost its state.
 */
import { dirname } from 'node:path';
import { mapConcurrently } from '../../base/concurrently.ts';
import { rfc3339 } from '../../base/rfc3339.ts';
import type { Clock } from '../../platform/clock.ts';
import type { Disk } from '../../platform/disk.ts';
import { removeTree } from '../../platform/files/read-if-there.ts';
import type { Logger } from '../../platform/logger.ts';
import type { Committer } from '../../store/committer.ts';
import { leaveDirectory } from '../../store/file/removal.ts';
import { orphansFolder } from '../../store/format/meta-files.ts';
import { ownerFile } from '../context/owner-file.ts';
import { copyTree, moveTree } from './move-tree.ts';

export { orphansFolder };

const filesTogether = 16;

export interface QuarantineParts {
  readonly disk: Disk;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly committer: Committer;
  /** Absolute; all paths are below it. */
  readonly storeDir: string;
}

/** Where the folder at `path` of a store goes at this time. */
export function orphanPlace(storeDir: string, path: string, nowNs: bigint): string {
  return `${storeDir}.quarantine/${orphansFolder}/${folderTime(nowNs)}/${path}`;
}

/** A time as it is written in the name of a folder: RFC 3339 without the colons. */
export function folderTime(ns: bigint): string {
  return rfc3339(ns).replaceAll(':', '');
}

/** Resolves when the files at and below `path` have all that the journal has of them. */
export async function retireTree(
  parts: Pick<QuarantineParts, 'disk' | 'storeDir' | 'committer'>,
  path: string,
): Promise<void> {
  const { disk, storeDir, committer } = parts;
  if ((await disk.stat(`${storeDir}/${path}`))?.isDirectory !== true) return committer.retire(path);
  await mapConcurrently(await disk.readdir(`${storeDir}/${path}`), filesTogether, (name) =>
    retireTree(parts, `${path}/${name}`),
  );
}

/** Removes the folders above an entry that has left the quarantine at `root`, as far as they are empty. */
export async function removeEmptyParents(disk: Disk, root: string, entry: string): Promise<void> {
  for (let parent = dirname(entry); parent !== '.'; parent = dirname(parent)) {
    if ((await disk.readdir(`${root}/${parent}`)).length > 0) return;
    await disk.rmdir(`${root}/${parent}`);
  }
}

export class Quarantine {
  private readonly parts: QuarantineParts;

  constructor(parts: QuarantineParts) {
    this.parts = parts;
  }

  /** `why` goes to the log. */
  async takeStream(path: string, why: string): Promise<void> {
    const to = await this.take(path, why);
    // For who moves it back by hand; `tnatsd store restore` does not rely on it.
    if (to !== undefined)
      await ownerFile.replace(this.parts.disk, to, { owner: 'detached' }).catch(() => {});
  }

  /** Resolves with where it is now; undefined: there is nothing at `path`. */
  async take(path: string, why?: string): Promise<string | undefined> {
    const to = await this.placeFor(path);
    if (to === undefined) return undefined;
    await this.move(path, to);
    if (why !== undefined) this.notify(why, to);
    return to;
  }

  /** Moves it to a place that the caller has chosen. Resolves with false if there is nothing at `path`. */
  async moveTo(path: string, to: string): Promise<boolean> {
    if (!(await this.exists(path))) return false;
    await this.move(path, to);
    return true;
  }

  private async move(path: string, to: string): Promise<void> {
    const { disk, storeDir, committer } = this.parts;
    // What only the journal has must be in the files before they leave it.
    await retireTree(this.parts, path);
    await committer.remove([path], () => moveTree(disk, `${storeDir}/${path}`, to));
  }

  /** Of something that is open, and is deleted afterwards. */
  async takeCopy(path: string, why: string): Promise<void> {
    const { disk, storeDir } = this.parts;
    const to = await this.placeFor(path);
    if (to === undefined) return;
    await copyTree(disk, `${storeDir}/${path}`, to);
    this.notify(why, to);
  }

  /** Deletes it. */
  async discard(path: string): Promise<void> {
    const { disk, storeDir, committer } = this.parts;
    const directory = `${storeDir}/${path}`;
    if (!(await this.exists(path))) return;
    const left = await leaveDirectory({ committer, disk, directory, path });
    if (left !== undefined) await removeTree(disk, left);
  }

  private async exists(path: string): Promise<boolean> {
    const { disk, storeDir, committer } = this.parts;
    await committer.settled().catch(() => {});
    return (await disk.stat(`${storeDir}/${path}`)) !== undefined;
  }

  private async placeFor(path: string): Promise<string | undefined> {
    const { storeDir, clock } = this.parts;
    return (await this.exists(path)) ? orphanPlace(storeDir, path, clock.nowNs()) : undefined;
  }

  private notify(why: string, to: string): void {
    this.parts.logger.warn(`${why} (see "tnatsd store list"): its files are kept in ${to}`);
  }
}
