/**
 * Waits until this server's replica has every message that was acknowledged before. A consumer needs that before it says that there are
 * no more messages, because a follower hears of a commit after the publisher, and a leader may have been replaced.
 *
 * A leader passes its read barrier, and a follower asks the leader for its last sequence. Callers that come meanwhile share the next
 * question.
 */
import { confirmLead } from '../../stream/confirm-lead.ts';
import type { StreamContext, StreamMembership } from '../../stream/stream-context.ts';
import { readsWaitingMax } from './read-barrier.ts';

type Done = (isCurrent: boolean) => void;

export interface AcknowledgedWaitParts {
  readonly stream: Pick<StreamContext, 'leads' | 'closed' | 'host'>;
  readonly replica: Pick<StreamMembership, 'group' | 'passBarrier' | 'reach'>;
  /** Resolves with undefined if no leader responds. */
  lastSequenceOfLeader(): Promise<number | undefined>;
}

const catchUpMsMax = 1000;

export class AcknowledgedWait {
  private readonly parts: AcknowledgedWaitParts;
  private readonly gathered: Done[] = [];
  private isAsking = false;

  constructor(parts: AcknowledgedWaitParts) {
    this.parts = parts;
  }

  /** `done` runs in a later turn, or at once if too many wait. */
  pass(done: Done): void {
    if (this.gathered.length >= readsWaitingMax) done(false);
    else this.gathered.push(done);
    if (this.isAsking) return;
    this.isAsking = true;
    this.parts.stream.host.scheduler.endOfTurn(() => void this.serve());
  }

  private async serve(): Promise<void> {
    while (this.gathered.length > 0) {
      const waiting = this.gathered.splice(0);
      const isCurrent = await this.reachLeader();
      for (const done of waiting) done(isCurrent);
    }
    this.isAsking = false;
  }

  private async reachLeader(): Promise<boolean> {
    const { stream, replica } = this.parts;
    if (stream.leads && (await confirmLead({ replica, leads: true }))) return true;
    if (stream.leads || stream.closed) return false;
    replica.group.onNeeded();
    const lastSequence = await this.parts.lastSequenceOfLeader();
    return lastSequence !== undefined && replica.reach({ lastSequence }, catchUpMsMax);
  }
}
