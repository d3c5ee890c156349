/**
 * The files that are open or have something to write or sync, and how files are removed. There is one object per path
 * as long as anybody uses it: a second one would not know what is still to be written.
 *
 * **Removal** (`part`) of a file, or of a directory with everything in it:
 *
 * 1. Wait for earlier removals of the same files, or of a directory around them.
 * 2. From now on no write or sync of these files begins; whoever wants one waits for the end of the removal.
 * 3. Wait for writes and syncs that have begun.
 * 4. Close them, because Windows renames and deletes no open file. A read that comes now closes the file when it ends.
 * 5. The owner's function `leave` deletes or renames the files, and makes that durable. It uses the disk only.
 * 6. Drop what was still to be written to them. If `leave` fails or keeps a file, everything goes on as before for what stays.
 *
 * So a removal waits only for the disk and for earlier removals. Batches, the flusher and checkpoints may wait for a
 * removal, but never the other way round.
 */

import { budgeted } from '../../base/memory-budget.ts';
import type { Leave } from '../committer.ts';
import { eachFile } from './each-file.ts';
import type { FileAccess } from './file-access.ts';
import { JournaledFile } from './journaled-file.ts';
import { PathMap } from './path-map.ts';

/** With more, files are written although they may go soon. */
const lazyBytesMax = 48 << 20;

/** Files that may be about to go. */
interface Parting {
  readonly files: JournaledFile[];
  readonly over: Promise<void>;
}

export class FileTable {
  private readonly access: FileAccess;
  private readonly known = new PathMap<WeakRef<JournaledFile>>();
  private readonly collected = new FinalizationRegistry<string>((path) => {
    if (this.known.get(path)?.deref() === undefined) this.known.delete(path);
  });
  /** Written since the last checkpoint took them. */
  private touched = new Set<JournaledFile>();
  /** May have something pending. */
  private readonly waiting = new Set<JournaledFile>();
  /** By each of their paths. No two meet. */
  private readonly partings = new PathMap<Parting>();

  constructor(access: FileAccess) {
    this.access = access;
  }

  of(path: string): JournaledFile {
    const known = this.known.get(path)?.deref();
    if (known !== undefined) return known;
    const file = new JournaledFile(this.access, path);
    this.known.set(path, new WeakRef(file));
    const parting = this.partings.around(path);
    if (parting !== undefined) join(parting, file);
    this.collected.register(file, path);
    return file;
  }

  touch(file: JournaledFile): void {
    if (file.gone) return;
    this.touched.add(file);
    if (file.isLazy && this.access.lazyBytes > budgeted(lazyBytesMax)) file.writeLazily(false);
    if (!file.isLazy) this.waiting.add(file);
  }

  takeTouched(): JournaledFile[] {
    const taken = [...this.touched];
    this.touched = new Set();
    return taken;
  }

  get touchedCount(): number {
    return this.touched.size;
  }

  /** Those that may have something to write. */
  unwritten(): JournaledFile[] {
    return [...this.waiting];
  }

  /** The files of a directory that have something to write. */
  pendingIn(directory: string): JournaledFile[] {
    return [...this.known.childrenOf(directory)].flatMap((path) => this.pendingAt(path) ?? []);
  }

  /** The file of a path that has something to write. */
  pendingAt(path: string): JournaledFile | undefined {
    const file = this.known.get(path)?.deref();
    return file !== undefined && file.pendingBytes > 0 ? file : undefined;
  }

  /** Whether a drain would write something. */
  get hasPending(): boolean {
    for (const file of this.waiting) if (file.pendingBytes > 0) return true;
    return false;
  }

  /** Writes what these have pending, some at a time. Rejects with the last error when all were tried. */
  async drain(files: readonly JournaledFile[], atOnce: number): Promise<void> {
    const failed = await eachFile(files, atOnce, async (file) => {
      await file.drain();
      if (file.pendingBytes === 0) this.waiting.delete(file);
    });
    if (failed !== undefined) throw failed;
  }

  // ---- how files go ----

  /** Files, or directories with everything below, go as `leave` does it. Resolves with those that are gone, and rejects as `leave` does. */
  async part(paths: readonly string[], leave: Leave): Promise<string[]> {
    for (let other = this.earlier(paths); other !== undefined; other = this.earlier(paths)) {
      await other.over;
    }
    let end = (): void => {};
    const over = new Promise<void>((resolve) => (end = resolve));
    const parting: Parting = { files: [], over };
    for (const path of paths) this.partings.set(path, parting);
    for (const file of this.below(paths)) join(parting, file);
    try {
      for (const file of parting.files) if (file.steps > 0) await file.still();
      this.close(paths);
      const gone = new Set(paths);
      await leave((path) => void gone.delete(path));
      for (const file of this.below(gone)) this.drop(file);
      this.close(paths);
      return [...gone];
    } finally {
      for (const path of paths) this.partings.delete(path);
      for (const file of parting.files) file.leaving = undefined;
      end();
    }
  }

  /** Files, and those in directories. Somebody may still read: then the file is opened for that alone. */
  private close(paths: readonly string[]): void {
    for (const path of paths) this.access.open.forgetTree(`${this.access.directory}/${path}`);
  }

  /** Resolves when those that have begun are over. */
  async parted(): Promise<void> {
    for (const [, { over }] of [...this.partings.entries()]) await over;
  }

  private earlier(paths: readonly string[]): Parting | undefined {
    for (const path of paths) {
      const parting = this.partings.around(this.partings.inside(path)[0] ?? path);
      if (parting !== undefined) return parting;
    }
    return undefined;
  }

  private below(paths: Iterable<string>): JournaledFile[] {
    const files: JournaledFile[] = [];
    for (const path of paths) {
      for (const one of this.known.inside(path)) {
        const file = this.known.get(one)?.deref();
        if (file !== undefined) files.push(file);
      }
    }
    return files;
  }

  private drop(file: JournaledFile): void {
    file.leave();
    this.known.delete(file.path);
    this.touched.delete(file);
    this.waiting.delete(file);
  }
}

function join(parting: Parting, file: JournaledFile): void {
  file.leaving = parting.over;
  parting.files.push(file);
}
