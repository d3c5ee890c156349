/** One file of a Raft log (raft-log.ts). */
import type { Lease } from '../../base/reused-memory.ts';
import { HighwayKey } from '../../codec/highway-hash.ts';
import type { CommitFile } from '../committer.ts';
import type { BlockStream } from '../format/block-stream.ts';
import { blockFileName, storeNames } from '../format/meta-files.ts';
import type { RaftGroupParts } from './raft-group-parts.ts';

export class LogBlock {
  readonly number: number;
  readonly cipher: BlockStream | undefined;
  /** The index of its first entry. */
  first = 0;
  /** Where each entry begins, and where the last one ends. */
  readonly starts: number[] = [];
  end = 0;
  /** The memory of its entries. It is no longer read once a snapshot covers the block and its file is gone. */
  readonly memory: Lease = { isOver: false };
  private readonly parts: Pick<RaftGroupParts, 'name' | 'path' | 'writes'>;
  private knownFile: CommitFile | undefined;
  private knownKey: HighwayKey | undefined;

  constructor(parts: LogBlock['parts'], number: number, cipher: BlockStream | undefined) {
    this.parts = parts;
    this.number = number;
    this.cipher = cipher;
  }

  get file(): CommitFile {
    if (this.knownFile !== undefined) return this.knownFile;
    const { path, writes } = this.parts;
    const name = `${path}/${storeNames.messages}/${blockFileName(this.number)}`;
    this.knownFile = writes.committer.file(name);
    this.knownFile.writeLazily?.();
    return this.knownFile;
  }

  get key(): HighwayKey {
    return (this.knownKey ??= HighwayKey.from(`${this.parts.name}-${this.number}`));
  }

  /** Lets go of the file, which the committer keeps for as long as it has something to do with it. The key is small, and slow to derive. */
  rest(): void {
    this.knownFile = undefined;
  }
}
