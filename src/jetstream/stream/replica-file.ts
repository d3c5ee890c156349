/**
 * What a replica must still know about its own store after a restart. A store mends itself by forgetting what it cannot read, so
 * the next start would find nothing wrong with it. The file is beside the stream's definition, and is first written when there is
 * something to record.
 *
 *     JSON { "fault": "<fault>", "correction": <index>, "unreadable": ["<n>.blk", …] }
 */

import { countOf, listOf, textOf } from '../../base/foreign-json.ts';
import { SmallFile } from '../../store/small-file.ts';
import type { AccountContext } from '../context/account-context.ts';
import { type Fault, faults, isGraver } from '../context/replica-state.ts';
import { readFormerMarks, removeFormerMarks } from './former-marks.ts';

export interface ReplicaRecord {
  readonly fault: Fault | undefined;
  /** The index of the correction that `correction.tnatsd` must have, or 0 if none is due. */
  readonly correction: number;
  /** The blocks that the replica could not read, and is waiting for. */
  readonly unreadable: readonly string[];
}

export const blankRecord: ReplicaRecord = { fault: undefined, correction: 0, unreadable: [] };

export const replicaFile = new SmallFile<ReplicaRecord>({
  name: 'replica.tnatsd',
  ifMissing: blankRecord,
  // It may have named any fault. The comparison finds missing messages as well as removed ones.
  ifDamaged: { fault: 'unverified', correction: 0, unreadable: [] },
  decode({ fault, correction, unreadable }) {
    const known = faults.find((one) => one === fault);
    if (known !== fault || !Array.isArray(unreadable)) return undefined;
    const blocks = listOf(unreadable).map((name) => textOf(name));
    return { fault: known, correction: countOf(correction), unreadable: blocks };
  },
});

type Folder = ReturnType<AccountContext['storeParts']>;

export class ReplicaFile {
  record = blankRecord;
  private readonly folder: () => Folder | undefined;
  private written = Promise.resolve(true);
  private hasFailed = false;

  /** `folder` returns undefined for a stream in memory, whose record ends with the process. */
  constructor(folder: () => Folder | undefined) {
    this.folder = folder;
  }

  /** Reads the file, and moves the marks of older versions into it. Rejects with the error of the disk. */
  async open(): Promise<void> {
    const folder = this.folder();
    if (folder === undefined) return;
    const [record, former] = await Promise.all([
      replicaFile.read(folder.disk, folder.directory),
      readFormerMarks(folder),
    ]);
    this.record = record;
    if (former === undefined) return;
    if (former.fault !== undefined) void this.raise(former.fault);
    const unreadable = [...new Set([...record.unreadable, ...former.unreadable])];
    if (await this.update({ unreadable })) await removeFormerMarks(folder);
  }

  /** Records the fault, unless a graver one is recorded. Resolves as `update` does. */
  raise(fault: Fault): Promise<boolean> {
    return this.update(isGraver(fault, this.record.fault) ? { fault } : {});
  }

  /** Resolves with whether the record is durable. If the disk has refused it, the next call writes it again. */
  update(change: Partial<ReplicaRecord>): Promise<boolean> {
    const before = this.record;
    const folder = this.folder();
    this.record = { ...before, ...change };
    const isSame = JSON.stringify(before) === JSON.stringify(this.record);
    if (folder === undefined || (isSame && !this.hasFailed)) return this.written;
    const committed = replicaFile.commit(folder.committer, folder.path, this.record);
    return (this.written = committed.then((isDurable) => {
      this.hasFailed = !isDurable;
      return isDurable;
    }));
  }
}
