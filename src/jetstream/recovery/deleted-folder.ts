/** The name of a deleted stream's folder in quarantine, and the note in it by which the copies of several servers are compared. */
import { parseRfc3339 } from '../../base/rfc3339.ts';
import { SmallFile } from '../../store/small-file.ts';
import type { DeletedCopy } from '../local/stream-keeper.ts';
import { decodeDeleted } from '../replication/check/copy-report.ts';

/** A folder has this name while it is being removed. */
export const leavingFolder = 'deleted-leaving';

/** Undefined for a folder with any other name. Such a folder is never removed. */
export function deletedAtMs(folder: string): number | undefined {
  const parts = /^deleted-(.+T\d\d)(\d\d)(\d\d.*)$/.exec(folder);
  const ns = parts === null ? undefined : parseRfc3339(parts.slice(1).join(':'));
  return ns === undefined ? undefined : Number(ns / 1_000_000n);
}

export const deletedNote = new SmallFile<DeletedCopy | undefined>({
  name: 'deleted.json',
  ifMissing: undefined,
  ifDamaged: undefined,
  decode: (json) => (json.created === undefined ? undefined : decodeDeleted(json)),
});
