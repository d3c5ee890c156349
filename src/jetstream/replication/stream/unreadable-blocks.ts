/**
 * Records on disk which blocks a replica is waiting for. An operator may remove such a block. The next start cannot always tell
 * that from the work of the change that waited for it, and would take its messages for deleted.
 *
 * The file has the name of the Raft group, and then the name of each block, one to a line.
 */

import { storeNames } from '../../../store/format/meta-files.ts';
import { SmallFile } from '../../../store/small-file.ts';
import type { Stream } from '../../local/stream.ts';
import type { RaftGroup } from '../driver/raft-group.ts';

const blockName = /\b\d+\.blk$/;
const file = new SmallFile<string | undefined>({
  name: 'unreadable.tnatsd',
  ifMissing: '',
  // It may have named any block.
  ifDamaged: undefined,
  decode: (_json, text) => (/^.+(\n\d+\.blk)*$/.test(text) ? text : undefined),
});

export class UnreadableBlocks {
  private readonly stream: Stream;
  private readonly group: Pick<RaftGroup, 'name' | 'retries'>;
  private readonly names = new Set<string>();

  constructor(stream: Stream, group: UnreadableBlocks['group']) {
    this.stream = stream;
    this.group = group;
  }

  /** Calls `onMissing` if a block for which the last run waited is gone, or may be, and then forgets these blocks. */
  async open(onMissing: () => void): Promise<void> {
    const { account, name, config } = this.stream;
    if (config.storage !== 'file') return;
    const { disk, directory } = account.storeParts(name);
    const text = await file.read(disk, directory);
    const [group, ...blocks] = text?.split('\n') ?? [];
    if (text !== undefined && (group !== this.group.name || blocks.length === 0)) return;
    const present = await disk.readdir(`${directory}/${storeNames.messages}`);
    if (text === undefined || blocks.some((block) => !present.includes(block))) onMissing();
    await this.write();
  }

  /** As `DiskRetries.run`. A block stays recorded if the work is given up. */
  async insistOn<T>(work: () => Promise<T>): Promise<T> {
    let failed: string | undefined;
    const result = await this.group.retries.run(work, ({ path = '' }) => {
      failed = blockName.exec(path)?.[0];
      if (failed === undefined) return;
      this.names.add(failed);
      void this.write();
    });
    if (failed !== undefined && this.names.delete(failed)) await this.write();
    return result;
  }

  private async write(): Promise<void> {
    const { account, name, config } = this.stream;
    const { committer, path } = account.storeParts(name);
    const text = [this.group.name, ...this.names].join('\n');
    if (config.storage === 'file') await file.commit(committer, path, text);
  }
}
