/**
 * Tells whether nats-server has opened the store since a journal was begun. nats-server knows neither the journal nor the lock,
 * but at every start it deletes the folder `.snap-staging`. So each journal has an empty file there, and a note with its name.
 *
 * The file is durable before the note. Each journal has another name, so a crash during a start cannot hide that the file of
 * the journal before it was gone.
 */
import type { Disk } from '../../platform/disk.ts';
import { namesIn } from '../../platform/files/read-if-there.ts';
import { makeDirectory } from '../../platform/files/replace-file.ts';
import { dispensableSuffix } from '../committer.ts';
import { directoryPermissions, filePermissions } from '../file/store-parts.ts';

const noteKey = `tripwire${dispensableSuffix}`;
const suffix = '.tnatsd';

type NotesByKey = Map<string, Buffer[]>;

export class Tripwire {
  private readonly disk: Disk;
  private readonly folder: string;

  /** `directory` is that of the store. */
  constructor(disk: Disk, directory: string) {
    this.disk = disk;
    this.folder = `${directory}/.snap-staging`;
  }

  /** Resolves with undefined for a journal without a tripwire, which is from an older version or began on a full disk. */
  async isTripped(notes: NotesByKey): Promise<boolean | undefined> {
    const name = nameIn(notes);
    if (name === undefined) return undefined;
    return (await this.disk.stat(`${this.folder}/${name}`)) === undefined;
  }

  /** Resolves with the notes for a journal that begins at `sequence`. A full disk must not prevent a start, so it never rejects. */
  async set(sequence: number, notes: NotesByKey): Promise<NotesByKey> {
    const { disk, folder } = this;
    const name = `${sequence}${suffix}`;
    const next = new Map(notes);
    try {
      await makeDirectory(disk, folder, directoryPermissions);
      await (await disk.open(`${folder}/${name}`, 'w', filePermissions)).close();
      if (await disk.syncDirectory(folder)) return next.set(noteKey, [Buffer.from(name)]);
    } catch {
      // The journal goes without one.
    }
    next.delete(noteKey);
    return next;
  }

  /** Removes the files of all journals but the one with these notes. */
  async clear(notes?: NotesByKey): Promise<void> {
    const { disk, folder } = this;
    const kept = notes && nameIn(notes);
    try {
      for (const name of await namesIn(disk, folder)) {
        if (name !== kept && name.endsWith(suffix)) await disk.unlink(`${folder}/${name}`);
      }
      if (kept === undefined) await disk.rmdir(folder);
    } catch {
      // A file that no journal names has no meaning.
    }
  }
}

function nameIn(notes: NotesByKey): string | undefined {
  return notes.get(noteKey)?.at(-1)?.toString();
}
