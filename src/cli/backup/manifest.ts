/** manifest.json, which lists the streams of a backup with the checksums of their files. It is written last. */
import { createHash } from 'node:crypto';
import { createReadStream } from 'node:fs';
import { open, readdir, readFile, rename, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { errorText } from '../../base/error-text.ts';
import { isTexts, listOf, objectOf, parseObject, textOf } from '../../base/foreign-json.ts';
import { placeText } from '../client/login.ts';

export interface StreamPlace {
  readonly account: string;
  /** Empty if the servers had none, or if the backup does not say. */
  readonly domain: string;
  /** The account was saved in several domains, so each has a folder of its own. */
  readonly hasDomainFolder: boolean;
  readonly stream: string;
}

export interface SavedStream extends StreamPlace {
  readonly hasSources: boolean;
  /** The archive says how far the mirror or the sources had read, and not only in the headers of its messages. */
  readonly hasPositions?: boolean;
  /** Names the messages that damage had cost the stream. Undefined: it was whole. */
  readonly loss?: string | undefined;
  /** The SHA-256 of each file, by its name. */
  readonly files: Readonly<Record<string, string>>;
}

/** An offloaded stream. Its folder has its definition and its consumers, and its messages are left out. */
export interface OffloadedStream extends SavedStream {
  /** The id of its objects in the bucket. */
  readonly offloadId: string;
  /** For a person who reads the manifest: what is left out, and how to get it back. */
  readonly note: string;
}

export interface Manifest {
  /** When the backup began, in RFC 3339. */
  readonly time: string;
  /** In the order for a restore. */
  readonly streams: readonly SavedStream[];
  readonly offloaded: readonly OffloadedStream[];
  /** Describes what is missing from the backup. It is empty if the backup is complete. */
  readonly errors: readonly string[];
}

export const manifestName = 'manifest.json';
/** Versions up to 0.7.0 would pass over `offloaded` and report a full restore, so a backup that has it gets a format that they refuse. */
const formats = { plain: 1, withOffloaded: 2 };

/** Names may hold any character, and come from a server or from a file. */
function folderName(name: string): string {
  if (name === manifestName) return name.replace('.', '%2E');
  return name.replace(
    /^\.|[%/\\:*?"<>|]/g,
    (char) => `%${char.charCodeAt(0).toString(16).toUpperCase()}`,
  );
}

export function streamFolder(backup: string, place: StreamPlace): string {
  // The name of a stream has no dot, so this is never the folder of a stream.
  const domain = place.hasDomainFolder ? folderName(`domain.${place.domain}`) : '';
  return join(backup, folderName(place.account), domain, folderName(place.stream));
}

export async function checksums(folder: string): Promise<Record<string, string>> {
  const sums: Record<string, string> = {};
  for (const name of (await readdir(folder)).sort()) {
    const hash = createHash('sha256');
    for await (const chunk of createReadStream(join(folder, name))) hash.update(chunk as Buffer);
    sums[name] = hash.digest('hex');
  }
  return sums;
}

/** Syncs a file or folder. Windows can sync neither through a handle that only reads. */
export async function syncPath(path: string): Promise<void> {
  if (process.platform === 'win32') return;
  const handle = await open(path, 'r');
  try {
    await handle.sync();
  } finally {
    await handle.close();
  }
}

/** Also syncs all that it lists, because older backups are deleted next. */
export async function writeManifest(backup: string, manifest: Manifest): Promise<void> {
  const file = join(backup, manifestName);
  const { time, streams, offloaded, errors } = manifest;
  const json =
    offloaded.length === 0
      ? { format: formats.plain, time, streams, errors }
      : { format: formats.withOffloaded, time, streams, offloaded, errors };
  const draft = `${file}.new`;
  await writeFile(draft, `${JSON.stringify(json, null, 2)}\n`);
  await syncPath(draft);
  await rename(draft, file);
  const paths = [...streams, ...offloaded].flatMap((saved) => {
    const folder = streamFolder(backup, saved);
    const files = Object.keys(saved.files).map((name) => join(folder, name));
    return [...files, folder, dirname(folder), dirname(dirname(folder))];
  });
  for (const path of new Set([...paths, backup])) await syncPath(path);
}

/** Throws if it is missing or damaged. */
export async function readManifest(backup: string): Promise<Manifest> {
  const file = join(backup, manifestName);
  const { format, time, streams, offloaded, errors } =
    parseObject(await readFile(file, 'utf8')) ?? {};
  const isWhole = !Number.isNaN(Date.parse(textOf(time))) && Array.isArray(streams);
  const isKnown = format === (Array.isArray(offloaded) ? formats.withOffloaded : formats.plain);
  if (!isKnown || !isWhole || !isTexts(errors))
    throw new Error(`${file} is damaged or was written by a newer version: use another backup`);
  return {
    time: textOf(time),
    errors,
    streams: listOf(streams).map(decodeStream),
    offloaded: listOf(offloaded).map(decodeOffloaded),
  };
}

function decodeOffloaded(value: unknown): OffloadedStream {
  const { offloadId, note } = objectOf(value);
  return { ...decodeStream(value), offloadId: textOf(offloadId), note: textOf(note) };
}

function decodeStream(value: unknown): SavedStream {
  const { account, domain, hasDomainFolder, stream, hasSources, hasPositions, loss, files } =
    objectOf(value);
  const sums = Object.entries(objectOf(files)).map(([name, sum]) => [name, textOf(sum)] as const);
  return {
    account: textOf(account),
    domain: textOf(domain),
    hasDomainFolder: hasDomainFolder === true,
    stream: textOf(stream),
    hasSources: hasSources === true,
    hasPositions: hasPositions === true,
    loss: textOf(loss) || undefined,
    files: Object.fromEntries(sums),
  };
}

/** One line for each stream that was saved without its lost messages. */
export const lossesIn = (streams: readonly SavedStream[]): string[] =>
  streams
    .filter(({ loss }) => loss !== undefined)
    .map(
      (one) =>
        `the backup of ${placeText(one)} > ${one.stream} lacks messages, because its files were damaged. ${one.loss}`,
    );

/** One line for each stream whose files are not those that were written. */
export async function damageOf(backup: string, streams: readonly SavedStream[]): Promise<string[]> {
  const errors: string[] = [];
  for (const saved of streams) {
    const { files } = saved;
    const folder = streamFolder(backup, saved);
    try {
      const found = await checksums(folder);
      const changed = Object.keys(files).find((name) => found[name] !== files[name]);
      if (changed !== undefined) errors.push(`${join(folder, changed)} is missing or damaged`);
    } catch (error) {
      errors.push(`${folder} cannot be read: ${errorText(error)}`);
    }
  }
  return errors;
}
