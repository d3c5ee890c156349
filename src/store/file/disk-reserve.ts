/**
 * A block can only leave the disk by way of a new file with its stubs. So while blocks wait, as in an outage, this file holds some
 * space back. Otherwise a disk that has filled up would stay full.
 */
import { createHash } from 'node:crypto';
import { FewAtATime } from '../../base/few-at-a-time.ts';
import { removeIfThere } from '../../platform/files/read-if-there.ts';
import { type FileStoreParts, filePermissions } from './store-parts.ts';

/** The content of all reserves. It looks random, because a file system may compress zeros away. */
let noise = Buffer.alloc(0);
const pattern = (outputLength: number): Buffer => createHash('shake128', { outputLength }).digest();

export class DiskReserve {
  private readonly parts: FileStoreParts;
  private readonly path: string;
  private readonly inOrder = new FewAtATime(1);
  /** Undefined before the first look. */
  private bytes: number | undefined;

  constructor(parts: FileStoreParts) {
    this.parts = parts;
    this.path = `${parts.directory}/msgs/reserve.tnatsd`;
  }

  /** Holds back at least so many bytes if the disk has them, or nothing with 0. */
  keep(bytes: number): Promise<void> {
    return this.inOrder.run(() => (bytes === 0 ? this.remove() : this.grow(bytes)));
  }

  /** `work` frees the space at the last moment, and it is taken again at once, because publishers wait for it too. */
  lend<T>(work: (free: () => Promise<void>) => Promise<T>): Promise<T> {
    return this.inOrder.run(async () => {
      const { bytes = 0 } = this;
      try {
        return await work(() => this.remove());
      } finally {
        await this.grow(bytes);
      }
    });
  }

  private async grow(bytes: number): Promise<void> {
    const { disk } = this.parts;
    this.bytes ??= await this.measure();
    if (this.bytes >= bytes) return;
    if (noise.length < bytes) noise = Buffer.alloc(bytes, pattern(Math.min(bytes, 1 << 20)));
    // If the write fails, a part is better than nothing.
    await disk.writeFile(this.path, noise.subarray(0, bytes), filePermissions).catch(() => {});
    this.bytes = await this.measure();
  }

  private async measure(): Promise<number> {
    return (await this.parts.disk.stat(this.path))?.size ?? 0;
  }

  private async remove(): Promise<void> {
    if (this.bytes !== 0) await removeIfThere(this.parts.disk, this.path);
    this.bytes = 0;
  }
}
