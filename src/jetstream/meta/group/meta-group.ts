/**
 * The meta group on this server. Applying an entry only changes `applied`; streams and consumers follow by themselves
 * (assets/). The leader keeps a second state that has its proposals, too: all of one term stand in one log in order,
 * so what was checked against a proposal cannot be committed without it.
 *
 * A start and a catch-up pass through states of the past. Nothing may follow those: see meta-state.ts.
 */

import { invariant } from '../../../base/invariant.ts';
import { nameHash } from '../../../base/name-hash.ts';
import type { InternalClient } from '../../../deliver/internal-client.ts';
import {
  atOnce,
  inTurns,
  replication,
  type Turns,
  workTurns,
} from '../../../platform/work-turns.ts';
import type { AppendEntry } from '../../../raft/append-entry.ts';
import { entryTypes } from '../../../raft/entry-list.ts';
import { raftTimes } from '../../../raft/rules.ts';
import type { PeerId } from '../../../raft/words.ts';
import type { Condition } from '../../context/condition.ts';
import type { JetStream } from '../../local/jetstream.ts';
import type { RaftGroup } from '../../replication/driver/raft-group.ts';
import { metaGroupName, type RaftGroups } from '../../replication/driver/raft-groups.ts';
import type { StateMachine } from '../../replication/driver/state-machine.ts';
import { type MetaPosition, noPosition } from '../../replication/replica.ts';
import type { ClusterPart } from '../cluster-part.ts';
import type { Peer } from '../place/peer.ts';
import type { Questions } from '../questions.ts';
import { createdNsOf, isOtherStream } from './asset-id.ts';
import { type Assignment, accountOf, type MetaOp } from './assignment.ts';
import type { AssignmentFollower, OpAge, OpOrigin } from './assignment-follower.ts';
import { Assignments } from './assignments.ts';
import { FirstVoters, type FirstVotersParts } from './first-voters.ts';
import {
  decodeMetaOp,
  decodeMetaSnapshot,
  encodeMetaOp,
  encodeMetaSnapshot,
} from './meta-codec.ts';
import type { MetaState, Recovery } from './meta-state.ts';
import { metaStateOf } from './meta-state.ts';
import { TombstoneKeeper } from './tombstone-keeper.ts';

export interface MetaGroupParts {
  readonly js: Pick<JetStream, 'host' | 'committer' | 'storeDir'>;
  readonly host: FirstVotersParts['host'];
  readonly self: PeerId;
  readonly system: InternalClient;
  readonly questions: Questions;
  readonly groups: RaftGroups;
  readonly groupsPath: string;
  readonly assets: AssignmentFollower;
  readonly peers: {
    readonly table: {
      get(peer: PeerId): Peer | undefined;
      isInside(peer: PeerId): boolean;
      isLeaving(peer: PeerId): boolean;
      remember(): void;
    };
  };
  readonly losses: { add(cause: 'meta election'): void };
  readonly changes: Condition;
  readonly isStopped: boolean;
  notify(event: (part: ClusterPart) => void): void;
}

export class MetaGroup implements StateMachine {
  /** Set by `open`. */
  group!: RaftGroup;
  applied = new Assignments();
  /** Of the last entry that has gone into `applied`, or is going there. */
  position: MetaPosition = noPosition;
  readonly keeper: TombstoneKeeper;
  readonly firstVoters: FirstVoters;
  private recovery: Recovery = 'replaying';
  /** What the follower was told of last. */
  private knownState: MetaState = 'replaying';
  private readonly cluster: MetaGroupParts;
  private withProposals: Assignments | undefined;
  /** Ops of the time for which this server leads. */
  private own = { proposed: 0, applied: 0 };
  /** The number of the op, among those, that has proposed an assignment. */
  private readonly proposedAs = new WeakMap<Assignment, number>();
  private replayedThrough = 0;
  private missedThrough = 0;
  /** The index from which it is as far as a leader. */
  private confirmedFrom: number | undefined;
  private wasCatchingUp = false;
  private snapshotBytes = 0;
  private isUpdateAsked = false;

  constructor(cluster: MetaGroupParts) {
    const { js, self, system, questions } = cluster;
    this.cluster = cluster;
    this.firstVoters = new FirstVoters(cluster);
    this.keeper = new TombstoneKeeper({
      self,
      system,
      questions,
      disk: js.host.disk,
      committer: js.committer,
      storeDir: js.storeDir,
      folder: `${cluster.groupsPath}/${metaGroupName}`,
      members: () => this.group.core.members.peers,
    });
  }

  /** `size`: how many servers a cluster that is new waits for. */
  async open(size: number): Promise<void> {
    const { groups, self } = this.cluster;
    const peers = { size, peers: [self], extension: 0 };
    this.group = await groups.open(
      {
        name: metaGroupName,
        isManaged: false,
        isNew: false,
        peers,
        servers: () => this.presentServers(),
        onElectedInDoubt: (hasHistory) => {
          if (hasHistory) this.cluster.losses.add('meta election');
        },
        mayLead: (peer) =>
          this.cluster.peers.table.isInside(peer) && !this.cluster.peers.table.isLeaving(peer),
      },
      this,
    );
    this.replayedThrough = this.group.core.lastIndex;
    await this.keeper.open();
  }

  /**
   * Several new servers may join a running cluster at once, and they must not elect one of them. A server that was removed has turned
   * JetStream off since its route connected, and does not vote.
   */
  private presentServers(): PeerId[] | undefined {
    if (this.group.core.lastIndex === 0)
      return this.firstVoters.names?.map((name) => nameHash(name));
    const { host, peers } = this.cluster;
    const ids = host
      .routedServers()
      .flatMap((one) => (one.hasJetStream ? [nameHash(one.name)] : []));
    return ids.filter((id) => {
      const peer = peers.table.get(id);
      return peer === undefined || peer.free !== undefined;
    });
  }

  get leads(): boolean {
    return this.withProposals !== undefined;
  }

  /** As it will be when all that this server has proposed is applied. */
  get proposed(): Assignments {
    return this.withProposals ?? this.applied;
  }

  /** Since the start, at least once. */
  get hasCaughtUp(): boolean {
    return this.recovery === 'confirmed';
  }

  get state(): MetaState {
    return metaStateOf(this.recovery, this.group);
  }

  /** False: this server does not lead. */
  propose(asked: MetaOp): boolean {
    const before = this.proposed.current(asked.assignment);
    const op = before === undefined ? asked : withoutBackup(asked);
    if (!this.leads || !this.group.propose(encodeMetaOp(op))) return false;
    this.proposedAs.set(op.assignment, ++this.own.proposed);
    if (this.proposed.apply(op)) this.cluster.notify((part) => part.onProposed?.(op, before));
    return true;
  }

  /** Of one of `proposed`: no op about it is on its way. */
  isApplied(assignment: Assignment): boolean {
    return this.own.applied >= (this.proposedAs.get(assignment) ?? 0);
  }

  /** Ops of this leader that are not applied yet. */
  get inFlight(): number {
    return this.own.proposed - this.own.applied;
  }

  /** The function tells whether all that is proposed by now was applied while this server led. */
  appliedAll(): () => boolean {
    const { own } = this;
    const { proposed } = own;
    return () => own.applied >= proposed;
  }

  // ---- StateMachine ----

  apply({ entries, previousIndex }: AppendEntry): void {
    this.updateSoon();
    const index = previousIndex + 1;
    this.reach(index);
    const age = this.ageOf(index);
    const origin = this.originOf(index, age);
    for (const { type, data } of entries) {
      if (type === entryTypes.normal) this.applyOp(decodeMetaOp(data), origin);
      else if (type === entryTypes.snapshot) this.replace(atOnce(decodeMetaSnapshot(data)), index);
      else if (type === entryTypes.addPeer || type === entryTypes.removePeer) {
        const change = type === entryTypes.addPeer ? 'add' : 'remove';
        this.cluster.notify((part) =>
          part.onMetaPeer?.(change, data.toString('latin1'), age === 'news'),
        );
      }
    }
  }

  private reach(index: number): void {
    this.position = { term: this.group.core.describe(index).term, index };
  }

  private ageOf(index: number): OpAge {
    if (this.recovery === 'replaying') return 'replayed';
    return index <= Math.max(this.replayedThrough, this.missedThrough) ? 'missed' : 'news';
  }

  private originOf(index: number, age: OpAge): OpOrigin {
    return {
      age,
      isBeforeStart: index <= this.replayedThrough,
      isAfterConfirmed: this.recovery === 'confirmed',
    };
  }

  private applyOp(op: MetaOp, origin: OpOrigin): void {
    const { applied } = this;
    const { tombstones } = this.keeper;
    const { assignment } = op;
    const before = applied.current(assignment);
    const endsStream = op.op === 'remove' && assignment.kind === 'stream';
    const consumers = endsStream
      ? [...applied.consumers(accountOf(assignment), assignment.stream)]
      : [];
    this.own.applied++;
    if (!applied.apply(op)) return;
    if (op.op !== 'remove') tombstones.onAssigned(before, assignment, applied);
    else {
      invariant(before !== undefined, 'a removal takes effect only on what was assigned');
      if (!isOtherStream(before, assignment)) tombstones.onRemoved(before, consumers, applied);
    }
    const isLate = origin.age === 'news' && before === undefined && this.arrivesLate(assignment);
    this.cluster.assets.onApplied(op, before, isLate ? { ...origin, age: 'missed' } : origin);
  }

  /**
   * A connection that was stalled delivers its backlog as if it were current. The group of such an assignment may have
   * had a leader by now, so it is not new. The age counts only after a silence, because clocks differ.
   */
  private arrivesLate(assignment: Assignment): boolean {
    const { clock } = this.cluster.js.host;
    const currentForMs = clock.monotonicMs() - this.group.currentSinceMs;
    if (this.leads || currentForMs > raftTimes.electionMin) return false;
    return clock.nowMs() - Number(createdNsOf(assignment) / 1_000_000n) > raftTimes.live;
  }

  /** The log is about to lose the ops from which tombstones were made. */
  whenDurable(): Promise<void> {
    return this.group.isClosed ? Promise.resolve() : this.keeper.save();
  }

  encodeState(): Buffer | undefined | Promise<Buffer> {
    if (this.isLogLong() === false && !this.cluster.isStopped) return undefined;
    this.snapshotBytes = this.group.queue.appliedBytes;
    return inTurns(this.turns, encodeMetaSnapshot(this.applied));
  }

  private get turns(): Turns {
    return workTurns(this.cluster.js.host.scheduler).of(replication);
  }

  /** By `meta_compact` and `meta_compact_size`; undefined when neither is set. */
  private isLogLong(): boolean | undefined {
    const { metaCompact, metaCompactSize } = this.cluster.js.host.options.jetstream;
    if (metaCompact <= 0 && metaCompactSize <= 0) return undefined;
    const { applied, snapshots, queue } = this.group;
    if (metaCompact > 0 && applied - snapshots.index > metaCompact) return true;
    return metaCompactSize > 0 && queue.appliedBytes - this.snapshotBytes > metaCompactSize;
  }

  restoreSnapshot(state: Buffer, index: number): void | Promise<void> {
    const decoded = inTurns(this.turns, decodeMetaSnapshot(state));
    if (decoded instanceof Assignments) return this.replace(decoded, index);
    return decoded.then((assignments) => {
      if (!this.group.isClosed) this.replace(assignments, index);
    });
  }

  private replace(assignments: Assignments, index: number): void {
    const { applied: before, keeper } = this;
    this.applied = assignments;
    this.reach(index);
    for (const one of this.applied.all())
      keeper.tombstones.onAssigned(before.current(one), one, this.applied);
    keeper.onGap();
    void this.whenDurable();
    this.cluster.assets.onReplaced(before, this.originOf(index, 'replayed'));
    this.updateSoon();
  }

  onLeader(leads: boolean): void {
    this.own = { proposed: 0, applied: 0 };
    this.withProposals = leads ? new Assignments(this.applied.all()) : undefined;
    this.cluster.notify((part) => part.onMetaLeader?.(leads));
    this.updateSoon();
  }

  /** New servers that have elected one of them, before they met the cluster that they are to join. */
  beginAgain(): boolean {
    const [any] = this.applied.all();
    if (any !== undefined) return false;
    if (this.recovery === 'confirmed') this.recovery = 'replayed';
    this.position = noPosition;
    this.confirmedFrom = undefined;
    this.replayedThrough = 0;
    this.missedThrough = 0;
    return true;
  }

  onRecovered(): void {
    this.recovery = 'replayed';
    this.updateSoon();
  }

  onChange(): void {
    this.cluster.notify((part) => part.onMetaChange?.());
    this.updateSoon();
  }

  // ---- how far it is ----

  onStep(): void {
    if (this.recovery !== 'confirmed' || this.state !== this.knownState) this.updateSoon();
  }

  /** Once the group has counted what is being applied. */
  private updateSoon(): void {
    this.noteCatchUp();
    if (this.isUpdateAsked) return;
    this.isUpdateAsked = true;
    this.cluster.js.host.scheduler.endOfTurn(() => this.update());
  }

  private noteCatchUp(): void {
    const { isCatchingUp, lastIndex } = this.group.core;
    if (isCatchingUp || this.wasCatchingUp) this.missedThrough = lastIndex;
    this.wasCatchingUp = isCatchingUp;
  }

  private update(): void {
    const { group, cluster } = this;
    this.isUpdateAsked = false;
    if (cluster.isStopped) return;
    this.noteCatchUp();
    if (this.recovery !== 'confirmed' && group.isCurrent) this.confirm();
    this.knownState = this.state;
    cluster.assets.proceed();
    cluster.changes.notify();
    // A snapshot makes the group take a step, which may lead here again before the disk has had a turn.
    if (this.isLogLong() === true && !group.snapshots.isAsked) void group.snapshots.take();
  }

  private confirm(): void {
    const { applied, core, changes } = this.group;
    this.confirmedFrom = Math.min(this.confirmedFrom ?? Number.POSITIVE_INFINITY, core.lastIndex);
    if (this.recovery === 'replaying' || applied < this.confirmedFrom) return;
    this.recovery = 'confirmed';
    this.cluster.assets.onConfirmed();
    this.cluster.peers.table.remember();
    changes.notify();
  }
}

/** A backup is restored once: copies of an assignment do not carry it on. */
function withoutBackup<Op extends { assignment: Assignment }>(op: Op): Op {
  return { ...op, assignment: { ...op.assignment, state: undefined, restore_state: undefined } };
}
