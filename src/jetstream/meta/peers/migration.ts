/**
 * Takes one group that this server leads to its desired peers, for one term: looks how things stand, does the step
 * that next-step.ts names, and looks again, soon after a change and more rarely while nothing happens.
 */

import type { Timer } from '../../../platform/clock.ts';
import { raftTimes } from '../../../raft/rules.ts';
import type { PeerId } from '../../../raft/words.ts';
import type { RaftGroup } from '../../replication/driver/raft-group.ts';
import type { ClusterContext } from '../cluster-context.ts';
import type { LocalAsset } from '../cluster-part.ts';
import { type Assignment, accountOf, type StreamAssignment } from '../group/assignment.ts';
import {
  among,
  consumerReplicas,
  holdersOf,
  involvedPeers,
  isSameSet,
  isSingle,
  type Peers,
  targetPeers,
  union,
} from '../place/peer-sets.ts';
import type { PeerTable } from '../place/peer-table.ts';
import { type ChangeStatus, nextStep, type Standing, type Step } from './next-step.ts';
import { activePeers, haveArrived } from './old-copies.ts';
import { encodeReport, reportSubjects } from './progress-report.ts';
import { StreamCopies } from './stream-copies.ts';

type ClusterView = Pick<
  ClusterContext,
  'js' | 'self' | 'system' | 'meta' | 'questions' | 'handovers'
>;

const pauseMs = { min: 20, max: 500 } as const;

export class Migration {
  readonly raft: RaftGroup;
  status: ChangeStatus | undefined;
  private readonly cluster: ClusterView;
  private readonly table: PeerTable;
  private readonly asset: LocalAsset;
  private readonly copies: StreamCopies;
  /** The members that had all of the stream's messages when it last looked. */
  private complete: Peers = [];
  private timer: Timer | undefined;
  private pauseMs: number = pauseMs.max;
  private hasSnapshot: boolean;
  private isBusy = false;
  private isStopped = false;

  constructor(cluster: ClusterView, table: PeerTable, asset: LocalAsset, raft: RaftGroup) {
    this.cluster = cluster;
    this.table = table;
    this.asset = asset;
    this.raft = raft;
    this.copies = new StreamCopies(cluster, asset.stream);
    // One that was alone may have more than its last snapshot says.
    this.hasSnapshot = raft.core.baseIndex > 0 && raft.core.members.size > 1;
  }

  reconcileSoon(): void {
    if (this.pauseMs > pauseMs.min) this.lookAfter(pauseMs.min);
  }

  isBeingFilled(peer: PeerId): boolean {
    return isChanging(this.asset.assignment, this.raft) && !this.complete.includes(peer);
  }

  stop(): void {
    this.isStopped = true;
    this.timer?.clear();
  }

  private lookAfter(ms: number): void {
    if (this.isStopped) return;
    this.pauseMs = ms;
    this.timer?.clear();
    this.timer = this.cluster.js.host.timers.after(ms, () => {
      this.lookAfter(Math.min(ms * 2, pauseMs.max));
      this.poll();
    });
  }

  private poll(): void {
    const { raft, asset } = this;
    const { applied } = this.cluster.meta;
    const assignment = applied.current(asset.assignment);
    const stream = applied.stream(accountOf(asset.assignment), asset.assignment.stream);
    if (this.isBusy || !raft.leads || stream === undefined || assignment?.group.name !== raft.name)
      return;
    // The successor has to stay a member.
    if (!isChanging(assignment, raft) || raft.isHandingOver) return;
    const standing = this.standing(assignment, stream);
    const step = nextStep(standing);
    this.complete = standing.complete;
    this.status = { description: step.description, type: step.type };
    this.take(step, assignment);
  }

  private standing(assignment: Assignment, stream: StreamAssignment): Standing {
    const { self, js, meta } = this.cluster;
    const { core } = this.raft;
    const { group } = assignment;
    const nowMs = js.host.clock.monotonicMs();
    const members = core.members.peers;
    const hasInterest = (peer: PeerId) =>
      nowMs - (core.progressOf(peer)?.lastContactMs ?? -Infinity) <= raftTimes.live;
    const live = union(members, group.peers).filter(
      (peer) => peer === self || (hasInterest(peer) && this.table.isOnline(peer)),
    );
    const caughtUp = live.filter((peer) => core.isCaughtUp(peer, nowMs));
    const shared = {
      self,
      group,
      members,
      live,
      caughtUp,
      term: core.term,
      heir: isSingle(group) ? targetPeers(group)[0] : stream.group.desired?.tnatsd_to,
      keeper: stream.group.desired?.tnatsd_from,
      canChangeMembers: core.canChangeMembers,
      needsSnapshot: !this.hasSnapshot,
      servers: meta.group.core.members.peers,
      nameOf: (peer: PeerId) => this.table.nameOf(peer),
    };
    if (assignment.kind === 'stream')
      return { ...shared, ...this.ofStream(stream, among(members, live), caughtUp) };
    return {
      ...shared,
      replicas: consumerReplicas(assignment.config, stream.config),
      hosts: stream.group.peers,
      consumers: new Map(),
      complete: among(among(members, caughtUp), union([self], holdersOf(stream.group))),
      isFetching: false,
      withBackup: [],
      hasConsumersThere: false,
    };
  }

  private ofStream(stream: StreamAssignment, liveMembers: Peers, caughtUp: Peers) {
    const { copies } = this;
    copies.ask(liveMembers, () => this.reconcileSoon());
    const consumers = new Map<PeerId, string>();
    const all = [...this.cluster.meta.applied.consumers(accountOf(stream), stream.stream)];
    for (const { name, group, unsupported } of all) {
      if (unsupported === undefined)
        for (const peer of activePeers(group)) consumers.set(peer, name);
    }
    return {
      replicas: stream.config.num_replicas,
      hosts: involvedPeers(stream.group),
      consumers,
      hasConsumersThere:
        stream.group.desired?.tnatsd_from !== undefined && haveArrived(stream, all),
      complete: among(liveMembers, caughtUp).filter((peer) => copies.isComplete(peer)),
      withBackup: liveMembers.filter((peer) => copies.hasBackup(peer)),
      isFetching: targetPeers(stream.group).some((peer) => copies.isFetching(peer)),
    };
  }

  private take(step: Step, assignment: Assignment): void {
    const { raft } = this;
    switch (step.act) {
      case 'report':
        this.cluster.system.publish(
          reportSubjects[assignment.kind],
          encodeReport(assignment, raft.core.term, step.progress),
        );
        break;
      case 'add':
      case 'remove': {
        const { act, peer } = step;
        raft.act((core, nowMs) => core.changeMember(act, peer, nowMs));
        break;
      }
      case 'heartbeat':
        raft.act((core, nowMs) => core.heartbeat(nowMs));
        break;
      case 'handOver':
        void this.busyWith(this.cluster.handovers.handOver(raft, [step.peer], this.asset));
        break;
      case 'snapshot':
        void this.busyWith(this.takeSnapshot());
        break;
      case 'wait':
    }
  }

  private async takeSnapshot(): Promise<void> {
    this.hasSnapshot = await this.raft.snapshots.take();
    if (this.hasSnapshot) this.reconcileSoon();
  }

  private async busyWith(work: Promise<unknown>): Promise<void> {
    this.isBusy = true;
    await work;
    this.isBusy = false;
  }
}

/** The assignment wants a change, or the Raft group is not what it says. */
export function isChanging(assignment: Assignment, { core }: RaftGroup): boolean {
  const { desired, peers } = assignment.group;
  if (desired !== undefined || !isSameSet(peers, core.members.peers)) return true;
  return assignment.kind === 'stream' && peers.length > assignment.config.num_replicas;
}
