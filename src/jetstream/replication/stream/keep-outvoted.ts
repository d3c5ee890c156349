/** Takes the messages of a replica that differed from its peers into quarantine, as a stream that `tnatsd store` can restore. */

import { dirname } from 'node:path';
import { readIfThere } from '../../../platform/files/read-if-there.ts';
import { replaceFile } from '../../../platform/files/replace-file.ts';
import { type FileStoreParts, filePermissions } from '../../../store/file/store-parts.ts';
import { storeNames } from '../../../store/format/meta-files.ts';
import { ownerFile } from '../../context/owner-file.ts';
import { Quarantine, type QuarantineParts } from '../quarantine.ts';

/** The store is closed. Resolves with where they are; undefined: there are none. */
export async function keepOutvoted(
  parts: QuarantineParts,
  { path, directory }: Pick<FileStoreParts, 'path' | 'directory'>,
): Promise<string | undefined> {
  const { disk } = parts;
  const messages = await new Quarantine(parts).take(`${path}/${storeNames.messages}`);
  if (messages === undefined) return undefined;
  const to = dirname(messages);
  for (const name of [storeNames.meta, storeNames.sum, storeNames.key]) {
    const file = await readIfThere(disk, `${directory}/${name}`);
    if (file !== undefined) await replaceFile(disk, `${to}/${name}`, file, filePermissions);
  }
  await ownerFile.replace(disk, to, { owner: 'detached' });
  return to;
}
