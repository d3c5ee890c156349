/** Both sides of a group's catch-ups, as far as they need the disk, memory or the log: raft/catch-up.ts has the rules. */

import { LazyMap } from '../../../base/lazy-collections.ts';
import type { CatchUpWork, Incoming } from '../../../raft/effects.ts';
import type { SnapshotRequest } from '../../../raft/messages.ts';
import { snapshotEntry } from '../../../raft/snapshot-file.ts';
import type { PeerId } from '../../../raft/words.ts';
import { type CatchUpParts, CatchUpSender } from './catch-up-sender.ts';
import type { GroupBudgets } from './group-budgets.ts';
import { MissedEntries } from './missed-entries.ts';
import { type StallLog, stalledMs } from './stall-log.ts';

export interface CatchUpsParts extends Omit<CatchUpParts, 'budget'> {
  readonly name: string;
  readonly budgets: GroupBudgets;
  readonly stalls: StallLog;
}

const none: readonly Incoming[] = [];

export class CatchUps {
  private readonly parts: CatchUpsParts;
  private readonly senders = new LazyMap<PeerId, CatchUpSender>();
  private readonly missed: MissedEntries;
  /** While this follower is behind. */
  private notePosition: ((position: number) => void) | undefined;
  private isReadingSnapshot = false;
  private isClosed = false;

  constructor(parts: CatchUpsParts) {
    this.parts = parts;
    this.missed = new MissedEntries(parts.budgets.missed);
  }

  /** After each step of the core, with the work that it has named. */
  serve(works: readonly CatchUpWork[]): void {
    const { senders, parts } = this;
    for (const [peer, sender] of senders) {
      sender.follow();
      if (sender.isIdle) senders.delete(peer);
    }
    for (const { peer } of works) {
      if (senders.has(peer)) continue;
      const sender = new CatchUpSender(peer, { ...parts, budget: parts.budgets.catchUpOf(peer) });
      senders.set(peer, sender);
      sender.follow();
    }
  }

  /** Serves one request at a time. A follower that gets no response asks again after two seconds. */
  async sendSnapshot({ term, index }: SnapshotRequest, to: string): Promise<void> {
    const { core, files } = this.parts;
    const leads = (): boolean => !this.isClosed && core.role === 'leader' && core.term === term;
    if (this.isReadingSnapshot || to === '' || !leads() || core.baseIndex <= index) return;
    this.isReadingSnapshot = true;
    const snapshot = await files.readSnapshotFile().catch(() => undefined);
    this.isReadingSnapshot = false;
    if (snapshot === undefined || !leads()) return;
    const message = snapshotEntry(snapshot, { id: core.leader, term, commit: core.commitIndex });
    this.parts.send({ to, message, inbox: 0 });
  }

  /** After the core has heard an append entry. Returns those that it is to hear once more. */
  onAppendEntry(incoming: Incoming, applied: number): readonly Incoming[] {
    const { core, stalls } = this.parts;
    if (core.isLevel || core.conflict !== undefined) this.notePosition = undefined;
    else (this.notePosition ??= stalls.watch(() => this.describe()))(this.positionOf(applied));
    if (!core.isCatchingUp) this.missed.clear();
    else if (incoming.inbox === 0) this.missed.add(incoming);
    else return this.missed.take(core.lastIndex);
    return none;
  }

  /** A state machine that waits tells of its own progress. */
  private positionOf(applied: number): number {
    const { core } = this.parts;
    return applied < core.commitIndex && !core.isCatchingUp ? Number.NaN : core.lastIndex;
  }

  private describe(): string {
    const { name, core } = this.parts;
    const leader = core.leader === '' ? 'its last leader' : `its leader ${core.leader}`;
    return (
      `Raft group ${name} is behind ${leader}, and has received nothing after entry ${core.lastIndex} ` +
      `for ${stalledMs / 1000} s: check the disks of both servers and the route between them`
    );
  }

  close(): void {
    this.isClosed = true;
    for (const sender of this.senders.values()) sender.close();
    this.missed.clear();
  }
}
