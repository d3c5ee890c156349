/**
 * An unverified replica waits for a sound one, but there may be none. So it asks all servers of the stream for their state, once a
 * second. If all of them respond and none may lead, the best copy counts as sound, and the others are compared with it.
 *
 * A server that is down is waited for, because it may have the sound copy. A nats-server does not respond. It
 * counts as unable to lead when it has been online for a minute in which the group had no leader.
 */
import type { Timer } from '../../../platform/clock.ts';
import type { PeerId } from '../../../raft/words.ts';
import { type ReplicaState, replicaRights } from '../../context/replica-state.ts';
import type { Stream } from '../../local/stream.ts';
import { bestCopy } from '../check/best-copy.ts';
import type { PollMessage } from '../check/check-exchange.ts';
import { type CopyReport, copyReport } from '../check/copy-report.ts';
import type { RaftGroup } from '../driver/raft-group.ts';
import type { ReplicaParts } from '../replica.ts';
import type { ReplicaFault } from './replica-fault.ts';
import type { ReplicatedStore } from './replicated-store.ts';

export interface CopyPollHost {
  readonly stream: Stream;
  readonly store: ReplicatedStore;
  readonly group: RaftGroup;
  readonly fault: ReplicaFault;
  readonly state: ReplicaState;
  readonly parts: Pick<ReplicaParts, 'checks' | 'rules' | 'hasFeature'> & {
    readonly isOnline: (peer: PeerId) => boolean;
  };
}

const askEveryMs = 1000;
/** A response counts for this long, so that one late message does not start the count again. */
const validMs = 2500;
/** The number of polls in a row that must choose this replica. */
const pollsNeeded = { ifAllRespond: 4, otherwise: 60 } as const;

export class CopyPoll {
  private readonly host: CopyPollHost;
  private readonly heard = new Map<PeerId, { report: CopyReport; atMs: number }>();
  private timer: Timer | undefined;
  private wins = 0;
  private stopListening: (() => void) | undefined;

  constructor(host: CopyPollHost) {
    this.host = host;
  }

  /** Call it when the start has found all faults, because the replica responds from now on. */
  open(): void {
    const { parts, group } = this.host;
    this.stopListening = parts.checks.listenToPoll(group.name, (one) => this.onMessage(one));
    this.onState();
  }

  onState(): void {
    const { state, stream } = this.host;
    if (state !== 'unverified' || this.stopListening === undefined) {
      this.timer?.clear();
      this.timer = undefined;
      this.wins = 0;
    } else if (this.timer === undefined) {
      this.timer = stream.host.timers.every(askEveryMs, () => this.onTimer());
      this.ask();
    }
  }

  /**
   * Whether an unverified replica has later sequences than this one. A store has only committed messages. So if that holds for a
   * new leader, the group has lost the end of its log, and this replica must not be the one that the others copy.
   */
  get isOvertaken(): boolean {
    const { tailSequence } = this.host.store.local;
    return this.others.some((peer) => {
      const report = this.reportOf(peer);
      return report?.state === 'unverified' && report.lastSequence > tailSequence;
    });
  }

  /** The assignment is asked first, because a log that has lost entries may name the wrong members. */
  private get others(): PeerId[] {
    const { group, parts } = this.host;
    const servers = parts.rules.servers?.() ?? group.core.members.peers;
    return servers.filter((peer) => peer !== parts.checks.self);
  }

  private get own(): CopyReport {
    const { state, store, group, parts } = this.host;
    const { self } = parts.checks;
    const isVoter = !group.core.isJoining && group.core.members.peers.includes(self);
    return copyReport(self, {
      // A member that does not vote yet cannot lead, however sound its store is.
      state: replicaRights[state].leads && !isVoter ? 'fetching' : state,
      lastSequence: store.local.tailSequence,
      messages: store.local.state().msgs,
    });
  }

  private reportOf(peer: PeerId): CopyReport | undefined {
    const heard = this.heard.get(peer);
    const nowMs = this.host.stream.host.clock.monotonicMs();
    return heard !== undefined && nowMs - heard.atMs <= validMs ? heard.report : undefined;
  }

  private ask(): void {
    const { group, parts } = this.host;
    const able = this.others.filter((peer) => parts.hasFeature(peer, 'copy_poll'));
    parts.checks.notify(able, { group: group.name, asks: true, copy: this.own });
  }

  private onMessage({ group, asks, copy }: PollMessage): void {
    const { stream, parts } = this.host;
    if (!this.others.includes(copy.server)) return;
    this.heard.set(copy.server, { report: copy, atMs: stream.host.clock.monotonicMs() });
    if (asks) parts.checks.notify([copy.server], { group, asks: false, copy: this.own });
  }

  private onTimer(): void {
    const { group, parts } = this.host;
    const { others } = this;
    const silent = others.filter((peer) => this.reportOf(peer) === undefined);
    const isComplete =
      parts.rules.servers?.() !== undefined &&
      silent.every((peer) => parts.isOnline(peer) && !parts.hasFeature(peer, 'copy_poll'));
    const reports = [this.own, ...others.flatMap((peer) => this.reportOf(peer) ?? [])];
    if (!isComplete || bestCopy(reports, 'poll')?.server !== parts.checks.self) this.wins = 0;
    else if (!(group.hearsLeader && silent.includes(group.core.leader))) this.wins++;
    const needed = silent.length === 0 ? pollsNeeded.ifAllRespond : pollsNeeded.otherwise;
    if (this.wins >= needed) this.accept();
    else this.ask();
  }

  private accept(): void {
    const { stream, fault } = this.host;
    stream.host.logger.error(
      `JetStream stream ${stream.label} has no sound replica, and continues with the copy on this server, which is the most complete. ` +
        'Messages that were removed shortly before the failure may have returned',
    );
    fault.lower(undefined);
    stream.onCommitted();
  }

  close(): void {
    this.stopListening?.();
    this.stopListening = undefined;
    this.onState();
  }
}
