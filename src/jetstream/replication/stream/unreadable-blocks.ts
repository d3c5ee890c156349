/**
 * Records on disk which blocks a replica is waiting for. An operator may remove such a block. The next start cannot always tell
 * that from the work of the change that waited for it, and would take its messages for deleted.
 */

import { storeNames } from '../../../store/format/meta-files.ts';
import type { Stream } from '../../local/stream.ts';
import type { DiskRetries } from '../driver/disk-retries.ts';

const blockName = /\b\d+\.blk$/;

export class UnreadableBlocks {
  private readonly stream: Stream;
  private readonly retries: DiskRetries;
  private readonly names = new Set<string>();

  constructor(stream: Stream, retries: DiskRetries) {
    this.stream = stream;
    this.retries = retries;
  }

  /** Calls `onMissing` if a block for which the last run waited is gone, and then forgets these blocks. */
  async open(onMissing: () => void): Promise<void> {
    const { account, name, replicaFile } = this.stream;
    const { unreadable } = replicaFile.record;
    if (unreadable.length === 0) return;
    const { disk, directory } = account.storeParts(name);
    const present = await disk.readdir(`${directory}/${storeNames.messages}`);
    if (unreadable.some((block) => !present.includes(block))) onMissing();
    await this.write();
  }

  /** As `DiskRetries.run`. A block stays recorded if the work is given up. */
  async insistOn<T>(work: () => Promise<T>): Promise<T> {
    let failed: string | undefined;
    const result = await this.retries.run(work, ({ path = '' }) => {
      failed = blockName.exec(path)?.[0];
      if (failed === undefined) return;
      this.names.add(failed);
      void this.write();
    });
    if (failed !== undefined && this.names.delete(failed)) await this.write();
    return result;
  }

  private async write(): Promise<void> {
    await this.stream.replicaFile.update({ unreadable: [...this.names] });
  }
}
