/**
 * The meta group on this server. Applying an entry only changes `applied`; streams and consumers follow by themselves
 * (assets/). The leader keeps a second state that has its proposals, too: all of one term stand in one log in order,
 * so what was checked against a proposal cannot be committed without it.
 *
 * A start and a catch-up pass through states of the past. Nothing may follow those: see `isSteady`.
 */

import type { InternalClient } from '../../../deliver/internal-client.ts';
import type { Timer } from '../../../platform/clock.ts';
import type { AppendEntry } from '../../../raft/append-entry.ts';
import { entryTypes } from '../../../raft/entry-list.ts';
import { raftTimes } from '../../../raft/rules.ts';
import type { PeerId } from '../../../raft/words.ts';
import type { JetStream } from '../../local/jetstream.ts';
import type { RaftGroup } from '../../replication/driver/raft-group.ts';
import { metaGroupName, type RaftGroups } from '../../replication/driver/raft-groups.ts';
import type { StateMachine } from '../../replication/driver/state-machine.ts';
import type { ClusterPart } from '../cluster-part.ts';
import type { Questions } from '../questions.ts';
import { type Assignment, accountOf, type MetaOp } from './assignment.ts';
import type { AssignmentFollower, OpAge, OpOrigin } from './assignment-follower.ts';
import { Assignments } from './assignments.ts';
import {
  decodeMetaOp,
  decodeMetaSnapshot,
  encodeMetaOp,
  encodeMetaSnapshot,
} from './meta-codec.ts';
import { TombstoneKeeper } from './tombstone-keeper.ts';

export interface MetaGroupParts {
  readonly js: Pick<JetStream, 'host' | 'committer' | 'storeDir'>;
  readonly self: PeerId;
  readonly system: InternalClient;
  readonly questions: Questions;
  readonly groups: RaftGroups;
  readonly groupsPath: string;
  readonly assets: AssignmentFollower;
  readonly isStopped: boolean;
  tell(event: (part: ClusterPart) => void): void;
}

const lookEveryMs = 50;

export class MetaGroup implements StateMachine {
  /** Set by `open`. */
  group!: RaftGroup;
  applied = new Assignments();
  readonly keeper: TombstoneKeeper;
  /** Everything is applied that was applied before the start. */
  isRecovered = false;
  /** It has been as far as a leader since the start: what has no assignment will not get one by catching up. */
  isSure = false;
  private readonly cluster: MetaGroupParts;
  private withProposals: Assignments | undefined;
  /** Ops of the time for which this server leads. */
  private own = { proposed: 0, applied: 0 };
  /** The number of the op, among those, that has proposed an assignment. */
  private readonly proposedAs = new WeakMap<Assignment, number>();
  private replayedThrough = 0;
  private missedThrough = 0;
  private sureFrom: number | undefined;
  private wasCatchingUp = false;
  private snapshotBytes = 0;
  private timer: Timer | undefined;

  constructor(cluster: MetaGroupParts) {
    const { js, self, system, questions } = cluster;
    this.cluster = cluster;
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
      { name: metaGroupName, isManaged: false, isNew: false, peers },
      this,
    );
    this.replayedThrough = this.group.core.lastIndex;
    await this.keeper.open();
  }

  get leads(): boolean {
    return this.withProposals !== undefined;
  }

  /** As it will be when all that this server has proposed is applied. */
  get proposed(): Assignments {
    return this.withProposals ?? this.applied;
  }

  /** No leader is known, though there was time to hear of one. */
  get isLeaderless(): boolean {
    const { core, openedMs } = this.group;
    return (
      core.leader === '' &&
      this.cluster.js.host.clock.monotonicMs() - openedMs > raftTimes.lostQuorum
    );
  }

  /** `applied` is not older than what this server has followed before. */
  get isSteady(): boolean {
    const { core } = this.group;
    return this.isRecovered && !core.isCatchingUp && (this.isSure || !core.isInDoubt);
  }

  /** Hot. No change is on its way, as far as this server can know. */
  get isUpToDate(): boolean {
    const { core, applied } = this.group;
    return this.isSure && core.leader !== '' && !core.isCatchingUp && applied >= core.lastIndex;
  }

  /** False: this server does not lead. */
  propose(asked: MetaOp): boolean {
    const before = this.proposed.current(asked.assignment);
    const op = before === undefined ? asked : withoutBackup(asked);
    if (!this.leads || !this.group.propose(encodeMetaOp(op))) return false;
    this.proposedAs.set(op.assignment, ++this.own.proposed);
    if (this.proposed.apply(op)) this.cluster.tell((part) => part.onProposed?.(op, before));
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
    this.lookSoon();
    const index = previousIndex + 1;
    const age = this.ageOf(index);
    const origin = { age, isBeforeStart: index <= this.replayedThrough };
    for (const { type, data } of entries) {
      if (type === entryTypes.normal) this.applyOp(decodeMetaOp(data), origin);
      else if (type === entryTypes.snapshot) this.useState(data, index);
      else if (type === entryTypes.addPeer || type === entryTypes.removePeer) {
        const change = type === entryTypes.addPeer ? 'add' : 'remove';
        this.cluster.tell((part) =>
          part.onMetaPeer?.(change, data.toString('latin1'), age === 'news'),
        );
      }
    }
  }

  private ageOf(index: number): OpAge {
    if (!this.isRecovered) return 'replayed';
    return index <= Math.max(this.replayedThrough, this.missedThrough) ? 'missed' : 'news';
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
    else if (before !== undefined) tombstones.onRemoved(before, consumers, applied);
    this.cluster.assets.onApplied(op, before, origin);
  }

  /** The log is about to lose the ops from which tombstones were made. */
  whenDurable(): Promise<void> {
    return this.group.isClosed ? Promise.resolve() : this.keeper.save();
  }

  encodeState(): Buffer | undefined {
    if (this.isLogLong() === false && !this.cluster.isStopped) return undefined;
    this.snapshotBytes = this.group.queue.appliedBytes;
    return encodeMetaSnapshot(this.applied);
  }

  /** By `meta_compact` and `meta_compact_size`; undefined when neither is set. */
  private isLogLong(): boolean | undefined {
    const { metaCompact, metaCompactSize } = this.cluster.js.host.options.jetstream;
    if (metaCompact <= 0 && metaCompactSize <= 0) return undefined;
    const { applied, snapshots, queue } = this.group;
    if (metaCompact > 0 && applied - snapshots.index > metaCompact) return true;
    return metaCompactSize > 0 && queue.appliedBytes - this.snapshotBytes > metaCompactSize;
  }

  useState(state: Buffer, index: number): void {
    const { applied: before, keeper } = this;
    this.applied = decodeMetaSnapshot(state);
    for (const one of this.applied.all())
      keeper.tombstones.onAssigned(before.current(one), one, this.applied);
    keeper.onGap();
    void this.whenDurable();
    const isBeforeStart = index <= this.replayedThrough;
    this.cluster.assets.onReplaced(before, { age: 'replayed', isBeforeStart });
    this.lookSoon();
  }

  onLeader(leads: boolean): void {
    this.own = { proposed: 0, applied: 0 };
    this.withProposals = leads ? new Assignments(this.applied.all()) : undefined;
    this.cluster.tell((part) => part.onMetaLeader?.(leads));
    this.lookSoon();
  }

  /** New servers that have elected one of them, before they met the cluster that they are to join. */
  beginAgain(): boolean {
    const [any] = this.applied.all();
    if (any !== undefined) return false;
    this.isSure = false;
    this.sureFrom = undefined;
    this.replayedThrough = 0;
    this.missedThrough = 0;
    return true;
  }

  onRecovered(): void {
    this.isRecovered = true;
    this.lookSoon();
  }

  onChange(): void {
    this.cluster.tell((part) => part.onMetaChange?.());
    this.lookSoon();
  }

  // ---- how far it is ----

  /** Once the group has counted what is being applied. */
  private lookSoon(): void {
    this.noteCatchUp();
    this.cluster.js.host.scheduler.endOfTurn(() => this.look());
  }

  private noteCatchUp(): void {
    const { isCatchingUp, lastIndex } = this.group.core;
    if (isCatchingUp || this.wasCatchingUp) this.missedThrough = lastIndex;
    this.wasCatchingUp = isCatchingUp;
  }

  private look(): void {
    const { group, cluster } = this;
    this.timer?.clear();
    if (cluster.isStopped) return;
    this.noteCatchUp();
    if (!this.isSure && group.isCurrent) {
      this.sureFrom = Math.min(this.sureFrom ?? Number.POSITIVE_INFINITY, group.core.lastIndex);
      this.isSure = group.applied >= this.sureFrom;
      if (this.isSure) cluster.assets.onSure();
    }
    cluster.assets.proceed();
    if (this.isLogLong() === true) void group.snapshots.take();
    // The end of a catch-up is no event of a state machine.
    if (group.core.isCatchingUp || (!this.isSure && group.core.leader !== '')) this.lookLater();
  }

  /** For who waits until it is steady. */
  lookLater(): void {
    this.timer?.clear();
    this.timer = this.cluster.js.host.timers.after(lookEveryMs, () => this.look());
  }

  stop(): void {
    this.timer?.clear();
  }
}

/** A backup is restored once: copies of an assignment do not carry it on. */
function withoutBackup<Op extends { assignment: Assignment }>(op: Op): Op {
  return { ...op, assignment: { ...op.assignment, state: undefined, restore_state: undefined } };
}
