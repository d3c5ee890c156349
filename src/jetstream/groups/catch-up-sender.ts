/**
 * Sends a peer what it lacks: the snapshot, and entries as the log has them. The log is read first, as far as the peer
 * may be sent now, and then all of it leaves at once. What the core asks for meanwhile for the same peer waits.
 */
import { decodeAppendEntry, withLeaderTerm } from '../../raft/append-entry.ts';
import type { CatchUpWork } from '../../raft/effects.ts';
import type { RaftCore } from '../../raft/raft-core.ts';
import { snapshotEntry } from '../../raft/snapshot-file.ts';
import type { GroupFiles } from '../../store/raft/group-files.ts';
import type { GroupLink } from './raft-transport.ts';

export interface CatchUpParts {
  readonly core: RaftCore;
  readonly files: GroupFiles;
  readonly link: GroupLink;
  readonly self: string;
  /** The log, or the snapshot, cannot be read: somebody else should lead. */
  onUnreadable(): void;
}

export class CatchUpSender {
  private readonly parts: CatchUpParts;
  /** By inbox; what was asked for since the reading began. */
  private readonly busy = new Map<number, CatchUpWork | undefined>();

  constructor(parts: CatchUpParts) {
    this.parts = parts;
  }

  send(work: CatchUpWork): void {
    if (this.busy.has(work.inbox)) this.busy.set(work.inbox, work);
    else void this.serve(work);
  }

  private async serve(work: CatchUpWork): Promise<void> {
    const { inbox } = work;
    this.busy.set(inbox, undefined);
    const { core } = this.parts;
    const { term } = core;
    let sent = { next: work.from, bytes: 0 };
    try {
      const snapshot = work.snapshot ? await this.parts.files.readSnapshotFile() : undefined;
      const stored = await this.read(work);
      // Who leads another term serves others.
      if (core.role !== 'leader' || core.term !== term) return;
      const isMissing =
        stored.length === 0 && work.from <= work.through && work.from > core.baseIndex;
      if (isMissing || (work.snapshot && snapshot === undefined)) {
        this.parts.onUnreadable();
        return;
      }
      if (snapshot !== undefined) {
        const leader = { id: this.parts.self, term, commit: core.commit };
        this.parts.link.send({ to: work.to, message: snapshotEntry(snapshot, leader), inbox: 0 });
      }
      sent = this.sendAll(work, stored);
    } catch {
      this.parts.onUnreadable();
    } finally {
      const next = this.busy.get(inbox);
      this.busy.delete(inbox);
      if (next !== undefined) this.goOn(next, sent);
    }
  }

  private goOn(work: CatchUpWork, sent: { next: number; bytes: number }): void {
    const from = Math.max(work.from, sent.next);
    const bytes = work.bytes - sent.bytes;
    if (from <= work.through && bytes > 0) this.send({ ...work, from, bytes });
  }

  private async read({ from, through, bytes }: CatchUpWork): Promise<Buffer[]> {
    const entries: Buffer[] = [];
    let left = bytes;
    for (let index = from; index <= through && left > 0; index++) {
      const entry = await this.parts.files.log.read(index);
      // A snapshot has taken its place since: the peer will ask again.
      if (entry === undefined) break;
      entries.push(entry);
      left -= entry.length;
    }
    return entries;
  }

  private sendAll(
    { to, inbox, from }: CatchUpWork,
    stored: readonly Buffer[],
  ): { next: number; bytes: number } {
    const { core, link } = this.parts;
    let bytes = 0;
    stored.forEach((entry, i) => {
      const message = decodeAppendEntry(withLeaderTerm(entry, core.term));
      link.send({ to, message, inbox });
      core.onSent(inbox, from + i, entry.length);
      bytes += entry.length;
    });
    return { next: from + stored.length, bytes };
  }
}
