/**
 * The replicas of a consumer compare how far it has delivered, and what is not acknowledged. One that is outvoted does
 * not lead until it has the state of the others, which their leader proposes as an entry of type `repair`.
 */
import { entryTypes } from '../../../raft/entry-list.ts';
import type { DeliveryState } from '../../consumer/state/delivery-state.ts';
import type { Check } from './check-entry.ts';
import type { CheckPlan } from './check-leader.ts';
import { GroupChecks, type GroupChecksParts } from './group-checks.ts';
import { mix } from './message-digest.ts';
import type { Verdict } from './verdict.ts';

export interface CheckedConsumer {
  readonly label: string;
  /** Undefined: it is not the group's yet. */
  state(): DeliveryState | undefined;
  /** Of a leader: calls back with the encoded state in a moment in which all its proposals are applied, if one comes soon. */
  whenIdle(use: (state: Buffer) => void): void;
  /** Keeps the own state aside, and takes this one. */
  replaceState(state: Buffer): void;
}

const wholeState: Check = { first: 0, last: 0, passNext: undefined, isRepeat: false };

export class ConsumerChecks extends GroupChecks {
  readonly label: string;
  readonly remedy =
    'Make the server with the correct data the leader, scale down to one replica, and then scale up again';
  isOutvoted = false;
  protected readonly plan: CheckPlan = {
    beginRound: () => ({ recent: this.parts.group.applied > this.checkedIndex, pass: false }),
    next: () => Promise.resolve({ check: wholeState, isLast: true }),
  };
  private readonly consumer: CheckedConsumer;
  private checkedIndex = 0;

  constructor(parts: GroupChecksParts, consumer: CheckedConsumer) {
    super(parts);
    this.label = consumer.label;
    this.consumer = consumer;
  }

  digest(): string | undefined {
    const state = this.consumer.state();
    if (state === undefined) return undefined;
    const { pending, deliveredConsumer, deliveredStream } = state;
    let hash = 0;
    for (let slot = 0; slot < pending.slots; slot++) {
      // A sum: the order of the slots depends on where a member has started.
      if (pending.isLive(slot)) hash = (hash + mix(1, pending.sequence(slot))) >>> 0;
    }
    this.parts.exchange.pace.spend(0, pending.slots / 50, 0);
    return [deliveredConsumer, deliveredStream, pending.count, hash].join(' ');
  }

  onCheck(_check: Check, index: number): void {
    this.checkedIndex = index;
  }

  onWanted(): void {
    this.checkedIndex = 0;
    this.wake();
  }

  /** The members compare their digests as they fall asleep, and one that differs asks for a check. */
  onSleep(): void {
    this.checkedIndex = this.parts.group.applied;
  }

  override onVerdict(verdict: Verdict, check: Check, isSure: boolean): void {
    const { group } = this.parts;
    super.onVerdict(verdict, check, isSure);
    if (verdict === 'equal' || verdict === 'outvotes') this.setOutvoted(false);
    if (!isSure) return;
    if (verdict === 'outvoted') {
      this.setOutvoted(true);
      // If it has led, its successor is to look again.
      this.member.want();
    } else if (verdict === 'outvotes' && group.leads) {
      this.consumer.whenIdle((state) => group.propose(state, entryTypes.repair));
    }
  }

  applyRepair(state: Buffer): void {
    if (!this.isOutvoted) return;
    this.consumer.replaceState(state);
    this.setOutvoted(false);
    this.parts.logger.notice(`JetStream ${this.label} was repaired from its peers`);
  }

  private setOutvoted(isOutvoted: boolean): void {
    if (isOutvoted === this.isOutvoted) return;
    this.isOutvoted = isOutvoted;
    void this.parts.group.abstain('outvoted', isOutvoted);
  }
}
