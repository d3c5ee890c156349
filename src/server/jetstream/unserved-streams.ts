/** What a store directory holds of accounts that have no JetStream here: it is left alone, and health tells of it. */
import type { Account } from '../../account/account.ts';
import type { UnservedStream } from '../../jetstream/local/jetstream.ts';
import type { Disk } from '../../platform/disk.ts';
import { streamFolders } from '../../store/format/meta-files.ts';

/** So many are told at most. */
const unservedMax = 1000;

export async function findUnserved(
  disk: Disk,
  storeDir: string,
  served: ReadonlyMap<string, unknown>,
  accountOf: (name: string) => Account | undefined,
): Promise<UnservedStream[]> {
  const found: UnservedStream[] = [];
  for (const name of await namesIn(disk, storeDir)) {
    if (name.startsWith('.') || served.has(name)) continue;
    const streams = (
      await Promise.all(
        streamFolders.map((folder) => namesIn(disk, `${storeDir}/${name}/${folder}`)),
      )
    ).flat();
    if (streams.length === 0) continue;
    if (accountOf(name) === undefined) found.push({ account: name, stream: undefined });
    else for (const stream of streams) found.push({ account: name, stream });
    if (found.length >= unservedMax) break;
  }
  return found.slice(0, unservedMax);
}

/** Nothing where there is no directory, or it cannot be read. */
async function namesIn(disk: Disk, path: string): Promise<string[]> {
  return (await disk.readdir(path).catch(() => [] as string[])).sort();
}
