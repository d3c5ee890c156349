/** What one member waits for its turn with (wake-turns.ts), and when that has settled. */
import type { Clock } from '../../../../platform/clock.ts';
import type { RaftCore } from '../../../../raft/raft-core.ts';
import type { PeerId } from '../../../../raft/words.ts';
import type { StateMachine } from '../state-machine.ts';
import type { Pulses } from './pulses.ts';
import type { TurnTaker, Urgency, WakeTurns } from './wake-turns.ts';

interface Host {
  readonly self: PeerId;
  readonly clock: Clock;
  readonly wakeTurns: WakeTurns;
  readonly pulses: Pulses | undefined;
}

interface Member {
  readonly name: string;
  readonly core: RaftCore;
  readonly machine: Pick<StateMachine, 'isIdle' | 'onTurn'>;
  readonly lastContactMs: number;
  act(run: (core: RaftCore, nowMs: number) => void): void;
  flush(): void;
}

const electionMs = 1500;

/** It exists only until the group has settled. */
export class MemberTurn implements TurnTaker {
  /** Its election is due, and waits for a place. */
  awaitsElection = false;
  private readonly host: Host;
  private readonly member: Member;
  private readonly beganMs: number;
  private lateUntilMs = 0;
  private isNeeded = false;
  private hasProposals = false;
  /** The end of the log when it asked to propose. */
  private proposesAfter = -1;
  /** The leader is to wake up: for this peer, or if empty because no majority sleeps. */
  private wakesFor: PeerId | undefined;
  private wokeMs: number | undefined;

  constructor(host: Host, member: Member) {
    this.host = host;
    this.member = member;
    this.beganMs = host.clock.monotonicMs();
  }

  get awaitsCommit(): boolean {
    const { role, commitIndex, lastIndex } = this.member.core;
    return role === 'leader' && commitIndex < lastIndex;
  }

  get isLate(): boolean {
    return this.awaitsElection || this.host.clock.monotonicMs() < this.lateUntilMs;
  }

  private get urgency(): Urgency {
    if (this.isNeeded) return 'needed';
    return this.member.machine.isIdle?.() === true ? 'background' : 'early';
  }

  mayElect(): boolean {
    this.awaitsElection = !this.host.wakeTurns.enter(this, this.urgency);
    return !this.awaitsElection;
  }

  mayPropose(): boolean {
    this.proposesAfter = this.member.core.lastIndex;
    this.hasProposals = !this.host.wakeTurns.enter(this, 'needed');
    return !this.hasProposals;
  }

  wakeFor(peer: PeerId): void {
    this.wakesFor = peer || (this.wakesFor ?? '');
    this.wokeMs = undefined;
    if (this.host.wakeTurns.enter(this, this.urgency)) this.takeTurn();
  }

  /** All members learn of the need at once, so they must not all campaign then. */
  onNeeded(): void {
    const { member, host } = this;
    if (this.isNeeded) return;
    this.isNeeded = true;
    if (!this.awaitsElection) return;
    this.awaitsElection = false;
    this.lateUntilMs = host.clock.monotonicMs() + electionMs;
    host.wakeTurns.leave(this);
    const { members, leader } = member.core;
    const voters = members.peers.filter(
      (peer) =>
        peer === host.self ||
        (peer !== leader && host.pulses?.contactWith(peer)?.isSilent === false),
    );
    member.act((core, nowMs) => core.campaignInTurn(turnOf(host.self, voters, member.name), nowMs));
  }

  takeTurn(): void {
    const { member, awaitsElection } = this;
    this.awaitsElection = false;
    if (this.hasProposals) {
      this.hasProposals = false;
      member.flush();
      member.machine.onTurn?.();
    }
    member.act((core, nowMs) => {
      if (awaitsElection) core.tick(nowMs);
      if (this.wakesFor === undefined || this.wokeMs !== undefined) return;
      this.wokeMs = nowMs;
      if (core.hasOfferedSleep && (this.wakesFor !== '' || !core.hasSleepingQuorum))
        core.heartbeat(nowMs);
    });
  }

  /** Call it after each step of the core. */
  hasSettled(nowMs: number): boolean {
    const { core } = this.member;
    if (core.dueMs > nowMs) this.awaitsElection = false;
    if (core.role !== 'leader')
      return (
        !this.awaitsElection && this.member.lastContactMs >= this.beganMs && core.leader !== ''
      );
    if (this.hasProposals || core.isServingCatchUp) return false;
    if (this.wakesFor === undefined)
      return core.lastIndex > this.proposesAfter && core.isAtRest(nowMs);
    if (this.wokeMs === undefined) return false;
    return core.isAsleep || (core.progressOf(this.wakesFor)?.lastContactMs ?? 0) > this.wokeMs;
  }
}

/** All voters compute the same order, and a different one for each group, so that the groups are spread over the servers. */
export function turnOf(self: PeerId, voters: readonly PeerId[], group: string): number {
  let first = 0;
  for (let i = 0; i < group.length; i++) first += group.charCodeAt(i);
  return (voters.toSorted().indexOf(self) + first) % Math.max(1, voters.length);
}
