/** When the log of a group is replaced by a snapshot, and how. Every member decides that for itself. */

import type { Timer, Timers } from '../../../platform/clock.ts';
import { encodePeerState } from '../../../raft/peer-state.ts';
import type { RaftCore } from '../../../raft/raft-core.ts';
import { wipeDelayMs } from '../../../store/committer.ts';
import type { GroupFiles } from '../../../store/raft/group-files.ts';
import { RaftLog } from '../../../store/raft/raft-log.ts';
import type { Condition } from '../../context/condition.ts';
import type { ApplyQueue } from './apply-queue.ts';
import { manyGroups } from './group-rules.ts';
import type { SnapshotTurns } from './snapshot-turns.ts';
import type { StateMachine } from './state-machine.ts';

/** A snapshot is due after so much was applied, or so long after anything was. Tests lower them. */
export const snapshotLimits = { entries: 16_384, bytes: 16 << 20, delayMs: 120_000 };
/** On a server with many groups, a log of up to this size may stay, because a snapshot writes and removes files. */
const shortLog = { entries: 32, bytes: 16 << 10 };
/** While a peer is served from the log, that may become so many times as long. */
const catchUpGrace = 4;

interface SnapshotParts {
  readonly core: RaftCore;
  readonly files: GroupFiles;
  readonly queue: ApplyQueue;
  readonly machine: StateMachine;
  readonly timers: Timers;
  readonly turns: SnapshotTurns;
  readonly groups: { readonly size: number };
  readonly changes: Condition;
}

export class GroupSnapshots {
  /** Of the newest one; 0: there is none. */
  index = 0;
  private readonly parts: SnapshotParts;
  /** What was applied when the last one was tried. */
  private tried = { index: 0, bytes: 0 };
  /** The machine is asked once for an index, also if it refuses. */
  private askedIndex = 0;
  private stateBytes = 0;
  private underWay = 0;
  private timer: Timer | undefined;
  private erasedIndex = 0;
  private wipeTimer: Timer | undefined;
  private isClosed = false;

  constructor(parts: SnapshotParts) {
    this.parts = parts;
  }

  /** Whether a snapshot was taken or tried since the last entry was applied. It may still be waiting for the disk. */
  get isAsked(): boolean {
    return this.parts.queue.applied <= Math.max(this.index, this.askedIndex);
  }

  get isWorthTaking(): boolean {
    const { core, machine, groups } = this.parts;
    if (machine.keepsShortLog !== true || groups.size < manyGroups.from) return true;
    return core.lastIndex - core.baseIndex > shortLog.entries || core.logBytes > shortLog.bytes;
  }

  onApplied(): void {
    const { queue, core, timers, turns } = this.parts;
    if (this.isClosed || this.isAsked || !this.isWorthTaking) return;
    this.timer ??= timers.after(snapshotLimits.delayMs, () => turns.ask(this.onTurn));
    const grace = core.isServingCatchUp ? catchUpGrace : 1;
    const entries = queue.applied - Math.max(this.index, this.tried.index);
    const bytes = queue.appliedBytes - this.tried.bytes;
    const isLong =
      entries >= snapshotLimits.entries * grace || bytes >= snapshotLimits.bytes * grace;
    // A state that is larger than the log which it frees is not worth it yet.
    if (isLong && bytes >= this.stateBytes && this.underWay === 0) void this.take();
  }

  private readonly onTurn = (): void => {
    this.timer = undefined;
    void this.take();
  };

  /** The entries through `index` must leave the disk soon. */
  wipeThrough(index: number): void {
    const { timers, turns } = this.parts;
    this.erasedIndex = index;
    if (this.isClosed) return;
    this.wipeTimer ??= timers.after(wipeDelayMs, () => turns.ask(() => void this.wipe()));
  }

  /** Only whole blocks leave a log, so the snapshot has to reach the end of one. It is repeated until the files are gone. */
  private async wipe(): Promise<void> {
    const { files, queue, changes } = this.parts;
    this.wipeTimer = undefined;
    if (this.isClosed || !(files.log instanceof RaftLog)) return;
    const end = files.log.endBlockOf(this.erasedIndex);
    if (end === undefined) return;
    this.wipeThrough(this.erasedIndex);
    await changes.until(() => queue.applied >= end, wipeDelayMs / 2);
    if (end > this.index && this.underWay === 0) await this.take();
  }

  /** Resolves with whether one is staged, or was there, that covers what was applied. */
  async take(): Promise<boolean> {
    this.underWay++;
    this.askedIndex = this.parts.queue.applied;
    try {
      return await this.takeNow();
    } catch {
      // The disk has said why. The log stays.
      return false;
    } finally {
      this.underWay--;
    }
  }

  private async takeNow(): Promise<boolean> {
    const { queue, core, machine, files } = this.parts;
    const snapshot = await queue.pause(async () => {
      const index = queue.applied;
      if (index <= this.index) return undefined;
      this.askedIndex = index;
      const { term, peers } = core.describe(index);
      const data = await machine.encodeState();
      if (data === undefined) return undefined;
      this.tried = { index, bytes: queue.appliedBytes };
      const annex = machine.encodeAnnex?.() ?? Buffer.of(0);
      return { term, index, peerState: Buffer.concat([encodePeerState(peers), annex]), data };
    });
    if (snapshot === undefined) return this.index > 0 && queue.applied <= this.index;
    await machine.whenDurable?.();
    if (this.isClosed || snapshot.index > queue.applied) return false;
    if (snapshot.index <= this.index) return true;
    files.saveSnapshot(snapshot);
    this.index = snapshot.index;
    this.stateBytes = snapshot.data.length;
    core.onCompacted(snapshot.index);
    return true;
  }

  /** The log begins anew. */
  restart(): void {
    this.index = 0;
    this.askedIndex = 0;
    this.tried = { ...this.tried, index: 0 };
  }

  close(): void {
    this.isClosed = true;
    this.timer?.clear();
    this.wipeTimer?.clear();
    this.parts.turns.withdraw(this.onTurn);
  }
}
