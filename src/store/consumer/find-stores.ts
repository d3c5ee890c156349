/**
 * What a store directory contains: accounts, their streams, and the streams' consumers, each with the JSON of its
 * definition.
 *
 * The search deletes temporary files of an unfinished replacement, streams that were being removed (names with a dot
 * in front) or restored, and directories of consumers without any file. It settles an update that nats-server has not
 * finished. Anything else that cannot be read is left as it is and reported.
 */
import { mapConcurrently } from '../../base/concurrently.ts';
import type { Random } from '../../platform/clock.ts';
import type { Disk } from '../../platform/disk.ts';
import {
  namesIn,
  readIfThere,
  removeIfThere,
  removeTree,
} from '../../platform/files/read-if-there.ts';
import { settleUpdate } from '../file/interrupted-update.ts';
import type { StoreEncryption } from '../file/store-parts.ts';
import { keyContexts } from '../format/cipher.ts';
import {
  decodeMeta,
  metaHashNames,
  storeNames,
  streamFolders,
  temporarySuffix,
} from '../format/meta-files.ts';
import { openDefinitionKey, refuseHalfConverted } from '../keys/definition-key.ts';

/** Streams that are looked at at a time. */
const parallel = 16;
/** Of one stream: as many as one message to the thread for files takes. */
const parallelConsumers = 64;

export interface FindParts {
  readonly disk: Disk;
  readonly random: Random;
  readonly encryption: StoreEncryption | undefined;
}

/** A stream or a consumer on disk. */
export interface FoundStore {
  readonly name: string;
  /** Absolute. */
  readonly directory: string;
  /** The JSON of meta.inf; undefined when it cannot be read. */
  readonly definition: Buffer | undefined;
  /** Why not; undefined when all is well. */
  readonly error: string | undefined;
}

/** Names of accounts that have streams on disk. `storeDirectory`: `<store_dir>/jetstream`. */
export async function findAccounts(disk: Disk, storeDirectory: string): Promise<string[]> {
  const accounts: string[] = [];
  for (const name of await namesIn(disk, storeDirectory)) {
    if (name.startsWith('.')) continue;
    const found = await Promise.all(
      streamFolders.map((folder) => disk.stat(`${storeDirectory}/${name}/${folder}`)),
    );
    if (found.some((stat) => stat?.isDirectory === true)) accounts.push(name);
  }
  return accounts;
}

export async function findStreams(
  parts: FindParts,
  accountDirectory: string,
  folder: string = storeNames.streams,
): Promise<FoundStore[]> {
  const { disk } = parts;
  const around = `${accountDirectory}/${folder}`;
  const names = await directoriesIn(disk, around);
  const found = await mapConcurrently(names, parallel, async (name) => {
    const directory = `${around}/${name}`;
    const rest = await isUnfinished(disk, directory);
    if (!name.startsWith('.') && !rest && !(await isStillborn(disk, directory))) {
      return readStream(parts, name, directory);
    }
    await removeTree(disk, directory);
    return undefined;
  });
  return found.filter((one) => one !== undefined);
}

/** A restore that did not come to its end. */
async function isUnfinished(disk: Disk, directory: string): Promise<boolean> {
  return (await disk.stat(`${directory}/${storeNames.unfinished}`)) !== undefined;
}

/** At most so many bytes of blocks are no message: the mark where a stream begins. */
const blockMarkBytes = 64;

/**
 * A stream that was being made when a crash came: neither part of its definition was written, which a removal and
 * damage do not look like, and it has no messages.
 */
async function isStillborn(disk: Disk, directory: string): Promise<boolean> {
  for (const name of [storeNames.meta, storeNames.sum]) {
    if ((await disk.stat(`${directory}/${name}`)) !== undefined) return false;
  }
  for (const below of ['msgs', storeNames.consumers]) {
    for (const name of await namesIn(disk, `${directory}/${below}`)) {
      const { size = 0 } = (await disk.stat(`${directory}/${below}/${name}`)) ?? {};
      if (below !== 'msgs' || (name.endsWith('.blk') && size > blockMarkBytes)) return false;
    }
  }
  return true;
}

/** Of a stream, by its directory and name. */
export async function findConsumers(
  parts: FindParts,
  streamDirectory: string,
  stream: string,
): Promise<FoundStore[]> {
  const { disk } = parts;
  const around = `${streamDirectory}/${storeNames.consumers}`;
  const names = await directoriesIn(disk, around);
  const found = await mapConcurrently(names, parallelConsumers, async (name) => {
    const directory = `${around}/${name}`;
    const folder = {
      kind: 'consumer',
      directory,
      name: metaHashNames.consumer(stream, name),
    } as const;
    let files: readonly string[] = await removeTemporaries(disk, directory);
    try {
      files = await settleUpdate(disk, folder, files);
    } catch (error) {
      return unreadable(name, directory, error);
    }
    if (!isRemains(files)) return readConsumer(parts, stream, name, directory);
    await removeTree(disk, directory);
    return undefined;
  });
  return found.filter((one) => one !== undefined);
}

/**
 * No definition and nothing that only a definition could explain: what a removal left that did not come to its
 * end. A removal takes meta.inf away first.
 */
function isRemains(files: readonly string[]): boolean {
  const { consumerState, sum, key, owner } = storeNames;
  const known: readonly string[] = [consumerState, sum, key, owner];
  return files.every((name) => known.includes(name));
}

async function directoriesIn(disk: Disk, path: string): Promise<string[]> {
  const found = await mapConcurrently(await namesIn(disk, path), parallel, async (name) => {
    const below = `${path}/${name}`;
    if ((await disk.stat(below))?.isDirectory === true) return name;
    if (name.endsWith(temporarySuffix)) await removeIfThere(disk, below);
    return undefined;
  });
  return found.filter((name) => name !== undefined);
}

/** Resolves with the names that are left. */
async function removeTemporaries(disk: Disk, directory: string): Promise<string[]> {
  const names = await namesIn(disk, directory);
  for (const name of names) {
    // The committer may still write a file of an account that was just turned off, and rename it meanwhile.
    if (name.endsWith(temporarySuffix)) await removeIfThere(disk, `${directory}/${name}`);
  }
  return names.filter((name) => !name.endsWith(temporarySuffix));
}

async function readStream(parts: FindParts, name: string, directory: string): Promise<FoundStore> {
  const files = await removeTemporaries(parts.disk, directory);
  return readDefinition(name, directory, async () => {
    await settleUpdate(parts.disk, { kind: 'stream', directory, name }, files);
    await refuseHalfConverted(parts.disk, directory);
    const meta = await readMeta(parts.disk, directory, storeNames.meta);
    const sum = await readMeta(parts.disk, directory, storeNames.sum);
    const key = await openDefinitionKey(parts, directory, keyContexts.stream(name));
    return decodeMeta(metaHashNames.stream(name), meta, sum, key);
  });
}

/** Older nats-servers do not compare the sums of consumers, and may have left a wrong one. */
function readConsumer(
  parts: FindParts,
  stream: string,
  name: string,
  directory: string,
): Promise<FoundStore> {
  return readDefinition(name, directory, async () => {
    const meta = await readMeta(parts.disk, directory, storeNames.meta);
    const key = await openDefinitionKey(parts, directory, keyContexts.consumer(stream, name));
    return decodeMeta(metaHashNames.consumer(stream, name), meta, undefined, key);
  });
}

async function readMeta(disk: Disk, directory: string, name: string): Promise<Buffer> {
  const bytes = await readIfThere(disk, `${directory}/${name}`);
  if (bytes === undefined) throw new Error(`${name} is missing`);
  return bytes;
}

async function readDefinition(
  name: string,
  directory: string,
  read: () => Promise<Buffer>,
): Promise<FoundStore> {
  try {
    return { name, directory, definition: await read(), error: undefined };
  } catch (error) {
    return unreadable(name, directory, error);
  }
}

function unreadable(name: string, directory: string, error: unknown): FoundStore {
  return { name, directory, definition: undefined, error: (error as Error).message };
}
