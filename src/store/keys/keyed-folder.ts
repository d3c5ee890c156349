/** The folders of a store that have a meta.key when it is encrypted, found by their place alone: no definition is read. */
import type { Disk } from '../../platform/disk.ts';
import { keyContexts } from '../format/cipher.ts';
import { metaHashNames, storeNames, streamFolders } from '../format/meta-files.ts';
import type { KeyScope } from './keyring.ts';

export interface KeyedFolder extends KeyScope {
  /** A batch is what nats-server has staged of an atomic one. All but consumers have message blocks. */
  readonly kind: 'stream' | 'Raft group' | 'consumer' | 'batch';
  /** Absolute. */
  readonly directory: string;
  /** What the hashes of its files and the keys of its blocks are bound to. */
  readonly name: string;
}

/** The name of an account may have slashes. */
const accountDepthMax = 8;

export function streamFolder(account: string, name: string, directory: string): KeyedFolder {
  return { kind: 'stream', directory, name, account, context: keyContexts.stream(name) };
}

export function labelOf({ kind, account, name }: KeyedFolder): string {
  return kind === 'Raft group' ? `${kind} '${name}'` : `${kind} '${account} > ${name}'`;
}

/** Streams and Raft groups of all accounts, also of those without JetStream. Names with a dot in front were being deleted. */
export async function findKeyedFolders(disk: Disk, storeDirectory: string): Promise<KeyedFolder[]> {
  const found: KeyedFolder[] = [];
  const search = async (account: string, depth: number): Promise<void> => {
    for (const name of await listFolder(disk, `${storeDirectory}/${account}`).catch(notOurs)) {
      const around = `${storeDirectory}/${account}/${name}`;
      if (streamFolders.includes(name) || name === storeNames.groups) {
        for (const one of await listFolder(disk, around)) {
          const folder = streamFolder(account, one, `${around}/${one}`);
          const isGroup = name === storeNames.groups;
          found.push(isGroup ? { ...folder, kind: 'Raft group', account: one } : folder);
        }
      } else if (depth < accountDepthMax) await search(`${account}/${name}`, depth + 1);
    }
  };
  for (const name of await listFolder(disk, storeDirectory)) {
    if (!name.startsWith('.')) await search(name, 1);
  }
  return found;
}

/** Such as `lost+found`. */
function notOurs(error: NodeJS.ErrnoException): string[] {
  if (error.code === 'EACCES') return [];
  throw error;
}

/** Its consumers and batches. `names`: what the folder has. */
export async function foldersInside(
  disk: Disk,
  { account, directory, name: stream }: KeyedFolder,
  names: readonly string[],
): Promise<KeyedFolder[]> {
  const below = (name: string): Promise<string[]> | string[] =>
    names.includes(name) ? listFolder(disk, `${directory}/${name}`) : [];
  const consumers = (await below(storeNames.consumers)).map(
    (name): KeyedFolder => ({
      kind: 'consumer',
      directory: `${directory}/${storeNames.consumers}/${name}`,
      name: metaHashNames.consumer(stream, name),
      account,
      context: keyContexts.consumer(stream, name),
    }),
  );
  const batches = (await below(storeNames.batches)).map(
    (name): KeyedFolder => ({
      ...streamFolder(account, name, `${directory}/${storeNames.batches}/${name}`),
      kind: 'batch',
    }),
  );
  return [...consumers, ...batches];
}

/** The folders with its message blocks. `names`: what it has. */
export function blockFoldersOf({ directory }: KeyedFolder, names: readonly string[]): string[] {
  return [storeNames.messages, storeNames.damagedMessages]
    .filter((name) => names.includes(name))
    .map((name) => `${directory}/${name}`);
}

/** In order; none of a file, or of what is not there. */
export async function listFolder(disk: Disk, path: string): Promise<string[]> {
  try {
    return (await disk.readdir(path)).sort();
  } catch (error) {
    if (isAbsent(error)) return [];
    throw error;
  }
}

/** Undefined also where a file stands in place of its folder. */
export async function readInFolder(disk: Disk, path: string): Promise<Buffer | undefined> {
  try {
    return await disk.readFile(path);
  } catch (error) {
    if (isAbsent(error)) return undefined;
    throw error;
  }
}

function isAbsent(error: unknown): boolean {
  const { code } = error as NodeJS.ErrnoException;
  return code === 'ENOENT' || code === 'ENOTDIR';
}
