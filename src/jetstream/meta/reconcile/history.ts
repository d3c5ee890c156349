/** What the meta log has said of one name on this server, since the name was reconciled last. */

import { idOf, isOtherStream, isSameId, relievedPeers } from '../group/asset-id.ts';
import type { Assignment, MetaOp } from '../group/assignment.ts';
import type { OpOrigin } from '../group/assignment-follower.ts';
import type { Tenure } from './facts.ts';

/** Beyond that, those after the oldest are forgotten: the oldest is about what is stored. */
export const tenuresMax = 64;

export class History {
  tenures: Tenure[] = [];
  private readonly self: string;

  constructor(self: string) {
    this.self = self;
  }

  /** Something has left this server, and its files were not looked at yet. */
  get hasEnded(): boolean {
    return this.tenures.some(({ end }) => end !== undefined);
  }

  /** `before`: what had the name. */
  onApplied({ op, assignment }: MetaOp, before: Assignment | undefined, origin: OpOrigin): void {
    if (op === 'remove')
      this.end(isOtherStream(before, assignment) ? 'unexplained' : 'removed', origin);
    else if (assignment.group.peers.includes(this.self)) this.hold(assignment, before, origin);
    else {
      const isMoved = before !== undefined && relievedPeers(before, assignment).includes(this.self);
      this.end(isMoved ? 'moved' : 'unexplained', origin);
    }
  }

  end(how: NonNullable<Tenure['end']>['how'], origin: OpOrigin): void {
    const { isBeforeStart, isAfterConfirmed } = origin;
    const { open } = this;
    if (open !== undefined)
      this.replaceLast({ ...open, end: { how, isBeforeStart, isAfterConfirmed } });
  }

  /** What is stored, if anything, belongs to what is assigned now. */
  settle(): void {
    const { open } = this;
    if (open === undefined) this.tenures = [];
    else this.tenures = [open.began === 'created' ? { ...open, began: 'afterStart' } : open];
  }

  private get open(): Tenure | undefined {
    const last = this.tenures.at(-1);
    return last?.end === undefined ? last : undefined;
  }

  private hold(assignment: Assignment, before: Assignment | undefined, origin: OpOrigin): void {
    const { open } = this;
    const id = idOf(assignment);
    if (open !== undefined && before !== undefined && isSameId(open.id, id)) {
      this.replaceLast({ ...open, id });
      return;
    }
    this.end('unexplained', origin);
    if (this.tenures.length >= tenuresMax) this.tenures.splice(1, 1);
    const later = origin.age === 'news' && before === undefined ? 'created' : 'afterStart';
    this.tenures.push({
      id,
      firstCreatedNs: id.createdNs,
      began: origin.isBeforeStart ? 'beforeStart' : later,
      isOfThisRun: origin.age === 'news' || origin.isAfterConfirmed,
      isRestored: assignment.kind === 'stream' && assignment.restore_state !== undefined,
    });
  }

  private replaceLast(tenure: Tenure): void {
    this.tenures[this.tenures.length - 1] = tenure;
  }
}
