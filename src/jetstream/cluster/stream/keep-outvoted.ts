/** Moves the messages of a replica that differed from its peers to the quarantine. */
import { dirname } from 'node:path';
import { makeDirectory } from '../../../platform/replace-file.ts';
import { directoryPermissions, type FileStoreParts } from '../../../store/file/store-parts.ts';

/** The store is closed. Resolves with where they are. */
export async function keepOutvoted(parts: FileStoreParts): Promise<string> {
  const { disk, directory, path, committer } = parts;
  const to = `${parts.quarantine}/outvoted-${parts.clock.nowMs()}/msgs`;
  await makeDirectory(disk, dirname(to), directoryPermissions);
  await committer.remove([`${path}/msgs`], () => disk.rename(`${directory}/msgs`, to));
  return to;
}
