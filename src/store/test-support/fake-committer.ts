/**
 * A committer for tests: every batch is written and synced at once, file by file, without a journal. `fail` makes
 * the next batch fail.
 */
import type { Scheduler } from '../../platform/clock.ts';
import type { Disk } from '../../platform/disk.ts';
import { makeDirectory, replaceFile } from '../../platform/files/replace-file.ts';
import type { CommitBatch, CommitFile, CommitParticipant, Committer, Leave } from '../committer.ts';

interface Write {
  readonly path: string;
  readonly position: number;
  readonly bytes: Buffer;
}

class FakeFile implements CommitFile {
  readonly path: string;
  sealed = false;
  private readonly owner: FakeCommitter;

  constructor(owner: FakeCommitter, path: string) {
    this.owner = owner;
    this.path = path;
  }

  isWritten(): boolean {
    return true;
  }

  async read(buffer: Buffer, offset: number, length: number, position: number): Promise<number> {
    this.owner.reads++;
    this.owner.bytesRead += length;
    const handle = await this.owner.disk.open(this.owner.absolute(this.path), 'r');
    try {
      return await handle.read(buffer, offset, length, position);
    } finally {
      await handle.close();
    }
  }

  async size(): Promise<number> {
    return (await this.owner.disk.stat(this.owner.absolute(this.path)))?.size ?? 0;
  }
}

export class FakeCommitter implements Committer {
  readonly mode = 'always';
  readonly afterCrash = false;
  readonly disk: Disk;
  readonly notes: { readonly key: string; readonly bytes: Buffer }[] = [];
  pendingBytes = 0;
  error: string | undefined = undefined;
  reads = 0;
  bytesRead = 0;
  batches = 0;
  bytes = 0;
  /** The next batch fails with this. */
  fail: Error | undefined = undefined;
  private readonly directory: string;
  private readonly scheduler: Scheduler;
  private enlisted: CommitParticipant[] = [];
  private running: Promise<void> | undefined = undefined;
  private scheduled = false;
  private waiters: { resolve: () => void; reject: (error: Error) => void }[] = [];

  constructor(disk: Disk, directory: string, scheduler: Scheduler) {
    this.disk = disk;
    this.directory = directory;
    this.scheduler = scheduler;
  }

  absolute(path: string): string {
    return `${this.directory}/${path}`;
  }

  enlist(participant: CommitParticipant): void {
    if (!this.enlisted.includes(participant)) this.enlisted.push(participant);
    this.schedule();
  }

  private schedule(): void {
    if (this.scheduled || this.running !== undefined) return;
    this.scheduled = true;
    this.scheduler.endOfTurn(() => {
      this.running = this.commit().finally(() => {
        this.running = undefined;
        if (this.enlisted.length > 0 || this.waiters.length > 0) this.schedule();
      });
      // Only now, because a participant may enlist again while it collects.
      this.scheduled = false;
    });
  }

  private async commit(): Promise<void> {
    const members = this.enlisted;
    const waiters = this.waiters;
    this.enlisted = [];
    this.waiters = [];
    const writes: Write[] = [];
    const replaces: { path: string; bytes: Buffer }[] = [];
    const batch: CommitBatch = {
      write: (file, position, bytes) => writes.push({ path: file.path, position, bytes }),
      cut: () => {
        throw new Error('not needed by stores');
      },
      replace: (path, bytes) => replaces.push({ path, bytes }),
      note: (key, bytes) => this.notes.push({ key, bytes: Buffer.from(bytes) }),
      voidNotes: (key) => this.dropNotes(key),
    };
    for (const member of members) member.collect(batch);
    try {
      if (this.fail !== undefined) throw this.fail;
      for (const { path, bytes } of replaces) {
        await replaceFile(this.disk, this.absolute(path), bytes, 0o600);
      }
      await this.write(writes);
    } catch (error) {
      this.fail = undefined;
      for (const member of members) member.onFailed(error as Error);
      for (const { reject } of waiters) reject(error as Error);
      return;
    }
    this.batches++;
    for (const member of members) member.onCommitted();
    for (const member of members) member.announce?.();
    for (const { resolve } of waiters) resolve();
  }

  private async write(writes: readonly Write[]): Promise<void> {
    for (const path of new Set(writes.map((one) => one.path))) {
      const absolute = this.absolute(path);
      const known = this.disk.existsSync(absolute);
      const handle = await this.disk.open(absolute, known ? 'r+' : 'w+', 0o600);
      try {
        for (const one of writes) if (one.path === path) await writeAll(handle, one, this);
        await handle.datasync();
      } finally {
        await handle.close();
      }
      if (!known) await this.disk.syncDirectory(absolute.slice(0, absolute.lastIndexOf('/')));
    }
  }

  file(path: string): CommitFile {
    return new FakeFile(this, path);
  }

  retire(_path: string): Promise<void> {
    return Promise.resolve();
  }

  remove(_paths: readonly string[], leave: Leave): Promise<void> {
    return leave(() => {});
  }

  async makeDirectory(path: string): Promise<boolean> {
    const isNew = (await this.disk.stat(this.absolute(path))) === undefined;
    await makeDirectory(this.disk, this.absolute(path), 0o700);
    return isNew;
  }

  takeNotes(key: string): readonly Buffer[] {
    return this.notes.filter((one) => one.key === key).map((one) => one.bytes);
  }

  dropNotes(key: string): void {
    const kept = this.notes.filter((one) => one.key !== key);
    this.notes.splice(0, this.notes.length, ...kept);
  }

  settled(): Promise<void> {
    return new Promise((resolve, reject) => {
      this.waiters.push({ resolve, reject });
      this.schedule();
    });
  }

  async close(): Promise<void> {
    await this.settled();
  }
}

async function writeAll(
  handle: Awaited<ReturnType<Disk['open']>>,
  { bytes, position }: Write,
  owner: FakeCommitter,
): Promise<void> {
  owner.bytes += bytes.length;
  let done = 0;
  while (done < bytes.length) {
    done += await handle.write(bytes, done, bytes.length - done, position + done);
  }
}
