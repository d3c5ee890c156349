/** The folders of all streams of a store, without opening any. */
import type { Disk } from '../../platform/disk.ts';
import { foldersIn as allFoldersIn } from '../../platform/files/read-if-there.ts';
import { storeNames, streamFolders } from '../../store/format/meta-files.ts';

export interface StoredStream {
  readonly account: string;
  readonly stream: string;
  /** Absolute. */
  readonly path: string;
}

/** Rejects with the error of the disk. */
export async function storedStreams(
  disk: Disk,
  storeDir: string,
  folders = streamFolders,
): Promise<StoredStream[]> {
  const found: StoredStream[] = [];
  for (const account of await foldersIn(disk, storeDir)) {
    for (const folder of folders) {
      const streams = `${storeDir}/${account}/${folder}`;
      for (const stream of await foldersIn(disk, streams))
        found.push({ account, stream, path: `${streams}/${stream}` });
    }
  }
  return found;
}

/** Rejects if the store has a stream that a cluster could not serve. */
export async function refuseOffloadedInCluster(disk: Disk, storeDir: string): Promise<void> {
  const [found] = await storedStreams(disk, storeDir, [storeNames.offloaded]);
  if (found === undefined) return;
  throw new Error(
    `the stream '${found.account} > ${found.stream}' is offloaded, which a cluster does not support: run the server alone, and turn offloading off for that stream first`,
  );
}

/** A leading dot is kept for what is neither an account nor a stream. */
export async function foldersIn(disk: Disk, path: string): Promise<string[]> {
  return (await allFoldersIn(disk, path)).filter((name) => !name.startsWith('.'));
}
