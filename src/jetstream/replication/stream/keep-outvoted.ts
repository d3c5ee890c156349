/** Takes the messages of a replica that differed from its peers into quarantine, as a stream that `tnatsd store` can restore. */

import { readIfThere } from '../../../platform/files/read-if-there.ts';
import { replaceFile } from '../../../platform/files/replace-file.ts';
import { type FileStoreParts, filePermissions } from '../../../store/file/store-parts.ts';
import { storeNames } from '../../../store/format/meta-files.ts';
import { ownerFile } from '../../context/owner-file.ts';
import { Quarantine, type QuarantineParts } from '../quarantine.ts';

/** The store is closed. After an error, call it again with the same folder `to`. */
export async function keepOutvoted(
  parts: QuarantineParts,
  { path, directory }: Pick<FileStoreParts, 'path' | 'directory'>,
  to: string,
): Promise<void> {
  const { disk } = parts;
  const { messages } = storeNames;
  await new Quarantine(parts).moveTo(`${path}/${messages}`, `${to}/${messages}`);
  if ((await disk.stat(to)) === undefined) return;
  for (const name of [storeNames.meta, storeNames.sum, storeNames.key]) {
    const file = await readIfThere(disk, `${directory}/${name}`);
    if (file !== undefined) await replaceFile(disk, `${to}/${name}`, file, filePermissions);
  }
  await ownerFile.replace(disk, to, { owner: 'detached' });
}
