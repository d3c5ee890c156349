/** The comparison of one group's replicas on this server: as a member, and while it leads. */
import type { Check } from './check-entry.ts';
import { CheckLeader, type CheckPlan } from './check-leader.ts';
import { type Checked, ReplicaCheck, type ReplicaCheckParts } from './replica-check.ts';
import type { Verdict } from './verdict.ts';

export type GroupChecksParts = ReplicaCheckParts;

export abstract class GroupChecks implements Checked {
  abstract readonly label: string;
  abstract readonly remedy: string;
  readonly member: ReplicaCheck;
  protected readonly parts: GroupChecksParts;
  protected abstract readonly plan: CheckPlan;
  private leader: CheckLeader | undefined;

  constructor(parts: GroupChecksParts) {
    this.parts = parts;
    this.member = new ReplicaCheck(parts, this);
  }

  abstract digest(check: Check): ReturnType<Checked['digest']>;
  abstract onCheck(check: Check, index: number): void;
  abstract onWanted(): void;

  onVerdict(verdict: Verdict, check: Check, _isSure: boolean): void {
    this.leader?.onVerdict(verdict, check);
  }

  wake(): void {
    this.leader?.wake();
  }

  onLeader(leads: boolean): void {
    const { group, exchange, timers, hasFeature } = this.parts;
    this.leader?.end();
    this.leader = undefined;
    if (!leads) return;
    this.leader = new CheckLeader({
      group,
      timers,
      plan: this.plan,
      pace: exchange.pace,
      dispute: () => this.member.dispute,
      answerers: () =>
        group.core.members.peers.filter((peer) => hasFeature(peer, 'replica_check')).length,
    });
  }

  close(): void {
    this.onLeader(false);
    this.member.close();
  }
}
