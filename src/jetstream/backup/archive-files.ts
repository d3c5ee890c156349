/**
 * The files of a backup of an older server (version 1), written aside until all of them came: below `streams`, in
 * a directory with a dot in front, which a restart removes. Then the directory takes its name.
 */
import type { Buffer } from 'node:buffer';
import { dirname } from 'node:path';
import type { Disk } from '../../platform/disk.ts';
import { readIfThere, removeTree } from '../../platform/files/read-if-there.ts';
import { makeDirectory, replaceFile } from '../../platform/files/replace-file.ts';
import { directoryPermissions, filePermissions } from '../../store/file/store-parts.ts';
import { blockNumber, storeNames } from '../../store/format/meta-files.ts';
import { type ArchiveFile, RestoreError } from './restore-target.ts';

const checksumBytes = 8;

export class ArchiveFiles {
  /** Bytes of the files so far. */
  bytes = 0;
  private readonly disk: Disk;
  private readonly streams: string;
  private readonly quarantined: string;
  private made = false;
  /** The newest block so far, and the checksum of its last record. */
  private last = { number: 0, checksum: '' };

  /** `streams`: the directory of the account's streams; `id` is unique. */
  constructor(disk: Disk, streams: string, id: string) {
    this.disk = disk;
    this.streams = streams;
    this.quarantined = `${streams}/.restore-${id}`;
  }

  /** Durably. Throws RestoreError for a path that leads elsewhere. */
  async write({ path, bytes }: ArchiveFile): Promise<void> {
    const parts = path.replace(/^\.\//, '').split('/');
    if (parts.some((part) => part === '' || part === '.' || part === '..' || part.includes('\0'))) {
      throw new RestoreError('unexpected content');
    }
    if (parts[0] === storeNames.messages && this.isOtherIndex(parts[1] ?? '', bytes)) return;
    const file = `${this.quarantined}/${parts.join('/')}`;
    await makeDirectory(this.disk, dirname(file), directoryPermissions);
    this.made = true;
    this.bytes += bytes.length;
    await replaceFile(this.disk, file, bytes, filePermissions);
  }

  /**
   * nats-server saves index.db after the blocks, so that of a busy stream lists messages that are not in the backup. They would be
   * reported as lost. Like nats-server, we use only an index that names the last record, which it does just before its own checksum.
   */
  private isOtherIndex(name: string, bytes: Buffer): boolean {
    const checksumAt = (fromEnd: number): string =>
      bytes.subarray(-fromEnd).toString('hex', 0, checksumBytes);
    const number = blockNumber(name) ?? 0;
    if (number > this.last.number) this.last = { number, checksum: checksumAt(checksumBytes) };
    if (name !== storeNames.index || this.last.number === 0) return false;
    // An index has zeros for an empty block.
    return checksumAt(2 * checksumBytes) !== this.last.checksum.padEnd(2 * checksumBytes, '0');
  }

  /** The definition of the stream. */
  async definition(): Promise<Buffer> {
    const json = await readIfThere(this.disk, `${this.quarantined}/${storeNames.meta}`);
    if (json === undefined) throw new RestoreError('the backup has no meta.inf');
    return json;
  }

  /** They become the directory of the stream, which must not be there. */
  async take(stream: string): Promise<void> {
    await this.disk.rename(this.quarantined, `${this.streams}/${stream}`);
    await this.disk.syncDirectory(this.streams);
    this.made = false;
  }

  async remove(): Promise<void> {
    if (this.made) await removeTree(this.disk, this.quarantined);
    this.made = false;
  }
}
