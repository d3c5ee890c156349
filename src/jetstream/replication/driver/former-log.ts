/**
 * The log of a Raft group that a stream or consumer has left. A member acknowledges what its log has, and its store
 * follows a moment later. So where no other server has the data, the store has to take all of the log before the log goes.
 *
 * That includes the entries at its end that are not known to be committed. Some of them may have been acknowledged, and
 * the others do no harm, because there is no other log any more that could contradict them.
 */

import { errorText } from '../../../base/error-text.ts';
import type { Scheduler } from '../../../platform/clock.ts';
import { replication, workTurns } from '../../../platform/work-turns.ts';
import { decodeAppendEntry } from '../../../raft/append-entry.ts';
import { annexOf } from '../../../raft/peer-state.ts';
import type { GroupFiles } from '../../../store/raft/group-files.ts';
import type { StateMachine } from './state-machine.ts';

/** So much is applied before others have their turn. */
const pieceBytes = 256 << 10;

type Machine = Pick<StateMachine, 'apply' | 'restoreSnapshot'>;

export class FormerLog {
  readonly name: string;
  /** The store is known to have seen every entry. */
  readonly isApplied: boolean;
  private readonly files: GroupFiles;
  private readonly lastIndex: number;

  constructor(name: string, files: GroupFiles, ends: { lastIndex: number; applied: number }) {
    this.name = name;
    this.files = files;
    this.lastIndex = ends.lastIndex;
    this.isApplied = ends.applied >= ends.lastIndex;
  }

  /** Gives the machine the snapshot and every entry behind it, as a start would. Rejects when one cannot be read or applied. */
  async replay(machine: Machine, scheduler: Scheduler): Promise<void> {
    try {
      await this.applyAll(machine, scheduler);
    } catch (cause) {
      throw new Error(
        `the log of its former Raft group cannot be applied: ${errorText(cause)}. If the error persists, stop the server ` +
          `and move ${this.files.directory} out of the store; the last changes before the server stopped are then lost`,
        { cause },
      );
    }
  }

  private async applyAll(machine: Machine, scheduler: Scheduler): Promise<void> {
    const { files, lastIndex } = this;
    const snapshot = await files.readSnapshotFile();
    if (snapshot !== undefined)
      await machine.restoreSnapshot(snapshot.data, snapshot.index, annexOf(snapshot.peerState));
    for (let next = (snapshot?.index ?? 0) + 1; next <= lastIndex;) {
      const entries = await files.log.read(next, lastIndex, pieceBytes);
      if (entries.length === 0) throw new Error(`entry ${next} cannot be read`);
      for (const bytes of entries) await machine.apply(decodeAppendEntry(bytes));
      next += entries.length;
      await workTurns(scheduler).nextOf(replication);
    }
  }

  /** Rejects with the error of the disk. */
  destroy(): Promise<void> {
    return this.files.destroy();
  }
}
