/** Where damaged parts of stores go: copies, or whole files, below one directory. Nothing in it is ever read again. */
import { makeDirectory, replaceFile } from '../../platform/files/replace-file.ts';
import { directoryPermissions, type FileStoreParts, filePermissions } from './store-parts.ts';

/** Keeps a copy of bytes; resolves with where it is, undefined when the disk refuses. */
export async function keepDamaged(
  parts: Pick<FileStoreParts, 'disk' | 'quarantine' | 'beforeMending'>,
  name: string,
  bytes: Buffer,
): Promise<string | undefined> {
  const directory = parts.quarantine;
  await parts.beforeMending?.();
  try {
    await makeDirectory(parts.disk, directory, directoryPermissions);
    const path = await freeName(parts, `${directory}/${name}`);
    await replaceFile(parts.disk, path, bytes, filePermissions);
    return path;
  } catch {
    return undefined;
  }
}

/** Keeps and logs a damaged file whose content can be found again. No message is lost, so the stream is not marked. */
export async function reportRebuilt(
  {
    disk,
    quarantine,
    path,
    logger,
  }: Pick<FileStoreParts, 'disk' | 'quarantine' | 'path' | 'logger'>,
  name: string,
  bytes: Buffer,
): Promise<void> {
  const kept = await keepDamaged({ disk, quarantine }, name, bytes);
  const copy = kept === undefined ? '' : `. A copy is kept in ${kept}`;
  logger?.error(`JetStream store: ${name} of ${path} is damaged, and is rebuilt${copy}`);
}

async function freeName(parts: Pick<FileStoreParts, 'disk'>, wanted: string): Promise<string> {
  for (let n = 0; ; n++) {
    const path = n === 0 ? wanted : `${wanted}.${n}`;
    if ((await parts.disk.stat(path)) === undefined) return path;
  }
}
