import type { Clock } from '../../platform/clock.ts';
import type { FileStoreParts } from '../file/store-parts.ts';
import type { PromiseLedger } from './promise-ledger.ts';
import type { StagedWrites } from './staged-writes.ts';

/** What the files of a Raft group are given. `name` is that of the group, and of its directory. */
export interface RaftGroupParts
  extends Pick<
    FileStoreParts,
    'disk' | 'name' | 'directory' | 'path' | 'quarantine' | 'encryption' | 'random' | 'logger'
  > {
  readonly clock: Clock;
  /** Log and snapshot have no files. */
  readonly inMemory?: boolean;
  /** Shared by all groups of the server. */
  readonly writes: StagedWrites;
  /** Only for a group that is opened to run, with its log on disk. */
  readonly ledger?: Pick<PromiseLedger, 'require' | 'requires'> | undefined;
  /** A larger block begins a new file. */
  readonly blockBytesMax: number;
}
