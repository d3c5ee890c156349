/**
 * A journal cannot show that its own end is missing: a journal that was cut, emptied or replaced by an older copy looks
 * like one that had less to say. In a cluster that matters, because a Raft member must not forget what it has confirmed.
 * So a small file outside the journal's folder names the last durable batch.
 *
 *     f64 sequence of that batch · f64 its base · checksum
 *
 * It is written after each batch and before anybody is told of it, without a sync. So it is exact after the process
 * crashed. After a power cut it may be as old as the last checkpoint. It is never ahead of the journal, and a clean
 * shutdown removes it.
 */
import { HighwayKey, hashedContent, withHash } from '../../codec/highway-hash.ts';
import type { Disk, FileHandle } from '../../platform/disk.ts';
import { readIfThere, removeIfThere } from '../../platform/files/read-if-there.ts';
import { writeAlone } from './write-all.ts';

export const witnessFileName = 'journal.tnatsd';
const key = HighwayKey.from('tnatsd journal witness 1');
const contentBytes = 16;
const filePermissions = 0o600;

export interface JournalEnd {
  readonly sequence: number;
  readonly base: number;
}

function encode({ sequence, base }: JournalEnd): Buffer {
  const content = Buffer.allocUnsafe(contentBytes);
  content.writeDoubleLE(sequence, 0);
  content.writeDoubleLE(base, 8);
  return Buffer.concat(withHash(key, [content]));
}

/** `directory` is that of the store. Undefined: there is no witness, or it is unreadable and says nothing. */
export async function readWitness(disk: Disk, directory: string): Promise<JournalEnd | undefined> {
  const file = await readIfThere(disk, `${directory}/${witnessFileName}`);
  const content = file && hashedContent(key, file);
  if (content?.length !== contentBytes) return undefined;
  return { sequence: content.readDoubleLE(0), base: content.readDoubleLE(8) };
}

export async function removeWitness(disk: Disk, directory: string): Promise<void> {
  await removeIfThere(disk, `${directory}/${witnessFileName}`);
  await disk.syncDirectory(directory);
}

export class JournalWitness {
  private readonly disk: Disk;
  private readonly directory: string;
  private readonly handle: FileHandle;
  private underWay: Promise<unknown> = Promise.resolve();

  private constructor(disk: Disk, directory: string, handle: FileHandle) {
    this.disk = disk;
    this.directory = directory;
    this.handle = handle;
  }

  /** Empties the file. Undefined: the disk refuses, which must not keep a server from starting. */
  static async open(disk: Disk, directory: string): Promise<JournalWitness | undefined> {
    const path = `${directory}/${witnessFileName}`;
    const handle = await disk.open(path, 'w', filePermissions).catch(() => undefined);
    if (handle === undefined) return undefined;
    await disk.syncDirectory(directory).catch(() => {});
    return new JournalWitness(disk, directory, handle);
  }

  /**
   * Writes a batch to the durable handle of a segment, and notes it in the same step. Returns undefined, and does nothing, if the
   * disk cannot do that now.
   */
  writeBatch(
    segment: FileHandle,
    parts: readonly Buffer[],
    position: number,
    end: JournalEnd,
  ): Promise<void> | undefined {
    const { descriptor } = this.handle;
    if (descriptor === undefined) return undefined;
    return segment.writeAndNote?.(parts, position, { descriptor, bytes: encode(end) });
  }

  /** The batch is durable. A write that fails leaves an older statement, which is still true, and the next batch tries again. */
  async note(end: JournalEnd): Promise<void> {
    await writeAlone(this.handle, [encode(end)], 0).catch(() => {});
  }

  /** Begins to make the last note durable. Only `close` waits for that. */
  syncSoon(): void {
    const { underWay } = this;
    this.underWay = this.handle
      .datasync()
      .catch(() => {})
      .then(() => underWay);
  }

  /** `remove`: the journal is about to be removed. */
  async close(remove: boolean): Promise<void> {
    await this.underWay;
    await this.handle.close().catch(() => {});
    if (remove) await removeWitness(this.disk, this.directory);
  }
}
