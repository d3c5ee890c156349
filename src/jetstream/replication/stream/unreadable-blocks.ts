/**
 * Records on disk which blocks a replica is waiting for. An operator may remove such a block. The next start cannot always tell
 * that from the work of the change that waited for it, and would take its messages for deleted.
 *
 * The file has the name of the Raft group, and then the name of each block, one to a line.
 */
import { storeNames } from '../../../store/format/meta-files.ts';
import type { Stream } from '../../local/stream.ts';
import { writeMark } from '../../stream/damage-mark.ts';
import type { RaftGroup } from '../driver/raft-group.ts';

const markName = 'unreadable.tnatsd';
const blockName = /\b\d+\.blk$/;

export class UnreadableBlocks {
  private readonly stream: Stream;
  private readonly group: Pick<RaftGroup, 'name' | 'retries'>;
  private readonly names = new Set<string>();

  constructor(stream: Stream, group: UnreadableBlocks['group']) {
    this.stream = stream;
    this.group = group;
  }

  /** Calls `onMissing` if a block for which the last run waited is gone, and then forgets these blocks. */
  async open(onMissing: () => void): Promise<void> {
    const { account, name, config } = this.stream;
    if (config.storage !== 'file') return;
    const text = (await account.readSideFile(name, markName))?.toString() ?? '';
    const [group, ...lines] = text.split('\n');
    if (group !== this.group.name || lines.length === 0) return;
    const { disk, directory } = account.storeParts(name);
    const present = await disk.readdir(`${directory}/${storeNames.messages}`);
    if (lines.some((line) => blockName.test(line) && !present.includes(line))) onMissing();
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

  private write(): Promise<void> {
    return writeMark(this.stream, markName, [this.group.name, ...this.names].join('\n'));
  }
}
