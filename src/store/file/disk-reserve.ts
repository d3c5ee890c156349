/**
 * A block can only shrink by way of a new file, which has its live messages or its stubs. So this file holds some space back.
 * Otherwise a disk that has filled up would stay full.
 */
import { createHash } from 'node:crypto';
import { FewAtATime } from '../../base/few-at-a-time.ts';
import { removeIfThere } from '../../platform/files/read-if-there.ts';
import { type FileStoreParts, filePermissions } from './store-parts.ts';

const patternBytes = 1 << 20;
/** The content of all reserves. It looks random, because a file system may compress zeros away. */
let pattern: Buffer | undefined;
/** Hundreds of streams may write their reserves at once, so they share the memory for as long as one of them uses it. */
let shared: WeakRef<ArrayBuffer> | undefined;

function noise(bytes: number): Buffer {
  pattern ??= createHash('shake128', { outputLength: patternBytes }).digest();
  let memory = shared?.deref();
  if (memory === undefined || memory.byteLength < bytes) {
    memory = Buffer.alloc(Math.ceil(bytes / patternBytes) * patternBytes, pattern).buffer;
    shared = new WeakRef(memory);
  }
  return Buffer.from(memory, 0, bytes);
}

export class DiskReserve {
  private readonly parts: Pick<FileStoreParts, 'disk' | 'directory'>;
  private readonly path: string;
  private readonly inOrder = new FewAtATime(1);
  /** Undefined before the first look. */
  private bytes: number | undefined;

  constructor(parts: DiskReserve['parts'], name = 'msgs/reserve.tnatsd') {
    this.parts = parts;
    this.path = `${parts.directory}/${name}`;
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
    // If the write fails, a part is better than nothing.
    await disk.writeFile(this.path, noise(bytes), filePermissions).catch(() => {});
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
