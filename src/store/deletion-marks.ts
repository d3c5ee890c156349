/**
 * Remembers the offloaded streams that were deleted or have come back to the disk, until their objects are deleted too
 * (offload/deletions.ts). A mark is written before the change, so it does not prove that the change took place.
 */

import { countOf, textOf } from '../base/foreign-json.ts';
import type { Clock } from '../platform/clock.ts';
import type { Disk } from '../platform/disk.ts';
import { namesIn, removeIfThere } from '../platform/files/read-if-there.ts';
import { makeDirectory } from '../platform/files/replace-file.ts';
import { isOutOfSpace } from './commit/write-all.ts';
import { directoryPermissions } from './file/store-parts.ts';
import { decodeLineage, isOffloadId, type Lineage } from './lineage.ts';
import { SmallFile } from './small-file.ts';

export interface DeletionMark {
  /** The history that was given up. */
  readonly id: string;
  readonly account: string;
  readonly stream: string;
  readonly atMs: number;
  /** It says which objects the stream took for its own. The marks of version 0.8.0 have none. */
  readonly lineage?: Lineage | undefined;
  /** The last sequence of a stream that had not heard from a leader since its start, and so may be an old copy. */
  readonly through?: number | undefined;
  /** See offload/old-histories.ts. */
  readonly nameKey?: string | undefined;
}

const fileOf = (id: string): SmallFile<DeletionMark | undefined> =>
  new SmallFile<DeletionMark | undefined>({
    name: id,
    ifMissing: undefined,
    ifDamaged: undefined,
    decode: (json) =>
      json.id === id
        ? {
            id,
            account: textOf(json.account),
            stream: textOf(json.stream),
            atMs: countOf(json.atMs),
            lineage: decodeLineage(json.lineage),
            through: json.through === undefined ? undefined : countOf(json.through),
            nameKey: textOf(json.nameKey),
          }
        : undefined,
  });

interface MarksHost {
  readonly disk: Disk;
  readonly clock: Clock;
}

export class DeletionMarks {
  onAdded: () => void = () => {};
  private readonly host: MarksHost;
  private readonly directory: string;

  constructor(host: MarksHost, storeDir: string) {
    this.host = host;
    this.directory = `${storeDir}/.tnatsd.offload`;
  }

  /**
   * Writes a mark, and runs the change. On a full disk the change comes first, because it may be what makes room. `insistOn` may repeat
   * a write that fails.
   */
  async around(
    of: Omit<DeletionMark, 'atMs'>,
    change: () => Promise<void>,
    insistOn: <T>(work: () => Promise<T>) => Promise<T> = (work) => work(),
  ): Promise<void> {
    const { disk, clock } = this.host;
    const write = async (): Promise<boolean> => {
      await makeDirectory(disk, this.directory, directoryPermissions);
      await fileOf(of.id).replace(disk, this.directory, { ...of, atMs: Math.ceil(clock.nowMs()) });
      return true;
    };
    const isWritten = await insistOn(() =>
      write().catch((error: unknown) => (isOutOfSpace(error) ? false : Promise.reject(error))),
    );
    try {
      await change();
      if (!isWritten) await insistOn(write);
    } finally {
      // A change that reports an error may have taken place.
      this.onAdded();
    }
  }

  /** Reads each mark when its turn has come. */
  async *[Symbol.asyncIterator](): AsyncGenerator<DeletionMark> {
    const { disk } = this.host;
    for (const id of (await namesIn(disk, this.directory)).filter(isOffloadId)) {
      const mark = await fileOf(id).read(disk, this.directory);
      if (mark !== undefined) yield mark;
    }
  }

  remove(id: string): Promise<void> {
    return removeIfThere(this.host.disk, `${this.directory}/${id}`);
  }
}
