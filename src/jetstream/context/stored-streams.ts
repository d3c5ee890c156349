/** The folders of all streams of a store, without opening any. */
import type { Disk } from '../../platform/disk.ts';
import { foldersIn as allFoldersIn } from '../../platform/files/read-if-there.ts';
import { storeNames } from '../../store/format/meta-files.ts';

export interface StoredStream {
  readonly account: string;
  readonly stream: string;
  /** Absolute. */
  readonly path: string;
}

/** Rejects with the error of the disk. */
export async function storedStreams(disk: Disk, storeDir: string): Promise<StoredStream[]> {
  const found: StoredStream[] = [];
  for (const account of await foldersIn(disk, storeDir)) {
    const streams = `${storeDir}/${account}/${storeNames.streams}`;
    for (const stream of await foldersIn(disk, streams))
      found.push({ account, stream, path: `${streams}/${stream}` });
  }
  return found;
}

/** A leading dot is kept for what is neither an account nor a stream. */
export async function foldersIn(disk: Disk, path: string): Promise<string[]> {
  return (await allFoldersIn(disk, path)).filter((name) => !name.startsWith('.'));
}
