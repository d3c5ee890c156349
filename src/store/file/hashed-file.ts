/** Files that end with the hash of their content, and may be too large to be made or checked in one piece. */
import { dirname } from 'node:path';
import { checksumBytes, type HighwayKey, RunningHash } from '../../codec/highway-hash.ts';
import type { Disk, FileHandle } from '../../platform/disk.ts';
import { unfinishedSuffix } from '../../platform/files/replace-file.ts';
import type { Pieces, Turns } from '../../platform/work-turns.ts';
import { writeAll } from '../commit/write-all.ts';
import { filePermissions } from './store-parts.ts';

/** The number of bytes that are hashed in one piece. */
const checkedBytes = 2 << 20;
/** Smaller pieces are written together with the next. */
const writtenBytesMin = 32 << 10;

/** Returns a view of the content before the hash, or undefined if the file was truncated or changed. */
export function* checkedContent(key: HighwayKey, file: Buffer): Pieces<Buffer | undefined> {
  const content = file.subarray(0, Math.max(0, file.length - checksumBytes));
  const hash = new RunningHash(key);
  for (let at = 0; at < content.length; at += checkedBytes) {
    if (at > 0) yield;
    hash.add(content.subarray(at, at + checkedBytes));
  }
  return hash.finish().equals(file.subarray(content.length)) ? content : undefined;
}

/** New content for a file. It has another name until `install`, so a crash leaves the old content or the new. */
export class HashedFile {
  private readonly disk: Disk;
  private readonly path: string;
  private readonly key: HighwayKey;
  private readonly turns: Turns;
  private isUnfinished = false;

  constructor(disk: Disk, path: string, key: HighwayKey, turns: Turns) {
    this.disk = disk;
    this.path = path;
    this.key = key;
    this.turns = turns;
  }

  /** Resolves with the hash. */
  async write(pieces: Iterable<Buffer>): Promise<Buffer> {
    this.isUnfinished = true;
    const handle = await this.disk.open(this.path + unfinishedSuffix, 'w', filePermissions);
    try {
      const hash = await this.writeTo(handle, pieces);
      await handle.sync();
      return hash;
    } finally {
      await handle.close();
    }
  }

  private async writeTo(handle: FileHandle, pieces: Iterable<Buffer>): Promise<Buffer> {
    const running = new RunningHash(this.key);
    let position = 0;
    let unwritten: Buffer = Buffer.alloc(0);
    for (const piece of pieces) {
      running.add(piece);
      unwritten = unwritten.length === 0 ? piece : Buffer.concat([unwritten, piece]);
      if (unwritten.length < writtenBytesMin) continue;
      await writeAll(handle, unwritten, position);
      position += unwritten.length;
      unwritten = Buffer.alloc(0);
      await this.turns.next();
    }
    const hash = running.finish();
    await writeAll(handle, Buffer.concat([unwritten, hash]), position);
    return hash;
  }

  /** Durably replaces the file with the written content. */
  async install(): Promise<void> {
    await this.disk.rename(this.path + unfinishedSuffix, this.path);
    this.isUnfinished = false;
    await this.disk.syncDirectory(dirname(this.path));
  }

  /** Removes what was written and not installed. */
  async discard(): Promise<void> {
    if (this.isUnfinished) await this.disk.unlink(this.path + unfinishedSuffix).catch(() => {});
    this.isUnfinished = false;
  }
}
