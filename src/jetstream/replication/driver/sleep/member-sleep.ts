/**
 * How one member falls asleep and wakes up (raft/sleep.ts), by notes between the servers (pulses.ts):
 *
 * | Note | From | Says |
 * | --- | --- | --- |
 * | `offers` | the leader, in place of a heartbeat | where its log ends, and that it may send no more heartbeats |
 * | `accepts`, `refuses` | a follower | that it sleeps; that it needs a real heartbeat |
 * | `withdraws` | the leader | that its offer no longer holds |
 * | `asks` | a follower that has started, woken up or ended | that it does not sleep. A sleeping leader repeats its offer |
 *
 * A member without contact gets no offer, and asks when it is back. So a group sleeps while one of its servers is down.
 */
import type { RaftCore } from '../../../../raft/raft-core.ts';
import { raftTimes } from '../../../../raft/rules.ts';
import type { LogEnd } from '../../../../raft/sleep.ts';
import type { PeerId } from '../../../../raft/words.ts';
import type { StateMachine } from '../state-machine.ts';
import type { Contact, Note, Pulses } from './pulses.ts';

/** With `isEager`, a leader offers sleep as soon as it is at rest, instead of a second later. The simulator sets it. */
export const sleepRules = { isEager: false };

export interface SleepingGroup {
  readonly name: string;
  readonly core: RaftCore;
  readonly machine: Pick<
    StateMachine,
    'digest' | 'isIdle' | 'onSleep' | 'onOtherDigest' | 'onWake'
  >;
  /** It has stored and applied all that it knows to be committed, and no learner has to hear its leader. */
  readonly maySleep: boolean;
  act<T>(run: (core: RaftCore, nowMs: number) => T): T | undefined;
  onLeaderContact(atMs: number): void;
  onAsleep(): void;
  /** Wakes the leader when it has its turn: for this peer, or because no majority sleeps. */
  wakeInTurn(peer?: PeerId): void;
}

export class MemberSleep {
  /** The contact with its leader's server, while a follower sleeps. */
  contact: Contact | undefined = undefined;
  private readonly group: SleepingGroup;
  private readonly pulses: Pulses;
  private hasOffered = false;
  private wasRefused = false;

  constructor(group: SleepingGroup, pulses: Pulses) {
    this.group = group;
    this.pulses = pulses;
  }

  private sendToAll(note: Note, when: 'now' | 'later'): void {
    for (const peer of this.group.core.members.peers)
      this.pulses.contactWith(peer)?.send(note, when);
  }

  /** Its leader may be asleep, and would not make itself known. */
  ask(when: 'now' | 'later'): void {
    this.sendToAll(['asks', this.group.name], when);
  }

  /** Returns false if the leader has to send a heartbeat. */
  offer(nowMs: number): boolean {
    const { core, machine } = this.group;
    if (!core.isAtRest(nowMs) || !this.group.maySleep) return false;
    if (core.members.peers.some((peer) => this.needsHeartbeats(peer, nowMs))) return false;
    this.hasOffered = true;
    this.wasRefused = false;
    core.offerSleep();
    this.group.onAsleep();
    machine.onSleep?.();
    this.sendToAll(this.encodeOffer(), 'now');
    return true;
  }

  private needsHeartbeats(peer: PeerId, nowMs: number): boolean {
    const { pulses, group } = this;
    if (peer === group.core.leader || pulses.contactWith(peer) !== undefined) return false;
    const progress = group.core.progressOf(peer);
    const responds = progress !== undefined && nowMs - progress.lastContactMs <= raftTimes.live;
    return responds || !pulses.sendsPulses(peer);
  }

  private encodeOffer(): Note {
    const { name, core, machine } = this.group;
    return ['offers', name, core.term, core.lastIndex, machine.digest?.() ?? ''];
  }

  /** Hot. Call it after each step of the core. */
  onStep(nowMs: number): void {
    const { core } = this.group;
    if (this.hasOffered ? !core.hasOfferedSleep : this.contact !== undefined && !core.isAsleep)
      // The append entry that has woken a member wakes the others too, unless it is lost.
      this.end(core.leader === '' ? 'now' : 'later');
    else if (sleepRules.isEager && !this.hasOffered && !this.wasRefused) this.offer(nowMs);
  }

  /** Tells the others that this member no longer sleeps. */
  end(when: 'now' | 'later'): void {
    const { group, contact, hasOffered } = this;
    if (contact !== undefined) group.onLeaderContact(contact.lastContactMs);
    this.contact = undefined;
    this.hasOffered = false;
    contact?.send(['asks', group.name], when);
    if (!hasOffered) return;
    this.sendToAll(['withdraws', group.name], when);
    group.machine.onWake?.();
  }

  onNote(contact: Contact, [kind, , term, index, digest]: Required<Note>): void {
    const { group } = this;
    if (kind === 'offers') this.processOffer(contact, { term, index }, digest);
    else if (kind === 'withdraws' && contact === this.contact) this.wakeFollower(contact);
    else if (!this.hasOffered) return;
    else if (kind === 'accepts')
      group.act((core) => core.onSleepAccepted(contact, { term, index }));
    else if (kind === 'refuses') {
      this.wasRefused = true;
      group.core.progressOf(contact.peer)?.onAwake();
      group.wakeInTurn(contact.peer);
    } else if (kind === 'asks') {
      group.act((core, nowMs) => core.onMemberAwake(contact.peer, nowMs));
      if (this.hasOffered) contact.send(this.encodeOffer());
    }
  }

  private processOffer(contact: Contact, end: LogEnd, digest: string): void {
    const { group } = this;
    const accept = (core: RaftCore, nowMs: number): boolean => {
      if (!group.maySleep || !core.acceptSleep(contact, end, nowMs)) return false;
      group.onLeaderContact(nowMs);
      this.contact = contact;
      return true;
    };
    const accepts = group.act(accept);
    if (accepts === undefined) return;
    contact.send([accepts ? 'accepts' : 'refuses', group.name, end.term, end.index]);
    if (!accepts) return;
    group.onAsleep();
    if (digest !== (group.machine.digest?.() ?? '')) group.machine.onOtherDigest?.();
  }

  private wakeFollower({ lastContactMs }: Contact, hasWork = false): void {
    this.group.act((core, nowMs) => core.wake(nowMs, nowMs - lastContactMs, hasWork));
  }

  /** Hot. Wakes a follower whose leader's server is silent, and returns whether it did. */
  wakeIfSilent(): boolean {
    const { contact } = this;
    if (contact === undefined || (contact.isOpen && !contact.isSilent)) return false;
    this.wakeFollower(contact, true);
    return true;
  }

  private onSilence(peer: PeerId): void {
    const { group, pulses } = this;
    const { core, machine } = group;
    if (!core.isAsleep || machine.isIdle?.() === true) return;
    const heard = core.members.peers.filter((one) => pulses.contactWith(one)?.isSilent === false);
    if (!this.hasOffered) this.wakeIfSilent();
    else if (heard.length + 1 < core.quorum) group.wakeInTurn(peer);
  }

  onPeerChange(peer: PeerId): void {
    const { group, contact, pulses } = this;
    const { core, name } = group;
    if (!core.members.peers.includes(peer)) return;
    if (contact?.isOpen === false) this.wakeFollower(contact);
    else if (pulses.contactWith(peer)?.isSilent === true) this.onSilence(peer);
    else if (!core.isAsleep) pulses.contactWith(peer)?.send(['asks', name]);
    else if (!this.hasOffered) return;
    else if (!pulses.sendsPulses(peer)) group.act((_, nowMs) => core.wake(nowMs));
    else if (!core.hasSleepingQuorum) group.wakeInTurn();
  }
}
