/** The folders of all streams of a store, without opening any. */
import type { Disk } from '../../platform/disk.ts';
import { namesIn, visibleFoldersIn } from '../../platform/files/read-if-there.ts';
import { streamFolders } from '../../store/format/meta-files.ts';

export interface StoredStream {
  readonly account: string;
  readonly stream: string;
  /** Absolute. */
  readonly path: string;
}

/** Rejects with the error of the disk. */
export async function storedStreams(disk: Disk, storeDir: string): Promise<StoredStream[]> {
  const found: StoredStream[] = [];
  for (const account of await visibleFoldersIn(disk, storeDir)) {
    for (const folder of streamFolders) {
      const streams = `${storeDir}/${account}/${folder}`;
      for (const stream of await visibleFoldersIn(disk, streams))
        found.push({ account, stream, path: `${streams}/${stream}` });
    }
  }
  return found;
}

/** Where a stream lies, relative to the store directory. Undefined: there is none. Rejects with the error of the disk. */
export async function findStreamPath(
  disk: Disk,
  storeDir: string,
  { account, stream }: Omit<StoredStream, 'path'>,
): Promise<string | undefined> {
  // If there are two, the offloaded one is served.
  for (const folder of [...streamFolders].reverse()) {
    const path = `${account}/${folder}/${stream}`;
    if ((await disk.stat(`${storeDir}/${path}`)) !== undefined) return path;
  }
  return undefined;
}

/** What the folders of an account's streams contain. `directory` is that of the account. */
export async function streamNamesOf(disk: Disk, directory: string): Promise<string[]> {
  const names = streamFolders.map((folder) => namesIn(disk, `${directory}/${folder}`));
  return (await Promise.all(names)).flat();
}
